// The logs of one group, and the choice of that group.
import { look } from '../base/hash.js';
import { onFrame } from '../base/frames.js';
import { known } from '../base/store.js';
import { groups, groupState, shownGroup, pollGroups } from '../state/groupstate.js';
import { html, Component } from './html.js';
import { RaftLog } from './raftlog.js';

export function GroupChoice({ name = 'group', shown = shownGroup() }) {
  if (groups().length < 2) return html`<h2>Group ${shown}</h2>`;
  return html`<h2><select aria-label="the shown group" value=${shown} onChange=${e => look({ [name]: Number(e.target.value) })}>
    ${groups().map(id => html`<option value=${id}>Group ${id}</option>`)}</select></h2>`;
}

export function Logs() {
  return html`<div class="logs"><${Polling} />
    <div class="head"><${GroupChoice} /></div>
    <${RaftLog} replicas=${groupState().replicas} group=${shownGroup()} small /></div>`;
}

const INTERVAL = 300; // ms between two polls

// Polling polls while it is on the page, and draws nothing.
export class Polling extends Component {
  due = 0;

  componentDidMount() {
    this.stop = onFrame(async t => {
      if (t < this.due || known.simulated || known.replay || known.trouble || !known.scene) return;
      this.due = Infinity; // one request at a time
      await pollGroups();
      this.due = t + INTERVAL;
    });
  }

  componentWillUnmount() { this.stop(); }
  render() { return null; }
}
