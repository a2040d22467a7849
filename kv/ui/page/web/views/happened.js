// What happened in a recorded run, to click on.
import { known } from '../base/store.js';
import { whileFor } from '../base/words.js';
import { seek, pause } from '../sources/replay.js';
import { html } from './html.js';
import { pausesOf, nameOf } from './lanes.js';
import { canFilm, showPause, showWrite } from './film.js';
import { showProof } from './proof.js';

const LEAD = 2000; // ms that one sees of what was before

// list returns all that one may want to see, by time.
function list() {
  const r = known.replay;
  return [
    ...r.holes.map(h => ({ at: h.from_ms, text: `not recorded for ${whileFor(h.to_ms - h.from_ms)}` })),
    ...r.faults.map(b => ({ at: b.from_ms, text: b.text })),
    ...pausesOf(r.gaps).map(p => ({ at: Math.max(p.from, causeOf(p, r.faults)) + 1, text: nameOf(p, r.to),
      more: canFilm(p) && ['the election', () => showPause(p)] })),
    ...bursts(r.scenes).map(([w, n]) => ({ at: w.at_ms, text: n > 1 ? `${n} wrong answers` : 'A wrong answer', more: ['the proof', () => showProof(w)] })),
    ...known.films.filter(f => f.title && !known.replay.elections.has(f)).map(f => ({ at: f.from_ms, text: f.title, more: ['its way', () => showWrite(f.title, f)] })),
  ].filter(x => x.at >= r.from && x.at <= r.to).sort((a, b) => a.at - b.at);
}

// causeOf returns when the fault began that led to a pause: that counts from the last word of a leader,
// which was a moment before.
const causeOf = (p, broken) => broken.find(b => Math.abs(b.from_ms - p.from) < 500)?.from_ms ?? 0;

// bursts joins wrong answers that came soon after each other, since they have one cause. A scene has
// the newest one, and how many there were since the test clients began.
function bursts(scenes) {
  const out = [];
  let [last, counted] = [-Infinity, 0];
  for (const { wrong, wrongs = wrong ? 1 : 0 } of scenes.map(s => s.traffic)) {
    if (wrong && wrongs > counted) {
      if (wrong.at_ms - last < 15000) out.at(-1)[1] += wrongs - counted;
      else out.push([wrong, wrongs - counted]);
      last = wrong.at_ms;
    }
    counted = wrongs;
  }
  return out;
}

const since = ms => `${Math.floor(ms / 60000)}:${String(Math.floor(ms / 1000) % 60).padStart(2, '0')}`;

function go(at) {
  seek(at - LEAD);
  pause(false);
}

export function Happened() {
  const r = known.replay;
  r.list ??= list(); // it never changes
  const now = r.list.findLast(x => x.at <= r.at);
  return html`<section class="card"><h2>What happened</h2>
    <ol class="happened">${r.list.map(x => html`<li class=${x === now ? 'now' : ''}><button onClick=${() => go(x.at)}><time>${since(x.at - r.from)}</time><span><bdi>${x.text}</bdi></span></button>
      ${x.more && html`<button class="link" onClick=${x.more[1]}>${x.more[0]}</button>`}</li>`)}</ol>
    ${!r.list.length && html`<p class="note">Nothing was broken in this run.</p>`}
    <p class="try"><b>Try it yourself:</b> <code>make up</code> in raftkv's folder, then press "Kill the leader".</p></section>`;
}
