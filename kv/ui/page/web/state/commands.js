// The lines of the console and their answers. In the playground they are part of the run, so they follow rewinds and links.
import { known, changed } from '../base/store.js';
import { now, EPOCH } from '../base/clock.js';
import { ownerOf, slotOf } from '../base/slot.js';
import { look } from '../base/hash.js';
import { withoutCode } from '../sources/requests.js';
import { ask, order } from './orders.js';
import { recordEvent, campaigning } from './timeline.js';

/**
 * @typedef {{line: string, text: string, bad?: boolean, number?: number, sent_us: number, replied_us: number, took_us?: number,
 *   request?: string}} Line
 */

const KEEP = 200;
// Faults and the console's own commands have no key, and no client sends them. No Redis command has a hyphen.
const CONSOLE_WORDS = `[a-z]+-[a-z]+ bandwidth bridge campaign clock compact cut delay discard drop flapping flip full halves hold isolate
  kill majority minority pause restart ring rule split uncertain wipe start resume heal faults status events hot move add snapshot help`;
const FAULT = new RegExp(`^(${CONSOLE_WORDS.replace(/\s+/g, '|')})\\b`);

/** isRedis reports whether a client sends a line. @type {(line: string) => boolean} */
export const isRedis = line => !FAULT.test(line);

/** isFault reports whether a line breaks or repairs the cluster. @type {(line: string) => boolean} */
export const isFault = line => FAULT.test(line) && !/^(faults|status|events|hot|move|add|help)\b/.test(line);

/** durationOf prefers the server's measurement, which excludes the way to the browser. @type {(line: Line) => number} */
export const durationOf = line => line.took_us ?? line.replied_us - line.sent_us;

/** @type {Line[]} */
const lines = [];
let typed = ''; // the line that the playground has yet to report

export const forgetLines = () => { lines.length = 0; };

function add(line) {
  if (lines.push(line) > KEEP) lines.shift();
  return line;
}

/**
 * asOfNow hides the commands and replies that are later than the moment that the playground looks back at, or than until.
 * @type {<T extends {sent_us: number, replied_us: number}>(all: T[], until?: number) => T[]}
 */
export function asOfNow(all, until = Infinity) {
  const us = (EPOCH + (known.simulated?.cursor ?? until)) * 1000 + 1;
  return all.filter(l => l.sent_us <= us).map(l => (l.replied_us > us ? { ...l, replied_us: 0 } : l));
}

/** @type {() => Line[]} */
export const shownLines = () => asOfNow(lines);

/**
 * wasRefused reports whether a command of the log is a typed one that got an error when it was applied, such as INCR of a word.
 * @type {(command: string) => boolean}
 */
export const wasRefused = command => shownLines().some(l => l.request && l.replied_us > 0 && /^\(error\) (?!UNCERTAIN)/m.test(l.text)
  && [' ', '@'].some(next => command.startsWith(l.request + next)));

/** addressed splits "at n1: GET x" or "n1 GET x" into the node, if any, and the command. @type {(line: string) => string[]} */
export const addressed = line => /^(?:at )?(n\d+):? +(.+)/.exec(line)?.slice(1) ?? ['', line];

/** replyOf drops the messages of progress and the duration, which are for a terminal. @type {(text: string) => string} */
export const replyOf = text => text.replace(/^waits .*Ctrl-C.*\n/gm, '').replace(/\n\([\d.]+s\)$/, '');

/** showGroupOf turns to the group of a command's key. @type {(line: string) => Promise<void>} */
async function showGroupOf(line) {
  const [, key] = addressed(line)[1].split(/\s+/);
  if (!key || FAULT.test(line)) return;
  const { owners } = known.scene?.scenario?.sharding ?? await ask('load').catch(() => ({}));
  const group = ownerOf(owners ?? [], slotOf(key.replace(/^(["'])(.*)\1$/, '$2')));
  if (group) look({ group });
}

/** @type {(line: string) => Promise<void>} */
export async function runLine(line) {
  const shown = showGroupOf(line);
  if (known.simulated) {
    await shown; // a paused run steps in that group
    typed = line;
    await order('command', { line });
    return;
  }
  const entry = add({ line, text: '', sent_us: now() * 1000, replied_us: 0 });
  changed();
  Object.assign(entry, await ask('command', { line }).catch(why => ({ text: why.message, bad: true })), { replied_us: now() * 1000 });
  changed();
}

// decode tolerates what an edited recording may have instead of a request.
function decode(text) {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}

/** recordLine takes the playground's report of a line, or of its answer. @type {(report: object) => Line} */
export function recordLine({ number, at_us: us, request, answer }) {
  const line = String(decode(request).line ?? '');
  const entry = lines.find(l => l.number === number) ?? add({ number, line, text: '', sent_us: us, replied_us: 0 });
  const { text, error, request: logged } = decode(answer);
  if (answer) Object.assign(entry, { text: error ? withoutCode(error) : text ?? '', bad: !!error, replied_us: us, request: logged });
  if (line.startsWith('campaign ')) campaigning[answer ? 'delete' : 'add'](line.split(' ')[1]);
  if (line === typed && !answer) { // the playground has just renewed the owners of the slots, which may have moved
    typed = '';
    showGroupOf(line);
  }
  if (FAULT.test(line)) return entry;
  const reply = replyOf(entry.text).replace(/^outcome unknown.*\n(.*)/, '$1, after a retry').split('\n')[0];
  recordEvent(us, answer ? `The client gets its reply: ${reply.slice(0, 90)}` : `A client sends ${line.slice(0, 60)}`);
  return entry;
}
