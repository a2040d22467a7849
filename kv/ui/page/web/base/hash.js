// What the user looks at stands in the address, so that it survives a reload and can be sent.
import { changed } from './store.js';

export const TABS = ['demo', 'snapshots', 'load', 'events', 'console', 'scenarios'];
export const SPANS = [60, 180, 600]; // s

export const WELCOME = -1; // the stop before the first one

// No tab: all are closed. raft: 1 for the Raft view. stop: of the tour, from 1; 0: no tour. guess: the prediction at that stop.
// step: of that stop; 0: its question. scenario: the name of one that plays outside the tour.
// group: of the Raft view, which follows typed commands. chart: the group of the latency chart, which does not.
export const view = { tab: '', span: 60, raft: 0, group: 0, chart: 0, stop: 0, step: 0, guess: '', scenario: '' };

export const narrow = matchMedia('(max-width: 700px)'); // as in phone.css
narrow.addEventListener('change', changed);

function read() {
  const q = new URLSearchParams(location.hash.slice(1));
  const tab = ['slots', 'keys'].includes(q.get('tab')) ? 'load' : q.get('tab'); // links of earlier releases
  view.tab = TABS.includes(tab) ? tab : '';
  const span = Number(q.get('span'));
  if (span >= 10 && span <= 600) view.span = span;
  for (const name of ['raft', 'group', 'chart', 'stop', 'step']) view[name] = Math.trunc(Number(q.get(name))) || 0;
  for (const name of ['guess', 'scenario']) view[name] = q.get(name) ?? '';
  if (tab === 'logs' && !view.stop) view.raft = 1; // a tab of earlier releases
}

/** encode writes the fields that are set as parameters of the address. @param {Record<string, string|number>} fields */
export const encode = fields => String(new URLSearchParams(Object.entries(fields).filter(([, value]) => value)));

// look changes the view. Another stop or scenario is a new entry of the browser's history, and so is the way into or out of the Raft view.
export function look(at) {
  const differs = name => name in at && at[name] !== view[name];
  const moves = ['stop', 'scenario'].some(differs);
  const turns = !moves && !view.stop && !view.scenario && differs('raft');
  if (turns) history.replaceState(null, '', `#${encode(view)}`); // going back to a link would replay it, and discard later inputs
  Object.assign(view, at);
  history[moves || turns ? 'pushState' : 'replaceState'](null, '', `#${encode(view)}`);
  changed();
}

read();
addEventListener('hashchange', () => { read(); changed(); });
