// The tour. Each stop asks for a prediction, steps through a scenario, and ends with its lesson. Its texts come from kv/ui/tour.
import { html, Component } from './html.js';
import { known } from './store.js';
import { ask } from './orders.js';
import { view, look } from './hash.js';
import { captionOf, draft, nextStep, openScenario, verdictOf } from './scenario.js';
import { number } from './words.js';

/** @typedef {{title: string, intro: string, ask: string, among: string[], right: number, why: string, scenario?: string}} Stop */

export const WHAT = 'raftkv is a key/value store for Redis clients: it splits its keys into shards, called groups, and Raft keeps '
  + 'copies of each on several nodes.';

/** The scenario of the first stop. The playground begins with it, before it knows the stops. */
export const FIRST = 'failover';

const SKIPPED = '-'; // a guess

/** @type {() => Stop|undefined} */
const currentStop = () => known.about.tour?.[view.stop - 1];

/** runOf returns the scenario that plays, if it is that of a stop. */
function runOf(stop) {
  const run = known.scene?.scenario;
  return !draft.opens && run && run.text === known.about.scenarios.find(f => f.name === stop.scenario)?.text ? run : undefined;
}

// The logs of the first stop outlive its cluster, and on a real one also the page.
let report = null;

function firstLogs() {
  return known.simulated ? report : report ??= JSON.parse(sessionStorage.getItem('logs'));
}

async function keepLogs() {
  report = await ask('logs').catch(() => null);
  if (!known.simulated) sessionStorage.setItem('logs', JSON.stringify(report));
}

/** goTo shows a stop by its number, and starts its cluster. After the last one the tour ends. @type {(n: number) => Promise<void>} */
export async function goTo(n) {
  const [left, stop] = [currentStop(), known.about.tour[n - 1]];
  if (!stop) return leaveTour();
  if (left?.scenario === FIRST && runOf(left)?.verdict) await keepLogs();
  const starts = stop.scenario && runOf(stop)?.step !== 0;
  look({ stop: n, guess: '' });
  return starts ? openScenario(stop.scenario) : undefined;
}

export function leaveTour() {
  look({ stop: 0, guess: '', raft: 0 });
  return openScenario('');
}

function Frame({ title, before, text, more, next, label = 'Next', children }) {
  return html`<header class="guide tour" aria-busy=${draft.opens}>
    <div aria-live="polite"><h3>${title}</h3>${before && html`<p class="before">${before}</p>`}
      <h1><bdi>${text}</bdi></h1>${more && html`<p>${more}</p>`}
      ${children}${draft.error && html`<p class="bad" role="alert"><bdi>${draft.error}</bdi></p>`}</div>
    <button class="next" data-button="next" disabled=${!next} onClick=${next}>${next ? `${label} →` : 'Running …'}</button></header>`;
}

function Welcome() {
  return html`<${Frame} title="A tour of Raft in six stops" text=${WHAT} next=${known.about.tour && (() => goTo(1))}
    more="Below, three nodes run its real code in this tab, and elect a leader. Time, network and disks are simulated." />`;
}

/** @param {{stop: Stop, title: string}} props */
function Question({ stop, title }) {
  return html`<${Frame} title=${title} before=${stop.intro} text=${stop.ask} label="Show me" next=${() => look({ guess: SKIPPED })}>
    <div class="guesses"><span>Your prediction:</span>
      ${stop.among.map((text, i) => html`<button data-guess=${i} onClick=${() => look({ guess: 'abc'[i] })}>${text}</button>`)}</div><//>`;
}

/** @param {{stop: Stop, title: string}} props */
function Lesson({ stop, title }) {
  const [guess, right] = [stop.among['abc'.indexOf(view.guess)], stop.among[stop.right]];
  const judged = !guess ? '' : guess === right ? ' You were right.' : ` You said "${guess}".`;
  const last = view.stop === known.about.tour.length;
  return html`<${Frame} title=${`${title} · The lesson`} text=${stop.why} before=${`${stop.ask} Answer: ${right}.${judged}`}
    label=${last ? 'Explore' : 'Next stop'} next=${() => goTo(view.stop + 1)} />`;
}

export class Tour extends Component {
  // The first step follows the prediction, as soon as the stop's cluster is ready.
  componentDidUpdate() {
    const run = currentStop() && runOf(currentStop());
    if (!view.guess || run?.step !== 0 || run.busy || run.verdict) this.begun = false;
    else if (!this.begun) this.begun = !!nextStep();
  }

  render() {
    const stop = currentStop();
    if (!stop) return html`<${Welcome} />`;
    const title = `Stop ${view.stop} of ${known.about.tour.length} · ${stop.title}`;
    const run = runOf(stop);
    const again = { label: 'Start again', next: () => openScenario(stop.scenario) };
    if (!view.guess) return html`<${Question} stop=${stop} title=${title} />`;
    if (!stop.scenario || run?.verdict === 'correct') return html`<${Lesson} stop=${stop} title=${title} />`;
    if (run?.verdict) return html`<${Frame} title=${title} text="The experiment has failed." more=${verdictOf(run)} ...${again} />`;
    if (!draft.opens && (known.trouble || known.scene && !run)) {
      return html`<${Frame} title=${title} text=${known.trouble || 'The cluster of this stop does not run.'} ...${again} />`;
    }
    if (!run?.step) return html`<${Frame} title=${title} text="Starting the nodes …" />`;
    return html`<${Frame} title=${`${title} · Step ${run.step} of ${run.steps}`} text=${captionOf(run)} next=${!run.busy && nextStep} />`;
  }
}

/** explainsLogs reports whether the tour is at the stop that has no cluster. @type {() => boolean} */
export const explainsLogs = () => !!currentStop() && !currentStop().scenario;

/** Output wraps each line by itself, except for the timeline's bar and its scale. @param {{command: string, text: string}} props */
function Output({ command, text }) {
  const drawing = line => /━|^[\d\s:.]+$/.test(line);
  return html`<pre><b>$ ${command}</b>
    ${text.split('\n').map(line => html`<span class=${drawing(line) ? 'drawing' : ''}>${line}</span>`)}</pre>`;
}

export function LogStop() {
  const logs = firstLogs();
  if (!logs) {
    return html`<section class="card wide"><p>This stop reads the logs of the first one.
      <button class="link" onClick=${() => goTo(1)}>Go to the first stop</button></p></section>`;
  }
  return html`<section class="card wide terminal">
    <h2>The three nodes wrote ${number(logs.lines)} log lines during the failover of stop 1</h2>
    <div><${Output} command="logfilter --why" text=${view.guess ? logs.why : ''} />
      ${view.guess && html`<${Output} command="logfilter --timeline --group 1" text=${logs.timeline} />`}</div></section>`;
}
