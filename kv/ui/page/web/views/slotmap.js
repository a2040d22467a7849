// Sharding: the way from a key to its group, the shard map, and the load of the busy slots in their groups' colours.
import { changed } from '../base/store.js';
import { ownerOf, slotOf, hashedPart, crc16, SLOT_COUNT } from '../base/slot.js';
import { html } from './html.js';
import { color } from './colors.js';

/** @typedef {import('../base/types.js').Scene} Scene */

const SHOWN = 30; // slots

/** @param {number} group */
export const groupStyle = group => ({ '--group': group ? `var(--g${(group - 1) % 4 + 1})` : 'var(--line)' });

let example = 'user:5334'; // in one of the tour's hot slots

/** @param {{target: HTMLInputElement}} e */
function typeKey(e) {
  example = e.target.value;
  changed();
}

/** @param {{scene: Scene, name: string}} props */
function KeyPath({ scene, name }) {
  const group = ownerOf(scene.scenario?.sharding?.owners ?? [], slotOf(name));
  const leader = scene.groups.find(g => g.id === group)?.leader;
  return html`<div class="keypath"><label>any key <input class="mono" value=${name} onInput=${typeKey} spellcheck=${false} /></label>
    <p><small>CRC16${hashedPart(name) !== name && ' of the {tag}'}</small><b>${crc16(hashedPart(name))}</b></p>
    <p><small>mod ${SLOT_COUNT}</small><b>slot ${slotOf(name)}</b></p>
    <p><small>shard map</small><b class="owner" style=${groupStyle(group)}>group ${group}</b></p>
    <p><small>its leader</small><b style=${{ color: color(leader) }}>${leader || 'none'}</b></p></div>`;
}

/** @type {(scene: Scene, slot: number) => number} */
const loadOf = (scene, slot) => (scene.scenario?.sharding?.slots ?? []).filter(s => s.slot === slot)
  .reduce((sum, s) => sum + s.reads + s.writes, 0);

/** @param {{scene: Scene, measured: Scene, title: string, slots: number[], marked: number}} props */
function SlotLoads({ scene, measured, title, slots, marked }) {
  const { owners = [] } = scene.scenario?.sharding ?? {};
  const most = Math.max(1, ...slots.map(slot => loadOf(measured, slot)));
  /** @param {number} [group] */
  const total = group => scene.groups.filter(g => !group || g.id === group).reduce((sum, g) => sum + g.ops, 0);
  /** @param {number} group */
  const share = group => `${Math.round(100 * total(group) / (total() || 1))}%`;
  return html`<div class="slotloads"><div><h2>${title}</h2>
      <ol>${slots.map(slot => html`<li class=${slot === marked ? 'marked' : ''} data-group=${ownerOf(owners, slot)}
        style=${groupStyle(ownerOf(owners, slot))}>
        <div><i style=${{ height: `${loadOf(measured, slot) / most * 100}%` }}></i></div>${slot}</li>`)}</ol></div>
    <div class="shares"><h2>Share of all requests</h2>${scene.groups.map(g => html`<p style=${groupStyle(g.id)}>
      <span><span class="owner">group ${g.id}</span> on <b style=${{ color: color(g.leader) }}>${g.leader || '?'}</b></span>
      <span><i style=${{ width: share(g.id) }}></i></span><b>${total() ? share(g.id) : 'not known'}</b></p>`)}</div></div>`;
}

/** @param {{scene: Scene, before?: Scene}} props */
export function SlotMap({ scene, before }) {
  const { owners = [], slots: busy } = scene.scenario?.sharding ?? {};
  const hottest = [...before?.scenario?.sharding?.slots ?? [], ...busy ?? []].map(s => s.slot);
  const slots = [...new Set(hottest)].slice(0, SHOWN).sort((a, b) => a - b);
  // The measured load of a slot restarts from zero when it moves, and would look cold for many seconds.
  const rest = { slots, measured: before ?? scene, marked: slotOf(example) };
  return html`<section class="card wide slotmap"><${KeyPath} scene=${scene} name=${example} />
    <div><h2>The shard map: all ${SLOT_COUNT} slots</h2><div class="strip">${owners.map(o => html`<span class="owner"
      style=${{ ...groupStyle(o.group), flexGrow: o.to - o.from + 1 }}>
      ${o.to - o.from > 2000 && html`<b>group ${o.group}</b> slots ${o.from}–${o.to}`}</span>`)}</div></div>
    ${before && html`<${SlotLoads} scene=${before} title="Before: the load of each busy slot" ...${rest} />`}
    <${SlotLoads} scene=${scene} title="Now: the busy slots, in their groups' colours" ...${rest} />
    <p class="note">A bar is a slot's load${before && ', as measured before the moves'}. The key's slot is outlined.</p></section>`;
}
