// The messages between replicas, each with the time that it spent on its link. The simulator reports them as they travel; a real
// cluster has them only afterwards, from its traces.
import { known } from '../base/store.js';
import { blocks } from './faults.js';
import { frameAt, sinceStart } from './timeline.js';

/**
 * @typedef {object} Flight A request or a response. A time that has not come is Infinity.
 * @property {string} key
 * @property {number} group
 * @property {string} from
 * @property {string} to
 * @property {string} text
 * @property {boolean} response
 * @property {number} sent
 * @property {number} arrived never, if it is lost
 * @property {number} ended when its receiver has dealt with it, or when it was lost
 *
 * @typedef {{phase: string, group: number, from: string, number: string, to: string, text: string}} RPC see kv/verify/sim/observe
 */

const RESET_DELAY = 20; // ms for which the connections of a killed node still deliver: resetDelay of kv/verify/sim/recording

/** @type {Flight[]} */
let flights = [];
/** The newest flight of each RPC that has not ended. @type {Map<string, Flight>} */
const open = new Map();

export function forgetFlights() {
  flights = [];
  open.clear();
}

/** @type {(flight: Flight, at: number) => void} */
function loseIfStopped(flight, at) {
  const { replicas = {}, faults = [] } = frameAt(flight.group, Infinity) ?? {};
  const onLink = flight.arrived === Infinity;
  const cut = blocks(faults.filter(f => !f.selective), flight.group, flight.from, flight.to);
  if (replicas[flight.to]?.process === 'down' || onLink && cut) flight.ended = Math.min(flight.ended, at);
  if (replicas[flight.from]?.process === 'down' && onLink) flight.ended = Math.min(flight.ended, at + RESET_DELAY);
}

/** loseFlights ends the flights that a change of a process or a fault has stopped. @param {number} us */
export function loseFlights(us) {
  for (const flight of open.values()) loseIfStopped(flight, sinceStart(us));
}

/** @param {{at_us: number, node: string, rpc: RPC}} news */
export function recordRPC({ at_us: us, node, rpc: { phase, group, from, number, to, text } }) {
  const [id, at] = [`${from} ${number}`, sinceStart(us)];
  const last = open.get(id);
  if (phase === 'received') {
    if (last) Object.assign(last, { arrived: at, ended: Infinity });
    return;
  }
  if (last && last.ended > at) Object.assign(last, { ended: at }, last.response && { arrived: at });
  open.delete(id);
  const response = phase === 'answered';
  if (phase === 'ended' || response && !last) return;
  const flight = {
    key: String(flights.length), group, from: node, to: response ? from : to, response, sent: at, arrived: Infinity, ended: Infinity,
    text: text === 'yes' && last?.text.startsWith('entr') ? 'stored' : text,
  };
  loseIfStopped(flight, at);
  flights.push(flight);
  open.set(id, flight);
}

/** @type {Record<string, string>} */
const TRACED = { 'pre-vote': 'PreVote', 'vote': 'RequestVote', 'append': 'entries', 'ack': 'reply' };

/** tracedFlights lists the messages of a real scenario's last step. @returns {Flight[]} */
const tracedFlights = () => (known.scene?.scenario?.messages ?? []).map(({ kind, from, to, sent, came }, i) => ({
  key: String(i), group: 1, from, to, text: TRACED[kind] ?? kind, response: ['yes', 'no', 'ack'].includes(kind),
  sent, arrived: came, ended: came,
}));

/** flightsBetween lists those under way at some moment of a period. @type {(group: number, from: number, to: number) => Flight[]} */
export const flightsBetween = (group, from, to) => (known.simulated ? flights : tracedFlights())
  .filter(f => f.ended > from && f.sent <= to && f.group === group);

/** flightClock returns the shown moment on the clock of the flights. @returns {number} */
export function flightClock() {
  const s = known.simulated;
  if (!s) return Math.max(0, ...tracedFlights().map(f => f.ended));
  return s.cursor ?? Math.max(s.at, flights.at(-1)?.sent ?? 0);
}
