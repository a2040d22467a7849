// Records the simulator's outputs in the page's state.
import { known } from '../base/store.js';
import { view } from '../base/hash.js';
import { pace, simulate } from '../sources/simulator.js';
import { scenes, showScene, startReviews } from './stepping.js';
import { forgetTimelines, recordChange, recordNode } from './timeline.js';
import { forgetLines, recordLine } from './commands.js';

let held = ''; // the state of the scenario for which the run has paused

// holdScenario pauses the run once after each step of a scenario, so that no timeout passes while the user reads. The tour paces
// its own runs.
function holdScenario() {
  const run = known.live?.scenario;
  if (view.stop || !run || run.busy || run.playing || held === `${run.step} ${run.verdict}`) return;
  held = `${run.step} ${run.verdict}`;
  pace({ plays: false });
}

/** @type {Record<string, (text: string, argument?: string) => void>} */
const listeners = {
  reset() {
    [held, scenes.length] = ['', 0];
    Object.assign(known.simulated ?? {}, { cursor: null, reviews: false, seeking: null, stalled: false });
    forgetTimelines();
    forgetLines();
  },
  command(text) { recordLine(JSON.parse(text)); },
  raft(text, group) {
    if (group) recordChange(Number(group), JSON.parse(text));
    else recordNode(JSON.parse(text));
  },
  scene() {
    if (known.live) scenes.push(known.live);
    showScene();
    holdScenario();
  },
};

export function startPlayground() {
  simulate(listeners);
  startReviews();
}
