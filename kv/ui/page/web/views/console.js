// Let me type: Redis commands, and those of raftkv.
import { known } from '../base/store.js';
import { latency } from '../base/words.js';
import { ask } from '../state/orders.js';
import { runLine, shownLines, durationOf, isRedis, replyOf } from '../state/commands.js';
import { html, Component } from './html.js';

const EXAMPLES = ['SET a 1', 'GET a', 'status', 'hot'];

const took = l => l.replied_us > 0 && isRedis(l.line)
  && html`<time class="note">  ${latency(durationOf(l))}${known.simulated && ', simulated'}</time>`;

let place = 0; // in the history; its end is the empty line

export class Console extends Component {
  componentDidMount() { this.down(); }
  componentDidUpdate() { if (this.shown !== shownLines().at(-1)?.text) this.down(); }

  // down shows the end of the newest answer, once that is drawn.
  down() {
    this.shown = shownLines().at(-1)?.text;
    this.out.scrollTop = this.out.scrollHeight;
  }

  key = e => {
    const input = e.target;
    if (e.key === 'ArrowUp' || e.key === 'ArrowDown') {
      e.preventDefault();
      const typed = shownLines().filter((l, i, all) => l.line !== all[i - 1]?.line);
      place = Math.min(typed.length, Math.max(0, Math.min(place, typed.length) + (e.key === 'ArrowUp' ? -1 : 1)));
      input.value = typed[place]?.line ?? '';
      return;
    }
    if (e.key === 'Tab' && !e.shiftKey && input.value) {
      e.preventDefault();
      this.complete(input);
      return;
    }
    const line = input.value.trim();
    if (e.key !== 'Enter' || !line) return;
    input.value = '';
    this.run(line);
  };

  async complete(input) {
    const typed = input.value;
    const { line, choices } = await ask('complete', { line: typed }).catch(() => ({ line: typed, choices: [] }));
    if (input.value !== typed) return; // who goes on typing does not wait
    input.value = line;
    this.setState({ choices: line === typed ? choices : [] });
  }

  run(line) {
    this.setState({ choices: [] });
    place = Infinity;
    runLine(line);
  }

  render(_, { choices }) {
    const lines = shownLines();
    const may = known.about.orders && !known.replay;
    return html`<div class="console"><div class="out" ref=${c => { this.out = c; }} role="log">
      ${lines.length === 0 && html`<p class="note">Redis commands and those of raftkv, for example ${EXAMPLES.map(line => html`<button disabled=${!may} onClick=${() => this.run(line)}><code>${line}</code></button>`)}</p>`}
      ${lines.map(l => html`<pre><b>${`> ${l.line}`}</b>${`\n${l.replied_us ? replyOf(l.text) : '…'}`}${took(l)}</pre>`)}</div>
      ${choices?.length > 1 && html`<p class="note mono">${choices.slice(0, 30).join('  ')}</p>`}
      <label><span class="mono">></span><input class="mono" aria-label="command" autocomplete="off" autocapitalize="off" spellcheck=${false} disabled=${!may} onKeyDown=${this.key}
        placeholder=${may ? 'type a command; the arrow keys bring back earlier ones' : known.replay ? 'a recording takes no commands' : 'commands work only on the machine of the cluster, unless it has a password'} /></label></div>`;
  }
}
