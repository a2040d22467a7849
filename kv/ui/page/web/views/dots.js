// Messages as moving dots, in proportion to the real ones.
import { known } from '../base/store.js';
import { html, Component } from './html.js';
import { paint } from './colors.js';
import { places, WIDE, HIGH } from './places.js';

const TRAVEL = 1100; // ms from node to node
const FRAME = 40; // ms; the page's common clock is too slow for smooth motion
const MOST = 26; // dots that set out in a second, of all links
const still = matchMedia('(prefers-reduced-motion: reduce)');

let scale = 0;

// perDot says for how many messages a dot stands: 1, 2, 5, 10 and so on. It changes only when it
// fits badly, so that the picture stays calm.
export function perDot(links) {
  const rate = links.reduce((sum, l) => sum + (l.cut ? 0 : l.rate), 0);
  if (!rate) return 0;
  if (scale && rate / scale < MOST * 1.3 && rate / scale > MOST / 4) return scale;
  const rough = Math.max(1, rate / MOST);
  const ten = 10 ** Math.floor(Math.log10(rough));
  return scale = [1, 2, 5, 10].find(n => n * ten >= rough) * ten;
}

export class Dots extends Component {
  dots = []; // {from, to, at}
  due = new Map(); // parts of a dot, by link
  last = 0;

  shouldComponentUpdate() { return false; }

  componentDidMount() {
    this.timer = setInterval(() => document.hidden || this.frame(performance.now()), FRAME);
    this.sized = new ResizeObserver(() => { this.g = null; });
    this.sized.observe(this.canvas);
  }

  componentWillUnmount() {
    clearInterval(this.timer);
    this.sized.disconnect();
  }

  frame(t) {
    const passed = Math.min(200, t - this.last);
    this.last = t;
    const { scene, trouble, replay } = known;
    if (!scene || still.matches) return;
    const n = perDot(scene.links);
    if (!trouble && ((replay ?? known.simulated)?.plays ?? true)) {
      for (const l of scene.links) this.send(l, n, passed, t);
    }
    this.draw(scene, t);
  }

  send(link, n, passed, t) {
    if (link.cut || !link.rate || !n) return;
    const key = `${link.from} ${link.to}`;
    // The first dot of each link sets out at a time of its own.
    let due = (this.due.get(key) ?? Math.random()) + link.rate * passed / 1000 / n;
    for (; due >= 1; due--) this.dots.push({ from: link.from, to: link.to, at: t - Math.random() * passed });
    this.due.set(key, due);
  }

  draw(scene, t) {
    const c = this.canvas;
    if (!this.g) {
      [c.width, c.height] = [c.clientWidth * devicePixelRatio, c.clientHeight * devicePixelRatio];
      this.g = c.getContext('2d');
      const fit = Math.min(c.clientWidth / WIDE, c.clientHeight / HIGH);
      this.g.setTransform(fit * devicePixelRatio, 0, 0, fit * devicePixelRatio, (c.clientWidth - WIDE * fit) / 2 * devicePixelRatio, (c.clientHeight - HIGH * fit) / 2 * devicePixelRatio);
    }
    this.g.clearRect(-WIDE, -HIGH, 3 * WIDE, 3 * HIGH);
    this.dots = this.dots.filter(d => t - d.at < TRAVEL);
    const { r, at } = places(scene.nodes.length);
    const place = new Map(scene.nodes.map((n, i) => [n.id, at[i]]));
    for (const d of this.dots) {
      const [a, b] = [place.get(d.from), place.get(d.to)];
      if (!a || !b) continue;
      const long = Math.hypot(b[0] - a[0], b[1] - a[1]) || 1;
      const part = (r + (long - 2 * r) * (t - d.at) / TRAVEL) / long;
      // The two directions keep to their sides.
      const [sx, sy] = [-(b[1] - a[1]) / long * 5, (b[0] - a[0]) / long * 5];
      this.g.fillStyle = paint(d.from);
      this.g.beginPath();
      this.g.arc(a[0] + (b[0] - a[0]) * part + sx, a[1] + (b[1] - a[1]) * part + sy, r > 20 ? 3.4 : 2.6, 0, 7);
      this.g.fill();
    }
  }

  render() { return html`<canvas ref=${c => { this.canvas = c; }} aria-hidden="true" />`; }
}
