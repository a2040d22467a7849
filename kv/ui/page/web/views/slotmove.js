// One slot's move: the shard map, the logs of both groups, and the group that serves the slot after each entry.
import { slotOf } from '../base/slot.js';
import { groupState } from '../state/groupstate.js';
import { leads } from '../state/replica.js';
import { MOVE } from '../state/migration.js';
import { html } from './html.js';
import { groupStyle } from './slotmap.js';

/** @typedef {import('../state/migration.js').Phase} Phase */

const COLUMNS = 13; // at least, so that cells keep their places while the logs grow

/** @type {Record<string, string>} */
const MEANINGS = {
  'EXPORT': 'starts to copy', 'INSTALL': 'ready for keys', 'CHUNK': 'stores the keys', 'FREEZE': 'stops serving',
  'SEAL': 'gives the slot up', 'ACTIVATE': 'starts serving', 'DELETE': 'drops its copy', 'THAW': 'serves again', 'CANCEL': 'keeps the slot',
  'no-op': 'new leader',
};

/** place positions an element. A phone swaps lanes and phases. @type {(lane: number, phase: number, length?: number) => object} */
const place = (lane, phase, length = 1) => ({ '--lane': lane, '--phase': `${phase + 2} / span ${length}` });

/** @param {Element|null} element */
const scrollToEnd = element => element?.scrollTo(element.scrollWidth, 0);

/** Bands joins successive phases with the same group. @param {{lane: number, owners: number[], name: string}} props */
function Bands({ lane, owners, name }) {
  const starts = [...owners.keys()].filter(i => owners[i] !== owners[i - 1]);
  return starts.map((from, i) => html`<b class="owner ${name}"
    style=${{ ...groupStyle(owners[from]), ...place(lane, from, (starts[i + 1] ?? owners.length) - from) }}>
    ${owners[from] ? `group ${owners[from]}` : 'nobody'}</b>`);
}

/** @param {{lane: number, group: number, role: string}} props */
function LogName({ lane, group, role }) {
  const [leader] = groupState(group).replicas.filter(leads).sort((a, b) => b.term - a.term);
  return html`<p style=${place(lane, -1)}><b>Log of <span class="owner" style=${groupStyle(group)}>group ${group}</span></b>
    <span class="note">${role}, ${leader ? `led by ${leader.node}` : 'no leader'}</span></p>`;
}

/** @param {{phase: Phase, column: number}} props */
function PhaseCell({ phase: { entry, group, name, server }, column }) {
  if (!entry) return null;
  return html`<div class="cell committed" style=${{ ...groupStyle(group), ...place(group === MOVE.source ? 2 : 3, column) }}>
    <small>#${entry.index} term ${entry.term}</small><bdi>${name}</bdi>
    <span>${MEANINGS[name] ?? (server === group ? 'a client writes' : 'refused')}</span></div>`;
}

/** @param {{phases: Phase[], upTo?: string}} props */
export function SlotMove({ phases, upTo }) {
  const names = phases.map(phase => phase.name);
  const last = upTo === 'CHUNK' ? names.indexOf(upTo) : names.lastIndexOf(upTo ?? ''); // an earlier FREEZE may have been thawed
  const shown = phases.slice(0, last + 1 || undefined);
  return html`<section class="card slotmove"><div class="head"><h2>Slot ${slotOf(MOVE.key)}, which has the key ${MOVE.key}</h2>
      <span class="note">${upTo ? `The committed entries as they were right after ${upTo}.`
    : 'Committed entries. Any node takes a command, and forwards it to the group that serves the slot.'}</span></div>
    <div class="phases" key=${shown.length} ref=${scrollToEnd} tabindex="0" style=${{ '--columns': Math.max(COLUMNS, shown.length) }}>
      <p style=${place(1, -1)}><b>Shard map</b><span class="note">only routes clients</span></p>
      <${Bands} lane=${1} name="mapped" owners=${shown.map(phase => phase.mapped)} />
      <${LogName} lane=${2} group=${MOVE.source} role="source" /><${LogName} lane=${3} group=${MOVE.target} role="target" />
      ${shown.map((phase, i) => html`<${PhaseCell} phase=${phase} column=${i} />`)}
      <p style=${place(4, -1)}><b>Who serves it</b><span class="note">the logs decide</span></p>
      <${Bands} lane=${4} name="server" owners=${shown.map(phase => phase.server)} /></div></section>`;
}
