// A run of the playground as a link or a file, and the start of another run.
import { known, changed } from '../base/store.js';
import { view, look, encode } from '../base/hash.js';
import { begin, open, save, MAX_TEXT } from '../sources/simulator.js';
import { lookAt } from '../state/stepping.js';
import { restartCluster, adoptCluster } from '../state/cluster.js';
import { html, render, Component } from './html.js';

const dialog = document.createElement('dialog');
dialog.className = 'film share';

async function toLink(text) {
  const zipped = await new Response(new Blob([text]).stream().pipeThrough(new CompressionStream('deflate'))).arrayBuffer();
  const base64 = btoa(Array.from(new Uint8Array(zipped), b => String.fromCharCode(b)).join(''));
  const { raft, group, tab, chart } = view;
  return `${location.href.split('#')[0]}#${encode({ run: base64, raft, group, tab, chart })}`;
}

// fromLink stops reading at the limit, because a short link can expand to gigabytes.
async function fromLink(base64) {
  let text = '';
  try {
    const zipped = new Blob([Uint8Array.from(atob(base64), c => c.charCodeAt(0))]);
    const reader = zipped.stream().pipeThrough(new DecompressionStream('deflate')).pipeThrough(new TextDecoderStream()).getReader();
    for (let part; text.length <= MAX_TEXT && !(part = await reader.read()).done;) text += part.value;
  } catch {
    throw new Error('it is incomplete or damaged. Copy the whole link, or open the run as a file');
  }
  if (text.length > MAX_TEXT) throw new Error(`a run has up to ${MAX_TEXT} bytes`);
  return text;
}

const linked = () => new URLSearchParams(location.hash.slice(1)).get('run');

// openLink replays the run in the address, or begins a new one if that is wrong.
export async function openLink() {
  if (!linked()) {
    restartCluster();
    return;
  }
  adoptCluster();
  try {
    await open(await fromLink(linked()));
  } catch (e) {
    if (known.simulated.broken) return; // the header has the cause
    await begin({});
    known.simulated.notice = `The link is not a run of the playground: ${e.message}`;
    changed();
  }
}

addEventListener('hashchange', () => known.simulated && linked() && openLink());

export async function showShare() {
  lookAt(view.stop ? known.simulated.cursor : null);
  const text = await save().catch(() => ''); // a run that has stopped can only be replaced
  document.body.append(dialog);
  render(html`<${Share} key=${text} text=${text} link=${text && await toLink(text)} />`, dialog);
  if (!dialog.open) dialog.showModal();
}

const notices = () => /** @type {HTMLTemplateElement} */ (document.getElementById('notices')).content.textContent;

class Share extends Component {
  async attempt(action) {
    try {
      await action();
      look({ stop: 0, step: 0, scenario: '' });
      adoptCluster();
      dialog.close();
    } catch (e) {
      this.setState({ error: e.message });
    }
  }

  openFile = e => this.attempt(async () => open(await e.target.files[0].slice(0, MAX_TEXT + 1).text()));

  begin = e => {
    e.preventDefault();
    this.attempt(() => begin(Object.fromEntries(new FormData(e.target))));
  };

  render({ text, link }, { error }) {
    return html`<div><button class="close" onClick=${() => dialog.close()} aria-label="close">×</button>
      <h2>This run</h2>
      <p class="note">The seed and your inputs repeat it exactly, in this playground and with <code>raftkv run --sim FILE</code>.</p>
      ${text && html`<pre class="mono">${text}</pre>
        <p><label>Link <input class="mono" readonly value=${link} onFocus=${e => e.target.select()} /></label>
          <a download="playground.scenario" href=${`data:text/plain,${encodeURIComponent(text)}`}>Save as a file</a></p>`}
      <h2>Another run</h2>
      <form onSubmit=${this.begin}><label>Nodes <select name="nodes"><option>3</option><option>5</option></select></label>
        <label>Seed <input name="seed" type="number" min="0" required defaultValue="2" /></label><button class="watch">Begin</button></form>
      <p><label>Open a file <input type="file" onChange=${this.openFile} /></label></p>
      <p class="bad" role="alert"><bdi>${error}</bdi></p>
      <p class="note"><a download="NOTICES.txt" href=${`data:text/plain,${encodeURIComponent(notices())}`}>Licence notices</a></p></div>`;
  }
}
