// The test clients rest while the Raft view is open: their entries would push the user's own out of sight.
import { known } from '../base/store.js';
import { view } from '../base/hash.js';
import { fetchJSON } from '../sources/requests.js';
import { clusterReady } from './cluster.js';
import { inPast } from './stepping.js';

/** The last request; null: its effect is unknown, because the run began again. @type {boolean|null} */
let suspended = false;
let running = false;
/** The run of the playground that these two describe. @type {object|undefined} */
let opened;

/** syncTraffic suspends or resumes the test clients when the view has changed. */
export function syncTraffic() {
  const { live, simulated } = known;
  if (!live && suspended) suspended = null;
  if (!live || !clusterReady() || live.scenario || !known.about.orders) return;
  if (simulated && (simulated.at < simulated.goal || inPast())) return; // looking back is no input
  const wanted = view.raft !== 0;
  // Requests to an earlier run need no undoing, and a link has the view of its run.
  if (opened !== simulated?.recorded) [opened, suspended, running] = [simulated?.recorded, wanted, false];
  const started = live.traffic.on && !running; // also after another tab has left: the server resumes them then
  running = live.traffic.on;
  if (wanted === suspended && !(wanted && started)) return;
  suspended = wanted;
  fetchJSON(`press/${wanted ? 'suspend' : 'resume'}-traffic`, {}).catch(() => {}); // the header reports a lost server
}
