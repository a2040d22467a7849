// Who led each group, what was broken, and the times without answers that follow from it.
import { known } from '../base/store.js';
import { list, whileFor } from '../base/words.js';
import { write, bar } from './canvas.js';
import { paint } from './colors.js';

// A time that has not ended ends beyond the axis.
const until = t => t.to_ms || Infinity;

export function drawReigns(g, p) {
  const rows = new Map(p.groups.map((group, i) => [group.id, i]));
  for (const r of known.scene.reigns) {
    const row = rows.get(r.group);
    if (row === undefined || until(r) < p.from || r.from_ms > p.to) continue;
    const a = Math.max(p.left, p.x(r.from_ms));
    const b = Math.min(p.right, p.x(Math.min(until(r), p.to)));
    const y = p.reigns.y + row * p.each + p.each * 0.08;
    const h = p.each * 0.84;
    bar(g, a, y, b - a - 1, h, 0.25 * p.rem, paint(r.node));
    const size = Math.min(0.8 * p.rem, h * 0.82);
    const room = b - a - 0.8 * p.rem;
    if (room < 1.4 * p.rem) continue;
    write(g, r.node, a + 0.45 * p.rem, y + h / 2, { size, weight: 700, color: paint('--on-node'), most: room });
    const wide = g.measureText(`${r.node} `).width;
    if (room - wide > 3 * p.rem) write(g, `term ${r.term}`, a + 0.6 * p.rem + wide, y + h / 2, { size, weight: 450, color: paint('--on-node'), most: room - wide });
  }
}

// drawNobody says which groups have no leader now.
export function drawNobody(g, p) {
  p.groups.forEach((group, i) => {
    const last = known.scene.reigns.findLast(r => r.group === group.id);
    if (group.leader || !last?.to_ms || last.to_ms > p.to) return;
    const size = Math.min(0.8 * p.rem, p.each * 0.7);
    const x = Math.max(p.left, p.x(last.to_ms)) + 0.45 * p.rem;
    if (p.right - x > 5 * p.rem) write(g, 'nobody leads', x, p.reigns.y + (i + 0.5) * p.each, { size, weight: 600, color: paint('--bad') });
  });
}

const MAX_ROWS = 2; // more could not be read

/** joinNames makes "n1, n2 down" of "n1 down" and "n2 down". @type {(a: string, b: string) => string} */
const joinNames = (a, b) => `${b.endsWith(' down') ? a.replace(/ down$/, '') : a}, ${b}`;

// laidOut gives each fault that is seen a bar, those that overlap below each other, and room for
// its name where that is free: the newest ones first.
function laidOut(g, p, size) {
  const pad = 0.4 * p.rem;
  const ends = []; // where each row is free again
  const out = [];
  for (const b of [...known.scene.broken].sort((a, b) => a.from_ms - b.from_ms)) {
    const begin = p.x(b.from_ms);
    const from = Math.max(p.left, begin);
    const to = Math.max(from + 2, Math.min(p.right, p.x(Math.min(until(b), p.to))));
    if (begin > p.right || until(b) < p.from) continue;
    let row = ends.findIndex(end => end <= from);
    if (row < 0) row = ends.length < MAX_ROWS ? ends.length : ends.indexOf(Math.min(...ends));
    ends[row] = Math.max(ends[row] ?? 0, to);
    const covered = out.find(o => o.row === row && from - o.from < 2 * pad && o.to > from); // its name would be lost
    out.push({ b: covered ? { ...b, text: joinNames(covered.b.text, b.text) } : b, row, begin, from, to });
  }
  g.font = `600 ${size}px Inter, system-ui, sans-serif`;
  const taken = [];
  for (const f of out.toReversed()) {
    const wide = g.measureText(f.b.text).width + 2 * pad;
    const bars = out.filter(o => o !== f && o.row === f.row && !(o.from < f.from && o.to > f.from));
    const others = bars.concat(taken.filter(t => t.row === f.row));
    const free = ([from, to]) => from >= p.left && to <= p.right + 1 && !others.some(o => o.from < to && from < o.to);
    const places = [[f.from, f.from + wide], [f.from - wide, f.from]];
    if (f.to - f.from > 4 * p.rem) places.push([f.from, f.to]); // as much of the name as its own bar holds
    const [from, to] = places.find(free) ?? [];
    if (from === undefined) continue;
    [f.text, f.most] = [from + pad, to - from - pad];
    taken.push({ row: f.row, from, to });
  }
  return { all: out, rows: Math.max(1, ends.length) };
}

export function drawBroken(g, p) {
  const size = Math.min(0.8 * p.rem, p.broken.h / MAX_ROWS * 0.8);
  const { all, rows } = laidOut(g, p, size);
  const h = Math.min(1.3 * p.rem, p.broken.h / rows);
  const top = p.broken.y + (p.broken.h - h * rows) / 2;
  for (const { row, begin, from, to } of all) {
    const y = top + row * h + h * 0.08;
    bar(g, from, y, to - from, h * 0.84, 0.25 * p.rem, paint('--bad-back'));
    g.fillStyle = paint('--bad');
    if (begin >= p.left) g.fillRect(begin, y, 0.16 * p.rem, h * 0.84);
    // A line leads the eye from the cause up to what clients felt.
    if (begin >= p.left) for (let up = y; up > p.answers.y; up -= 6) g.fillRect(begin, up - 2, 1, 2);
  }
  for (const { b, row, text, most } of all) {
    if (text !== undefined) write(g, b.text, text, top + row * h + h * 0.51, { size, most, weight: 600, color: paint('--bad') });
  }
}

