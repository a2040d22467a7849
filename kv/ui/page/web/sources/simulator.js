// The playground's source of scenes, and its destination for requests: a simulated cluster in a worker.
import { known, take, changed } from '../base/store.js';
import { parse } from './stream.js';
import { work } from './worker.js';

export const MAX_TEXT = 256 << 10; // bytes of a recording
const REDRAW = 150; // ms between two drawings while the run advances

// packed returns the element with the simulator's module, if this document is the playground.
export const packed = () => document.getElementById('module');

let worker;
let lastID = 0;
const awaited = new Map(); // by id: a function that takes the answer
let load = null; // the text of the newest answer about it
let first = true;
let listeners; // by the name of an output
let drawn = 0;

export function simulate(outputListeners) {
  listeners = outputListeners;
  known.about.tour = JSON.parse(document.getElementById('stops').textContent);
  const { build } = packed().dataset;
  // The worker reports the first fields; stepping.js owns the others.
  known.simulated = {
    build, at: 0, goal: 0, speed: 1, plays: true, starts: true, notice: '', cursor: null, reviews: false, seeking: null, stalled: false,
    holds: 0,
  };
  try {
    worker = new Worker(URL.createObjectURL(new Blob([`(${work})()`], { type: 'text/javascript' })));
    worker.onmessage = receive;
    worker.onerror = failToLoad;
    worker.postMessage({ action: 'load', host: document.getElementById('host').textContent, module: packed().textContent });
  } catch (error) {
    failToLoad(error);
  }
  // A hidden tab would use up the length of the run.
  let resumes = false;
  addEventListener('visibilitychange', () => {
    if (document.hidden) resumes = known.simulated.plays;
    if (resumes) pace({ plays: !document.hidden });
  });
}

function failToLoad({ message = 'the browser does not start its worker' }) {
  receive({ data: { run: { broken: `it could not be loaded (${message})` }, outputs: [] } });
}

function call(action, message) {
  return new Promise(resolve => {
    awaited.set(++lastID, ({ status, text }) => resolve(new Response(text, { status })));
    worker.postMessage({ action, id: lastID, ...message });
  });
}

async function result(response) {
  const answer = await (await response).json();
  if (answer.error) throw new Error(answer.error);
  return answer;
}

// open replays the text of a recording up to its end.
export const open = text => result(call('open', { text }));

// begin starts a new run.
export function begin({ nodes = 3, seed = '1', scenario = '' }) {
  const setup = `playground --build ${known.simulated.build} --nodes ${nodes} --seed ${seed}\n`;
  return open(scenario ? `${setup}scenario ${JSON.stringify(scenario)}\n` : setup);
}

// save returns the text of the run until now.
export const save = async () => (await result(call('save', { build: known.simulated.build }))).text;

export function pace(change) {
  Object.assign(known.simulated, change);
  worker?.postMessage({ action: 'pace', holds: known.simulated.holds, ...change });
}

/** runToChange simulates until a group or a node changes, but only briefly. @type {(group: number) => Promise<Response>} */
export const runToChange = group => call('step', { group });

/** rewind computes the run again up to a moment, and drops the inputs that followed it. */
export function rewind(at) {
  Object.assign(known.simulated, { at: 0, goal: at, cursor: null }); // the worker's first report takes a while
  changed();
  return result(call('seek', { at }));
}

/** drained waits for the outputs of all earlier requests. */
export const drained = () => call('drain');

/** isLocal reports whether a request is answered without the nodes, so also in a paused run. */
export const isLocal = path => /^(complete|scenario|logs|load)\b/.test(path);

// request stands for fetch.
export async function request(path, body = '') {
  const s = known.simulated;
  if (path === 'load') return load ? new Response(load) : Response.json({ error: 'ERR the load is not known yet' }, { status: 503 });
  if (s.broken) return Response.json({ error: `ERR ${s.broken}` }, { status: 503 });
  return call('ask', { path, body, waits: isLocal(path) });
}

const handlers = {
  answer(answer) {
    awaited.get(answer.id)?.(answer);
    awaited.delete(answer.id);
  },
  opened(text) {
    const s = known.simulated;
    s.recorded = JSON.parse(text);
    s.notice = s.recorded.build === s.build ? '' : `This run is of build ${s.recorded.build}, and the playground of ${s.build}: it may differ.`;
  },
  history(hash) {
    const s = known.simulated;
    s.notice = hash === s.recorded.history ? `The run repeated exactly: history ${hash}.` : `${s.notice} Its history differs from the recorded one.`;
  },
  reset() { [first, load, known.scene, known.live] = [true, null, null, null]; },
  load(text) { load = text; },
  stream(text) {
    const { name, data } = parse(text);
    if (name === 'about') known.about = data;
    if (name !== 'scene') return;
    take(data, first);
    first = false;
    listeners.scene();
  },
};

function receive({ data: { run, outputs } }) {
  const s = known.simulated;
  const before = JSON.stringify([s.plays, s.holds, s.speed, s.broken, s.at < s.goal]);
  Object.assign(s, run);
  known.trouble = s.broken ? `The simulation has stopped: ${s.broken}` : '';
  for (const [title, value] of outputs) {
    const [name, argument] = title.split(' ');
    handlers[name]?.(value, argument);
    listeners[name]?.(value, argument);
  }
  const advances = s.plays || s.starts || s.at < s.goal;
  const due = outputs.length && performance.now() - drawn > REDRAW;
  if (!due && advances && before === JSON.stringify([s.plays, s.holds, s.speed, s.broken, s.at < s.goal])) return;
  drawn = performance.now();
  changed();
}
