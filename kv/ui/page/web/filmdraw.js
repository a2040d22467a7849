// One moment of a film, on the ring.
import { html } from './html.js';
import { color } from './colors.js';
import { places, WIDE, HIGH } from './places.js';

const SIDE = 78; // room for clients beside the ring
const says = { 'pre-vote': 'could I win?', vote: 'vote for me', yes: 'yes', no: 'no', ack: 'I have it', append: 'entry', command: 'command', reply: 'done' };

// Moment draws what is at a time: real µs, and ms since the film began to play.
export function Moment({ film, messages, line, us, ms }) {
  const nodes = film.nodes;
  const { r, at } = places(nodes.length);
  const place = new Map(nodes.map((id, i) => [id, at[i]]));
  const past = film.beats.filter(b => b.at <= us);
  const leader = past.findLast(b => b.kind === 'leads' || b.kind === 'silent');
  const leads = leader ? (leader.kind === 'leads' ? leader.node : '') : film.leader;
  const gone = film.gap && leader ? film.leader : '';
  const host = film.beats.findLast(b => b.kind === 'answered' || b.kind === 'arrives')?.node;
  if (place.has(host)) place.set('client', clientAt(place.get(host), r));
  return html`<svg viewBox="${-SIDE} 0 ${WIDE + 2 * SIDE} ${HIGH}" role="img" aria-label="Who says what to whom">
    ${nodes.flatMap((a, i) => nodes.slice(i + 1).map(b => html`<line x1=${place.get(a)[0]} y1=${place.get(a)[1]} x2=${place.get(b)[0]} y2=${place.get(b)[1]} stroke="var(--line)" stroke-width="2.5" />`))}
    ${place.has('client') && html`<text x=${place.get('client')[0]} y=${place.get('client')[1] + 4} font-size="11" class="sub">client</text>`}
    ${nodes.map(id => html`<${Node} key=${id} id=${id} at=${place.get(id)} r=${r} leads=${leads === id} gone=${gone === id && leads !== id || !film.gap && !film.beats.some(b => b.node === id)} film=${film} past=${past} us=${us} ms=${ms} line=${line} />`)}
    ${messages.map((m, i) => html`<${Flying} key=${i} m=${m} said=${film.said} place=${place} r=${r} line=${line} ms=${ms} />`)}</svg>`;
}

const clientAt = ([x, y], r) => [x < WIDE / 2 - 9 ? x - r - 52 : x + r + 52, y];

function Node({ id, at: [x, y], r, leads, gone, film, past, us, ms, line }) {
  const ran = past.findLast(b => b.node === id && b.kind === 'timeout');
  const flash = ran && ms - line.when(ran.at) < 900 ? (ms - line.when(ran.at)) / 900 : 0;
  const stored = past.some(b => b.node === id && b.kind === 'stored');
  const left = film.gap && !leads && !gone && !past.some(b => b.kind === 'leads') ? patience(film, id, us) : 0;
  const runs = past.findLast(b => b.kind === 'leads' || b.node === id && (b.kind === 'asks' || b.kind === 'grants'))?.kind === 'asks';
  const round = 2 * Math.PI * (r + 6);
  return html`<g>
    ${flash > 0 && html`<circle cx=${x} cy=${y} r=${r + 6 + 16 * flash} fill="none" stroke="var(--bad)" stroke-width="3" opacity=${1 - flash} />`}
    ${left > 0 && html`<circle cx=${x} cy=${y} r=${r + 6} fill="none" stroke="var(--dim)" stroke-width="3.5" stroke-dasharray="${left * round} ${round}" transform="rotate(-90 ${x} ${y})" />`}
    <circle cx=${x} cy=${y} r=${r} fill=${leads ? color(id) : 'var(--card)'} stroke=${gone ? 'var(--bad)' : color(id)} stroke-width="4" stroke-dasharray=${gone ? '4 5' : 'none'} />
    <text x=${x} y=${y + 2} font-size="18" font-weight="700" style=${{ fill: leads ? 'var(--on-node)' : gone ? 'var(--dim)' : color(id) }}>${id}</text>
    <text x=${x} y=${y + 15} font-size="10.5" style=${{ fill: leads ? 'var(--on-node)' : gone ? 'var(--bad)' : 'var(--dim)' }}>${leads ? 'leads' : gone ? 'silent' : runs ? 'candidate' : film.gap ? 'follows' : ''}</text>
    ${!film.gap && html`<rect x=${x - 17} y=${y + r + 5} width="34" height="9" rx="2.5" fill=${stored ? color(id) : 'var(--card)'} stroke=${color(id)} stroke-width="1.5" /><text x=${x + (x < WIDE / 2 - 9 ? -32 : 32)} y=${y + r + 13} font-size="9.5" class="sub">disk</text>`}</g>`;
}

// patience returns what is left of the time that a node waits for a word of its leader, 1 to 0.
function patience(film, id, us) {
  const end = film.beats.find(b => b.node === id && b.kind === 'timeout');
  const heard = film.messages.filter(m => m.to === id && m.from === film.leader).map(m => m.came);
  if (!heard.length) heard.push(film.beats.find(b => b.kind === 'silent')?.at ?? 0); // the trace has few heartbeats
  const last = heard.findLast(t => t <= us);
  if (!end || last === undefined || us >= end.at) return 0;
  return 1 - (us - last) / Math.max(1, end.at - Math.max(...heard.filter(t => t < end.at)));
}

function Flying({ m, said, place, r, line, ms }) {
  const [begin, end] = line.flight(m);
  const [a, b] = [place.get(m.from), place.get(m.to)];
  if (ms < begin || ms > end || !a || !b) return null;
  const long = Math.hypot(b[0] - a[0], b[1] - a[1]) || 1;
  const [from, to] = [m.from === 'client' ? 20 : r, m.to === 'client' ? 20 : r];
  const part = (from + (long - from - to) * (ms - begin) / Math.max(1, end - begin)) / long;
  const [x, y] = [a[0] + (b[0] - a[0]) * part, a[1] + (b[1] - a[1]) * part];
  const what = m.first || !['append', 'ack', 'heartbeat'].includes(m.kind) ? says[m.kind] : '';
  const reply = m.kind === 'reply' && said && said.length < 14 ? said : what;
  const text = what && m.term && m.kind.endsWith('vote') ? `${what} (term ${m.term})` : reply;
  const paint = m.kind === 'no' ? 'var(--bad)' : m.from === 'client' ? 'var(--ink)' : color(m.from);
  return html`<g><circle cx=${x} cy=${y} r=${text ? 6 : 3.6} fill=${paint} />
    ${text && html`<text x=${x} y=${y - 10} font-size="11" font-weight="650" class="does" style=${{ fill: paint }}>${text}</text>`}</g>`;
}
