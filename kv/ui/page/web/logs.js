// What replication is: each node's copy of the log, and what stands in it.
import { html, Component } from './html.js';
import { Canvas } from './canvas.js';
import { known } from './store.js';
import { drawLogs } from './logdraw.js';
import { plan, entryAt, writer } from './logplan.js';
import { showTip, hideTip } from './tip.js';
import { number } from './words.js';
import { Entry } from './entry.js';

export class Logs extends Component {
  state = { open: null }; // {node, group, index}

  at(e) {
    const box = this.box.getBoundingClientRect();
    const p = plan({ w: box.width, h: box.height, rem: parseFloat(getComputedStyle(document.documentElement).fontSize) });
    const found = entryAt(p, e.clientX - box.left, e.clientY - box.top);
    return found && found.index >= 1 && found.index <= found.row.replica.last ? found : null;
  }

  hover = e => {
    const found = this.at(e);
    this.box.style.cursor = found ? 'pointer' : '';
    if (!found) return hideTip();
    const { row: { group, replica }, index } = found;
    const { term, node } = writer(group, replica, index);
    const who = index < replica.first ? 'compacted; only the snapshot has its effect' : `${node ? `written by ${node}` : 'nobody knows who wrote it'}${term ? ` in term ${term}` : ''}${index > replica.commit ? ', not committed yet' : ''}${index <= replica.snapshot ? '; the snapshot covers it' : ''}`;
    showTip(`Entry ${number(index)}: ${who}`, e.clientX, e.clientY - 8);
  };

  open = e => {
    const found = this.at(e);
    hideTip();
    this.setState({ open: found && { node: found.row.replica.node, group: found.row.group.id, index: found.index } });
  };

  // With the keyboard one begins at the newest entry of the first leader.
  key = e => {
    if (e.key !== 'Enter' || e.target !== this.box) return;
    const group = known.scene.groups[0];
    const replica = group?.replicas.find(r => r.node === group.leader) ?? group?.replicas[0];
    if (replica) this.setState({ open: { node: replica.node, group: group.id, index: replica.last } });
  };

  render(_, { open }) {
    return html`<div class="whole" tabindex="0" ref=${c => { this.box = c; }} onPointerMove=${this.hover} onPointerLeave=${hideTip} onClick=${this.open} onKeyDown=${this.key} aria-label="Logs of all replicas. Enter opens the newest entry.">
        <${Canvas} draw=${drawLogs} role="img" aria-label="The newest entries of each replica" /></div>
      ${open && html`<${Entry} key=${`${open.group} ${open.node}`} ...${open} close=${() => this.setState({ open: null })} />`}`;
  }
}
