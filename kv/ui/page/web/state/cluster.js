// The cluster that the page shows. The address alone decides: that of a stop, that of a scenario, or the ordinary one.
import { known, changed } from '../base/store.js';
import { view, WELCOME } from '../base/hash.js';
import { reloaded } from '../sources/routes.js';
import { switchCluster } from '../sources/stream.js';
import { fetchJSON } from '../sources/requests.js';
import { begin } from '../sources/simulator.js';
import { forgetPolls } from './groupstate.js';
import { forgetLines } from './commands.js';
import { drafts } from './drafts.js';

/** The name in the address of a scenario that the user has edited. */
export const EDITED = 'edited';

/**
 * key names the address that the cluster was started for; null: it has to start again. starts counts the clusters.
 * @type {{key: string|null, opens: boolean, starts: number, error: string}}
 */
export const cluster = { key: '', opens: false, starts: 0, error: '' };

/** currentStop returns the stop in the address. The welcome has the cluster of the first one. */
export const currentStop = () => known.about.tour?.[view.stop === WELCOME ? 0 : view.stop - 1];

const wantedKey = () => currentStop()?.name ?? view.scenario;

/** clusterReady reports whether the scenes are those of the address's cluster. */
export const clusterReady = () => !cluster.opens && cluster.key === wantedKey();

export function restartCluster() {
  cluster.key = null;
  changed();
}

/** adoptCluster keeps a run of the playground that a link or a file starts. */
export function adoptCluster() {
  Object.assign(cluster, { key: wantedKey(), starts: cluster.starts + 1 });
}

/** @param {string} text of a scenario, or its name; empty: the ordinary cluster */
async function startReal(text) {
  const resumes = reloaded && cluster.starts === 1 && !view.stop && sessionStorage.getItem('scenario') === cluster.key;
  switchCluster('none');
  forgetPolls();
  forgetLines();
  try {
    if (!resumes) await fetchJSON('scenario', { text });
  } catch (error) {
    switchCluster('own');
    throw error;
  }
  sessionStorage.setItem('scenario', cluster.key ?? '');
  switchCluster(text || resumes ? 'scenario' : 'own');
}

/** syncCluster starts the cluster of the address, unless it runs. One cluster starts at a time. */
export async function syncCluster() {
  if (cluster.opens || clusterReady() || !known.about.tour || location.hash.startsWith('#run=')) return;
  const text = currentStop()?.scenario ?? (view.scenario === EDITED ? drafts.opened : view.scenario);
  Object.assign(cluster, { key: wantedKey(), opens: true, starts: cluster.starts + 1, error: '' });
  known.frozen = null;
  try {
    await (known.simulated ? begin({ scenario: text, seed: /^\s*seed\s+(\d+)/m.exec(text)?.[1] }) : startReal(text));
  } catch (error) {
    cluster.error = /** @type {Error} */ (error).message;
  }
  cluster.opens = false;
  changed();
}
