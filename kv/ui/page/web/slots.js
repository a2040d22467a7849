// The heat of all slots, on the same time axis as above, with what the balancer decided.
import { html, Component } from './html.js';
import { withLoad } from './load.js';
import { Canvas, write, bar } from './canvas.js';
import { known } from './store.js';
import { now, LATE } from './clock.js';
import { paint } from './colors.js';
import { view } from './hash.js';
import { names } from './axis.js';
import { showTip, hideTip } from './tip.js';
import { number, whileFor } from './words.js';

const SLOTS = 16384;
const OF_BALANCER = new Set(['start-migration', 'let-lead', 'add-replica', 'remove-replica', 'assign-slots', 'add-group']);

const decisions = from => known.events.filter(e => OF_BALANCER.has(e.kind) && Date.parse(e.time) >= from && Date.parse(e.time) <= now());

function plan({ w, h, rem }) {
  const to = now() - LATE;
  const from = to - view.span * 1000;
  const left = names(w, rem);
  const right = w - 0.3 * rem;
  return { w, h, rem, from, to, left, right, high: h - 1.5 * rem, x: at => left + (at - from) / (to - from) * (right - left) };
}

function drawHeat(g, size, load) {
  const p = plan(size);
  drawOwners(g, p, load.owners ?? []);
  const columns = load.columns ?? [];
  const most = Math.max(1, ...columns.flatMap(c => c.ops));
  g.save();
  g.beginPath();
  g.rect(p.left, 0, p.right - p.left, p.h);
  g.clip();
  g.fillStyle = paint('--ink');
  columns.forEach((c, i) => {
    // Whole pixels: neighbours that overlap would draw a grid.
    const a = Math.round(p.x(c.at_ms));
    const b = Math.round(p.x(columns[i + 1]?.at_ms ?? p.to));
    if (b < p.left || a > p.right) return;
    const each = p.high / c.ops.length;
    c.ops.forEach((ops, k) => {
      g.globalAlpha = 0.04 + 0.96 * Math.sqrt(ops / most);
      const y = Math.round(k * each);
      g.fillRect(a, y, b - a, Math.round((k + 1) * each) - y);
    });
  });
  g.globalAlpha = 1;
  g.restore();
  drawDecisions(g, p, most);
}

function drawOwners(g, p, owners) {
  let named = -99;
  for (const o of owners) {
    const [a, b] = [o.from / SLOTS * p.high, (o.to + 1) / SLOTS * p.high];
    bar(g, p.left - 0.9 * p.rem, a, 0.55 * p.rem, b - a - 1, 2, paint(o.node || '--faint'));
    const y = (a + b) / 2;
    if (y - named < 0.95 * p.rem) continue;
    named = y;
    write(g, `Group ${o.group}`, 0, y, { size: 0.8 * p.rem, weight: 600, color: paint('--ink') });
    if (p.left > 6 * p.rem) write(g, o.node || 'nobody', p.left - 1.3 * p.rem, y, { size: 0.76 * p.rem, weight: 600, color: paint(o.node || '--dim'), align: 'right' });
  }
}

function drawDecisions(g, p, most) {
  const all = decisions(p.from);
  for (const e of all) {
    const x = p.x(Date.parse(e.time));
    g.fillStyle = paint('--card');
    g.fillRect(x - 1.5, 0, 3, p.high);
    g.fillStyle = paint('--ink');
    g.fillRect(x - 0.75, 0, 1.5, p.high);
    g.beginPath();
    g.moveTo(x - 6, p.high + 7);
    g.lineTo(x + 6, p.high + 7);
    g.lineTo(x, p.high - 1);
    g.fill();
  }
  const y = p.high + 0.95 * p.rem;
  const last = all.at(-1);
  const dark = `darkest: ${number(most)} operations a second`;
  write(g, dark, p.right, y, { size: 0.74 * p.rem, color: paint('--dim'), align: 'right' });
  const room = p.right - p.left - g.measureText(dark).width - p.rem;
  const move = known.scene.moves[0];
  const text = move ? `${number(move.slots)} ${move.slots === 1 ? 'slot moves' : 'slots move'} from group ${move.from} to group ${move.to}, ${move.percent} % are there${move.reason ? `, because: ${move.reason}` : ''}` : last ? `${last.text}${last.reason ? `, because: ${last.reason}` : ''}` : 'The balancer decided nothing in this time.';
  write(g, text, p.left, y, { size: 0.78 * p.rem, weight: last || move ? 600 : 400, color: paint(last || move ? '--ink' : '--dim'), most: room });
}

export const Slots = withLoad(class extends Component {
  hover = e => {
    const box = this.box.getBoundingClientRect();
    const p = plan({ w: box.width, h: box.height, rem: parseFloat(getComputedStyle(document.documentElement).fontSize) });
    const [x, y] = [e.clientX - box.left, e.clientY - box.top];
    if (x < p.left || x > p.right) return hideTip();
    const at = p.from + (x - p.left) / (p.right - p.left) * (p.to - p.from);
    const near = decisions(p.from).filter(d => Math.abs(p.x(Date.parse(d.time)) - x) < 8);
    if (near.length) return showTip(near.map(d => `${whileFor(p.to - Date.parse(d.time))} ago: ${d.text}${d.reason ? `\nbecause: ${d.reason}` : ''}`).join('\n'), e.clientX, e.clientY);
    const column = this.props.load.columns?.findLast(c => c.at_ms <= at);
    if (!column || y > p.high) return hideTip();
    const part = Math.min(column.ops.length - 1, Math.floor(y / p.high * column.ops.length));
    const each = SLOTS / column.ops.length;
    showTip(`Slots ${part * each} to ${(part + 1) * each - 1}, ${whileFor(p.to - at)} ago:\n${number(column.ops[part])} operations a second`, e.clientX, e.clientY);
  };

  stamp = () => `${known.version} ${Math.floor(now() / view.span)}`;

  render({ load }) {
    // The canvas keeps its first props, so it asks for the newest load.
    return html`<div class="whole" ref=${c => { this.box = c; }} onPointerMove=${this.hover} onPointerLeave=${hideTip}>
      <${Canvas} draw=${(g, size) => drawHeat(g, size, this.props.load)} stamp=${this.stamp} role="img" aria-label="Heat of the slots over time" /></div>`;
  }
});
