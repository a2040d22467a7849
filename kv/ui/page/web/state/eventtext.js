// The sentence that describes a change of a replica.
import { entryAt, label } from './replica.js';

/** @typedef {import('./replica.js').Replica} Replica @typedef {import('./timeline.js').Message} Message */

const range = (from, to) => (from === to ? `entry ${to}` : `entries ${from} to ${to}`);

/** answerText is the answer to a message, with its reason. @type {(m: Message) => string} */
export const answerText = m => (m.reason ? `no: ${m.reason}` : m.answer);

/** @type {(m: Message) => string|undefined} */
function ofMessage(m) {
  const vote = m.name === 'RequestVote';
  if (m.answer === 'lost') return `does not get ${m.from}'s ${m.name}`;
  if (m.answer === 'no') return `answers ${m.from} "${answerText(m)}"`;
  if (vote || m.name === 'PreVote') return vote ? `votes for ${m.from}` : `would vote for ${m.from} (pre-vote)`;
  if (m.name === 'InstallSnapshot') return `confirms that it has installed ${m.from}'s snapshot`;
  return undefined;
}

/** @type {(old: Replica, now: Replica) => string|undefined} */
function ofRole(old, now) {
  const newTerm = now.term > old.term;
  if (now.role === 'leader') return old.role !== 'leader' || newTerm ? `has a majority of votes, leads term ${now.term}` : undefined;
  if (now.role === 'candidate' && newTerm) return `starts term ${now.term}, votes for itself, asks for more votes`;
  if (now.role === 'candidate' && old.role === 'candidate') return undefined;
  if (now.role === 'candidate') return now.preVote ? 'reaches its election timeout' : 'is told to start an election';
  if (old.role === 'leader') return newTerm ? `sees term ${now.term}, steps down` : undefined;
  if (now.leader && now.leader !== old.leader) return `follows ${now.leader}`;
  return newTerm ? `sees term ${now.term}` : undefined;
}

/** @type {(old: Replica, now: Replica) => string[]} */
function ofLog(old, now) {
  const parts = [];
  const lost = now.overwritten.filter(e => !old.overwritten.includes(e));
  if (lost.length) parts.push(`discards ${range(lost[0].index, lost.at(-1).index)}`);
  const from = Math.max(lost[0]?.index ?? old.last + 1, now.first);
  if (from <= now.last) {
    const [command] = from === now.last ? label(entryAt(now, from)) : [];
    parts.push(`${now.role === 'leader' ? 'appends' : 'stores'} ${range(from, now.last)}${command ? ` (${command.slice(0, 30)})` : ''}`);
  }
  const received = now.snapshot > old.last; // its own snapshot cannot reach beyond its log
  if (now.snapshot > old.snapshot) parts.push(`${received ? "installs the leader's" : 'has a'} snapshot up to entry ${now.snapshot}`);
  if (now.first > old.first && old.first <= old.last) parts.push(`drops the entries before ${now.first}`);
  if (now.commit > old.commit) {
    const committed = range(Math.min(Math.max(old.commit + 1, now.first), now.commit), now.commit);
    parts.push(now.role === 'leader' ? `commits ${committed}` : `learns that entry ${now.commit} is committed`);
  }
  return parts;
}

/** describeChange returns "" if nothing notable has happened. @type {(old: Replica|undefined, now: Replica, m: Message[]) => string} */
export function describeChange(old, now, messages) {
  if (!old || old.process === 'down') return `${now.node} starts${now.term ? ` in term ${now.term}` : ''}.`;
  const parts = [...new Set([ofRole(old, now), ...messages.map(ofMessage), ...ofLog(old, now)])].filter(Boolean);
  const actions = parts.join(', ').replace(/, (?!.*, )/, ' and ');
  if (old.role === 'leader' && now.role === 'follower' && now.term === old.term) { // the cause is not known: a new term may follow
    return `${now.node} steps down.${actions && ` Afterwards it ${actions}.`}`;
  }
  return actions && `${now.node} ${actions}.`;
}
