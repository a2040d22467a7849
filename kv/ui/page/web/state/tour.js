// Brings a stop's cluster to the step in the address. A later step is run, and an earlier one is shown from its record.
//
// A caption is true only of a cluster that has followed the script. So an action of the user abandons the script, and the way back
// starts a new cluster.
import { view, look, WELCOME } from '../base/hash.js';
import { known } from '../base/store.js';
import { EPOCH } from '../base/clock.js';
import { fetchJSON } from '../sources/requests.js';
import { pace } from '../sources/simulator.js';
import { cluster, currentStop, clusterReady, restartCluster } from './cluster.js';
import { SLIDES } from './slides.js';
import { pollGroups } from './groupstate.js';
import { lookAt, inPast } from './stepping.js';
import { order } from './orders.js';
import { runLine } from './commands.js';
import { momentOf } from './migration.js';

/** @typedef {import('../base/types.js').Scene} Scene */

const RETRY = 1000; // ms until a press is repeated; the server ignores duplicates

const newRun = () => ({
  cluster: cluster.starts,
  /** The end of each step that the cluster has left. @type {{scene: Scene, polled: object}[]} */
  records: [],
  pressed: { step: 0, at: 0 },
  paced: '', // the situation for which the playground was last started or paused; after that the user may pace it
  abandonedAt: '', // the position at which the user took over
  handedOver: Promise.resolve(true), // the user's lines wait for it, in their order
});

let run = newRun();

const position = () => `${view.stop} ${view.step}`;

export const slides = () => SLIDES[currentStop()?.name ?? ''] ?? [{ after: 0 }];
export const slideNumber = () => Math.min(Math.max(view.step, 0), slides().length - 1);
export const currentSlide = () => slides()[slideNumber()];
export const offScript = () => run.abandonedAt !== '';

/** @param {Scene} scene */
const progress = scene => (scene.scenario?.step ?? 0) + (scene.snapshot_run ? 1 : 0);

/** @param {Scene} scene */
const busy = scene => !scene.scenario || scene.scenario.busy || !!scene.snapshot_run?.running;

/** sceneAfter returns the scene at the end of a step of the scenario, once the cluster has got there. @param {number} step */
export function sceneAfter(step) {
  const { live } = known;
  if (!clusterReady() || !live) return undefined;
  return run.records[step]?.scene ?? (progress(live) === step && !busy(live) ? live : undefined);
}

/** slideMoment returns the playground's cursor for the current slide. */
function slideMoment() {
  const { after, picture, part } = currentSlide();
  if (picture === 'move' && part && sceneAfter(after)) return momentOf(part);
  const record = run.records[after];
  return record ? record.scene.at_ms - EPOCH : null;
}

/** looksElsewhere reports whether the user has moved the playground's cursor away from the slide's moment. */
export const looksElsewhere = () => !!known.simulated && known.simulated.cursor !== slideMoment();

/** beginNextStep records the end of a step first. @param {Scene} scene */
async function beginNextStep(scene) {
  const [own, step] = [run, progress(scene) + 1];
  if (own.pressed.step === step && performance.now() - own.pressed.at < RETRY) return;
  own.pressed = { step, at: Infinity };
  own.records[step - 1] ??= { scene, polled: known.simulated ? {} : await pollGroups() };
  if (own !== run || offScript()) return;
  const button = step > (scene.scenario?.steps ?? 0) ? 'race' : `scenario-step-${step}`;
  const taken = await fetchJSON(`press/${button}`, {}).then(() => true, () => false);
  if (!taken || !known.simulated) own.pressed.at = performance.now(); // in the playground a duplicate would change the run
}

/**
 * paceSimulator pauses at the slide's moment, or runs towards it. Only the slide's own step in the Raft view runs at the chosen speed.
 * @param {Scene} scene
 */
function paceSimulator(scene) {
  const slide = currentSlide();
  const arrived = !!sceneAfter(slide.after);
  const hurries = progress(scene) + (busy(scene) ? 0 : 1) < slide.after || slide.picture === 'race' || slideNumber() === 0;
  const situation = `${position()} ${run.pressed.step} ${arrived || hurries && 'hurries'}`;
  if (run.paced === situation) return;
  run.paced = situation;
  lookAt(arrived ? slideMoment() : null);
  if (!arrived) pace({ plays: true, hurries });
}

/** syncTour is called after each change, and does nothing once the address's step is shown. */
export function syncTour() {
  if (run.cluster !== cluster.starts) run = newRun();
  const { live } = known;
  if (!currentStop() || !clusterReady()) return;
  if (offScript() && run.abandonedAt !== position()) restartCluster();
  if (offScript() || !live?.scenario || live.scenario.verdict) return;
  // The press comes first, so that it reaches the playground at the time of its hold.
  if (!busy(live) && progress(live) < currentSlide().after) beginNextStep(live);
  if (known.simulated) paceSimulator(live);
  else freeze(run.records[currentSlide().after] ?? null);
}

/** @param {import('../base/types.js').Known['frozen']} record */
function freeze(record) {
  known.frozen = record;
  known.scene = record?.scene ?? known.live;
}

/** goTo shows a step of a stop. Stop 0 is the ordinary cluster. @type {(stop: number, step?: number) => void} */
export function goTo(stop, step = 0) {
  if (offScript()) restartCluster();
  run.paced = '';
  look({ stop, step, guess: stop === view.stop && step ? view.guess : '', scenario: '', raft: 0, group: 0 });
}

export function goForward() {
  if (view.stop === WELCOME) goTo(1);
  else if (slideNumber() < slides().length - 1) goTo(view.stop, slideNumber() + 1);
  else goTo(known.about.tour?.[view.stop] ? view.stop + 1 : 0);
}

export function goBack() {
  const previous = known.about.tour?.[view.stop - 2];
  if (slideNumber() > 0) goTo(view.stop, slideNumber() - 1);
  else if (previous) goTo(view.stop - 1, SLIDES[previous.name].length - 1);
}

/** mayAct reports whether the cluster takes commands and faults from this page. */
export const mayAct = () => known.about.orders && !known.replay && !cluster.opens && !!known.live && !known.simulated?.starts;

/** leaveScript hands the cluster over to the user: in the playground at the shown moment, and otherwise as it is now. */
export function leaveScript() {
  run.abandonedAt = position();
  if (!known.simulated) freeze(null);
  else if (known.simulated.plays) pace({ hurries: false });
  run.handedOver = order('press/scenario-abandon');
}

/** act runs a line of the console. @param {string} line */
export async function act(line) {
  if (currentStop() && (!offScript() || known.simulated && inPast())) leaveScript();
  const own = run;
  if (await own.handedOver && own === run) await runLine(line);
}
