// The cluster: who is there, who leads, who hears whom.
import { known } from '../base/store.js';
import { bytes, list, plural, whileFor } from '../base/words.js';
import { html } from './html.js';
import { color } from './colors.js';
import { places, isUpper, WIDE, HIGH } from './places.js';
import { Dots, perDot } from './dots.js';
import { pauses } from './lanes.js';
import { canFilm, showPause } from './film.js';

const ended = { 'in order': 'stopped', 'without a word': 'dead' };
const say = node => (node.state === 'dead' ? ended[node.ended] ?? 'down' : node.state);

export function Ring({ scene }) {
  const nodes = scene.nodes;
  const { r, at } = places(nodes.length);
  const place = new Map(nodes.map((n, i) => [n.id, at[i]]));
  const delay = scene.broken.map(b => !b.to_ms && b.facts?.delay_ms).find(Boolean);
  return html`<section class="card cluster"><div class="head"><h2>The cluster</h2><${Legend} scene=${scene} /></div>
    <div class="ring">
      <${Dots} />
      <svg viewBox="0 0 ${WIDE} ${HIGH}">
        ${pairs(scene).map(p => html`<${Line} key=${p.key} pair=${p} place=${place} nodes=${nodes} r=${r} />`)}
        ${nodes.map((n, i) => html`<${Node} key=${n.id} node=${n} at=${at[i]} r=${r} many=${nodes.length > 5} up=${isUpper(at[i], nodes.length)} idle=${idle(scene, n.id)}
          slow=${scene.broken.some(b => !b.to_ms && b.facts?.kind === 'slow-fsync' && b.facts.nodes[0] === n.id)} />`)}
        ${delay && nodes.length > 2 && html`<text class="does bad" x=${WIDE / 2} y=${HIGH * 0.62} font-size="12">${delay} ms apart</text>`}
      </svg></div></section>`;
}

const NEWS = 30000; // ms

// Legend offers the newest election while it is news.
function Legend({ scene }) {
  const last = pauses().findLast(p => p.gaps.some(g => g.felt) && canFilm(p));
  if (!last || scene.at_ms - last.to > NEWS) return html`<span class="note">${legend(scene)}</span>`;
  return html`<button class="link" data-control="election" onClick=${() => showPause(last)}>See the election</button>`;
}

function legend(scene) {
  if (known.trouble) return '';
  if (scene.nodes.length < 2) return scene.nodes.length ? 'a single node' : '';
  const n = perDot(scene.links);
  return n ? `1 dot = ${plural(n, 'message')}` : 'no messages';
}

// pairs joins both directions of each link.
function pairs(scene) {
  const out = new Map();
  for (const l of scene.links) {
    const key = [l.from, l.to].sort().join(' ');
    const p = out.get(key) ?? { key, cut: [] };
    if (l.cut) p.cut.push(l);
    out.set(key, p);
  }
  return [...out.values()];
}

function Line({ pair, place, nodes, r }) {
  const [a, b] = pair.key.split(' ');
  const [from, to] = [place.get(a), place.get(b)];
  if (!from || !to) return null;
  const gone = [a, b].some(id => ['dead', 'silent', 'starts'].includes(nodes.find(n => n.id === id).state));
  const cut = pair.cut.length > 0 && !gone;
  // One direction alone is cut near the one that hears nothing.
  const one = cut && pair.cut.length === 1 && pair.cut[0].to === a ? 0.3 : 0.7;
  // Marks around a node that is cut off are a fence.
  const fence = id => nodes.length > 3 && nodes.find(n => n.id === id).state === 'cut off' ? (r + 15) / Math.hypot(to[0] - from[0], to[1] - from[1]) : 0;
  const t = pair.cut.length === 1 ? one : fence(a) && !fence(b) ? fence(a) : fence(b) && !fence(a) ? 1 - fence(b) : 0.5;
  const [x, y, s] = [from[0] + (to[0] - from[0]) * t, from[1] + (to[1] - from[1]) * t, r > 20 ? 6 : 4];
  return html`<g>
    <line x1=${from[0]} y1=${from[1]} x2=${to[0]} y2=${to[1]} stroke=${cut ? 'var(--bad)' : 'var(--line)'} stroke-width=${r > 20 ? 2.5 : 1.5} stroke-dasharray=${cut || gone ? '2 7' : 'none'} stroke-linecap="round" />
    ${cut && html`<path d="M${x - s} ${y - s}L${x + s} ${y + s}M${x - s} ${y + s}L${x + s} ${y - s}" stroke="var(--bad)" stroke-width="3" stroke-linecap="round" />`}</g>`;
}

