// The effect of faults on the links of a group. The server has parsed their lines.

/** @typedef {import('../base/types.js').Fault} Fault */

/** @type {(nodes: string[]|undefined, node: string) => boolean} */
const among = (nodes, node) => nodes?.includes(node) ?? true;

/**
 * blocks returns the first fault that stops some messages of a group from one node to another.
 * @type {(faults: Fault[], group: number, from: string, to: string) => Fault|undefined}
 */
export const blocks = (faults, group, from, to) => faults.find(
  f => (f.group ?? group) === group && f.stops?.some(d => among(d.from, from) && among(d.to, to)));

/** showsInRole reports whether the state of a node already shows a fault. @type {(fault: Fault) => boolean} */
export const showsInRole = fault => ['kill', 'kill-all', 'pause'].includes(fault.kind);
