// The state of one replica as the Raft view draws it.

/**
 * @typedef {{index: number, term: number, kind: string, bytes?: number, commands: string[], more?: number}} Entry
 * @typedef {{from: number, term: number}} TermStart
 * @typedef {{role: string, term: number, vote?: string, commit: number, first: number, last: number, snapshot: number}} State
 * @typedef {State & {node: string, leader?: string, process: 'running'|'paused'|'down'|'silent', terms: TermStart[],
 *   entries: Entry[], overwritten: Entry[], preVote: boolean, led: number[], unknownUpTo?: number}} Replica A replica that does not run
 *   has its last known state. It may have further entries up to unknownUpTo. led lists the terms in which it was seen as the leader.
 */

const KEPT = 48; // entries

/** termAt returns the term of an entry, or 0 if it is unknown. @type {(r: {terms: TermStart[]}, index: number) => number} */
export const termAt = (r, index) => r.terms.findLast(t => t.from <= index)?.term ?? 0;

/**
 * advance applies a replica's report to its previous state, and notes the entries that it has given up.
 * @param {Replica|undefined} old
 * @param {string} node
 * @param {{state: State, terms?: TermStart[], entries?: Entry[]}} report
 * @returns {Replica}
 */
export function advance(old, node, { state, terms = [], entries = [] }) {
  const inLog = (old?.entries ?? []).filter(e => e.index >= state.first);
  const replaced = e => e.index > state.last || ![0, e.term].includes(termAt({ terms }, e.index));
  const kept = inLog.filter(e => !replaced(e) && !entries.some(n => n.index === e.index));
  const lost = inLog.filter(e => replaced(e) && e.index > old.commit);
  const earlier = (old?.overwritten ?? []).filter(e => e.index >= state.first && !lost.some(l => l.index === e.index));
  // A real candidate has raised its term, and voted for itself.
  const preVote = state.role === 'candidate' && (old?.term === state.term ? old.role !== 'candidate' || old.preVote : state.vote !== node);
  const led = old?.led ?? [];
  return {
    ...state, node, preVote, process: 'running', terms,
    led: state.role === 'leader' && !led.includes(state.term) ? [...led, state.term] : led,
    entries: [...kept, ...entries].sort((a, b) => a.index - b.index).slice(-KEPT), overwritten: [...earlier, ...lost].slice(-KEPT),
  };
}

/** entryAt returns an entry of the log; only its term if it is not among the newest. @type {(r: Replica, index: number) => Entry} */
export const entryAt = (r, index) => r.entries.find(e => e.index === index) ?? { index, term: termAt(r, index), kind: '', commands: [] };

const KINDS = { noop: 'no-op', configuration: 'members', admin: 'slots', 'feature level': 'level' };

/** moveStep returns the step of a migration that an entry is, or ''. @type {(e: Entry) => string} */
export const moveStep = e => /^RAFTKV\.(EXPORT|INSTALL|CHUNK|FREEZE|SEAL|ACTIVATE|DELETE|THAW|CANCEL) /.exec(e.commands[0])?.[1] ?? '';

/** label names an entry briefly. A command of a session is shown without its wrapper. @type {(e: Entry) => [string, string?]} */
export function label(e) {
  if (moveStep(e)) return [moveStep(e)];
  if (e.kind !== 'commands' || !e.commands.length) return [KINDS[e.kind] ?? e.kind];
  const others = e.commands.length - 1 + (e.more ?? 0);
  const [command, session] = unwrap(e.commands[0]);
  return [command.replace(/raftkv:traffic:[0-9a-f]+:/g, ''), others ? `and ${others} more` : session];
}

/** unwrap splits RAFTKV.ONCE into its command and its session. @type {(line: string) => [string, string?]} */
export function unwrap(line) {
  const once = /^RAFTKV\.ONCE \S+ (\S+) (\d+) (.+)/is.exec(line);
  return once ? [once[3], `${once[1].length > 8 ? 'request' : once[1]} #${once[2]}`] : [line];
}

/** roleText says what a replica is now. @type {(r: Replica) => string} */
export function roleText({ role, process, preVote }) {
  if (preVote && process === 'running') return 'pre-candidate';
  return { running: role, paused: role === 'leader' ? 'leader, paused' : 'paused', down: 'down', silent: 'no answer' }[process];
}

/** leads reports whether a replica takes itself for the leader. @type {(r: Replica) => boolean} */
export const leads = r => r.role === 'leader' && (r.process === 'running' || r.process === 'paused');
