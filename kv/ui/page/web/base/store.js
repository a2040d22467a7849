// What is known of the cluster. All parts of the page read it; only the stream and the recording
// write it.
import { complete } from './scene.js';

const KEEP = 10 * 60 * 1000; // ms

/** @type {import('./types.js').Known} */
export const known = {
  scene: null, // the shown one
  live: null, // the newest one
  frozen: null, // an earlier state of a real cluster that is shown instead of the newest
  steps: [], // by time
  events: [], // by time
  latencies: [], // by time; the server keeps none
  films: [], // of a recorded run
  about: { node: '', orders: false, report: false },
  trouble: '', // why there are no news; empty: there are
  replay: null, // the recording that is played, if any
  simulated: null, // the state of the run, in the playground
  version: 0, // grows with each change
};

const listeners = [];
export const onChange = f => listeners.push(f);

export function changed() {
  known.version++;
  for (const f of listeners) f();
}

// take adds a scene; the first one of a stream replaces all that is known.
export function take(scene, first) {
  if (first) known.steps = known.events = [];
  known.live = complete(scene);
  known.scene = known.frozen?.scene ?? known.live;
  known.steps = merge(known.steps, scene.steps, scene.at_ms - KEEP);
  const kept = known.latencies.slice(after(known.latencies, scene.at_ms - KEEP), after(known.latencies, scene.at_ms));
  known.latencies = [...kept, latencyOf(scene)];
  known.events = [...known.events, ...scene.events.filter(e => !known.events.some(k => k.id === e.id))].slice(-500);
  changed();
}

export const latencyOf = scene => ({ at_ms: scene.at_ms, groups: Object.fromEntries(scene.groups.map(g => [g.id, g.latency])) });

// merge adds steps to a list by time. One that comes again replaces the one of its time.
export function merge(steps, news, since) {
  const keep = news.length ? after(steps, news[0].at_ms) : steps.length;
  const fresh = new Map(steps.slice(keep).concat(news).map(s => [s.at_ms, s]));
  return steps.slice(Math.min(keep, after(steps, since)), keep).concat([...fresh.values()].sort((a, b) => a.at_ms - b.at_ms));
}

// after returns the place of the first step that did not begin before a time.
export function after(steps, at) {
  let low = 0;
  let high = steps.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (steps[middle].at_ms < at) low = middle + 1;
    else high = middle;
  }
  return low;
}
