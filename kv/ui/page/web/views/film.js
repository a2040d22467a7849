// A short time of the cluster in slow motion: how a group got another leader, or the way of a write.
import { known } from '../base/store.js';
import { look } from '../base/hash.js';
import { clock } from '../base/words.js';
import { EPOCH } from '../base/clock.js';
import { ask } from '../state/orders.js';
import { lookAt } from '../state/stepping.js';
import { html, render, Component } from './html.js';
import { color } from './colors.js';
import { RaftRing } from './raftring.js';
import { GapLanes } from './election.js';

const BEAT = 1400; // ms for which each event is shown
const SAYS = { 'pre-vote': 'PreVote', vote: 'RequestVote', yes: 'yes', no: 'no', ack: 'stored', append: 'AppendEntries' };

const dialog = document.createElement('dialog');
dialog.className = 'film';
dialog.addEventListener('click', e => { if (e.target === dialog) dialog.close(); });
dialog.addEventListener('close', () => render(null, dialog)); // nothing moves unseen
document.body.append(dialog);

// filmOf returns the film of a gap that a recorded run has.
const filmOf = gap => known.films.find(f => f.group === gap.group && Math.abs(f.from_ms - gap.from_ms) < 1000);

// canFilm tells whether there is a film of a pause.
export const canFilm = pause => pause.to !== Infinity && pause.gaps.some(g => g.to_ms && (!known.replay || filmOf(g)));

// showPause plays how the groups of a pause got their leaders. The playground has the true states, and looks back at them.
export function showPause(pause) {
  const gaps = pause.gaps.filter(g => g.to_ms && (!known.replay || filmOf(g))).sort((a, b) => b.felt - a.felt || b.to_ms - b.from_ms - a.to_ms + a.from_ms);
  if (!gaps.length) return;
  if (known.simulated) {
    look({ raft: 1, group: gaps[0].group });
    lookAt(gaps[0].from_ms - EPOCH);
    return;
  }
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

/** replicasOf derives the roles during a write. Traces do not tell the rest of the state. */
const replicasOf = film => film.nodes.map(node => ({
  node, role: node === film.leader ? 'leader' : 'follower', term: 0, process: film.beats.some(b => b.node === node) ? 'running' : 'silent',
}));

/** arrowsAt returns the messages that an event's node sends until its next event. @returns {import('./raftring.js').Arrow[]} */
function arrowsAt(film, beat) {
  if (beat.kind === 'arrives') return [{ from: 'client', to: beat.node, text: film.title }];
  if (beat.kind === 'answered') return [{ from: beat.node, to: 'client', text: film.said || 'reply' }];
  const until = film.beats.find(b => b.node === beat.node && b.at > beat.at)?.at ?? Infinity;
  const sent = film.messages.filter(m => m.from === beat.node && m.sent >= beat.at && m.sent < until && SAYS[m.kind]);
  return sent.filter(m => m === sent.find(first => first.to === m.to))
    .map(m => ({ from: m.from, to: m.to, text: SAYS[m.kind], bad: m.kind === 'no' }));
}

class Film extends Component {
  state = { film: null, why: '', at: 0, plays: true, gap: this.props.gaps[0] };

  componentDidMount() {
    this.load(this.state.gap);
    this.timer = setInterval(() => {
      const { film, at, plays } = this.state;
      if (film && plays) this.setState(at + 1 < film.beats.length ? { at: at + 1 } : { plays: false });
    }, BEAT);
  }

  componentWillUnmount() { clearInterval(this.timer); }

  componentDidUpdate(_, before) {
    if (!before.film && this.state.film) dialog.querySelector(this.state.gap ? '.close' : '.play').focus();
    if (before.at !== this.state.at) dialog.querySelector('.now')?.scrollIntoView({ block: 'nearest' });
  }

  async load(gap) {
    this.setState({ film: null, why: '', gap });
    try {
      const film = await this.props.load(gap);
      for (const list of ['messages', 'beats', 'nodes']) film[list] ??= [];
      this.setState({ film, at: gap ? Infinity : 0, plays: !gap });
    } catch (e) {
      this.setState({ why: e.message });
    }
  }

  toggle = () => this.setState(s => ({ plays: !s.plays, at: s.plays || s.at + 1 < s.film.beats.length ? s.at : 0 }));

  render({ gaps }, { film, why, at, plays, gap }) {
    const close = html`<button class="close" onClick=${() => dialog.close()} aria-label="close">×</button>`;
    if (!film) {
      return html`<div>${close}<h2>${why ? 'There is no film' : 'One moment …'}</h2>
        <p class="note">${why || (gap ? 'Fetching the traces of the nodes.' : 'The command is on its way.')}</p></div>`;
    }
    // The clock of a write starts when the command arrives.
    const zero = film.gap ? (gap.from_ms - film.from_ms) * 1000 : film.beats.find(b => b.kind === 'arrives')?.at ?? 0;
    const arrows = film.beats[at] ? arrowsAt(film, film.beats[at]) : [];
    const subject = !film.gap ? 'One write' : gap.outage ? `${gap.outage} without a leader` : 'The election';
    return html`<div>${close}
      <h2><bdi>${film.title}</bdi></h2>
      <p class="note">${subject}, event by event, from the nodes' traces. It happened at
        ${' '}${clock(film.from_ms)}.</p>
      ${gaps.length > 1 && html`<div class="choice">${gaps.slice(0, 6).map(g => html`<button aria-pressed=${g === gap}
        onClick=${() => this.load(g)}>Group ${g.group}</button>`)}</div>`}
      <div class="scene">${film.gap ? html`<div class="ring election"><${GapLanes} film=${film} heard=${zero} /></div>`
        : html`<div class="ring"><${RaftRing} replicas=${replicasOf(film)} arrows=${arrows} /></div>`}
        <ol>${film.beats.map((b, i) => html`<li key=${i} class=${i === at ? 'now' : i < at ? '' : 'later'}
          onClick=${() => film.gap || this.setState({ at: i, plays: false })}>
          <time>${(Math.max(0, b.at - zero) / 1000).toFixed(film.length > 50000 ? 0 : 1)} ms</time>
          <i style=${{ background: color(b.node) }}></i><span>${b.text}</span></li>`)}</ol></div>
      ${!film.gap && html`<div class="player">
        <button class="play" onClick=${this.toggle}>${plays ? 'Pause' : at + 1 < film.beats.length ? 'Play' : 'Again'}</button>
        <div><input type="range" aria-label="event" min="0" max=${film.beats.length - 1} value=${at}
          onInput=${e => this.setState({ at: Number(e.target.value), plays: false })} /></div></div>`}</div>`;
  }
}
