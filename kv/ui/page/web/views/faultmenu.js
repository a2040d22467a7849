// The faults that a click on a node or link offers. Each is a line of the console.
import { known } from '../base/store.js';
import { shownGroup } from '../state/groupstate.js';
import { blocks } from '../state/faults.js';
import { act } from '../state/tour.js';
import { html } from './html.js';

const heal = fault => `heal ${fault.line}`;

/** @returns {[string, string][]} texts and lines */
function offers({ node, peer }, { replicas, faults }) {
  if (peer) {
    const fault = blocks(faults, shownGroup(), node, peer) ?? blocks(faults, shownGroup(), peer, node);
    return [fault ? ['Repair the link', heal(fault)] : ['Cut the link', `cut ${node} ${peer}`]];
  }
  const r = replicas.find(x => x.node === node);
  if (r?.process === 'down') return [['Start', `start ${node}`]];
  if (r?.process === 'paused') return [['Resume', `resume ${node}`]];
  const isolated = faults.find(f => f.kind === 'isolate' && f.nodes[0] === node);
  return [
    ...node === known.about.node ? [] : [['Kill', `kill ${node}`], ['Pause', `pause ${node}`]], // that node serves this page
    isolated ? ['Connect again', heal(isolated)] : ['Cut off', `isolate ${node}`],
    ['Take a snapshot', `snapshot ${node}`],
    ...r?.role === 'leader' || r?.role === 'candidate' ? [] : [['Start an election', `campaign ${node} ${shownGroup()}`]],
  ];
}

/** @param {{picked: import('./raftring.js').Pick, state: import('../state/groupstate.js').GroupState, close: () => void}} props */
export function FaultMenu({ picked, state, close }) {
  const choose = line => {
    close();
    act(line);
  };
  return html`<div class="popup menu" role="menu" onKeyDown=${e => e.key === 'Escape' && close()}>
    <div class="head"><b>${picked.peer ? `${picked.node} – ${picked.peer}` : picked.node}</b>
      <button onClick=${close} aria-label="close">×</button></div>
    ${offers(picked, state).map(([text, line]) => html`<button role="menuitem" data-fault=${line.split(' ')[0]}
      onClick=${() => choose(line)}>${text}<code>${line}</code></button>`)}</div>`;
}
