// The playground's record of each group: its state after every change. Looking back needs no simulation.
import { after } from '../base/store.js';
import { EPOCH } from '../base/clock.js';
import { advance } from './replica.js';
import { describeChange } from './eventtext.js';
import { showsInRole } from './faults.js';

/**
 * @typedef {{from: string, name: string, fields: {name: string, value: string}[], answer: 'yes'|'no'|'lost', reason?: string}} Message
 * @typedef {object} Frame The state of a group after an event.
 * @property {number} at_ms since the run began; it grows strictly
 * @property {Object<string, import('./replica.js').Replica>} replicas by node
 * @property {import('../base/types.js').Fault[]} faults
 * @property {string} text of the event; empty if it is not worth a step
 * @property {string} node
 * @property {Message[]} messages that the node has answered
 */

/** @type {Map<number, {frames: Frame[], events: Frame[]}>} */
const timelines = new Map();
/** @type {Map<string, import('../base/types.js').Fault[]>} the faults that each running node knows of */
const faultsOf = new Map();
let faults = [];

/** The nodes whose typed "campaign" has no answer yet. Such an election has no pre-vote. @type {Set<string>} */
export const campaigning = new Set();

/** sinceStart converts a Unix time in µs to ms since the run began. @type {(us: number) => number} */
export const sinceStart = us => (us - EPOCH * 1000) / 1000;

export function forgetTimelines() {
  timelines.clear();
  faultsOf.clear();
  campaigning.clear();
  faults = [];
}

/** @type {() => number[]} */
export const recordedGroups = () => [...timelines.keys()].sort((a, b) => a - b);

/** eventsOf lists the frames of a group that have a text. @type {(group: number) => Frame[]} */
export const eventsOf = group => timelines.get(group)?.events ?? [];

/** countUntil returns how many frames are not later than a time. @type {(frames: Frame[], at: number) => number} */
export const countUntil = (frames, at) => after(frames, at + 1e-5);

/** @type {(group: number, at: number) => Frame|undefined} */
export function frameAt(group, at) {
  const frames = timelines.get(group)?.frames ?? [];
  return at === Infinity ? frames.at(-1) : frames[countUntil(frames, at) - 1];
}

// add appends a frame. change gets a copy of the replicas, changes it, and returns the event's text.
function add(group, us, node, change, messages = []) {
  if (!timelines.has(group)) timelines.set(group, { frames: [], events: [] });
  const { frames, events } = timelines.get(group);
  const replicas = { ...frames.at(-1)?.replicas };
  const at = Math.max(sinceStart(us), (frames.at(-1)?.at_ms ?? 0) + 1e-4);
  const frame = { at_ms: at, replicas, faults, node, messages, text: change(replicas) };
  frames.push(frame);
  if (frame.text) events.push(frame);
}

/** recordChange takes the report of a replica. @type {(group: number, news: object) => void} */
export function recordChange(group, { at_us: us, node, change }) {
  const messages = change.message ? [change.message] : [];
  add(group, us, node, replicas => {
    const old = replicas[node];
    if (!change.state) {
      delete replicas[node];
      return `${node} closes its replica.`;
    }
    replicas[node] = advance(old, node, change);
    const ordered = change.message?.name === 'TimeoutNow' || campaigning.has(node);
    if (ordered && old?.role !== 'candidate') replicas[node].preVote = false;
    const [text, sender] = [describeChange(old, replicas[node], messages), replicas[change.message?.from]];
    return text && sender && sender.process !== 'running' ? `${text} ${sender.node} had sent this before it stopped.` : text;
  }, messages);
}

/** recordEvent adds an event to all groups. @type {(us: number, text: string) => void} */
export function recordEvent(us, text) {
  for (const group of timelines.keys()) add(group, us, '', () => text);
}

const PROCESS = { down: 'is down', paused: 'is paused', running: 'resumes' };

/** recordNode takes the news about a node's process, or its faults. @type {(news: object) => void} */
export function recordNode({ at_us: us, node, process, faults: own, fault: added }) {
  if (own || added) faultsOf.set(node, own ?? [...faultsOf.get(node) ?? [], added]);
  else if (process !== 'running') faultsOf.delete(node);
  const before = faults;
  const byLine = new Map([...faultsOf.values()].flat().map(f => [f.line, f]));
  faults = [...byLine.values()].filter(f => !showsInRole(f) && !['campaign', 'compact'].includes(f.kind));
  const kind = fault => (fault.pauses_move ? 'A planned pause' : 'A fault');
  const without = (some, others) => some.filter(f => !others.some(other => other.line === f.line));
  for (const fault of without(faults, before)) recordEvent(us, `${kind(fault)} begins: ${fault.text}.`);
  for (const fault of without(before, faults)) recordEvent(us, `${kind(fault)} ends (${fault.text}).`);
  for (const group of process ? timelines.keys() : []) {
    add(group, us, node, replicas => {
      if (!replicas[node] || replicas[node].process === process) return '';
      replicas[node] = { ...replicas[node], process };
      return `${node} ${PROCESS[process]}.`;
    });
  }
}
