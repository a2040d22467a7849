// The stream of scenes. If it breaks, the page says so and tries again, also at other nodes.
import { known, take, changed } from '../base/store.js';
import { hear } from '../base/clock.js';
import { route, urlOf } from './routes.js';

const SILENT = 5000; // ms without a word, though the server sends one every two seconds
const AGAIN = 1000;

let stop = null; // ends the stream that is open
let follows = false;

// follow shows what the server tells while somebody looks.
export function follow() {
  addEventListener('visibilitychange', () => {
    if (document.hidden) stop?.abort();
    else begin();
  });
  begin();
}

const SWITCHED = 'switched';

// switchCluster follows another cluster of the same server; see route.
export function switchCluster(name) {
  route.cluster = name;
  Object.assign(known, { scene: null, live: null, trouble: '' });
  stop?.abort(SWITCHED);
  begin();
}

async function begin() {
  if (follows) return;
  follows = true;
  for (let tried = 0; !document.hidden && route.cluster !== 'none'; tried++) {
    stop = new AbortController();
    let why = '';
    try {
      await read(stop, () => { tried = 0; });
    } catch (e) {
      why = e.refusal ?? '';
    }
    if (!document.hidden && stop.signal.reason !== SWITCHED) await lost(why, tried);
  }
  follows = false;
}

async function read(stop, heard) {
  let silence = 0;
  const word = () => {
    clearTimeout(silence);
    silence = setTimeout(() => stop.abort(), SILENT);
  };
  word();
  try {
    const response = await fetch(urlOf('scene'), { signal: stop.signal });
    if (response.status === 404) sessionStorage.removeItem('scenario'); // its cluster has ended, so a reload must start another
    if (!response.ok) throw refusal((await response.json()).error);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let first = true;
    for (let rest = ''; ;) {
      const { value, done } = await reader.read();
      if (done || stop.signal.aborted) return;
      word();
      const events = (rest + value).split('\n\n');
      rest = events.pop();
      for (const event of events) {
        const { name, data } = parse(event);
        if (name === 'about') known.about = data;
        if (name === 'problem') throw refusal(data.error);
        if (name !== 'scene') continue;
        heard();
        known.trouble = '';
        hear(data.at_ms);
        take(data, first);
        first = false;
      }
    }
  } finally {
    clearTimeout(silence);
  }
}

const refusal = why => Object.assign(new Error(why), { refusal: why });

export function parse(event) {
  const out = { name: 'beat', data: null };
  for (const line of event.split('\n')) {
    if (line.startsWith('event: ')) out.name = line.slice(7);
    if (line.startsWith('data: ')) {
      out.data = JSON.parse(line.slice(6));
      if (out.name === 'beat') out.name = 'scene';
    }
  }
  return out;
}

// lost says that nobody answers, and waits until it makes sense to ask again.
async function lost(why, tried) {
  const here = known.about.node || location.host;
  // The server itself is asked again first: most pauses are short.
  const others = known.about.node && known.scene ? known.scene.nodes.filter(n => n.id !== here && n.http) : [];
  const next = tried > 0 && others.length ? others[(tried - 1) % others.length] : null;
  known.trouble = why ? `The page is told nothing: ${why}` : `The page has lost ${here}; trying ${next ? next.id : 'again'}.`;
  changed();
  await new Promise(done => setTimeout(done, tried === 0 ? AGAIN / 4 : AGAIN));
  if (next && await answers(next)) location.assign(`${location.protocol}//${next.http}/${location.hash}`);
}

// answers tells whether a node serves pages; what it says is not for this one to read.
async function answers(node) {
  try {
    await fetch(`${location.protocol}//${node.http}/`, { mode: 'no-cors', credentials: 'omit', signal: AbortSignal.timeout(AGAIN) });
    return true;
  } catch {
    return false;
  }
}
