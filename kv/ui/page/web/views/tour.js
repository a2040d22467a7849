// The tour's links, its caption and buttons, and the choice of its picture.
import { known, changed } from '../base/store.js';
import { view, look, WELCOME } from '../base/hash.js';
import {
  goTo, offScript, looksElsewhere, slideNumber, slides, currentSlide, sceneAfter, goForward, leaveScript, mayAct, goBack,
} from '../state/tour.js';
import { clusterReady, cluster, restartCluster } from '../state/cluster.js';
import { movePhases } from '../state/migration.js';
import { html } from './html.js';
import { raftHeadline, RaftView } from './raftview.js';
import { captionOf } from './scenario.js';
import { Starting } from './starting.js';
import { Election } from './election.js';
import { RaceCard } from './snapshots.js';
import { SlotMap } from './slotmap.js';
import { LogFilter } from './logfilter.js';
import { SlotMove } from './slotmove.js';

/** @typedef {import('../base/types.js').Stop} Stop @typedef {{title: string, text: string, before?: string, more?: unknown}} Caption */

export const WHAT = 'raftkv is a key/value store for Redis clients: it splits its keys into shards, called groups, and Raft keeps '
  + 'copies of each on several nodes.';

let showsLogs = false; // off script, instead of a picture that follows the cluster

/** Enter should go on after a jump, and not repeat it. @param {() => void} action */
const thenFocusNext = action => () => {
  action();
  /** @type {HTMLElement|null} */ (document.querySelector('.next'))?.focus({ preventScroll: true });
};

export function StopLinks() {
  /** @type {(e: MouseEvent, stop: number) => void} */
  const click = (e, stop) => {
    if (e.ctrlKey || e.metaKey || e.shiftKey) return;
    e.preventDefault();
    thenFocusNext(() => goTo(stop))();
  };
  return html`<nav class="stops" aria-label="stops of the tour">${known.about.tour?.map((stop, i) => html`<a href="#stop=${i + 1}"
    aria-current=${view.stop === i + 1 ? 'page' : undefined} onClick=${(/** @type {MouseEvent} */ e) => click(e, i + 1)}>
    ${stop.name}</a>`)}</nav>`;
}

/** failure returns why the stop cannot go on, or ''. */
function failure() {
  const run = known.live?.scenario;
  if (known.simulated?.broken) return known.trouble;
  return clusterReady() && (cluster.error || known.trouble || run?.verdict && run.explanation) || '';
}

/** @type {(stop: Stop) => Caption} */
function question(stop) {
  const more = html`<div class="guesses"><span>Your prediction:</span>${stop.among.map((text, i) => html`<button data-guess=${i}
    onClick=${thenFocusNext(() => look({ guess: 'abc'[i], step: 1 }))}>${text}</button>`)}</div>`;
  return { title: 'The question', before: stop.intro, text: stop.ask, more };
}

/** @type {(stop: Stop) => Caption} */
function lesson(stop) {
  const [guess, right] = [stop.among[['a', 'b', 'c'].indexOf(view.guess)], stop.among[stop.right]];
  const judged = !guess ? '' : guess === right ? ' You were right.' : ` You said "${guess}".`;
  const more = html`<p>${stop.code.role} in <code>${stop.code.function}</code> (${stop.code.file}).</p>`;
  return { title: 'The lesson', before: `${stop.ask} Answer: ${right}.${judged}`, text: stop.why, more };
}

/** raceResult returns the result of the race of restarts if that is the shown step, and otherwise ''. */
function raceResult() {
  const run = known.scene?.snapshot_run;
  const shown = clusterReady() && currentSlide().picture === 'race' && currentSlide().caption;
  return shown && run && !run.running && !run.failed ? run.text : '';
}

