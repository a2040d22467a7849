// The replicas of one group on a ring, with their links, messages and a client. The Raft view and slow motion share it.
import { leads, roleText } from '../state/replica.js';
import { blocks } from '../state/faults.js';
import { shownGroup } from '../state/groupstate.js';
import { html } from './html.js';
import { color } from './colors.js';
import { places, isUpper, WIDE, HIGH } from './places.js';
import { Packets } from './packets.js';

/**
 * @typedef {{from: string, to: string, text: string, bad?: boolean, open?: () => void}} Arrow An end may be 'client'.
 * @typedef {{node: string, peer?: string}} Pick A node, or its link to a peer.
 */

const CLIENT = 20; // radius

/** pressable returns the attributes that make a shape a button. */
const pressable = (name, press) => (press ? {
  role: 'button', tabindex: 0, 'aria-label': name, onClick: press, onKeyDown: e => e.key === 'Enter' && press(),
} : {});

function Link({ a, b, place, faults, pick }) {
  const [[x1, y1], [x2, y2]] = [place.get(a), place.get(b)];
  const stopped = among => [blocks(among, shownGroup(), a, b), blocks(among, shownGroup(), b, a)];
  const [there, back] = stopped(faults.filter(f => !f.selective));
  const selective = !there && !back && stopped(faults).some(Boolean);
  const cross = t => `M${x1 + (x2 - x1) * t - 5} ${y1 + (y2 - y1) * t - 5}l10 10m-10 0l10 -10`; // near the receiver
  return html`<g class=${there || back ? 'wire cut' : selective ? 'wire selective' : 'wire'} data-link=${`${a} ${b}`}
    ...${pressable(`the link of ${a} and ${b}`, pick && (() => pick({ node: a, peer: b })))}>
    <line class="target" x1=${x1} y1=${y1} x2=${x2} y2=${y2} /><line x1=${x1} y1=${y1} x2=${x2} y2=${y2} />
    <path d=${there && back ? cross(0.5) : there ? cross(0.68) : back ? cross(0.32) : ''} />
    ${selective && html`<text x=${(x1 + x2) / 2} y=${(y1 + y2) / 2 + 4} font-size="12">filtered</text>`}</g>`;
}

function Node({ r, at: [x, y], radius, above, pick }) {
  const small = radius < 25;
  return html`<g class=${`replica ${r.process} ${r.role} ${leads(r) ? 'leads' : ''}`} style=${{ '--node': color(r.node) }}
    data-node=${r.node} ...${pressable(undefined, pick && (() => pick({ node: r.node })))}>
    <circle cx=${x} cy=${y} r=${radius} />
    <text class="name" x=${x} y=${y + (r.term && !small ? 1 : 6)} font-size=${small ? 14 : 18}>${r.node}</text>
    ${r.term > 0 && !small && html`<text class="in" x=${x} y=${y + 15} font-size="11">term ${r.term}</text>`}
    <text class="does" x=${x} y=${above ? y - radius - 8 : y + radius + 17} font-size="13">${roleText(r)}</text></g>`;
}

function Message({ arrow, place, radius }) {
  const [from, to] = [place.get(arrow.from), place.get(arrow.to)];
  if (!from || !to) return null;
  const [dx, dy] = [to[0] - from[0], to[1] - from[1]];
  const margin = end => (end === 'client' ? CLIENT : radius) + 3;
  const tip = Math.hypot(dx, dy) - margin(arrow.to);
  const client = arrow.from === 'client' || arrow.to === 'client';
  const [x, y] = client ? [place.get('client')[0], place.get('client')[1] + 28] : [from[0] + dx * 0.5, from[1] + dy * 0.5 - 9];
  return html`<g class=${arrow.bad ? 'arrow failed' : 'arrow'} ...${pressable(arrow.text, arrow.open)}>
    <path pathLength="1" transform="translate(${from[0]} ${from[1]}) rotate(${Math.atan2(dy, dx) * 180 / Math.PI})"
      d="M${margin(arrow.from)} 0H${tip}m-8 -5l8 5l-8 5" />
    <text class="does" x=${x} y=${y} font-size="11.5">${arrow.text.length > 22 ? `${arrow.text.slice(0, 21)}…` : arrow.text}</text></g>`;
}

/**
 * @param {{replicas: import('../state/replica.js').Replica[], faults?: import('../base/types.js').Fault[], arrows: Arrow[],
 *   pick?: (p: Pick) => void, trips?: import('./packets.js').Trip[]}} props
 */
export function RaftRing({ replicas, faults = [], arrows, pick, trips = [] }) {
  const { r: radius, at } = places(replicas.length);
  const place = new Map(replicas.map((r, i) => [r.node, at[i]]));
  const client = replicas.length > 2 ? [WIDE / 2, at.reduce((sum, p) => sum + p[1], 0) / at.length - 4] : [40, HIGH / 2];
  const names = replicas.map(r => r.node);
  if (arrows.some(a => a.from === 'client' || a.to === 'client')) place.set('client', client);
  return html`<svg class="raftring" viewBox="0 0 ${WIDE} ${HIGH}">
    ${names.flatMap((a, i) => names.slice(i + 1).map(b => html`<${Link} a=${a} b=${b} place=${place} faults=${faults} pick=${pick} />`))}
    ${place.has('client') && html`<g class="client"><rect x=${client[0] - 22} y=${client[1] - 11} width="44" height="22" rx="6" />
      <text x=${client[0]} y=${client[1] + 4} font-size="11">client</text></g>`}
    ${replicas.map((r, i) => html`<${Node} key=${r.node} r=${r} at=${at[i]} radius=${radius} above=${isUpper(at[i], at.length)}
      pick=${pick} />`)}
    ${arrows.map(arrow => html`<${Message} key="${arrow.from} ${arrow.to} ${arrow.text}" ...${{ arrow, place, radius }} />`)}
    <${Packets} ...${{ trips, place, radius }} /></svg>`;
}
