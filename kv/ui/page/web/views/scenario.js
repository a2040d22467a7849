// Scenarios: the tab that chooses or edits one, the header that steps through it, and its text.
import { known, changed } from '../base/store.js';
import { look } from '../base/hash.js';
import { plural } from '../base/words.js';
import { ask, order } from '../state/orders.js';
import { inPast, lookAt, play, scenes } from '../state/stepping.js';
import { EDITED, cluster, restartCluster } from '../state/cluster.js';
import { builtInName, drafts, editDraft, editorText, keepScenario, updateDrafts } from '../state/drafts.js';
import { html, Component } from './html.js';

function showError(text) {
  cluster.error = text;
  changed();
}

function switchTo(name) {
  restartCluster();
  look({ raft: 0, group: 0, scenario: name });
}

/** openScenario starts the cluster of a text. */
async function openScenario(text) {
  const name = builtInName(text) ?? EDITED;
  try {
    if (!text.trim()) throw new Error('The editor is empty: type a scenario, or choose one from the list.');
    if (known.simulated && name === EDITED) await ask('scenario', { text }); // a run cannot begin with a wrong text
    if (name === EDITED) updateDrafts({ opened: text });
    switchTo(name);
  } catch (e) {
    showError(e.message);
  }
}

/** leaveScenario returns to the ordinary cluster. */
export function leaveScenario() {
  if (known.live?.scenario) keepScenario(known.live.scenario.text);
  switchTo('');
}

function choose(value) {
  updateDrafts({ chosen: /^\d+$/.test(value) ? Number(value) : value });
  showError('');
}

/** @param {InputEvent} e */
function edit(e) {
  editDraft(e.target.value);
  changed();
}

/** titleOf returns the first line of a draft. @param {string} text */
const titleOf = text => text.trim().split('\n')[0].replace(/^# */, '');

export function Scenarios() {
  const text = editorText();
  const own = drafts.texts.map((draft, i) => (draft.trim() || i === drafts.chosen)
    && html`<option key=${i} value=${i}>yours ${i + 1}: ${titleOf(draft)}</option>`);
  return html`<div class="scenarios"><div>
      <select size="5" aria-label="scenarios" value=${drafts.chosen} onChange=${e => choose(e.target.value)}>${own}
        ${known.about.scenarios.map(f => html`<option value=${f.name}>${f.name}: ${f.lesson}</option>`)}</select>
      <button class="watch" disabled=${cluster.opens || !known.about.orders} onClick=${() => openScenario(editorText())}
        data-tip=${known.simulated ? 'Begins a new run' : 'On a temporary cluster; yours is not touched'}>${cluster.opens ? 'Starting …' : 'Open on a new cluster'}</button></div>
    <div><div class="editor mono"><pre aria-hidden="true">${text.split('\n').map((_, i) => `${i + 1}\n`).join('')}</pre>
        <textarea aria-label="the scenario; you can edit it" spellcheck=${false} wrap="off" value=${text} onInput=${edit}
          onScroll=${e => { e.target.previousSibling.scrollTop = e.target.scrollTop; }} /></div>
      ${cluster.error && html`<p class="bad" role="alert"><bdi>${cluster.error}</bdi></p>`}</div></div>`;
}

/** verdictOf says how a scenario has ended. @type {(run: object) => string} */
function verdictOf(run) {
  if (run.verdict !== 'correct') return run.explanation;
  if (!run.operations) return 'Every statement held. The checker had no operation to judge.';
  return `Every statement held, and the checker found ${plural(run.operations, 'operation')} correct.`;
}

/** captionOf hides the variables that the running step has not set yet. @type {(run: object) => string} */
export const captionOf = run => (run.busy ? run.caption.replace(/\$\{?[a-z]\w*\}?/g, '…') : run.caption);

let began = { step: 0, at: 0 };

/** stepBegan returns a Unix time in ms between the shown step of a scenario and the one before; 0 without a scenario. */
export function stepBegan() {
  const { scenario: run, at_ms: at } = known.scene ?? {};
  if (known.simulated && run?.step === 0) return scenes.findLast(s => s.scenario.busy && !s.scenario.step)?.at_ms ?? 0;
  if (known.simulated) return run && scenes.findLast(s => s.scenario.step < run.step)?.at_ms || 0;
  const since = run?.step === began.step + 1 ? began.seen : began.at;
  began = { step: run?.step ?? 0, at: since ?? 0, seen: at };
  return began.at;
}

// press acts in the present of the playground, which it resumes.
function press(button) {
  if (known.simulated) lookAt(null);
  const taken = order(`press/scenario-${button}`); // before time passes, so that a run repeats
  if (known.simulated) play();
  return taken;
}

/** nextStep runs the next step. While the playground looks back, it only returns to the present. */
function nextStep() {
  return known.simulated && inPast() && known.scene.scenario.step < scenes.at(-1).scenario.step ? lookAt(null) : press('step');
}

export function ScenarioHeader({ scenario: run }) {
  const failed = run.verdict && run.verdict !== 'correct';
  const title = run.verdict ? 'The lesson' : run.step ? `Step ${run.step} of ${run.steps}` : `${plural(run.steps, 'step')}`;
  const text = failed ? 'The scenario has failed.' : (!run.verdict && captionOf(run)) || run.lesson || 'A scenario';
  return html`<header class="guide scenario" data-verdict=${run.verdict} aria-busy=${String(!!known.live?.scenario?.busy)}>
    <div aria-live="polite"><h3>${failed ? 'The end' : title}
      ${known.live?.scenario?.busy && html`<span class="status">running …</span>`}</h3><h1><bdi>${known.trouble || text}</bdi></h1>
      ${run.verdict && html`<p class=${failed ? 'bad' : ''}><bdi>${verdictOf(run)}</bdi></p>`}</div>
    ${!run.verdict && !known.replay && html`
      <button class="link" data-button="play" onClick=${() => press('play')}>${run.playing ? 'Stop' : 'Play all'}</button>
      <button class="next" data-button="next" onClick=${nextStep}>Next →</button>`}
  </header>`;
}

export class Script extends Component {
  componentDidUpdate() {
    const current = this.list.querySelector('.current') ?? this.list.lastElementChild;
    if (current === this.shown) return;
    this.shown = current;
    this.list.scrollTop = current.offsetTop - this.list.clientHeight * 0.75;
  }

  render({ scenario: x }) {
    const lines = x.text.split('\n').map((text, i) => ({ text: text.trim(), number: i + 1 })).filter(l => l.text && !l.text.startsWith('#'));
    const outcome = ({ text, number }) => (text.endsWith(x.outcomes[number]) ? '' : x.outcomes[number]);
    const mark = l => (l.number !== x.line || x.verdict ? l.number : x.busy ? '…' : '▶');
    return html`<section class="card script"><h2>The scenario's statements</h2>
      <ol class="mono" tabindex="0" ref=${c => { this.list = c; }}>${lines.map(l => html`<li key=${l.number}
        class=${l.number === x.line ? 'current' : l.number in x.outcomes ? '' : 'later'}>
        <i>${mark(l)}</i><span><bdi>${l.text}</bdi>${outcome(l) && html`<em><bdi>${outcome(l)}</bdi></em>`}</span></li>`)}</ol></section>`;
  }
}
