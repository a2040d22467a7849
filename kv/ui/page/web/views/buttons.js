// Break it: each button breaks something, and undoes it.
import { known, changed } from '../base/store.js';
import { now } from '../base/clock.js';
import { look } from '../base/hash.js';
import { order, refusal } from '../state/orders.js';
import { html } from './html.js';

const HEARD = 4000; // ms: after that the cluster has told what came of a click

const clicked = new Map(); // by id: what the button said, and what it says until there is an answer

export function Buttons({ scene }) {
  const buttons = scene.buttons.filter(b => !b.tab);
  return html`<section class="card break" aria-label="Break the cluster">
    ${buttons.length ? html`<div class="buttons">${buttons.map(b => html`<${Button} key=${b.id} button=${b} />`)}</div>` : html`<p class="note">Nothing can be broken from here. Where it can: <code>raftkv up</code></p>`}
    ${refusal.text && html`<div class="said" role="alert">${refusal.text}</div>`}</section>`;
}

// Experiment lays out a tab with buttons, a sentence about their newest run, and a picture.
export function Experiment({ scene, tab, says, children }) {
  const buttons = scene.buttons.filter(b => b.tab === tab);
  // The sentence on top may be the same one.
  const shown = says.text !== scene.say.text;
  return html`<div class=${`experiment ${tab}`}>
    ${buttons.length > 0 && html`<div class="buttons">${buttons.map(b => html`<${Button} key=${b.id} button=${b} />`)}</div>`}
    <div class="result">${children}</div>
    <p class=${`says ${says.failed ? 'bad' : ''}`}>${shown && html`<bdi>${says.text} ${says.failed ? says.more : ''}</bdi>`}</p></div>`;
}

// says returns what the server does not tell yet: that it was asked.
function says(b) {
  const c = clicked.get(b.id);
  if (c && c.text === b.text && performance.now() - c.at < HEARD) return c.says;
  clicked.delete(b.id);
  return '';
}

async function click(b, e) {
  if (e.detail > 1) return; // the second half of a double click is no change of mind
  clicked.set(b.id, { text: b.text, at: performance.now(), says: says(b) ? 'Taking it back …' : b.doing || b.text });
  if (b.tab && !b.on) look({ tab: b.tab }); // where one sees it
  changed();
  if (!await order(`press/${encodeURIComponent(b.id)}`)) clicked.delete(b.id);
}

function Button({ button: b }) {
  const why = !known.about.orders ? 'The buttons work only on the machine of the cluster, unless it has a password.' : known.trouble ? 'No node accepts actions now.' : b.why ?? '';
  const left = Math.ceil((b.until_ms - now()) / 1000);
  const waits = says(b);
  const text = waits || b.text;
  const first = b.id === 'kill' && !b.on && !waits && !why;
  const hint = waits ? 'a second click undoes it' : b.on && b.until_ms ? (left > 0 ? `or by itself in ${left} s` : 'any moment now') : b.hint;
  return html`<button class=${`${b.on || waits ? 'on' : ''} ${first ? 'first' : ''}`} aria-pressed=${String(!!b.on)} aria-disabled=${String(!!why)} data-button=${b.id}
    data-tip=${why || `${b.hint}${b.command ? '\nThe same in a terminal:' : ''}`} data-command=${b.command || undefined} onClick=${e => why || click(b, e)}>
    <b>${text}</b><span>${first && b.first ? `${hint}. Start here.` : hint}</span></button>`;
}
