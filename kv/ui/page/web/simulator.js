// The playground's source of scenes, and its destination for requests: a simulated cluster in a worker.
import { known, take, changed } from './store.js';
import { parse } from './stream.js';
import { work } from './worker.js';
import { look } from './hash.js';
import { FAULT, forgetLines, recordLine } from './commands.js';
import { slotOf } from './slot.js';
import { inPast, nextEvent, scenes, showScene, startReviews } from './stepping.js';
import { forgetTimelines, recordChange, recordNode } from './timeline.js';

export const MAX_TEXT = 256 << 10; // bytes of a recording
const REDRAW = 150; // ms between two drawings while the run advances

// packed returns the element with the simulator's module, if this document is the playground.
export const packed = () => document.getElementById('module');

let worker;
let lastID = 0;
const awaited = new Map(); // by id: a function that takes the answer
let load = null; // the text of the newest answer about it
let first = true;
let held = ''; // the state of the scenario for which the run has paused
let drawn = 0;

export function simulate() {
  const { build } = packed().dataset;
  // The worker reports the first fields; stepping.js owns the others.
  known.simulated = {
    build, at: 0, goal: 0, speed: 1, plays: true, starts: true, notice: '', cursor: null, reviews: false, seeking: null, stalled: false,
  };
  startReviews();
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

export function pace(change) {
  Object.assign(known.simulated, change);
  worker.postMessage({ action: 'pace', ...change });
}

/** runToChange simulates until a group or a node changes, but only briefly. @type {(group: number) => Promise<Response>} */
export const runToChange = group => call('step', { group });

// The driver answers these at once, without the nodes. A paused run advances by that fraction of a millisecond.
const LOCAL = ['complete', 'scenario', 'logs'];

/** showGroupOf turns to the group of a command's key. @type {(line: string) => void} */
function showGroupOf(line) {
  const [, key] = line.split(/\s+/);
  if (!key || FAULT.test(line)) return;
  const owner = JSON.parse(load)?.owners?.find(o => o.from <= slotOf(key) && slotOf(key) <= o.to);
  if (owner) look({ group: owner.group });
}

// request stands for fetch. An action in the past replays the run up to there. In a paused run, a command or fault makes one step.
export async function request(path, body = '') {
  const s = known.simulated;
  if (path === 'load') return load ? new Response(load) : Response.json({ error: 'ERR the load is not known yet' }, { status: 503 });
  if (s.broken) return Response.json({ error: `ERR ${s.broken}` }, { status: 503 });
  const waits = LOCAL.includes(path);
  if (inPast() && !waits) await call('seek', { at: Math.ceil(s.cursor) });
  const answer = call('ask', { path, body, waits });
  if (!s.plays && (path === 'command' || known.scene?.buttons.some(b => !b.tab && path === `press/${b.id}`))) nextEvent();
  return answer;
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
    [first, load, held, known.scene, scenes.length] = [true, null, '', null, 0];
    Object.assign(known.simulated, { cursor: null, reviews: false, seeking: null, stalled: false });
    forgetTimelines();
    forgetLines();
  },
  load(text) { load = text; },
  command(text) {
    const { line, replied_us: replied } = recordLine(JSON.parse(text));
    if (known.simulated.seeking && !replied) showGroupOf(line);
  },
  raft(text, group) {
    if (group) recordChange(Number(group), JSON.parse(text));
    else recordNode(JSON.parse(text));
  },
  stream(text) {
    const { name, data } = parse(text);
    if (name === 'about') known.about = data;
    if (name !== 'scene') return;
    take(data, first);
    first = false;
    scenes.push(known.scene);
    showScene();
  },
};

function receive({ data: { run, outputs } }) {
  const s = known.simulated;
  const before = JSON.stringify([s.plays, s.speed, s.broken, s.at < s.goal]);
  Object.assign(s, run);
  known.trouble = s.broken ? `The simulation has stopped: ${s.broken}` : '';
  for (const [title, value] of outputs) {
    const [name, argument] = title.split(' ');
    handlers[name]?.(value, argument);
  }
  holdScenario();
  const advances = s.plays || s.starts || s.at < s.goal;
  const due = outputs.length && performance.now() - drawn > REDRAW;
  if (!due && advances && before === JSON.stringify([s.plays, s.speed, s.broken, s.at < s.goal])) return;
  drawn = performance.now();
  changed();
}

// holdScenario pauses the run once after each step of a scenario, so that no timeout passes while the user reads.
function holdScenario() {
  const x = scenes.at(-1)?.scenario;
  if (!x || x.busy || x.playing || held === `${x.step} ${x.verdict}`) return;
  held = `${x.step} ${x.verdict}`;
  pace({ plays: false });
}
