// Where the logs are drawn. The newest entries are a cell each; older ones are a band on which
// the distance grows as one looks back, so that the last minutes fit and the picture stays calm.
import { known } from './store.js';

export const MAX_GROUPS = 9;
const CELLS = 12;

// plan lays out groups in columns; each replica is a row.
export function plan({ w, h, rem }) {
  const all = known.scene.groups;
  const groups = all.slice(0, MAX_GROUPS);
  const foot = 1.2 * rem;
  // Two at least: the name of a group has two lines.
  const replicas = Math.max(2, ...groups.map(g => g.replicas.length));
  const fits = Math.max(1, Math.floor((h - foot) / ((replicas + 0.5) * 1.2 * rem)));
  const columns = Math.max(1, Math.min(3, Math.ceil(groups.length / fits)));
  const rows = Math.ceil(groups.length / columns);
  const each = Math.min(1.65 * rem, (h - foot) / rows / (replicas + 0.5));
  const wide = (w - (columns - 1) * 1.5 * rem) / columns;
  const cells = columns === 1 ? CELLS : CELLS / 2;
  const name = (columns === 1 ? 8.2 : 6.9) * rem;
  const cell = Math.min(each * 0.86, (wide - name) / 3 / cells);
  const far = reach(groups);
  const p = { w, h, rem, groups, more: all.length - groups.length, each, wide, columns, name, cell, cells, far, rows: [], bottom: rows * (replicas + 0.5) * each };
  groups.forEach((group, i) => {
    const left = Math.floor(i / rows) * (wide + 1.5 * rem);
    const top = i % rows * (replicas + 0.5) * each;
    const newest = Math.max(0, ...group.replicas.map(r => r.last));
    group.replicas.forEach((replica, k) => p.rows.push({ group, replica, newest, left, y: top + k * each, first: k === 0 }));
  });
  return p;
}

let far = 1000;

// reach is how many entries are in view: 1000, 10000 and so on. It leaves room for a compacted part.
function reach(groups) {
  const most = Math.max(1, ...groups.flatMap(g => g.replicas.map(r => (Math.max(...g.replicas.map(o => o.last)) - Math.min(r.first, r.last)) * (r.first > 1 ? 2 : 1))));
  while (far < most && far < 1e9) far *= 10;
  while (far > 1000 && far / 20 > most) far /= 10;
  return far;
}

// place returns where an entry's cell begins, from the left end of its row; ago: entries since.
export function place(p, ago) {
  const band = p.wide - p.name - p.cells * p.cell;
  if (ago < p.cells) return p.name + band + (p.cells - 1 - ago) * p.cell;
  return p.name + band * (1 - Math.log(Math.min(ago, p.far) / p.cells) / Math.log(p.far / p.cells));
}

// entryAt returns the row and the index that are drawn at a place, or null.
export function entryAt(p, x, y) {
  const row = p.rows.find(r => y >= r.y && y < r.y + p.each && x >= r.left + p.name && x <= r.left + p.wide);
  if (!row) return null;
  const band = p.wide - p.name - p.cells * p.cell;
  const at = x - row.left - p.name;
  const ago = at >= band ? p.cells - 1 - Math.floor((at - band) / p.cell) : Math.round(p.cells * (p.far / p.cells) ** (1 - at / band));
  return { row, index: row.newest - Math.max(0, ago) };
}

// writer returns the term of an entry, and the node that led then; both may be unknown.
export function writer(group, replica, index) {
  const term = replica.terms.findLast(t => t.from <= index)?.term ?? 0;
  return { term, node: term === group.term && group.leader || known.scene.reigns.find(r => r.group === group.id && r.term === term)?.node || '' };
}
