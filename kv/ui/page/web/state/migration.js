// The phases of one slot's move, from the committed entries of the source and the target; see docs/internals/migration.md.
// The two logs share no clock. They are merged by the entries' own references: a CHUNK names the source's index that it is complete
// up to, and an ACTIVATE the attempt that was sealed. A client's write to the target names nothing, so it keeps the place at which
// it was first seen.
import { slotOf, ownerOf } from '../base/slot.js';
import { known } from '../base/store.js';
import { cluster } from './cluster.js';
import { groupState } from './groupstate.js';
import { label, moveStep } from './replica.js';
import { eventsOf } from './timeline.js';

/**
 * @typedef {import('./replica.js').Entry} Entry
 * @typedef {{group: number, name: string, entry?: Entry}} Step Group 0 is the shard map.
 * @typedef {Step & {server: number, mapped: number}} Phase The groups that serve the slot (0: none) and that the map names after a step.
 */

/** The move of the scenario crash-during-migration. */
export const MOVE = { key: 'b', source: 1, target: 2 };

/** committedLog returns nothing unless a replica's log is known from its start. @param {number} group */
function committedLog(group) {
  const [newest] = groupState(group).replicas.toSorted((a, b) => b.commit - a.commit);
  const entries = newest?.entries.filter(e => e.index <= newest.commit);
  return newest && entries.length === newest.commit ? entries : undefined;
}

/** @type {(e: Entry, position: number) => number} */
const argument = (e, position) => Number(e.commands[0].split(' ')[position]);

/** @param {Entry} e */
const writesKey = e => e.kind === 'commands' && label(e)[0].split(' ')[1] === MOVE.key;

/** The length of the source's log when a write to the target was first seen. @type {Map<string, number>} */
const firstSeen = new Map();

/** @type {(write: Entry, sourceLength: number) => number} */
function rankOfWrite(write, sourceLength) {
  const key = `${cluster.starts} ${write.index} ${write.term} ${write.commands[0]}`;
  const rank = Math.min(sourceLength, firstSeen.get(key) ?? Infinity);
  firstSeen.set(key, rank);
  return rank;
}

/** @type {(source: Entry[], target: Entry[]) => Step[]} */
function mergeLogs(source, target) {
  const began = source.find(e => moveStep(e) === 'EXPORT')?.index ?? Infinity;
  const steps = source.filter(e => moveStep(e) || writesKey(e) || e.kind === 'noop' && e.index > began)
    .map(entry => ({ group: MOVE.source, name: label(entry)[0], entry, rank: entry.index }));
  let rank = began;
  for (const entry of target.filter(e => moveStep(e) || writesKey(e))) {
    const [name] = label(entry);
    if (name === 'INSTALL' && steps.some(step => step.name === name)) continue; // a repetition has no known place, and changes no owner
    if (name === 'CHUNK') { // it precedes the source's next step
      const covered = Math.max(rank, argument(entry, 4));
      rank = (source.find(e => moveStep(e) && e.index > covered)?.index ?? source.length + 1) - 1;
    }
    if (name === 'ACTIVATE') rank = source.find(e => moveStep(e) === 'SEAL' && argument(e, 2) === argument(entry, 2))?.index ?? Infinity;
    if (rank > source.length) break; // the source's answer is older than the target's
    steps.push({ group: MOVE.target, name, entry, rank: writesKey(entry) ? Math.max(rank, rankOfWrite(entry, source.length)) : rank });
  }
  return steps.sort((a, b) => a.rank - b.rank).filter((step, i) => step.name !== 'DELETE' || steps[i - 1]?.name !== 'DELETE');
}

/** movePhases returns nothing if the logs are incomplete, or have other moves. @returns {Phase[]|undefined} */
export function movePhases() {
  const [source, target] = [committedLog(MOVE.source), committedLog(MOVE.target)];
  if (!source || !target) return undefined;
  const moves = [...source, ...target].filter(moveStep);
  const exported = moves.filter(e => moveStep(e) === 'EXPORT');
  if (exported.some(e => target.includes(e) || argument(e, 3) !== slotOf(MOVE.key))) return undefined;

  const steps = mergeLogs(source, target);
  const deleted = steps.findIndex(step => step.name === 'DELETE'); // the map changes before that
  const remapped = ownerOf(known.scene?.scenario?.sharding?.owners ?? [], slotOf(MOVE.key)) === MOVE.target;
  if (steps.some(step => step.name === 'ACTIVATE') && (deleted >= 0 || remapped)) {
    steps.splice(deleted >= 0 ? deleted : steps.length, 0, { group: 0, name: 'map' });
  }
  /** @type {Record<string, number>} */
  const servers = { FREEZE: 0, THAW: MOVE.source, CANCEL: MOVE.source, ACTIVATE: MOVE.target };
  let [server, mapped] = [MOVE.source, MOVE.source];
  return steps.map(step => {
    server = servers[step.name] ?? server;
    if (step.group === 0) mapped = MOVE.target;
    return { ...step, server, mapped };
  });
}

/** momentOf returns when a step of the move was first committed in the playground. @param {string} name */
export function momentOf(name) {
  const frames = eventsOf(name === 'CHUNK' ? MOVE.target : MOVE.source);
  /** @param {import('./replica.js').Replica} r */
  const hasCommitted = r => r.entries.some(e => moveStep(e) === name && e.index <= r.commit);
  return frames.find(frame => Object.values(frame.replicas).some(hasCommitted))?.at_ms ?? null;
}
