// What the page asks of the server, besides the stream.
import { known, changed } from '../base/store.js';
import { isLocal, rewind } from '../sources/simulator.js';
import { fetchJSON } from '../sources/requests.js';
import { inPast, nextEvent } from './stepping.js';

let rewinding = null; // later requests wait for it, too

// ask is fetchJSON at the shown moment: in the playground's past it first replays the run up to there. In a paused run, a
// command or fault makes one step.
export async function ask(path, body) {
  const s = known.simulated;
  if (!s || isLocal(path)) return fetchJSON(path, body);
  s.notice = ''; // it describes the run as it was opened
  if (inPast() && !s.seeking) rewinding ??= rewind(s.cursor).finally(() => { rewinding = null; });
  if (rewinding) await rewinding;
  const answer = fetchJSON(path, body);
  if (!s.plays && (path === 'command' || known.scene?.buttons.some(b => !b.tab && path === `press/${b.id}`))) nextEvent();
  return answer;
}

export const refusal = { text: '' };
let timer = 0;

// order gives an order, and tells whether it was taken. If not, the page says why for a while.
export async function order(path, body = {}) {
  refuse('');
  try {
    await ask(path, body);
    return true;
  } catch (e) {
    refuse(known.trouble ? 'nobody answers' : e.message);
    return false;
  }
}

function refuse(text) {
  refusal.text = text;
  clearTimeout(timer);
  if (text) timer = setTimeout(() => refuse(''), 8000);
  changed();
}