/** @type {(stop: Stop) => Caption} */
function caption(stop) {
  if (failure()) return { title: 'Stopped', text: 'This stop cannot go on.', more: html`<p class="bad"><bdi>${failure()}</bdi></p>` };
  if (offScript() || looksElsewhere()) {
    const { text, more } = raftHeadline();
    return { title: offScript() ? 'Off script' : 'Another moment', text, more: html`<p>${more}</p>` };
  }
  if (view.stop === WELCOME) {
    const where = known.simulated ? 'Its real code runs in this tab; time, network and disks are simulated.' : '';
    return { title: 'A tour of Raft', text: WHAT, more: html`<p>${where} Use the arrow keys or Enter, or choose a stop above.</p>` };
  }
  if (slideNumber() === 0) return question(stop);
  if (slideNumber() === slides().length - 1) return lesson(stop);
  const slide = currentSlide();
  const run = (sceneAfter(slide.after) ?? known.live)?.scenario;
  const begun = clusterReady() && run && run.step === Math.min(slide.after, run.steps);
  const text = begun ? slide.caption ?? captionOf(run) : 'Going to this step …';
  const title = `Step ${slideNumber()} of ${slides().length - 2}`;
  return begun && raceResult() ? { title, text: raceResult(), more: html`<p>${text}</p>` } : { title, text };
}

/** nextAction returns the label and the effect of the main button, which is never disabled. @returns {[string, () => void]} */
function nextAction() {
  if (failure()) return ['Start again', restartCluster];
  if (offScript()) return ['Resume tour', () => goTo(view.stop, view.step)];
  if (slideNumber() < slides().length - 1) return ['Next →', goForward];
  return [known.about.tour?.[view.stop] ? 'Next stop →' : 'Explore →', goForward];
}

const pictureFollowsCluster = () => ['slots', 'move'].includes(currentSlide().picture ?? '');

/** @param {boolean} on */
function showLogs(on) {
  showsLogs = on;
  changed();
}

function SideButton() {
  const takeOver = () => {
    showLogs(currentSlide().picture !== 'move');
    leaveScript();
  };
  if (!offScript()) return html`<button class="link" data-button="try" disabled=${!mayAct()} onClick=${takeOver}>Try it yourself</button>`;
  return pictureFollowsCluster() && html`<button class="link" data-button="picture" onClick=${() => showLogs(!showsLogs)}>
    ${showsLogs ? 'Show the picture' : 'Show the logs of each node'}</button>`;
}

/** @param {{stop: Stop}} props */
export function TourHeader({ stop }) {
  const { title, before, text, more } = caption(stop);
  const [name, next] = nextAction();
  const runs = !failure() && !offScript() && !sceneAfter(currentSlide().after);
  const paused = known.simulated && !known.simulated.plays && !known.simulated.starts;
  const status = runs ? (paused ? 'paused' : 'running …') : known.frozen && 'recorded';
  // The main button's key drops the focus when the user leaves the script, so that Enter does not resume it.
  return html`<header class="guide tour" aria-busy=${String(runs)}>
    <div aria-live="polite"><h3>${view.stop > 0 && `${stop.title} · `}${title}${status && html`<span class="status">${status}</span>`}</h3>
      ${before && html`<p class="before">${before}</p>`}<h1><bdi>${text}</bdi></h1>${more}</div>
    <div class="controls"><button class="previous" data-button="previous" aria-label="previous step" onClick=${goBack}>←</button>
      <button key=${offScript()} class="next" data-button="next" onClick=${next}>${name}</button>
      <${SideButton} /></div></header>`;
}

export function TourPicture() {
  const { scene, simulated } = known;
  const replays = simulated && simulated.at < simulated.goal;
  if (!clusterReady() || !scene?.scenario || replays) return failure() ? null : html`<${Starting} />`;
  const slide = currentSlide();
  const scripted = !offScript() && !looksElsewhere();
  const picture = scripted || pictureFollowsCluster() && !(offScript() && showsLogs) ? slide.picture : undefined;
  const { failover, sharding, exchanges } = scene.scenario;
  if (picture === 'election' && failover) return html`<${Election} failover=${failover} exchanges=${exchanges ?? []} part=${slide.part} />`;
  if (picture === 'race' && scene.snapshot_run) return html`<${RaceCard} run=${scene.snapshot_run} inHeadline=${!!raceResult()} />`;
  if (picture === 'slots' && sharding) return html`<${SlotMap} scene=${scene} before=${slide.after > 1 ? sceneAfter(1) : undefined} />`;
  if (picture === 'logs' && sceneAfter(slide.after)) return html`<${LogFilter} part=${slide.part} run=${scene.scenario} />`;
  const phases = picture === 'move' && movePhases();
  const drawing = phases && html`<${SlotMove} phases=${phases} upTo=${scripted && slide.part} />`;
  return html`<${RaftView} scene=${scene} drawing=${drawing} />`;
}
