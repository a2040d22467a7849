// Messages on the links of the Raft view. Those under way at the shown moment rest there. When that moment advances, the messages
// in between travel in their true order, slowly enough to be read.
import { changed } from '../base/store.js';
import { flightClock, flightsBetween } from '../state/flights.js';
import { html } from './html.js';
import { color } from './colors.js';

/**
 * @typedef {import('../state/flights.js').Flight} Flight
 * @typedef {{flight: Flight, from: number, to: number, rests: boolean, delay: number, ends: number}} Trip Its places are parts of the link.
 */

const TRAVEL = 600; // ms, as in raft.css
const MAX_DELAY = 8 * TRAVEL; // later trips are left out, so that the picture soon catches up
const still = matchMedia('(prefers-reduced-motion: reduce)');

let timer = 0; // draws again when the next trip ends
let shown = { scope: '', at: 0, trips: /** @type {Trip[]} */ ([]) };

/** @type {(flight: Flight, at: number) => number} */
function placeAt(flight, at) {
  if (at < flight.sent) return 0;
  if (at < flight.arrived) return 0.5;
  return at < flight.ended ? 0.8 : 1;
}

/** @type {(earlier: Flight, later: Flight) => boolean} */
const precedes = (earlier, later) => earlier.arrived <= later.sent || earlier.from === later.from && earlier.to === later.to;

/** plan returns the trips that lead from the shown moment to another one. @type {(group: number, at: number) => Trip[]} */
function plan(group, at) {
  const [now, before] = [performance.now(), still.matches ? at : Math.min(shown.at, at)];
  const trips = shown.trips.filter(trip => !trip.rests && trip.ends > now && at >= shown.at);
  for (const flight of flightsBetween(group, before, at)) {
    const [from, to, rests] = [placeAt(flight, before), placeAt(flight, at), at < flight.ended];
    const same = shown.trips.find(trip => trip.flight.key === flight.key && trip.to === to && trip.rests && rests);
    const causes = rests || from > 0 ? [] : trips.filter(trip => precedes(trip.flight, flight));
    const delay = Math.max(0, ...causes.map(trip => trip.ends - now));
    if (delay <= MAX_DELAY) trips.push(same ?? { flight, from, to, rests, delay, ends: now + delay + TRAVEL });
  }
  return trips;
}

/** @param {{trip: Trip, row: number, place: Map<string, number[]>, radius: number}} props */
function Packet({ trip: { flight, from, to, rests, delay }, row, place, radius }) {
  const [a, b] = [place.get(flight.from), place.get(flight.to)];
  if (!a || !b) return null;
  const [dx, dy] = [b[0] - a[0], b[1] - a[1]];
  const margin = radius / Math.hypot(dx, dy);
  /** @param {number} part */
  const position = part => {
    const t = margin + (1 - 2 * margin) * part;
    return `translate(${a[0] + dx * t}px, ${a[1] + dy * t + row * 19}px)`;
  };
  const failed = flight.text === 'no' || !rests && flight.arrived === Infinity;
  const half = 3 * flight.text.length + 11;
  const style = {
    '--from': position(from), '--node': failed ? 'var(--bad)' : color(flight.from), 'transform': position(to),
    'animationDelay': `${delay}ms`,
  };
  return html`<g class="packet ${rests ? 'rests' : 'passes'} ${flight.response ? 'response' : ''}" style=${style}>
    <rect x=${-half} y="-9" width=${2 * half} height="18" rx="9" /><text x="-5" y="3.7">${flight.text}</text>
    <path d="M-4 0H4M1 -3L4 0L1 3" transform="translate(${half - 9}) rotate(${Math.atan2(dy, dx) * 180 / Math.PI})" /></g>`;
}

/** @param {Trip} trip */
const linkOf = ({ flight }) => [flight.from, flight.to].sort().join();

/** tripsUntilNow advances the picture. A new scope begins at since. @type {(group: number, scope: string, since?: number) => Trip[]} */
export function tripsUntilNow(group, scope, since) {
  const at = flightClock();
  if (scope !== shown.scope) shown = { scope, at: since ?? at, trips: [] };
  shown = { scope, at, trips: plan(group, at) };
  const next = Math.min(...shown.trips.filter(trip => !trip.rests).map(trip => trip.ends));
  clearTimeout(timer);
  if (next < Infinity) timer = setTimeout(changed, next - performance.now() + 1);
  return shown.trips;
}

/** replayedMoment returns the time just before the next arrival of a travelling message, or Infinity. @param {Trip[]} trips */
export const replayedMoment = trips => Math.min(...trips.filter(trip => !trip.rests).map(trip => trip.flight.arrived - 0.001));

/** @param {{trips: Trip[], place: Map<string, number[]>, radius: number}} props */
export function Packets({ trips, place, radius }) {
  return trips.map((trip, i) => {
    const row = trip.rests ? trips.slice(0, i).filter(other => other.rests && linkOf(other) === linkOf(trip)).length : 0;
    return row < 3 && html`<${Packet} key="${trip.flight.key} ${trip.ends}" ...${{ trip, row, place, radius }} />`;
  });
}
