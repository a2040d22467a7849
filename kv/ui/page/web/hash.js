// What the user looks at stands in the address, so that it survives a reload and can be sent.
import { changed } from './store.js';

export const TABS = ['demo', 'logs', 'snapshots', 'load', 'slots', 'keys', 'events', 'console', 'scenarios'];
export const SPANS = [60, 180, 600]; // s

export const view = { tab: '', span: 60 }; // no tab: the first one

function read() {
  const q = new URLSearchParams(location.hash.slice(1));
  if (TABS.includes(q.get('tab'))) view.tab = q.get('tab');
  const span = Number(q.get('span'));
  if (span >= 10 && span <= 600) view.span = span;
}

export function look(at) {
  Object.assign(view, at);
  history.replaceState(null, '', `#${new URLSearchParams(view)}`);
  changed();
}

read();
addEventListener('hashchange', () => { read(); changed(); });
