// Scenarios: the tab that chooses or edits one, and the card that steps through it.
import { html, Component } from './html.js';
import { known, changed } from './store.js';
import { ask, order, refusal } from './orders.js';
import { look } from './hash.js';
import { begin } from './simulator.js';
import { plural } from './words.js';

const draft = { name: '', text: null, error: '', opens: false }; // it outlives the tab

// go starts a scenario's cluster, or without a text returns to the ordinary one.
async function go(text) {
  Object.assign(draft, { error: '', opens: true });
  changed();
  try {
    await ask('scenario', { text });
    look({ tab: 'logs' });
    if (known.simulated) await begin({ scenario: text, seed: /^\s*seed\s+(\d+)/m.exec(text)?.[1] });
    else if (text && known.scene.scenario) location.reload();
    else location.assign(text ? '/scenario/' : '/');
  } catch (e) {
    draft.error = e.message;
  }
  draft.opens = false;
  changed();
}

function choose(name) {
  Object.assign(draft, { name, text: known.about.scenarios.find(f => f.name === name).text, error: '' });
  changed();
}

export function Scenarios({ scene }) {
  const files = known.about.scenarios;
  draft.text ??= scene.scenario?.text ?? files.find(f => f.name === 'figure-8').text;
  draft.name ||= files.find(f => f.text === draft.text)?.name ?? '';
  return html`<div class="scenarios"><div>
      <select size="5" aria-label="built-in scenarios" value=${draft.name} onChange=${e => choose(e.target.value)}>${files.map(f => html`<option>${f.name}</option>`)}</select>
      <button class="watch" disabled=${draft.opens || !known.about.orders} onClick=${() => go(draft.text)}
        data-tip=${known.simulated ? 'Begins a new run' : 'On a temporary cluster; yours is not touched'}>${draft.opens ? 'Starting …' : 'Open on a new cluster'}</button></div>
    <div><textarea class="mono" aria-label="the scenario; you can edit it" spellcheck=${false} wrap="off" value=${draft.text} onInput=${e => { draft.text = e.target.value; }} />
      ${draft.error && html`<p class="bad" role="alert"><bdi>${draft.error}</bdi></p>`}</div></div>`;
}

function caption(x) {
  if (!x.verdict) return x.caption;
  if (x.verdict !== 'correct') return x.explanation;
  if (!x.operations) return 'Every statement held. The checker had no operation to judge.';
  return `Every statement held, and the checker found ${plural(x.operations, 'operation')} correct.`;
}

export class ScenarioCard extends Component {
  componentDidUpdate() {
    const current = this.list.querySelector('.current');
    if (!current || current === this.shown) return;
    this.shown = current;
    this.list.scrollTop = current.offsetTop - this.list.clientHeight / 2;
  }

  render({ scenario: x }) {
    const lines = x.text.split('\n').map((text, i) => ({ text: text.trim(), number: i + 1 })).filter(l => l.text && !l.text.startsWith('#'));
    const outcome = ({ text, number }) => (text.endsWith(x.outcomes[number]) ? '' : x.outcomes[number]);
    const failed = x.verdict && x.verdict !== 'correct';
    return html`<section class="card break scenario" data-verdict=${x.verdict}><div class="head"><h2>Scenario</h2>
        <button class="watch" data-button="step" disabled=${x.busy || !!x.verdict} onClick=${() => order('press/scenario-step')}>Next line</button>
        <button class="watch" data-button="play" disabled=${!!x.verdict} onClick=${() => order('press/scenario-play')}>${x.playing ? 'Stop' : 'Play all'}</button>
        <button class="link" data-button="leave" onClick=${() => go('')}>Leave</button></div>
      <p class=${`caption ${failed ? 'bad' : ''}`} aria-live="polite"><bdi>${caption(x)}</bdi></p>
      <ol class="mono" ref=${c => { this.list = c; }}>${lines.map(l => html`<li key=${l.number} class=${l.number === x.line ? 'current' : l.number in x.outcomes ? '' : 'later'}>
        <i>${l.number === x.line && !failed ? (x.busy ? '…' : '▶') : l.number}</i><span><bdi>${l.text}</bdi>${outcome(l) && html`<em><bdi>${outcome(l)}</bdi></em>`}</span></li>`)}</ol>
      ${refusal.text && html`<div class="said" role="alert">${refusal.text}</div>`}</section>`;
  }
}
