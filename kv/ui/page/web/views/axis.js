// The time axis: what clients felt, and right below it why.
import { known } from '../base/store.js';
import { now, LATE } from '../base/clock.js';
import { view, look, SPANS } from '../base/hash.js';
import { number, plural } from '../base/words.js';
import { html, Component } from './html.js';
import { Canvas, write } from './canvas.js';
import { paint } from './colors.js';
import { drawAnswers } from './curves.js';
import { pauses, nearest, drawReigns, drawNobody, drawBroken, drawGaps, nameGaps } from './lanes.js';
import { canFilm, showPause } from './film.js';
import { changes, drawChanges } from './changes.js';
import { tell } from './moment.js';
import { showTip, hideTip } from './tip.js';

const MAX_GROUPS = 9;

// names is how wide the column of names is, here and in the axis of the slots.
export const names = (w, rem) => (w < 30 * rem ? 5.2 : 7.6) * rem;

const MIN_SPAN = 2; // s

// span is the time that is shown, in seconds: the chosen one, or less while less has been recorded.
export function span() {
  const recorded = known.steps.length ? (now() - LATE - known.steps[0].at_ms) / 1000 : 0;
  return Math.min(view.span, Math.max(MIN_SPAN, recorded));
}

// plan says what is where: x() of a time, and top and height of each lane.
export function plan({ w, h, rem }) {
  const to = now() - LATE;
  const from = to - span() * 1000;
  const left = names(w, rem);
  const right = w - 0.3 * rem;
  const groups = known.scene.groups.slice(0, MAX_GROUPS);
  const more = (known.scene?.groups.length ?? 0) - groups.length;
  const foot = 1.25 * rem;
  const room = h - foot;
  // What is broken may come and go without moving the rest.
  const marks = changes(from);
  const changed = marks.length ? 1.1 * rem : 0;
  const broken = (groups.length > 5 || changed ? 1.7 : 2.1) * rem;
  const each = Math.min(1.55 * rem, ((room - changed) * (changed ? 0.36 : 0.4) - (more ? rem : 0)) / Math.max(groups.length, 1));
  const lanes = each * groups.length + (more > 0 ? rem : 0);
  const above = room - broken - changed - lanes - rem;
  const p = { w, h, rem, from, to, left, right, groups, more, each, bottom: room };
  p.x = at => left + (at - from) / (to - from) * (right - left);
  p.time = x => from + (x - left) / (right - left) * (to - from);
  p.answers = { y: 0.15 * rem, h: above + 0.3 * rem };
  p.reigns = { y: p.answers.y + p.answers.h + 0.45 * rem, h: lanes };
  p.changes = { y: p.reigns.y + lanes + 0.1 * rem, h: changed, all: marks };
  p.broken = { y: p.reigns.y + lanes + changed + 0.15 * rem, h: broken };
  return p;
}

function draw(g, size) {
  const p = plan(size);
  drawTimes(g, p);
  g.save();
  g.beginPath();
  g.rect(p.left, 0, p.right - p.left, p.bottom);
  g.clip();
  drawGaps(g, p);
  drawAnswers(g, p);
  drawReigns(g, p);
  drawNobody(g, p);
  drawChanges(g, p);
  drawBroken(g, p);
  drawUnknown(g, p);
  nameGaps(g, p);
  g.restore();
  drawNames(g, p);
}

// drawTimes draws the grid of a time axis, and its labels below p.bottom.
export function drawTimes(g, p) {
  const most = Math.min(7, (p.right - p.left) / (4.2 * p.rem));
  const each = ([1, 2, 5, 10, 20, 30, 60, 120].find(s => (p.to - p.from) / 1000 / s <= most) ?? 300) * 1000;
  const first = Math.ceil((p.from - p.to) / each) * each;
  for (let ago = first; ago <= 0; ago += each) {
    const x = Math.round(p.x(p.to + ago)) + 0.5;
    g.fillStyle = paint('--line');
    g.fillRect(x - 0.5, 0, 1, p.bottom);
    const text = ago === 0 ? 'now' : each < 60000 ? `−${-ago / 1000} s` : `−${-ago / 60000} min`;
    write(g, text, Math.min(x, p.right), p.bottom + 0.75 * p.rem, { size: 0.7 * p.rem, color: paint('--dim'), align: ago === 0 ? 'right' : 'center' });
  }
}

// drawUnknown covers the time of which nothing is known.
function drawUnknown(g, p) {
  const since = known.steps.length ? known.steps[0].at_ms : p.to;
  const until = known.trouble && known.scene ? known.scene.at_ms : p.to;
  // Who led is known longer than what clients felt.
  const curves = p.answers.y + p.answers.h;
  for (const [from, to, high, why] of [[p.from, since, curves, ''], [until, p.to, p.bottom, 'unknown']]) {
    const [a, b] = [Math.max(p.left, p.x(from)), Math.min(p.right, p.x(to))];
    if (b - a < 2) continue;
    g.fillStyle = paint('--unknown');
    g.fillRect(a, 0, b - a, high);
    if (b - a > 5 * p.rem) write(g, why, (a + b) / 2, high / 2, { size: 0.78 * p.rem, color: paint('--dim'), align: 'center', most: b - a });
  }
}

