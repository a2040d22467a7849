// The state of the shown group: recorded in the playground, and otherwise polled from its replicas while a part shows it.
import { known, changed } from '../base/store.js';
import { view } from '../base/hash.js';
import { fetchJSON } from '../sources/requests.js';
import { advance } from './replica.js';
import { frameAt, recordedGroups } from './timeline.js';

/** @typedef {{replicas: import('./replica.js').Replica[], faults: import('../base/types.js').Fault[]}} GroupState */

/** By group. @type {Object<number, {number: number, answered: string[], replicas: Object<string, import('./replica.js').Replica>}>} */
let polled = {};
let polls = 0;

/** @type {() => number[]} */
export const groups = () => known.scene?.groups.map(g => g.id) ?? recordedGroups();

/** @type {() => number} */
export const shownGroup = () => (groups().includes(view.group) ? view.group : groups()[0] ?? 1);

const byName = (a, b) => a.node.localeCompare(b.node, 'en', { numeric: true });

/** The playground also has the state at an earlier moment. @type {(id?: number, at?: number) => GroupState} */
export function groupState(id = shownGroup(), at = Infinity) {
  if (known.simulated) {
    const frame = frameAt(id, known.simulated.cursor ?? at);
    return { replicas: Object.values(frame?.replicas ?? {}).sort(byName), faults: frame?.faults ?? [] };
  }
  const group = known.scene?.groups.find(g => g.id === id);
  const faults = (known.scene?.broken ?? []).filter(b => b.facts && !b.to_ms).map(b => b.facts);
  return { replicas: markUnknown((group?.replicas ?? []).map(r => replicaOf(group, r))).sort(byName), faults };
}

// replicaOf prefers the replica's own answer. Recorded runs and older releases have only the scene's summary.
function replicaOf(group, summary) {
  const poll = (known.frozen?.polled ?? polled)[group.id];
  const own = poll?.replicas[summary.node];
  const state = known.scene.nodes.find(n => n.id === summary.node)?.state;
  const process = { dead: 'down', starts: 'down', silent: 'paused' }[state];
  if (own) return poll.answered.includes(own.node) && !known.trouble ? own : { ...own, process: process ?? 'silent' };
  const { node, role, commit, first, last, terms, snapshot = 0 } = summary;
  const term = node === group.leader ? group.term : 0;
  const bounds = first ? { first, last } : { first: snapshot + 1, last: snapshot };
  const replica = advance(undefined, node, { state: { role, term, commit, snapshot, ...bounds }, terms });
  return { ...replica, process: process ?? 'running', voteUnknown: true };
}

/** markUnknown notes how far each log may reach beyond its last poll. @type {(replicas: object[]) => object[]} */
function markUnknown(replicas) {
  // Nodes answer at different instants. If too few answers have a committed entry, some are out of date.
  const commit = Math.max(...replicas.map(r => r.commit));
  const voters = replicas.filter(r => r.role !== 'learner');
  const outdated = 2 * voters.filter(r => r.last >= commit).length <= voters.length;
  return replicas.map(r => ({ ...r, unknownUpTo: r.process !== 'running' ? Infinity : outdated ? commit : 0 }));
}

/** pollGroups asks the replicas of the shown group, or of all groups of a scenario. It returns all polls so far. */
export async function pollGroups() {
  const into = polled; // late answers of an earlier cluster are lost with it
  await Promise.all((known.scene?.scenario ? groups() : [shownGroup()]).map(async group => {
    const number = ++polls;
    const answers = (await fetchJSON(`raft?group=${group}`).catch(() => [])).filter(a => a.state);
    if (into[group]?.number > number) return;
    const replicas = { ...into[group]?.replicas };
    for (const a of answers) replicas[a.node] = advance(replicas[a.node], a.node, { ...a, entries: a.entries ?? [] });
    into[group] = { number, replicas, answered: answers.map(a => a.node) };
  }));
  if (!known.scene?.scenario) for (const group in into) if (Number(group) !== shownGroup()) delete into[group];
  changed();
  return { ...into };
}

export const forgetPolls = () => { polled = {}; };
