// Records the simulator's outputs in the page's state.
import { known } from '../base/store.js';
import { simulate } from '../sources/simulator.js';
import { scenes, showScene, startReviews } from './stepping.js';
import { forgetTimelines, recordChange, recordNode } from './timeline.js';
import { forgetLines, recordLine } from './commands.js';
import { forgetFlights, loseFlights, recordRPC } from './flights.js';

/** @type {Record<string, (text: string, argument?: string) => void>} */
const listeners = {
  reset() {
    scenes.length = 0;
    Object.assign(known.simulated ?? {}, { cursor: null, reviews: false, seeking: null, stalled: false });
    forgetTimelines();
    forgetFlights();
    forgetLines();
  },
  command(text) { recordLine(JSON.parse(text)); },
  raft(text, group) {
    const news = JSON.parse(text);
    if (group) {
      recordChange(Number(group), news);
      return;
    }
    recordNode(news);
    loseFlights(news.at_us);
  },
  rpc(text) { recordRPC(JSON.parse(text)); },
  scene() {
    if (known.live) scenes.push(known.live);
    showScene();
  },
};

export function startPlayground() {
  simulate(listeners);
  startReviews();
}
