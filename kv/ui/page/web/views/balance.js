// The load of each node as bars, and the moves of slots that level it.
import { known, changed } from '../base/store.js';
import { clock, number } from '../base/words.js';
import { html } from './html.js';
import { Slots } from './slots.js';
import { Keys } from './keys.js';
import { Experiment } from './buttons.js';
import { changes } from './changes.js';
import { color } from './colors.js';

const INTRO = { text: 'A node serves the slots of the groups that it leads. The balancer moves slots away from busy nodes.', more: '' };
const MAX_MOVES = 30;

function loads(scene) {
  return scene.nodes.map(n => {
    const led = scene.groups.filter(g => g.leader === n.id);
    const ops = led.reduce((sum, g) => sum + (g.ops ?? 0), n.extra_ops ?? 0);
    return { node: n.id, ops, slots: led.reduce((sum, g) => sum + g.slots, 0) };
  });
}

// share is rounded as in summary.loadOf, so that bars and sentences agree.
function share(all, node) {
  const total = all.reduce((sum, l) => sum + l.ops, 0);
  return total ? Math.round((all.find(l => l.node === node)?.ops ?? 0) * 100 / total) : 0;
}

const PARTS = { nodes: 'Nodes', slots: 'Slots', keys: 'Hot keys' };
let part = 'nodes';

function choose(name) {
  part = name;
  changed();
}

export function Balance({ scene }) {
  const run = scene.balance_run;
  const says = scene.load_advice && !run?.running ? { text: scene.load_advice, more: '' } : run ?? INTRO;
  const Part = { slots: Slots, keys: Keys }[part];
  return html`<${Experiment} scene=${scene} tab="load" says=${says}>
    ${!known.replay && html`<div class="choice parts">${Object.entries(PARTS).map(([name, text]) => html`<button data-part=${name}
      aria-pressed=${part === name} onClick=${() => choose(name)}>${text}</button>`)}</div>`}
    ${Part ? html`<div class="fill"><${Part} scene=${scene} /></div>` : html`<${Shares} run=${run} now=${loads(scene)} />`}<//>`;
}

function Shares({ run, now }) {
  const series = [
    ['before', run?.button === 'add' ? 'before' : 'at the peak', (run?.node || !run?.button) && run?.before],
    ['after', 'after the moves', run?.after],
    ['now', 'now', now],
  ].filter(s => s[2]?.length);
  const most = Math.max(50, ...series.flatMap(s => now.map(l => share(s[2], l.node))));
  const moves = changes(run?.from_ms ?? 0).filter(c => c.move).slice(-MAX_MOVES).reverse();
  return html`<div class="balance"><div class=${`chart ${now.length * series.length > 15 ? 'crowded' : ''}`}>
      <div class="bars" role="img" aria-label=${now.map(l => `${l.node} serves ${share(now, l.node)}%`).join(', ')}>
        ${now.map(l => html`<div key=${l.node} style=${{ '--node': color(l.node) }}>
          <div>${series.map(([kind, , all]) => html`<i key=${kind} class=${kind} style=${{ height: `${share(all, l.node) / most * 100}%` }}><em>${share(all, l.node)}%</em></i>`)}</div>
          <p><b>${l.node}</b> ${number(l.ops)}/s</p><p>${number(l.slots)} slots</p></div>`)}</div>
      <p class="legend"><span>share of all requests</span>${series.map(([kind, name]) => html`<span><i class=${kind}></i>${name}</span>`)}</p></div>
    <ol class="moves" tabindex="0"><li class="note">Moves of slots, newest first</li>${moves.map(c => html`<li key=${c.id} data-tip=${`${c.text}\n${c.reason}`}>
        <time>${clock(c.at)}</time> <b>${c.label}</b><small><bdi>${c.brief}</bdi></small></li>`)}
      ${!moves.length && html`<li class="note">No slot has moved${run ? ' since it began' : ' lately'}.</li>`}</ol></div>`;
}