function drawNames(g, p) {
  const name = (text, y, more) => {
    write(g, text, 0, more ? y - 0.5 * p.rem : y, { size: 0.84 * p.rem, weight: 600, color: paint('--ink'), most: p.left });
    if (more) write(g, more, 0, y + 0.5 * p.rem, { size: 0.72 * p.rem, color: paint('--dim'), most: p.left });
  };
  const { answers, errors } = lately(p.to);
  name('Answers', p.answers.y + p.answers.h / 2, p.left < 6 * p.rem ? answers.replace(' a second', '/s') : answers);
  if (errors && p.answers.h > 3.4 * p.rem) write(g, errors, 0, p.answers.y + p.answers.h / 2 + 1.5 * p.rem, { size: 0.72 * p.rem, most: p.left, weight: 600, color: paint('--bad') });
  p.groups.forEach((group, i) => {
    write(g, `Group ${group.id}`, 0, p.reigns.y + (i + 0.5) * p.each, { size: Math.min(0.84 * p.rem, p.each * 0.86), weight: 600, color: paint('--ink') });
  });
  if (p.more > 0) write(g, `and ${plural(p.more, 'more group')}`, 0, p.reigns.y + p.reigns.h - 0.5 * p.rem, { size: 0.72 * p.rem, color: paint('--dim') });
  if (p.changes.h) name('Changes', p.changes.y + p.changes.h / 2);
  // An empty lane gets no name: faults that ended before the page was opened are not known.
  if (known.scene.broken.some(b => (b.to_ms || Infinity) >= p.from)) name('Faults', p.broken.y + p.broken.h / 2);
}

let told = { at: 0, answers: '', errors: '' };

// lately says how many answers there are. It changes once a second, so that it can be read.
function lately(to) {
  if (Math.abs(to - told.at) < 1000 && !known.trouble) return told;
  const { reads, writes, errors } = known.scene.now;
  told = { at: to, answers: `${number(reads + writes)} a second`, errors: errors ? `${number(errors)} errors a second` : '' };
  if (known.trouble) told.answers = 'unknown';
  return told;
}

const spanName = s => s < 59.5 ? `${Math.round(s)} seconds` : s < 90 ? 'minute' : `${Math.round(s / 60)} minutes`;

export class Axis extends Component {
  hover = e => {
    const box = e.currentTarget.getBoundingClientRect();
    const p = plan(this.size(e.currentTarget));
    const x = e.clientX - box.left;
    const pause = nearest(p, x, e.clientY - box.top);
    e.currentTarget.style.cursor = pause && canFilm(pause) ? 'pointer' : '';
    if (x < p.left || x > p.right) return hideTip();
    showTip(tell(p, p.time(x), pause, e.clientY - box.top), e.clientX, box.top + p.answers.h * 0.4);
  };

  film = e => {
    const box = this.box.getBoundingClientRect();
    const pause = nearest(plan(this.size(this.box)), e.clientX - box.left, e.clientY - box.top);
    if (!pause || !canFilm(pause)) return;
    hideTip();
    showPause(pause);
  };

  // The arrow keys go from one trouble to the next, and tell of it.
  key = e => {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    const p = plan(this.size(this.box));
    const pause = e.key === 'Enter' && this.at && nearest(p, p.x(this.at), 0);
    if (pause && canFilm(pause)) {
      e.preventDefault(); // else the same key presses the first button of the film
      showPause(pause);
    }
    if (!by) return;
    const all = [...known.scene.broken.map(b => b.from_ms), ...pauses().map(g => g.from)].filter(at => at >= p.from && at <= p.to).sort((a, b) => a - b);
    this.at = (by > 0 ? all.find(at => at > (this.at ?? 0)) : all.findLast(at => at < (this.at ?? Infinity))) ?? all.at(by > 0 ? -1 : 0);
    if (!this.at) return;
    const box = this.box.getBoundingClientRect();
    showTip(tell(p, this.at, nearest(p, p.x(this.at), Infinity)), box.left + p.x(this.at), box.top + p.answers.h * 0.4);
  };

  zoom = e => {
    e.preventDefault();
    look({ span: Math.round(Math.min(600, Math.max(10, view.span * Math.exp(e.deltaY / 800)))) });
  };

  size = c => ({ w: c.clientWidth, h: c.clientHeight, rem: parseFloat(getComputedStyle(document.documentElement).fontSize) });

  // Two pixels more are a new picture, less is not.
  stamp = () => `${known.version} ${Math.floor((now() - LATE) / (Math.ceil(span() / 10) * 20000 / (this.box?.clientWidth || 800)))}`;

  render() {
    return html`<section class="card axis">
      <div class="head"><h2>The last ${spanName(span())}</h2>
        <div class="choice">${SPANS.map(s => html`<button aria-pressed=${view.span === s} onClick=${() => look({ span: s })}>${s / 60} min</button>`)}</div></div>
      <div class="fill" ref=${c => { this.box = c; }} tabindex="0" aria-label="The arrow keys go from one trouble to the next, Enter shows an election" onKeyDown=${this.key} onBlur=${hideTip} onPointerMove=${this.hover} onPointerLeave=${hideTip} onClick=${this.film} onWheel=${this.zoom}>
        <${Canvas} draw=${draw} stamp=${this.stamp} role="img" aria-label="Answers a second, leaders and faults over time" />
      </div></section>`;
  }
}
