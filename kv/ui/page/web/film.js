// A short time of the cluster in slow motion: how a group got another leader, or the way of a write.
import { html, render, Component } from './html.js';
import { ask } from './orders.js';
import { known } from './store.js';
import { color } from './colors.js';
import { clock, lasting } from './words.js';
import { staged, timeline } from './filmtime.js';
import { Moment } from './filmdraw.js';

const SPEEDS = [[0.4, 'slower'], [1, 'normal'], [2.5, 'faster']];

const dialog = document.createElement('dialog');
dialog.className = 'film';
dialog.addEventListener('click', e => { if (e.target === dialog) dialog.close(); });
dialog.addEventListener('close', () => render(null, dialog)); // nothing moves unseen
document.body.append(dialog);

// filmOf returns the film of a gap that a recorded run has.
const filmOf = gap => known.films.find(f => f.group === gap.group && Math.abs(f.from_ms - gap.from_ms) < 1000);

// canFilm tells whether there is a film of a pause.
export const canFilm = pause => pause.to !== Infinity && pause.gaps.some(g => g.to_ms && (!known.replay || filmOf(g)));

// showPause plays how the groups of a pause got their leaders.
export function showPause(pause) {
  const gaps = pause.gaps.filter(g => g.to_ms && (!known.replay || filmOf(g))).sort((a, b) => b.felt - a.felt || b.to_ms - b.from_ms - a.to_ms + a.from_ms);
  if (!gaps.length) return;
  const load = async gap => ({ ...known.replay ? filmOf(gap) : await ask(`film?${new URLSearchParams({ group: gap.group, to: gap.to_ms })}`), gap: true });
  open(html`<${Film} key=${gaps[0].to_ms} gaps=${gaps} load=${load} />`);
}

// showWrite executes a command and plays its way; in a recorded run it plays what is there.
export function showWrite(line, film) {
  const load = async () => {
    if (film) return film;
    const answer = await ask('write', { line });
    return { ...answer.film, said: answer.text };
  };
  open(html`<${Film} key=${`${line} ${performance.now()}`} gaps=${[null]} load=${load} />`);
}

function open(what) {
  render(what, dialog);
  if (!dialog.open) dialog.showModal();
}

class Film extends Component {
  state = { film: null, why: '', ms: 0, plays: true, speed: 1, gap: this.props.gaps[0] };

  componentDidMount() {
    this.load(this.state.gap);
    const step = t => {
      this.next = requestAnimationFrame(step);
      const passed = Math.min(250, t - (this.last ?? t));
      this.last = t;
      const { film, ms, plays, speed } = this.state;
      if (!film || !plays) return;
      const now = Math.min(this.line.long, ms + passed * speed);
      this.setState({ ms: now, plays: now < this.line.long });
    };
    this.next = requestAnimationFrame(step);
  }

  componentWillUnmount() { cancelAnimationFrame(this.next); }

  componentDidUpdate(_, before) {
    if (!before.film && this.state.film) dialog.querySelector('.play').focus();
    const now = this.list?.querySelector('.now');
    if (now && now !== this.seen) now.scrollIntoView({ block: 'nearest' });
    this.seen = now;
  }

  async load(gap) {
    this.setState({ film: null, why: '', gap });
    try {
      const film = await this.props.load(gap);
      film.messages ??= [];
      film.beats ??= [];
      film.nodes ??= [];
      this.messages = staged(film);
      this.line = timeline(film, this.messages);
      this.setState({ film, ms: 0, plays: true });
    } catch (e) {
      this.setState({ why: e.message });
    }
  }

  seek = ms => this.setState({ ms, plays: false });
  toggle = () => this.setState(s => ({ plays: !s.plays, ms: s.ms >= this.line.long ? 0 : s.ms }));

  render({ gaps }, { film, why, ms, plays, speed, gap }) {
    const close = html`<button class="close" onClick=${() => dialog.close()} aria-label="close">×</button>`;
    if (!film) return html`<div>${close}<h2>${why ? 'There is no film' : 'One moment …'}</h2><p class="note">${why || (gap ? 'Fetching the traces of the nodes.' : 'The command is on its way.')}</p></div>`;
    const us = this.line.real(ms);
    // The clock of a write starts when the command arrives.
    const zero = film.gap ? 0 : film.beats.find(b => b.kind === 'arrives')?.at ?? 0;
    const shown = film.beats.filter(b => b.at <= us);
    return html`<div>${close}
      <h2><bdi>${film.title}</bdi></h2>
      <p class="note">${film.gap ? `${lasting(gap.to_ms - gap.from_ms)} at a twentieth of the speed, slower where votes fly.` : 'In slow motion, from the moment the command arrives.'} It happened at ${clock(film.from_ms)}; the nodes wrote it down.</p>
      ${gaps.length > 1 && html`<div class="choice">${gaps.slice(0, 6).map(g => html`<button aria-pressed=${g === gap} onClick=${() => this.load(g)}>Group ${g.group}</button>`)}</div>`}
      <div class="scene"><div class="ring"><${Moment} film=${film} messages=${this.messages} line=${this.line} us=${us} ms=${ms} /></div>
        <ol ref=${c => { this.list = c; }}>${film.beats.map((b, i) => html`<li key=${i} class=${b === shown.at(-1) ? 'now' : b.at <= us ? '' : 'later'} onClick=${() => this.seek(this.line.when(b.at) + 1)}>
          <time>${(Math.max(0, b.at - zero) / 1000).toFixed(film.length > 50000 ? 0 : 1)} ms</time><i style=${{ background: color(b.node) }}></i><span>${b.text}</span></li>`)}</ol></div>
      <div class="player"><button class="play" onClick=${this.toggle}>${plays ? 'Pause' : ms >= this.line.long ? 'Again' : 'Play'}</button>
        <div><input type="range" aria-label="time" min="0" max=${this.line.long} value=${ms} onInput=${e => this.seek(Number(e.target.value))} /></div>
        <time>${(Math.max(0, us - zero) / 1000).toFixed(1)} ms</time>
        <div class="choice">${SPEEDS.map(([s, name]) => html`<button aria-pressed=${s === speed} onClick=${() => this.setState({ speed: s })}>${name}</button>`)}</div></div></div>`;
  }
}
