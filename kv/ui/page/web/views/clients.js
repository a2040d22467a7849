// The clients of the Raft view: each command with the reply that it really got.
import { known } from '../base/store.js';
import { latency } from '../base/words.js';
import { asOfNow, shownLines, addressed, replyOf, durationOf, isFault, isRedis } from '../state/commands.js';
import { unwrap } from '../state/replica.js';
import { act } from '../state/tour.js';
import { html, Component } from './html.js';
import { color } from './colors.js';

/**
 * @typedef {{client?: string, node?: string, command: string, reply: string, lost?: boolean, sent_us: number,
 *   replied_us: number}} Exchange
 */

/** asInScripts words a simple reply of the console as a scenario does. */
const asInScripts = text => text.replace(/^\(integer\) /m, '').replace(/^\((error|nil)\)/m, '$1').replace(/^"([\w.-]+)"$/, '$1');

/** exchanges lists those of the scenario and of the console, oldest first. @type {() => Exchange[]} */
function exchanges() {
  const lines = shownLines().filter(l => l.bad || !isFault(l.line)); // the ring shows a fault that has worked
  const typed = lines.map(l => ({ ...l, client: 'you', node: addressed(l.line)[0], command: addressed(l.line)[1],
    reply: asInScripts(replyOf(l.text)) }));
  return [...asOfNow(known.scene?.scenario?.exchanges ?? []), ...typed].sort((a, b) => a.sent_us - b.sent_us);
}

const failed = e => e.replied_us > 0 && (e.lost || e.bad || /^\(?error/m.test(e.reply));

/** clientArrows draws the newest exchange with a known node, unless it began before a time. @returns {import('./raftring.js').Arrow[]} */
export function clientArrows(sinceUS) {
  const e = exchanges().at(-1);
  if (!e?.node || e.sent_us < sinceUS) return [];
  if (!e.replied_us) return [{ from: 'client', to: e.node, text: unwrap(e.command)[0] }];
  const text = e.lost ? 'reply lost' : /^\(?error\)? (\w+)/.exec(e.reply)?.[1] ?? `${unwrap(e.command)[0]} → ${e.reply}`;
  return [{ from: e.node, to: 'client', text, bad: failed(e) }];
}

/** @param {{e: Exchange}} props */
function Row({ e }) {
  const [command, session] = unwrap(e.command);
  const reply = !e.replied_us ? 'waits …' : e.lost ? 'no reply: connection lost' : e.reply.replace(/^error (UNCERTAIN .*?) \(.*/, '$1');
  return html`<li><span class="note">${e.client || 'client'}${e.node && html` → <b style=${{ color: color(e.node) }}>${e.node}</b>`}</span>
    <span class="mono"><bdi>${command}</bdi>${session && html` <small>as <bdi>${session}</bdi></small>`}</span>
    <span class="replied"><bdi class=${`reply ${!e.replied_us ? 'waits' : failed(e) ? 'bad' : ''}`} title=${e.reply}>${reply}</bdi>
      <time>${e.replied_us > 0 && isRedis(e.command) && latency(durationOf(e))}</time></span></li>`;
}

function submit(e) {
  e.preventDefault();
  const input = e.target.elements.line;
  if (input.value.trim()) act(input.value.trim());
  input.value = '';
}

/** Clients takes {typing: boolean, until: number}. */
export class Clients extends Component {
  componentDidUpdate() {
    if (this.height !== this.list.scrollHeight) this.list.scrollTop = this.height = this.list.scrollHeight;
  }

  render({ typing, until }) {
    const all = asOfNow(exchanges(), until).slice(-30);
    return html`<section class="card clients">
      <div class="head"><h2>Clients</h2>${known.simulated && html`<span class="note">simulated times</span>`}</div>
      <ol tabindex="0" aria-label="commands" ref=${c => { this.list = c; }}>${all.map(e => html`<${Row} e=${e} />`)}
        ${!all.length && html`<li class="note empty">No command yet.${!known.scene?.scenario && ' Test clients rest in this view.'}</li>`}</ol>
      ${typing && html`<form onSubmit=${submit}><input name="line" class="mono" aria-label="command"
        placeholder="Try “SET x 1” or “at n1: GET x”" autocomplete="off" autocapitalize="off" spellcheck=${false} /></form>`}</section>`;
  }
}
