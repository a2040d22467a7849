// Numbers, times and lists as people say them.
import { known } from './store.js';
import { now } from './clock.js';

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

export const number = n => whole.format(n);

export const plural = (n, word) => `${number(n)} ${word}${n === 1 ? '' : 's'}`;

// lasting says how long something took, given in ms. From a tenth on people think in seconds, and
// so does the sentence on top.
export function lasting(ms) {
  if (ms < 100) return ms < 10 && ms > 0 ? `${ms.toFixed(1)} ms` : `${Math.round(ms)} ms`;
  if (ms < 1000) return `${Number((ms / 1000).toFixed(2))} s`;
  if (ms < 10000) return `${(ms / 1000).toFixed(1)} s`;
  return whileFor(ms);
}

// latency words a duration in µs like humanize.Duration, so that it agrees with the headline.
export function latency(us) {
  if (us < 10_000) return `${Math.max(0.1, us / 1000).toFixed(1)} ms`;
  return us < 1e6 ? `${Math.floor(us / 1000)} ms` : `${(us / 1e6).toFixed(1)} s`;
}

// whileFor says for how long something has been so; it counts whole seconds.
export function whileFor(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 120) return `${s} s`;
  return s < 7200 ? `${Math.floor(s / 60)} min` : `${Math.floor(s / 3600)} h`;
}

export function bytes(n) {
  for (const unit of ['B', 'KB', 'MB']) {
    if (n < 1024) return `${n < 10 && unit !== 'B' ? n.toFixed(1) : Math.round(n)} ${unit}`;
    n /= 1024;
  }
  return `${n.toFixed(1)} GB`;
}

// list joins words, and shortens numbers that follow each other: "1 to 4 and 7".
export function list(words) {
  const parts = [];
  for (let i = 0; i < words.length; i++) {
    let end = i;
    while (typeof words[end] === 'number' && words[end + 1] === words[end] + 1) end++;
    if (end - i >= 2) {
      parts.push(`${words[i]} to ${words[end]}`);
      i = end;
    } else parts.push(String(words[i]));
  }
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`;
}

// clock says when something was, by the clock on the wall, or since a simulated run began. Other days than today get their date.
export function clock(ms) {
  const at = new Date(ms);
  if (known.simulated) return at.toLocaleTimeString('en-GB', { timeZone: 'UTC' });
  const today = at.toDateString() === new Date(now()).toDateString();
  return (today ? '' : `${at.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} `) + at.toLocaleTimeString('en-GB');
}
