// The playground's list of a group's events. A click looks back at one, or opens its message.
import { known } from '../base/store.js';
import { answerText } from '../state/eventtext.js';
import { lookAt } from '../state/stepping.js';
import { countUntil, eventsOf } from '../state/timeline.js';
import { offScript } from '../state/tour.js';
import { html, Component } from './html.js';
import { color } from './colors.js';

/** @typedef {import('../state/timeline.js').Message & {to: string}} Delivered */

const AROUND = 20; // events before and after the shown one

/** shownEvent returns the event at which the playground stands. @type {(group: number) => import('../state/timeline.js').Frame=} */
export function shownEvent(group) {
  const { cursor } = known.simulated ?? {};
  return cursor == null ? undefined : eventsOf(group)[countUntil(eventsOf(group), cursor) - 1];
}

/** @param {{message: Delivered, close: () => void}} props */
export function MessageDetails({ message: m, close }) {
  return html`<div class="popup message" role="dialog" aria-label="a message" onKeyDown=${e => e.key === 'Escape' && close()}>
    <div class="head"><b>${m.name}, ${m.from} → ${m.to}</b><button onClick=${close} aria-label="close">×</button></div>
    <dl class="mono">${m.fields.map(f => html`<dt>${f.name}</dt><dd>${f.value}</dd>`)}</dl>
    <p class=${m.answer === 'yes' ? '' : 'bad'}>
      ${m.answer === 'lost' ? 'A fault has discarded it.' : html`${m.to} answers <b>${answerText(m)}</b>`}</p></div>`;
}

// After a scenario's step the list shows how that began.
const fromStart = () => known.simulated.cursor === null && known.scene?.scenario?.busy === false && !offScript();

/** RaftEvents takes {group: number, since: number, open: (m: Delivered) => void}. It lists no event before since. */
export class RaftEvents extends Component {
  componentDidUpdate() {
    const current = this.list.querySelector('.current') ?? (fromStart() ? this.list.firstElementChild : this.list.lastElementChild);
    if (!current || current === this.shown) return;
    this.shown = current;
    this.list.scrollTop = current.offsetTop + current.offsetHeight - this.list.clientHeight * (current.nextElementSibling ? 0.7 : 1);
  }

  render({ group, since, open }) {
    const all = eventsOf(group);
    const first = countUntil(all, since);
    const middle = fromStart() ? first + AROUND : countUntil(all, known.simulated.cursor ?? Infinity);
    const current = shownEvent(group);
    const events = all.slice(Math.max(first, middle - AROUND), middle + AROUND);
    const opener = (e, m) => () => {
      lookAt(e.at_ms);
      open({ ...m, to: e.node });
    };
    return html`<section class="card raftevents">
      <div class="head"><h2>What the nodes did</h2><span class="note">click to look back</span></div>
      <ol ref=${c => { this.list = c; }}>${events.map((e, i) => html`<li key=${e.at_ms}
        class=${e === current ? 'current' : current && i > events.indexOf(current) ? 'later' : ''}>
        <button onClick=${() => lookAt(e.at_ms)}><time>${(e.at_ms / 1000).toFixed(3)}</time><i style=${{ background: color(e.node) }}></i>
          <bdi>${e.text}</bdi></button>
        ${e.messages.map(m => html`<button class=${`chip ${m.answer}`} onClick=${opener(e, m)}>${m.name}</button>`)}</li>`)}
        ${!events.length && html`<li class="note">Nothing yet. Heartbeats are not listed.</li>`}</ol></section>`;
  }
}
