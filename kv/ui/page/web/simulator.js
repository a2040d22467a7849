// The playground's source of scenes, and its destination for requests: a simulated cluster in a worker.
import { known, take, changed } from './store.js';
import { parse } from './stream.js';
import { work } from './worker.js';

export const MAX_TEXT = 256 << 10; // bytes of a recording
const SETTLE = 1200; // virtual ms after a scenario's statement until the page shows its effect

// packed returns the element with the simulator's module, if this document is the playground.
export const packed = () => document.getElementById('module');

let worker;
let lastID = 0;
const awaited = new Map(); // by id: a function that takes the answer
let load = null; // the text of the newest answer about it
let first = true;
let held = null; // {key, at}: the scenario's state, and when the run pauses for it

export function simulate() {
  const { build } = packed().dataset;
  known.simulated = { build, at: 0, end: 0, goal: 0, speed: 1, plays: true, starts: true, messages: [], notice: '' };
  worker = new Worker(URL.createObjectURL(new Blob([`(${work})()`], { type: 'text/javascript' })));
  worker.onmessage = receive;
  worker.postMessage({ action: 'load', host: document.getElementById('host').textContent, module: packed().textContent });
  // A hidden tab would use up the length of the run.
  addEventListener('visibilitychange', () => document.hidden && pace({ plays: false }));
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
export function begin({ nodes = 3, seed = 1, scenario = '' }) {
  const setup = `playground --build ${known.simulated.build} --nodes ${nodes} --seed ${seed}\n`;
  return open(scenario ? `${setup}scenario ${JSON.stringify(scenario)}\n` : setup);
}

// save returns the text of the run until now.
export const save = async () => (await result(call('save', { build: known.simulated.build }))).text;

export const seek = at => worker.postMessage({ action: 'seek', at: Math.round(at) });
export const pace = change => worker.postMessage({ action: 'pace', ...change });
export const step = () => worker.postMessage({ action: 'step' });

// request stands for fetch. A paused run advances until the answer, except for a button, whose effect one may want to step through.
export async function request(path, body = '') {
  if (path === 'load') return load ? new Response(load) : Response.json({ error: 'ERR the load is not known yet' }, { status: 503 });
  if (known.simulated.broken) return Response.json({ error: `ERR ${known.simulated.broken}` }, { status: 503 });
  if (path.startsWith('press/scenario-')) {
    if (held) held.at = Infinity; // a pause for the last step would keep this one from running
    pace({ plays: true });
  }
  return call('ask', { path, body, waits: !path.startsWith('press/') });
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
  reset() {
    [first, load, held, known.scene, known.simulated.messages] = [true, null, null, null, []];
  },
  load(text) { load = text; },
  messages(text) { known.simulated.messages = JSON.parse(text); },
  stream(text) {
    const { name, data } = parse(text);
    if (name === 'about') known.about = data;
    if (name !== 'scene') return;
    take(data, first);
    first = false;
  },
};

function receive({ data: { run, outputs } }) {
  const s = known.simulated;
  const before = JSON.stringify([s.plays, s.speed, s.broken, s.at < s.goal]);
  Object.assign(s, run);
  if (s.plays) s.messages = [];
  known.trouble = s.broken ? `The simulation has stopped: ${s.broken}` : '';
  for (const [name, value] of outputs) handlers[name]?.(value);
  holdScenario(s);
  if (outputs.length || !s.plays || before !== JSON.stringify([s.plays, s.speed, s.broken, s.at < s.goal])) changed();
}

// holdScenario pauses the run once after each step of a scenario, so that no timeout passes while the user reads.
function holdScenario(s) {
  const x = known.scene?.scenario;
  if (!x || x.busy || x.playing) held = null;
  else if (held?.key !== x.line) held = { key: x.line, at: s.at + SETTLE };
  else if (s.at >= held.at) {
    held.at = Infinity;
    pace({ plays: false });
  }
}
