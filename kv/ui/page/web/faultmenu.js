// The faults that a click on a node or link offers. Each is a line of the console.
import { html } from './html.js';
import { known } from './store.js';
import { runLine } from './commands.js';
import { shownGroup } from './groupstate.js';

/** stops reports whether a fault keeps some messages of the shown group from one node to another. */
function stops(fault, from, to) {
  const [kind, a = '', b = ''] = fault.split(' ');
  const option = name => new RegExp(` ${name} (\\S+)`).exec(fault)?.[1].split(',');
  if (kind === 'discard' || kind === 'hold') {
    return [['from', from], ['to', to], ['group', String(shownGroup())]].every(([name, value]) => option(name)?.includes(value) ?? true);
  }
  if (!['cut', 'isolate', 'split'].includes(kind)) return false;
  const all = kind === 'isolate' || ['', 'one-way', 'reset', 'for', 'seed', 'breaking'].includes(b);
  const between = (x, y) => a.split(',').includes(x) && (all || b.split(',').includes(y));
  return between(from, to) || !fault.includes(' one-way') && between(to, from);
}

/** blocks returns the first fault that stops messages between two nodes. @type {(f: string[], from: string, to: string) => string=} */
export const blocks = (faults, from, to) => faults.find(f => stops(f, from, to));

/** explain puts a fault of messages into words. @type {(fault: string) => string} */
export function explain(fault) {
  if (/^isolate \S+$/.test(fault)) return `${fault.split(' ')[1]} is cut off`;
  const m = /^discard (entries|new-entries) from (\S+)(?: to (\S+))?/.exec(fault);
  return m ? `${m[2]}'s ${m[1] === 'entries' ? 'entries' : 'entries of its own term'} do not reach ${m[3] ?? 'anyone'}` : fault;
}

const heal = fault => `heal ${known.scene?.broken.find(b => b.fault === fault && !b.to_ms)?.id ?? ''}`.trim();

/** @returns {[string, string][]} texts and lines */
function offers({ node, peer }, { replicas, faults }) {
  if (peer) {
    const fault = blocks(faults, node, peer) ?? blocks(faults, peer, node);
    return [fault ? ['Repair the link', heal(fault)] : ['Cut the link', `cut ${node} ${peer}`]];
  }
  const r = replicas.find(x => x.node === node);
  if (r?.process === 'down') return [['Start', `start ${node}`]];
  if (r?.process === 'paused') return [['Resume', `resume ${node}`]];
  const isolated = faults.find(f => `${f} `.startsWith(`isolate ${node} `));
  return [
    ...node === known.about.node ? [] : [['Kill', `kill ${node}`], ['Pause', `pause ${node}`]], // that node serves this page
    isolated ? ['Connect again', heal(isolated)] : ['Cut off', `isolate ${node}`],
    ...r?.role === 'leader' ? [] : [['Start an election', `campaign ${node} ${shownGroup()}`]],
  ];
}

/** @param {{picked: import('./raftring.js').Pick, state: import('./groupstate.js').GroupState, close: () => void}} props */
export function FaultMenu({ picked, state, close }) {
  const choose = line => {
    close();
    runLine(line);
  };
  return html`<div class="popup menu" role="menu" onKeyDown=${e => e.key === 'Escape' && close()}>
    <div class="head"><b>${picked.peer ? `${picked.node} – ${picked.peer}` : picked.node}</b>
      <button onClick=${close} aria-label="close">×</button></div>
    ${offers(picked, state).map(([text, line]) => html`<button role="menuitem" data-fault=${line.split(' ')[0]}
      onClick=${() => choose(line)}>${text}<code>${line}</code></button>`)}</div>`;
}
