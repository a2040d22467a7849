// A canvas that is drawn again only if it would look different.
import { onFrame } from '../base/frames.js';
import { known } from '../base/store.js';
import { html, Component } from './html.js';
import { theme } from './colors.js';

// Canvas calls draw(g, {w, h, rem}) when its size, the colours, or what stamp() returns has
// changed; without stamp when there are news. Lengths are CSS pixels.
export class Canvas extends Component {
  shouldComponentUpdate() { return false; }

  componentDidMount() {
    this.sized = new ResizeObserver(() => { this.drawn = null; });
    this.sized.observe(this.canvas);
    this.stop = onFrame(() => this.paint());
    document.fonts.ready.then(() => { this.drawn = null; });
  }

  componentWillUnmount() {
    this.sized.disconnect();
    this.stop();
  }

  paint() {
    const stamp = (this.props.stamp ?? (() => known.version))();
    if (this.drawn && this.drawn.stamp === stamp && this.drawn.theme === theme()) return;
    if (!this.drawn) {
      const scale = devicePixelRatio;
      this.size = { w: this.canvas.clientWidth, h: this.canvas.clientHeight, rem: parseFloat(getComputedStyle(document.documentElement).fontSize) };
      this.canvas.width = Math.round(this.size.w * scale);
      this.canvas.height = Math.round(this.size.h * scale);
      this.g = this.canvas.getContext('2d');
      this.g.scale(scale, scale);
    }
    this.drawn = { stamp, theme: theme() };
    this.g.clearRect(0, 0, this.size.w, this.size.h);
    if (this.size.w > 0 && this.size.h > 0) this.props.draw(this.g, this.size);
  }

  render({ draw, stamp, ...rest }) { return html`<canvas ref=${c => { this.canvas = c; }} ...${rest} />`; }
}

// write draws text; its place is the left end of its middle line unless align says otherwise.
export function write(g, text, x, y, { size, weight = 400, color, align = 'left', most = Infinity, halo = '' }) {
  g.font = `${weight} ${size}px Inter, system-ui, sans-serif`;
  g.fillStyle = color;
  g.textAlign = align;
  g.textBaseline = 'middle';
  const shown = isolate(most === Infinity ? text : cut(g, text, most));
  if (halo) { // what is behind it does not disturb
    [g.strokeStyle, g.lineWidth, g.lineJoin] = [halo, size / 3, 'round'];
    g.strokeText(shown, x, y);
  }
  g.fillText(shown, x, y);
}

// isolate keeps a text that turns the direction of writing from turning what stands beside it.
const isolate = text => `\u2068${text}\u2069`;

// cut shortens a text to a width. Who has measured the text may be a hair beside it.
function cut(g, text, most) {
  if (g.measureText(text).width <= most + 1) return text;
  let keep = text.length;
  while (keep > 0 && g.measureText(`${text.slice(0, keep)}…`).width > most) keep = Math.min(keep - 1, Math.floor(keep * 0.9));
  return keep > 1 ? `${text.slice(0, keep)}…` : '';
}

// bar draws a rectangle with round corners, a pixel wide at least.
export function bar(g, x, y, width, h, r, color) {
  const w = Math.max(width, 1);
  g.fillStyle = color;
  g.beginPath();
  g.roundRect(x, y, w, h, Math.max(0, Math.min(r, w / 2, h / 2)));
  g.fill();
}
