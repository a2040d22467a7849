// The changes that are marked on the time axis: moves of slots, and nodes that come and go.
import { known } from '../base/store.js';
import { now } from '../base/clock.js';
import { write } from './canvas.js';
import { paint } from './colors.js';

// label returns an event's short name, or nothing if it gets no mark.
function label(e) {
  if (e.kind === 'start-migration') return e.migration ? `group ${e.migration.from} → ${e.migration.to}` : 'a move';
  if (e.joins) return `${e.node} joins`;
  return { drain: `${e.node} is drained`, 'remove-node': `${e.node} is removed` }[e.kind];
}

// changes lists those since a time, oldest first.
export function changes(from) {
  return known.events.filter(label)
    .map(e => ({ id: e.id, at: Date.parse(e.time), label: label(e), text: e.text, reason: e.reason ?? '',
      brief: e.brief_reason ?? '', move: e.kind === 'start-migration' }))
    .filter(c => c.at >= from && c.at <= now());
}

// near lists the changes whose marks are at a place on a time axis.
export const near = (p, x) => changes(p.from).filter(c => Math.abs(p.x(c.at) - x) < 8);

export function describe(list) {
  const lines = list.slice(-4).map(c => `${c.text}${c.reason ? `:\n${c.reason}` : ''}`);
  return (list.length > 4 ? [`${list.length - 4} earlier ones, then:`, ...lines] : lines).join('\n');
}

export function drawMark(g, x, y, size) {
  g.fillStyle = paint('--ink');
  g.beginPath();
  g.moveTo(x - size * 0.6, y + size);
  g.lineTo(x + size * 0.6, y + size);
  g.lineTo(x, y);
  g.fill();
}

// drawChanges marks each change, and writes its name and reason as far as there is room before the next one.
export function drawChanges(g, p) {
  const size = 0.74 * p.rem;
  const middle = p.changes.y + p.changes.h / 2;
  const all = p.changes.all;
  all.forEach((c, i) => {
    const x = p.x(c.at);
    drawMark(g, x, middle - 0.3 * p.rem, 0.6 * p.rem);
    const room = (i + 1 < all.length ? p.x(all[i + 1].at) : p.right) - x - p.rem;
    g.font = `600 ${size}px Inter, system-ui, sans-serif`;
    const name = c.move ? `slots move, ${c.label}` : c.label;
    const text = [c.brief && `${name}: ${c.brief}`, name, c.label].find(t => t && g.measureText(t).width <= room);
    if (text) write(g, text, x + 0.55 * p.rem, middle, { size, weight: 600, color: paint('--ink') });
  });
}
