// The lines of the console and their answers. In the playground they are part of the run, so they follow rewinds and links.
import { known, changed } from './store.js';
import { ask, order, said } from './orders.js';
import { now } from './clock.js';
import { recordEvent } from './timeline.js';

/** @typedef {{line: string, text: string, bad?: boolean, number?: number, sent_us: number, replied_us: number}} Line */

const KEEP = 200;
export const FAULT = /^(kill|pause|resume|start|isolate|cut|campaign|heal)\b/; // such a line has no key, and its effect is an event

/** @type {Line[]} */
const lines = [];

export const forgetLines = () => { lines.length = 0; };

function add(line) {
  if (lines.push(line) > KEEP) lines.shift();
  return line;
}

/**
 * asOfNow hides the commands and replies that are later than the moment that the playground looks back at.
 * @type {<T extends {sent_us: number, replied_us: number}>(all: T[]) => T[]}
 */
export function asOfNow(all) {
  if (known.simulated?.cursor == null) return all;
  const us = now() * 1000 + 1;
  return all.filter(l => l.sent_us <= us).map(l => (l.replied_us > us ? { ...l, replied_us: 0 } : l));
}

/** @type {() => Line[]} */
export const shownLines = () => asOfNow(lines);

/** @type {(line: string) => Promise<void>} */
export async function runLine(line) {
  if (known.simulated) {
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
  const { text, error } = decode(answer);
  if (answer) Object.assign(entry, { text: error ? said(error) : text ?? '', bad: !!error, replied_us: us });
  if (FAULT.test(line)) return entry;
  recordEvent(us, answer ? `The client gets its reply: ${entry.text.split('\n')[0].slice(0, 60)}` : `A client sends ${line.slice(0, 60)}`);
  return entry;
}
