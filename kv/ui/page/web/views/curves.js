// What clients felt: answers and errors a second. Answers belong to no node, so they are grey.
import { known, after } from '../base/store.js';
import { write } from './canvas.js';
import { paint } from './colors.js';

const STEP = 250; // ms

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
    if (column?.at !== at) out.push(column = { at, each, n: 0, reads: 0, writes: 0, errors: 0 });
    column.reads += s.reads / wide;
    column.writes += s.writes / wide;
    column.errors += s.errors / wide;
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
