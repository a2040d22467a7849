// A recorded run: the same page, with a slider for the time.
import { complete } from '../base/scene.js';
import { known, latencyOf, merge, changed } from '../base/store.js';
import { faultsOf, gapsOf, holesOf } from '../base/recorded.js';
import { onFrame } from '../base/frames.js';

// recording returns the element that holds a run, if this document is one.
export const recording = () => document.getElementById('run');

export async function replay(element) {
  const scenes = whole(await read(element.textContent.trim()));
  if (!scenes.length) throw new Error('the recording is empty');
  const [from, to] = [scenes[0].at_ms, scenes.at(-1).at_ms];
  known.steps = merge([], scenes.flatMap(s => s.steps), 0);
  known.latencies = scenes.map(latencyOf);
  known.films = scenes.flatMap(s => s.films ?? []);
  known.events = [...new Map(scenes.flatMap(s => s.events).map(e => [e.id, e])).values()];
  // It begins shortly before the first trouble: that is why one saves a run.
  const [faults, gaps] = [faultsOf(scenes), gapsOf(scenes)];
  const trouble = faults.find(b => b.from_ms > from)?.from_ms ?? from;
  known.replay = { from, to, at: from, plays: true, speed: 1, scenes, faults, gaps, holes: holesOf(scenes) };
  known.replay.elections = new Set(known.films.filter(f => gaps.some(g => g.group === f.group && Math.abs(g.from_ms - f.from_ms) < 1000)));
  seek(Math.max(from, trouble - 5000));
  let last = performance.now();
  onFrame(t => {
    const passed = t - last;
    last = t;
    if (!known.replay.plays) return;
    seek(known.replay.at + Math.min(passed, 500) * known.replay.speed);
    if (known.replay.at >= to) pause(true);
  });
}

async function read(text) {
  if (text.startsWith('[')) return JSON.parse(text);
  const bytes = Uint8Array.from(atob(text), c => c.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).json();
}

// whole gives each scene what has not changed since the one before.
function whole(scenes) {
  let last = {};
  return scenes.map(s => last = complete({ ...last, steps: [], events: [], films: [], ...s }));
}

export function seek(at) {
  const r = known.replay;
  r.at = Math.min(r.to, Math.max(r.from, at));
  const next = r.scenes.findLast(s => s.at_ms <= r.at);
  const trouble = r.holes.some(h => h.from_ms < r.at && r.at < h.to_ms) ? 'This time was not recorded.' : '';
  if (next === known.scene && trouble === known.trouble && r.plays) return;
  [known.scene, known.trouble] = [next, trouble];
  changed();
}

export function pause(stop) {
  const r = known.replay;
  r.plays = !stop;
  if (!stop && r.at >= r.to) seek(r.from);
  changed();
}

export function hurry(speed) {
  known.replay.speed = speed;
  changed();
}
