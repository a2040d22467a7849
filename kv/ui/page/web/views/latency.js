// The latency of the test clients in the shown group: now, and over the time of the axis.
import { known } from '../base/store.js';
import { now } from '../base/clock.js';
import { latency } from '../base/words.js';
import { view } from '../base/hash.js';
import { html } from './html.js';
import { Canvas, write } from './canvas.js';
import { paint } from './colors.js';
import { plan } from './axis.js';
import { GroupChoice } from './logs.js';

/**
 * @typedef {import('../base/types.js').Percentiles} Percentiles
 * @typedef {'writes'|'reads'} Kind
 * @typedef {{h: number, rem: number, from: number, to: number, left: number, right: number, x: (ms: number) => number}} Plan
 */

/** @type {Kind[]} */
const KINDS = ['writes', 'reads'];
const [LOWEST, HIGHEST] = [200, 1e6]; // µs; the scale is fixed, so that a change of height is a change of latency
const MAX_INTERVAL = 1500; // ms between two scenes that a line joins
const METHOD = 'Measured by the test clients, over the last 2 s. The p99 of fewer than 100 commands is the slowest one.';

/** chartGroup returns the user's choice, or else the first group that has a key of the test clients. */
function chartGroup() {
  const groups = known.scene?.groups ?? [];
  return (groups.find(g => g.id === view.chart) ?? groups.find(g => !g.untested) ?? groups[0])?.id ?? 1;
}

/** @type {(p: Plan, us: number) => number} */
function heightOf(p, us) {
  const part = Math.log(Math.min(HIGHEST, Math.max(LOWEST, us)) / LOWEST) / Math.log(HIGHEST / LOWEST);
  return p.h - 2 - part * (p.h - 1.3 * p.rem);
}

/** @type {(g: CanvasRenderingContext2D, p: Plan, kind: Kind, percentile: keyof Percentiles) => void} */
function drawLine(g, p, kind, percentile) {
  const [group, median] = [chartGroup(), percentile === 'median_us'];
  Object.assign(g, { strokeStyle: paint(`--${kind}`), lineWidth: median ? 2.5 : 1, globalAlpha: median ? 1 : 0.55, lineJoin: 'round' });
  g.beginPath();
  let previous = 0;
  for (const { at_ms: at, groups } of known.latencies.filter(l => l.at_ms > p.from - MAX_INTERVAL && l.at_ms < p.to + MAX_INTERVAL)) {
    const measured = groups[group]?.[kind];
    if (measured) g[at - previous > MAX_INTERVAL ? 'moveTo' : 'lineTo'](p.x(at), heightOf(p, measured[percentile]));
    previous = measured ? at : 0;
  }
  g.stroke();
}

/** drawFaults shades the time of each fault, and names it if there is room. @type {(g: CanvasRenderingContext2D, p: Plan) => void} */
function drawFaults(g, p) {
  const faults = (known.scene?.broken ?? []).filter(b => (b.to_ms || Infinity) > p.from).sort((a, b) => a.from_ms - b.from_ms);
  faults.forEach((fault, i) => {
    const x = p.x(fault.from_ms);
    Object.assign(g, { fillStyle: paint('--bad'), globalAlpha: 0.05 });
    g.fillRect(x, 0, p.x(fault.to_ms || p.to) - x, p.h);
    g.globalAlpha = 1;
    g.fillRect(x, 0, 1, p.h);
    const left = Math.max(x, p.left) + 0.4 * p.rem;
    const style = { size: 0.78 * p.rem, weight: 600, color: paint('--bad'), most: p.x(faults[i + 1]?.from_ms ?? p.to) - left };
    write(g, fault.text.split(' (')[0], left, 0.55 * p.rem, style);
  });
}

/**
 * drawGaps covers each time without a leader by a bar as high as its duration. Refused commands are in no percentile.
 * @type {(g: CanvasRenderingContext2D, p: Plan) => void}
 */
function drawGaps(g, p) {
  const gaps = (known.scene?.gaps ?? []).filter(gap => gap.group === chartGroup() && gap.felt && gap.from_ms < p.to);
  for (const gap of gaps) {
    const [x, ms] = [p.x(gap.from_ms), (gap.to_ms || p.to) - gap.from_ms];
    const y = heightOf(p, ms * 1000);
    Object.assign(g, { fillStyle: paint('--bad'), globalAlpha: 0.6 });
    g.fillRect(x, y, Math.max(2, p.x(gap.from_ms + ms) - x), p.h - y);
    g.globalAlpha = 1;
  }
}

/** @type {(g: CanvasRenderingContext2D, size: {w: number, h: number, rem: number}) => void} */
function draw(g, size) {
  const p = /** @type {Plan} */ (/** @type {unknown} */ (plan(size)));
  for (let us = 1000; us <= HIGHEST; us *= 10) {
    g.fillStyle = paint('--line');
    g.fillRect(p.left, Math.round(heightOf(p, us)), p.right - p.left, 1);
    const style = { size: 0.72 * p.rem, color: paint('--dim'), align: 'right' };
    write(g, latency(us).replace('.0', ''), p.left - 0.5 * p.rem, heightOf(p, us), style);
  }
  g.save();
  g.beginPath();
  g.rect(p.left, 0, p.right - p.left, p.h);
  g.clip();
  drawFaults(g, p);
  for (const kind of KINDS.toReversed()) {
    drawLine(g, p, kind, 'p99_us');
    drawLine(g, p, kind, 'median_us');
  }
  drawGaps(g, p);
  g.restore();
}

/** @param {{kind: Kind, measured?: Percentiles}} props */
const Figures = ({ kind, measured }) => html`<p data-latency=${kind} style=${{ '--kind': `var(--${kind})` }}><strong>${kind}</strong>
  <span class="median">median</span><b>${measured ? latency(measured.median_us) : '–'}</b>
  <span>p99</span><em>${measured ? latency(measured.p99_us) : '–'}</em></p>`;

const stamp = () => `${known.version} ${Math.floor(now() / 100)}`;

/** @param {{scene: import('../base/types.js').Scene}} props */
export function Latency({ scene }) {
  const measured = known.trouble ? undefined : scene.groups.find(g => g.id === chartGroup())?.latency;
  const untested = scene.groups.find(g => g.untested && g.id === (view.chart || scene.groups[0].id));
  const note = !scene.traffic.on ? 'switch the test clients on to measure it'
    : untested ? `no key of the test clients is in group ${untested.id} now` : known.simulated && 'simulated times';
  return html`<section class="card latency"><div class="head"><h2>Latency</h2>
    <${GroupChoice} name="chart" shown=${chartGroup()} /><span class="note">${note}</span></div>
    <div class="figures" data-tip=${METHOD}>${KINDS.map(kind => html`<${Figures} kind=${kind} measured=${measured?.[kind]} />`)}</div>
    <div class="fill"><${Canvas} draw=${draw} stamp=${stamp} role="img" aria-label="Median and p99 over time, on a log scale" /></div>
  </section>`;
}
