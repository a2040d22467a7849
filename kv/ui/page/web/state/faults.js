// The meaning of fault lines for the links of a group.

/**
 * stops reports whether a fault keeps some messages of a group from one node to another.
 * @type {(fault: string, group: number, from: string, to: string) => boolean}
 */
function stops(fault, group, from, to) {
  const [kind, a = '', b = ''] = fault.split(' ');
  /** @param {string} name */
  const option = name => new RegExp(` ${name} (\\S+)`).exec(fault)?.[1].split(',');
  if (kind === 'discard' || kind === 'hold') {
    return [['from', from], ['to', to], ['group', String(group)]].every(([name, value]) => option(name)?.includes(value) ?? true);
  }
  if (!['cut', 'isolate', 'split'].includes(kind)) return false;
  const all = kind === 'isolate' || ['', 'one-way', 'reset', 'for', 'seed', 'breaking'].includes(b);
  /** @type {(x: string, y: string) => boolean} */
  const between = (x, y) => a.split(',').includes(x) && (all || b.split(',').includes(y));
  return between(from, to) || !fault.includes(' one-way') && between(to, from);
}

/**
 * blocks returns the first fault that stops messages between two nodes.
 * @type {(faults: string[], group: number, from: string, to: string) => string|undefined}
 */
export const blocks = (faults, group, from, to) => faults.find(f => stops(f, group, from, to));

/** isSelective reports whether a fault stops only some kinds of messages. @param {string} fault */
export const isSelective = fault => /^(discard|hold) /.test(fault);

/** pausesMove reports whether a fault is a breakpoint in a migration. @param {string} fault */
export const pausesMove = fault => fault.startsWith('stop-at migration-');

/** explain puts a fault of messages into words. @type {(fault: string) => string} */
export function explain(fault) {
  if (/^isolate \S+$/.test(fault)) return `${fault.split(' ')[1]} is cut off`;
  if (/^cut \S+ \S+$/.test(fault)) return `the link ${fault.split(' ').slice(1).join(' – ')} is cut`;
  if (pausesMove(fault)) return `moves pause before the ${fault.split(/[ -]/)[3]} step`;
  const apart = /^discard all from (\w+),(\w+) to \1,\2( |$)/.exec(fault);
  if (apart) return `${apart[1]} and ${apart[2]} cannot reach each other`;
  if (/^discard entries,pre-votes from \S+ group \d+$/.test(fault)) return `entries and pre-votes of ${fault.split(' ')[3]} are dropped`;
  const m = /^discard (entries|new-entries) from (\S+)(?: to (\S+))?/.exec(fault);
  return m ? `${m[2]}'s ${m[1] === 'entries' ? 'entries' : 'entries of its own term'} do not reach ${m[3] ?? 'anyone'}` : fault;
}