// pauses joins the gaps of groups that overlap: clients felt them as one.
export const pauses = () => pausesOf(known.scene.gaps);

export function pausesOf(gaps) {
  const out = [];
  for (const gap of [...gaps].sort((a, b) => a.from_ms - b.from_ms)) {
    const last = out.at(-1);
    if (last && gap.from_ms <= last.to) {
      last.to = Math.max(last.to, until(gap));
      last.gaps.push(gap);
    } else out.push({ from: gap.from_ms, to: until(gap), gaps: [gap] });
  }
  return out;
}

export function drawGaps(g, p) {
  for (const pause of pauses()) {
    if (pause.to < p.from || pause.from > p.to) continue;
    const a = p.x(pause.from);
    const b = p.x(Math.min(pause.to, p.to));
    g.fillStyle = paint('--bad-back');
    g.fillRect(a, 0, Math.max(2, b - a), p.broken.y);
  }
}

// nameGaps says how long the pauses were, above all curves: of those that are too close to each
// other the newest one while it is news, then the longest.
export function nameGaps(g, p) {
  const size = 0.8 * p.rem;
  g.font = `650 ${size}px Inter, system-ui, sans-serif`;
  const taken = labels = [];
  const seen = pauses().filter(pause => pause.to >= p.from && pause.from <= p.to);
  const end = pause => Math.min(pause.to, p.to);
  const news = pause => (p.to - end(pause) < NEWS ? 1e9 : 0) + end(pause) - pause.from;
  for (const pause of seen.sort((a, b) => news(b) - news(a))) {
    const [a, b] = [Math.max(p.left, p.x(pause.from)), p.x(end(pause))];
    // A name on another pause would be taken for that one's.
    const others = seen.filter(o => o !== pause).map(o => ({ x: p.x(o.from), wide: p.x(end(o)) - p.x(o.from) }));
    // The time alone may cover a narrow one.
    const blocking = text => (text === time ? others.filter(o => o.wide > p.rem) : others);
    const free = ({ text, x, wide }) => x >= p.left && x + wide <= p.right && ![...taken, ...blocking(text)].some(t => x < t.x + t.wide + 3 && t.x < x + wide + 3);
    const name = nameOf(pause);
    // A wide one holds its name; else that stands behind it or before it, if need be the time alone.
    const [time, groups] = [name.split(' without')[0], groupsOf(pause)];
    const place = (groups ? [`${name} in ${groups}`, `${time} in ${groups}`, time] : [name, time]).flatMap(text => {
      const wide = g.measureText(text).width + 0.8 * p.rem;
      return [...(b - a > wide + 8 ? [a + 4] : []), b + 4, a - wide - 4].map(x => ({ text, x, wide }));
    }).find(free);
    if (!place) continue;
    const { text, x, wide } = place;
    taken.push({ x, wide, high: p.answers.y + 1.25 * p.rem, from: pause.from });
    bar(g, x, p.answers.y, wide, 1.25 * p.rem, 0.3 * p.rem, paint('--bad'));
    write(g, text, x + 0.4 * p.rem, p.answers.y + 0.64 * p.rem, { size, weight: 650, color: paint('--on-bad') });
  }
}

const NEWS = 10000; // ms

let labels = []; // where they were written last

const NEAR = 8; // pixels: a short pause is hard to hit

// nearest returns the pause that a place on the axis is about: by its name, or by its time.
export function nearest(p, x, y) {
  const named = labels.find(l => y <= l.high && x >= l.x && x <= l.x + l.wide);
  return pauses().find(g => (named ? g.from === named.from : x >= p.x(g.from) - NEAR && x <= p.x(Math.min(g.to, p.to)) + NEAR));
}

// groupsOf names the groups of a pause, or returns '' if it stopped all of them.
export function groupsOf(pause) {
  const ids = [...new Set(pause.gaps.map(gap => gap.group))].sort((a, b) => a - b);
  if (ids.length >= known.scene.groups.length) return '';
  return ids.length > 3 ? `${ids.length} groups` : `${ids.length > 1 ? 'groups' : 'group'} ${list(ids)}`;
}

const LONG = 3000; // ms: summary.longGap

/** durationOf returns the server's figure for the longest gap of a pause, or else the whole seconds so far of a long one, or ''. */
export function durationOf(pause, at = known.scene.at_ms) {
  const settled = pause.gaps.every(gap => gap.outage);
  const length = gap => gap.outage_ms ?? Math.min(until(gap), at) - gap.from_ms;
  const longest = pause.gaps.reduce((a, b) => (length(b) > length(a) ? b : a));
  if (!settled && (pause.to !== Infinity || length(longest) < LONG)) return '';
  const words = gap => gap.outage ?? `${gap.at_least ? 'at least ' : ''}${whileFor(length(gap))}`;
  if (pause.gaps.every(gap => words(gap) === words(longest))) return words(longest);
  // Each group has its own outage, and a lower bound allows no "up to".
  const shortest = pause.gaps.reduce((a, b) => (length(b) < length(a) ? b : a));
  return pause.gaps.some(gap => gap.at_least) ? `${words(shortest)} to ${words(longest)}` : `up to ${words(longest)}`;
}

// nameOf says how long a pause took.
export function nameOf(pause, at) {
  const duration = durationOf(pause, at);
  return duration ? `${duration} without a leader` : 'no leader';
}
