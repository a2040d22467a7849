// What clients felt: answers a second, errors, and the slowest answer. Neither belongs to a node,
// so both are grey; errors are trouble.
import { write } from './canvas.js';
import { known, after } from './store.js';
import { paint } from './colors.js';
import { pauses } from './lanes.js';
import { lasting } from './words.js';

const STEP = 250; // ms
const SLOW = 100; // ms: people feel that

// columns sums up steps, so that each column is a pixel wide at least.
function columns(p) {
  const wide = Math.max(1, Math.ceil((p.to - p.from) / STEP / (p.right - p.left)));
  const each = wide * STEP;
  const out = [];
  let column = null;
  // Columns that are not complete would look like a loss.
  const begin = Math.ceil((known.steps[0]?.at_ms ?? 0) / each) * each;
  const end = Math.floor((Math.min(known.steps.at(-1)?.at_ms ?? 0, p.to) + STEP) / each) * each;
  for (let i = after(known.steps, Math.max(begin, Math.floor(p.from / each) * each)); i < known.steps.length && known.steps[i].at_ms < end; i++) {
    const s = known.steps[i];
    const at = Math.floor(s.at_ms / each) * each;
    if (column?.at !== at) out.push(column = { at, each, n: 0, reads: 0, writes: 0, errors: 0, slowest: 0 });
    column.reads += s.reads / wide;
    column.writes += s.writes / wide;
    column.errors += s.errors / wide;
    column.slowest = Math.max(column.slowest, s.slowest_ms);
  }
  return out;
}

let top = 1; // answers a step at the upper end; it moves slowly

export function drawAnswers(g, p) {
  const all = columns(p);
  const most = Math.max(1, ...all.map(c => c.reads + c.writes + c.errors)) * 1.06;
  top = most > top || most < top / 3 ? most : top + (most - top) / 40;
  const { y, h } = p.answers;
  const floor = y + h;
  const area = (value, color) => {
    g.fillStyle = color;
    g.beginPath();
    for (const c of all) {
      const [a, b] = [p.x(c.at), p.x(c.at + c.each)];
      const tall = value(c) / top * h;
      g.rect(a, floor - tall, b - a + 0.4, tall);
    }
    g.fill();
  };
  area(c => c.reads + c.writes, paint('--area'));
  area(c => c.writes, paint('--area-2'));
  g.fillStyle = paint('--bad');
  for (const c of all) { // on top of the answers
    if (!c.errors) continue;
    const tall = Math.max(3, c.errors / top * h);
    g.fillRect(p.x(c.at), Math.max(y, floor - (c.reads + c.writes) / top * h - tall), Math.max(1.5, p.x(c.at + c.each) - p.x(c.at)), tall);
  }
  g.fillStyle = paint('--line');
  g.fillRect(p.left, floor, p.right - p.left, 1);
  if (!all.length || p.right - p.x(all[0].at) < 3 * p.rem) return; // no room for words
  const label = (text, tall) => write(g, text, Math.max(p.left, p.x(all[0].at)) + 0.4 * p.rem, floor - tall, { size: 0.7 * p.rem, weight: 600, color: paint('--ink') });
  // The words stand in the middle of what is left on the left.
  const first = all.slice(0, 12);
  const usual = what => first.map(c => c[what]).sort((a, b) => a - b)[first.length >> 1] / top * h;
  const [writes, reads] = [usual('writes'), usual('reads')];
  if (writes > 0.7 * p.rem) label('writes', writes / 2);
  if (reads > 0.7 * p.rem) label('reads', writes + reads / 2);
}

export function drawSlowest(g, p) {
  const all = columns(p);
  const { y, h } = p.slowest;
  const most = Math.max(40, ...all.map(c => c.slowest));
  const tall = ms => Math.sqrt(ms / most) * h;
  for (const slow of [false, true]) {
    g.fillStyle = paint(slow ? '--bad' : '--area-2');
    for (const c of all) {
      if (c.slowest >= SLOW !== slow) continue;
      const x = p.x(c.at);
      g.fillRect(x, y + h - tall(c.slowest), Math.max(1, p.x(c.at + c.each) - x - 1), tall(c.slowest));
    }
  }
  g.fillStyle = paint('--line');
  g.fillRect(p.left, y + h, p.right - p.left, 1);
  nameSlowest(g, p, all);
}

// cause explains an answer that waited in a frozen node. Other clients had long been served by the next leader.
function cause(c) {
  const frozen = known.scene.broken.find(b => /^pause /.test(b.fault ?? '') && b.node && c.slowest > 1000
    && Math.abs(c.at - c.slowest - b.from_ms) < 2000);
  return frozen ? `, sent to frozen ${frozen.node}` : '';
}

// nameSlowest writes beside the two slowest answers how long they took.
function nameSlowest(g, p, all) {
  const named = pauses(); // how long they took is said already
  const peaks = all.filter(c => c.slowest >= SLOW && !named.some(n => c.at + c.each >= n.from && c.at <= n.to + c.each));
  const taken = [];
  for (const c of peaks.sort((a, b) => b.slowest - a.slowest)) {
    const x = p.x(c.at);
    const text = lasting(c.slowest) + cause(c);
    const wide = (1 + text.length * 0.45) * p.rem;
    const late = x > p.right - wide;
    const begin = late ? x - wide : x;
    if (taken.length === 2) return;
    if (taken.some(([from, to]) => begin < to + p.rem && from < begin + wide + p.rem)) continue;
    taken.push([begin, begin + wide]);
    write(g, text, late ? x - 0.35 * p.rem : x + 0.6 * p.rem, p.slowest.y + 0.5 * p.rem, { size: 0.8 * p.rem, weight: 650, color: paint('--bad'), halo: paint('--card'), align: late ? 'right' : 'left' });
  }
}
