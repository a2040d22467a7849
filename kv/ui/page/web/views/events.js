// What the cluster decided and what happened to it, and why.
import { known } from '../base/store.js';
import { now } from '../base/clock.js';
import { clock } from '../base/words.js';
import { html } from './html.js';
import { color } from './colors.js';

export function Events() {
  const all = known.events.filter(e => Date.parse(e.time) <= now()).slice(-200).reverse();
  if (!all.length) return html`<p class="note">Nothing has happened yet.</p>`;
  return html`<ol class="events" tabindex="0">${all.map(e => html`<li key=${e.id}><time>${clock(Date.parse(e.time))}</time>
    <i style=${{ background: e.node ? color(e.node) : 'none' }}></i><span><bdi>${e.text}</bdi>
      ${e.reason && html`<small>: <bdi>${e.reason}</bdi></small>`}</span></li>`)}</ol>`;
}