// idle says what a node does that leads nothing.
function idle(scene, id) {
  if (!scene.groups.some(g => g.leader)) return 'waits for others';
  const own = scene.groups.filter(g => g.replicas.some(r => r.node === id));
  if (!own.length) return 'has no data';
  return own.some(g => g.leader && !scene.links.some(l => l.cut && l.from === g.leader && l.to === id)) ? 'follows' : 'has no leader';
}

function Node({ node, at: [x, y], r, many, up: above, idle, slow }) {
  const lost = known.trouble !== '';
  const up = node.state === 'up' && !lost;
  const trouble = !up && node.state !== 'starts' && !lost;
  const gone = node.state === 'dead' || node.state === 'silent' || lost;
  const ring = gone ? 'var(--faint)' : color(node.id);
  const leads = node.leads;
  const state = lost ? '?' : say(node);
  const does = lost ? 'unknown' : trouble ? (many ? state : `for ${whileFor(known.scene.at_ms - node.since_ms)}`) : node.state !== 'up' ? `for ${whileFor(known.scene.at_ms - node.since_ms)}` : leads.length === 0 ? idle : many ? (list(leads).length > 9 ? `leads ${leads.length}` : `leads ${list(leads)}`) : list(leads).length > 12 ? `leads ${leads.length} groups` : `leads ${leads.length > 1 ? '' : 'group '}${list(leads)}`;
  return html`<g tabindex="0" data-tip=${tip(node)}>
    <circle cx=${x} cy=${y} r=${r} fill=${leads.length && up ? color(node.id) : 'var(--card)'} stroke=${trouble ? 'var(--bad)' : ring} stroke-width=${r > 20 ? 4 : 3} stroke-dasharray=${gone ? '4 5' : 'none'} class=${node.state === 'starts' ? 'starts' : ''} />
    <text x=${x} y=${many || up && !slow ? y + 6 : y + 2} font-size=${many ? 14 : 18} font-weight="700" style=${{ fill: leads.length && up ? 'var(--on-node)' : gone ? 'var(--dim)' : color(node.id) }}>${node.id}</text>
    ${up && slow && html`<g class="tag" transform="translate(${x} ${y + r * 0.6})"><rect x="-35" y="-9" width="70" height="18" rx="9" />
      <text y="4">slow disk</text></g>`}
    ${!many && !up && html`<text x=${x} y=${y + 15} font-size="11" class=${trouble ? 'bad' : 'sub'} font-weight=${trouble ? 700 : 400}>${state}</text>`}
    <text x=${x} y=${above ? y - r - (many ? 6 : 8) : y + r + (many ? 13 : 17)} font-size=${many ? 10.5 : 12.5} font-weight=${leads.length || trouble ? 600 : 400} class=${`does ${trouble ? 'bad' : leads.length ? '' : 'sub'}`}>${does}</text>
  </g>`;
}

function tip(n) {
  const lines = [`${n.id}: ${say(n)} for ${whileFor(known.scene.at_ms - n.since_ms)}`];
  lines.push(...(n.problems ?? []).map(p => p.text));
  if (n.leads.length) lines.push(`leads ${n.leads.length > 1 ? 'groups' : 'group'} ${n.leads.join(', ')}: it answers for ${n.leads.length > 1 ? 'their' : 'its'} keys`);
  if (n.memory_bytes) lines.push(`${bytes(n.memory_bytes)} of memory${n.disk_bytes ? `, ${bytes(n.disk_bytes)} on disk` : ''}`);
  lines.push(`for clients: ${n.redis}`);
  return lines.join('\n');
}
