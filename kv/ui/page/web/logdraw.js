// The picture of the logs: an entry has the colour of the leader that wrote it, and is hollow
// until it is committed.
import { write, bar } from './canvas.js';
import { known } from './store.js';
import { paint } from './colors.js';
import { bytes, number, plural } from './words.js';
import { plan, place, writer } from './logplan.js';

const ink = node => paint(node || '--faint');

export function drawLogs(g, size) {
  const p = plan(size);
  for (const row of p.rows) {
    drawName(g, p, row);
    drawBand(g, p, row);
    drawCells(g, p, row);
    drawSnapshot(g, p, row);
    drawBehind(g, p, row);
  }
  if (p.rows.length) drawFoot(g, p);
}

function drawName(g, p, { group, replica, left, y, first }) {
  const middle = y + p.each / 2;
  const size = Math.min(0.84 * p.rem, p.each * 0.8);
  if (first) write(g, `Group ${group.id}`, left, middle, { size, weight: 600, color: paint('--ink') });
  if (first && p.columns === 1) write(g, plural(group.keys, 'key'), left, middle + p.each * 0.9, { size: size * 0.86, color: paint('--dim') });
  const x = left + p.name - 2.9 * p.rem;
  const leads = replica.node === group.leader;
  if (leads) bar(g, x, y + p.each * 0.08, 2.3 * p.rem, p.each * 0.84, 0.3 * p.rem, ink(replica.node));
  write(g, replica.node, x + 1.15 * p.rem, middle, { size, weight: 700, color: leads ? paint('--on-node') : ink(replica.node), align: 'center', most: 2.3 * p.rem });
}

const state = replica => known.scene.nodes.find(n => n.id === replica.node)?.state ?? 'up';

// drawBand draws the entries that are too old for a cell of their own.
function drawBand(g, p, { group, replica: r, newest, left, y }) {
  const [top, high] = [y + p.each * 0.1, p.each * 0.8];
  const x = index => left + place(p, Math.max(0, newest - index));
  const end = Math.min(r.last, newest - p.cells);
  if (r.last === 0 || end < 1) return;
  g.globalAlpha = state(r) === 'dead' ? 0.45 : 1;
  const begin = left + p.name;
  // The log no longer has the entries before its first one; all of them, if it is empty.
  const first = r.first || r.last + 1;
  const compacted = x(Math.min(first, end)) - begin;
  if (first > 1) bar(g, begin, top, compacted, high, 3, paint('--line'));
  // The label of the snapshot may cover the end of that part.
  const free = Math.min(compacted, x(r.snapshot ?? end) - begin - (received(r) ? 10.5 : 4.2) * p.rem);
  if (first > 1 && free > 4.6 * p.rem) write(g, 'compacted', begin + 0.35 * p.rem, y + p.each / 2, { size: Math.min(0.72 * p.rem, high), color: paint('--dim') });
  const terms = r.terms.filter(t => t.from <= end);
  terms.forEach((t, i) => {
    const a = x(Math.max(t.from, first));
    const b = i + 1 < terms.length ? x(terms[i + 1].from) : x(end);
    if (b - a > 0.5) bar(g, a, top, b - a - 1, high, 3, ink(writer(group, r, t.from).node));
  });
  g.globalAlpha = 1;
}

const NEWS = 20000; // ms

const received = replica => known.scene.at_ms - (replica.received_ms ?? 0) < NEWS;

