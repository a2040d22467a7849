// The heat of all slots, over the same time as the axis above, with what the balancer decided.
import { known } from '../base/store.js';
import { now, LATE } from '../base/clock.js';
import { number, whileFor } from '../base/words.js';
import { html, Component } from './html.js';
import { withLoad } from './load.js';
import { Canvas, write } from './canvas.js';
import { paint } from './colors.js';
import { names, span, drawTimes } from './axis.js';
import { changes, near, describe, drawMark } from './changes.js';
import { showTip, hideTip } from './tip.js';

const SLOTS = 16384;
const COLUMN = 5000; // ms: a measurement is about the time before it

function plan({ w, h, rem }) {
  const to = now() - LATE;
  const from = to - span() * 1000;
  const left = names(w, rem);
  const right = w - 0.3 * rem;
  return { w, h, rem, from, to, left, right, bottom: h - 2.6 * rem, x: at => left + (at - from) / (to - from) * (right - left) };
}

const shade = part => 0.04 + 0.96 * Math.sqrt(part);

function drawHeat(g, size, load) {
  const p = plan(size);
  drawTimes(g, p);
  drawSlots(g, p, load.owners ?? []);
  const columns = (load.columns ?? []).filter(c => c.at_ms >= p.from);
  const most = Math.max(1, ...columns.flatMap(c => c.ops));
  g.fillStyle = paint('--ink');
  columns.forEach((c, i) => {
    // Whole pixels: neighbours that overlap would draw a grid.
    const a = Math.round(Math.max(p.left, p.x(c.at_ms - COLUMN)));
    const b = Math.round(Math.min(p.right, p.x(columns[i + 1] ? columns[i + 1].at_ms - COLUMN : p.to)));
    if (b <= a) return;
    const each = p.bottom / c.ops.length;
    c.ops.forEach((ops, k) => {
      g.globalAlpha = shade(ops / most);
      const y = Math.round(k * each);
      g.fillRect(a, y, b - a, Math.round((k + 1) * each) - y);
    });
  });
  g.globalAlpha = 1;
  for (const c of changes(p.from).filter(c => c.move && c.at <= p.to)) {
    g.fillStyle = paint('--card');
    g.fillRect(p.x(c.at) - 0.75, 0, 1.5, p.bottom);
    drawMark(g, p.x(c.at), p.bottom - 0.45 * p.rem, 0.6 * p.rem);
  }
  drawLegend(g, p, most, SLOTS / (columns[0]?.ops.length || 64));
}

// drawSlots draws the axis of the slots, in the colours of the nodes that serve them.
function drawSlots(g, p, owners) {
  for (const o of owners) {
    g.fillStyle = paint(o.node || '--faint');
    g.fillRect(p.left - 0.9 * p.rem, o.from / SLOTS * p.bottom, 0.6 * p.rem, Math.max(1, (o.to + 1 - o.from) / SLOTS * p.bottom));
  }
  for (const slot of [0, 4096, 8192, 12288, SLOTS - 1]) {
    const y = Math.min(p.bottom - 0.4 * p.rem, Math.max(0.4 * p.rem, slot / SLOTS * p.bottom));
    write(g, slot ? number(slot) : 'slot 0', p.left - 1.2 * p.rem, y, { size: 0.72 * p.rem, color: paint('--dim'), align: 'right' });
  }
}

function drawLegend(g, p, most, each) {
  const y = p.h - 0.5 * p.rem;
  let x = 0;
  const say = (text, color = '--dim', weight = 400) => {
    write(g, text, x, y, { size: 0.72 * p.rem, weight, color: paint(color) });
    x += g.measureText(text).width + 0.4 * p.rem;
  };
  say('0');
  g.fillStyle = paint('--ink');
  for (let i = 0; i <= 8; i++, x += 0.4 * p.rem) {
    g.globalAlpha = shade(i / 8);
    g.fillRect(Math.round(x), y - 0.3 * p.rem, Math.round(x + 0.4 * p.rem) - Math.round(x), 0.6 * p.rem);
  }
  g.globalAlpha = 1;
  x += 0.4 * p.rem;
  say(`${number(most)} requests a second in ${each} slots`);
  if (p.w < 36 * p.rem) return;
  drawMark(g, x += 1.2 * p.rem, y - 0.3 * p.rem, 0.6 * p.rem);
  x += 0.7 * p.rem;
  say('slots move');
  x += p.rem;
  say('served by');
  for (const n of known.scene.nodes.filter(n => n.leads.length)) say(n.id, n.id, 700);
}

export const Slots = withLoad(class extends Component {
  hover = e => {
    const box = this.box.getBoundingClientRect();
    const p = plan({ w: box.width, h: box.height, rem: parseFloat(getComputedStyle(document.documentElement).fontSize) });
    const [x, y] = [e.clientX - box.left, e.clientY - box.top];
    if (x < p.left || x > p.right) return hideTip();
    const at = p.from + (x - p.left) / (p.right - p.left) * (p.to - p.from);
    if (near(p, x).length) return showTip(describe(near(p, x)), e.clientX, e.clientY);
    const column = this.props.load.columns?.findLast(c => c.at_ms - COLUMN <= at);
    if (!column || y > p.bottom) return hideTip();
    const part = Math.min(column.ops.length - 1, Math.floor(y / p.bottom * column.ops.length));
    const each = SLOTS / column.ops.length;
    showTip(`Slots ${part * each} to ${(part + 1) * each - 1}, ${whileFor(p.to - at)} ago:\n${number(column.ops[part])} requests a second`, e.clientX, e.clientY);
  };

  stamp = () => `${known.version} ${Math.floor(now() / Math.ceil(span()))}`;

  render({ load }) {
    // The canvas keeps its first props, so it asks for the newest load.
    return html`<div class="whole" ref=${c => { this.box = c; }} onPointerMove=${this.hover} onPointerLeave=${hideTip}>
      <${Canvas} draw=${(g, size) => drawHeat(g, size, this.props.load)} stamp=${this.stamp} role="img" aria-label="Heat of the slots over time" /></div>`;
  }
});
