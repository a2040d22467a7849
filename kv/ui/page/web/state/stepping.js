// Moving through a run of the playground. The cursor is the moment that is shown; null: the present. Only the present is simulated.
import { known, changed, after } from '../base/store.js';
import { look } from '../base/hash.js';
import { onFrame } from '../base/frames.js';
import { EPOCH } from '../base/clock.js';
import { pace, runToChange, drained } from '../sources/simulator.js';
import { shownGroup } from './groupstate.js';
import { countUntil, eventsOf } from './timeline.js';

const PATIENCE = 5000; // virtual ms that a step waits for an event

/** All scenes of the run, oldest first. @type {object[]} */
export const scenes = [];

/** showScene chooses the first scene that knows of the cursor's moment. */
export function showScene() {
  const { cursor } = known.simulated;
  known.scene = (cursor === null ? undefined : scenes[after(scenes, EPOCH + cursor)]) ?? scenes.at(-1) ?? null;
}

/** @type {(at: number|null) => void} */
function moveCursor(at) {
  Object.assign(known.simulated, { cursor: at, stalled: false });
  showScene();
  changed();
}

/** inPast reports whether the simulation has gone on since the shown moment, by more than a request takes. @type {() => boolean} */
export function inPast() {
  const { cursor, at } = known.simulated;
  return cursor !== null && (cursor < eventsOf(shownGroup()).at(-1)?.at_ms || cursor < at - 50);
}

/** lookAt pauses, and shows a recorded moment. @type {(at: number|null) => void} */
export function lookAt(at) {
  Object.assign(known.simulated, { reviews: false, seeking: null });
  pace({ plays: false, hurries: false });
  moveCursor(at);
}

/** play goes on from the cursor: through the record first, then in the simulation. */
export function play() {
  const s = known.simulated;
  Object.assign(s, { reviews: inPast(), seeking: null });
  if (s.reviews) return changed();
  moveCursor(null);
  return pace({ plays: true });
}

let lastFrame = 0;

/** startReviews lets recorded time pass while play has asked for that. */
export function startReviews() {
  onFrame(t => {
    const [s, passed] = [known.simulated, Math.min(500, t - lastFrame)];
    lastFrame = t;
    if (!s.reviews) return;
    moveCursor(s.cursor + passed * s.speed);
    if (!inPast()) play();
  });
}

// present is the simulation's time. A process's step may end after the time that the worker reports.
const present = () => Math.max(known.simulated.at - 0.001, eventsOf(shownGroup()).at(-1)?.at_ms ?? 0);

/** previousEvent shows the event before the cursor. */
export function previousEvent() {
  const events = eventsOf(shownGroup());
  const count = countUntil(events, (known.simulated.cursor ?? Infinity) - 5e-5);
  look({ raft: 1 });
  lookAt(events[Math.max(0, count - 1)]?.at_ms ?? null);
}

/** nextEvent shows the next event of the shown group, and simulates as far as that if necessary. */
export async function nextEvent() {
  const [s, group] = [known.simulated, shownGroup()];
  const from = s.cursor ?? present();
  look({ raft: 1 });
  lookAt(from);
  const seeking = s.seeking = { until: s.at + PATIENCE };
  for (let first = true; ; first = false) {
    const next = eventsOf(group)[countUntil(eventsOf(group), from)];
    if (next) return lookAt(next.at_ms);
    if (s.at >= Math.min(seeking.until, s.recorded.limit) || s.broken) break;
    await (first ? drained() : runToChange(group)); // a request may have caused the next event already
    if (s.seeking !== seeking) return undefined;
  }
  lookAt(null);
  s.stalled = true;
  return undefined;
}