// drawSnapshot marks the last entry that the replica's snapshot covers, and pales the entries that a restart would skip.
function drawSnapshot(g, p, { replica: r, newest, left, y }) {
  if (!r.snapshot) return;
  const begin = left + p.name;
  const ago = Math.max(0, newest - r.snapshot);
  const x = left + place(p, ago) + (ago < p.cells ? p.cell : 0);
  const kept = Math.min(x, left + place(p, Math.max(0, newest - (r.first || r.snapshot))));
  g.globalAlpha = 0.55;
  g.fillStyle = paint('--card');
  g.fillRect(kept, y, x - kept, p.each);
  g.globalAlpha = 1;
  const size = Math.min(0.72 * p.rem, p.each * 0.74);
  g.font = `600 ${size}px Inter, system-ui, sans-serif`;
  const width = text => g.measureText(text).width + 0.6 * p.rem;
  const texts = received(r) ? [`snapshot received, ${bytes(r.snapshot_bytes ?? 0)}`, 'snapshot received', 'received'] : ['snapshot'];
  const text = texts.find(t => width(t) <= x - begin) ?? texts.at(-1);
  const from = Math.max(begin, x - width(text));
  bar(g, from, y + p.each * 0.1, width(text), p.each * 0.8, 3, paint('--ink'));
  write(g, text, from + 0.3 * p.rem, y + p.each / 2, { size, weight: 600, color: paint('--card') });
}

function drawCells(g, p, { group, replica: r, newest, left, y }) {
  const [top, high] = [y + p.each * 0.1, p.each * 0.8];
  for (let ago = Math.max(0, newest - r.last); ago < p.cells; ago++) {
    const index = newest - ago;
    if (index < 1 || index < r.first) return;
    const x = left + place(p, ago) + 1;
    g.globalAlpha = state(r) === 'dead' ? 0.45 : 1;
    const color = ink(writer(group, r, index).node);
    if (index <= r.commit) bar(g, x, top, p.cell - 2, high, 3, color);
    else {
      g.strokeStyle = color;
      g.lineWidth = 1.5;
      g.beginPath();
      g.roundRect(x + 0.75, top + 0.75, p.cell - 3.5, high - 1.5, 3);
      g.stroke();
    }
    g.globalAlpha = 1;
  }
}

// drawBehind says what a replica lacks, and why.
function drawBehind(g, p, { replica: r, newest, left, y }) {
  const how = state(r);
  const lacks = r.last === 0 && r.role === 'unknown' ? 0 : r.behind || newest - r.last; // its log is unknown, not empty
  if (how === 'up' && lacks < p.cells) return;
  const entries = lacks > 0 ? `lacks ${number(lacks)}${p.columns === 1 ? lacks === 1 ? ' entry' : ' entries' : ''}` : '';
  const text = [how === 'up' ? '' : how, entries].filter(Boolean).join(', ');
  const size = Math.min(0.76 * p.rem, p.each * 0.78);
  g.font = `600 ${size}px Inter, system-ui, sans-serif`;
  const wide = g.measureText(text).width + 0.7 * p.rem;
  // It stands where entries are missing, or before the newest ones if none are.
  const x = left + (newest - r.last < p.cells ? place(p, p.cells) - wide - 3 : Math.min(place(p, newest - r.last) + 3, p.wide - wide));
  bar(g, x, y + p.each * 0.08, wide, p.each * 0.84, 3, paint(how === 'up' || how === 'starts' ? '--card' : '--bad-back'));
  write(g, text, x + 0.35 * p.rem, y + p.each / 2, { size, weight: 600, color: paint(how === 'up' || how === 'starts' ? '--dim' : '--bad') });
}

function drawFoot(g, p) {
  const y = Math.min(p.h - 0.6 * p.rem, p.bottom + 0.2 * p.rem);
  const style = { size: 0.72 * p.rem, color: paint('--dim') };
  if (p.more > 0) write(g, `and ${plural(p.more, 'more group')}`, 0, y, style);
  else if (p.columns === 1) write(g, 'filled = leader', 0, y, style);
  const right = (p.wide + 1.5 * p.rem) * (p.columns - 1);
  if (p.columns === 1 && p.wide > 40 * p.rem) {
    for (let ago = p.far / 10; ago >= 100; ago /= 10) write(g, `${number(ago)} entries ago`, place(p, ago), y, { ...style, align: 'center' });
  }
  write(g, p.columns === 1 ? 'newest; hollow: not committed' : 'newest right; hollow: not committed yet', right + p.wide, y, { ...style, align: 'right' });
}
