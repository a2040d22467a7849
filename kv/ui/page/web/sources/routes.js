// The addresses of a real server. It has the user's cluster, and a temporary one for the scenario of each browser tab.

/** The cluster that requests go to; 'none' while a scenario's cluster starts. @type {{cluster: 'own'|'scenario'|'none'}} */
export const route = { cluster: 'own' };

/** A duplicated tab inherits the session's storage, so only a reloaded one may trust it. */
export const reloaded = performance.getEntriesByType('navigation').some(entry => 'type' in entry && entry.type === 'reload');

let tab = '';

function tabName() {
  tab ||= reloaded && sessionStorage.getItem('tab') || Math.random().toString(36).slice(2);
  sessionStorage.setItem('tab', tab);
  return tab;
}

/** urlOf returns the address of a path below /page/. @param {string} path */
export function urlOf(path) {
  if (route.cluster === 'own' && path !== 'scenario') return `page/${path}`;
  return `/scenario/page/${path}${path.includes('?') ? '&' : '?'}tab=${tabName()}`;
}
