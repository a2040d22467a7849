// What a saved run covers. A scene remembers only the last minutes, and none is recorded while no page is visible.

/** @typedef {{from_ms: number, to_ms?: number}} Period */
/** @typedef {Period & {id: string, text: string}} FaultRecord */
/** @typedef {Period & {group: number, outage?: string}} Gap */
/** @typedef {{at_ms: number, broken: FaultRecord[], gaps: Gap[]}} Frame */

const LONGEST_INTERVAL = 2000; // ms between the scenes of a recording that has no hole

/** holesOf returns the times without scenes. @type {(scenes: Frame[]) => {from_ms: number, to_ms: number}[]} */
export const holesOf = scenes => scenes.slice(1).map((s, i) => ({ from_ms: scenes[i].at_ms, to_ms: s.at_ms }))
  .filter(hole => hole.to_ms - hole.from_ms > LONGEST_INTERVAL);

/**
 * collect returns the items of the last scene, after the finished ones that earlier scenes had last.
 * @template {Period} T
 * @param {T[][]} lists one for each scene
 * @param {(a: T, b: T) => boolean} same
 * @returns {T[]}
 */
const collect = (lists, same) => lists.flatMap((list, i) => {
  const next = lists[i + 1];
  return next ? list.filter(a => a.to_ms && !next.some(b => same(a, b))) : list;
});

/** faultsOf lists all faults of a run. @type {(scenes: Frame[]) => FaultRecord[]} */
export const faultsOf = scenes => collect(scenes.map(s => s.broken), (a, b) => a.id === b.id && a.from_ms === b.from_ms);

/** gapsOf lists all gaps of a run. Their bounds shift until they have a figure. @type {(scenes: Frame[]) => Gap[]} */
export const gapsOf = scenes => collect(
  scenes.map((s, i) => s.gaps.filter(g => g.outage || i === scenes.length - 1)),
  (a, b) => a.group === b.group && b.from_ms < (a.to_ms ?? Infinity) && a.from_ms < (b.to_ms ?? Infinity));
