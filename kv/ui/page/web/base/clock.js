// What time it is for the one who looks at the cluster; its clock may differ from the browser's.
import { known } from './store.js';

export const EPOCH = Date.UTC(2030, 0, 1); // when simulated time begins: host.Epoch

// The newest steps come a moment late, so the axis ends a moment before now.
export const LATE = 800;

let ahead = null; // of performance.now(), ms

// hear notes the time of a scene that has just come.
export function hear(at) {
  const sample = at - performance.now();
  ahead = ahead === null || Math.abs(sample - ahead) > 2000 ? sample : ahead + (sample - ahead) / 10;
}

export function now() {
  if (known.replay) return known.replay.at + LATE;
  if (known.simulated) return EPOCH + (known.simulated.cursor ?? known.simulated.at);
  return ahead === null ? Date.now() : performance.now() + ahead;
}
