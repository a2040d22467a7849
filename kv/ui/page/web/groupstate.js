// The state of the shown group: recorded in the playground, and otherwise polled from its replicas while a part shows it.
import { Component } from './html.js';
import { known, changed } from './store.js';
import { ask } from './orders.js';
import { view } from './hash.js';
import { onFrame } from './frames.js';
import { advance } from './replica.js';
import { frameAt, recordedGroups } from './timeline.js';

/** @typedef {{replicas: import('./replica.js').Replica[], faults: string[]}} GroupState */

const INTERVAL = 300; // ms between two polls

/** @type {{group: number, answered: string[], replicas: Object<string, import('./replica.js').Replica>}} */
let polled = { group: 0, answered: [], replicas: {} };

/** @type {() => number[]} */
export const groups = () => known.scene?.groups.map(g => g.id) ?? recordedGroups();

/** @type {() => number} */
export const shownGroup = () => (groups().includes(view.group) ? view.group : groups()[0] ?? 1);

const byName = (a, b) => a.node.localeCompare(b.node, 'en', { numeric: true });

/** @type {() => GroupState} */
export function groupState() {
  const id = shownGroup();
  if (known.simulated) {
    const frame = frameAt(id, known.simulated.cursor ?? Infinity);
    return { replicas: Object.values(frame?.replicas ?? {}).sort(byName), faults: frame?.faults ?? [] };
  }
  const group = known.scene?.groups.find(g => g.id === id);
  const faults = (known.scene?.broken ?? []).filter(b => b.fault && !b.to_ms).map(b => b.fault);
  return { replicas: (group?.replicas ?? []).map(r => replicaOf(group, r)).sort(byName), faults };
}

// replicaOf prefers the replica's own answer. Recorded runs and older releases have only the scene's summary.
function replicaOf(group, summary) {
  const own = polled.group === group.id ? polled.replicas[summary.node] : undefined;
  const state = known.scene.nodes.find(n => n.id === summary.node)?.state;
  const process = { dead: 'down', starts: 'down', silent: 'paused' }[state];
  if (own) return polled.answered.includes(own.node) && !known.trouble ? own : { ...own, process: process ?? 'silent' };
  const { node, role, commit, first, last, terms, snapshot = 0 } = summary;
  const term = node === group.leader ? group.term : 0;
  const bounds = first ? { first, last } : { first: snapshot + 1, last: snapshot };
  return { ...advance(undefined, node, { state: { role, term, commit, snapshot, ...bounds }, terms }), process: process ?? 'running' };
}

async function poll() {
  const group = shownGroup();
  const answers = (await ask(`raft?group=${group}`)).filter(a => a.state);
  const replicas = polled.group === group ? { ...polled.replicas } : {};
  for (const a of answers) replicas[a.node] = advance(replicas[a.node], a.node, a);
  polled = { group, replicas, answered: answers.map(a => a.node) };
  changed();
}

// Polling polls while it is on the page, and draws nothing.
export class Polling extends Component {
  due = 0;

  componentDidMount() {
    this.stop = onFrame(async t => {
      if (t < this.due || known.simulated || known.replay || known.trouble || !known.scene) return;
      this.due = Infinity; // one request at a time
      await poll().catch(() => { polled.answered = []; });
      this.due = t + INTERVAL;
    });
  }

  componentWillUnmount() { this.stop(); }
  render() { return null; }
}
