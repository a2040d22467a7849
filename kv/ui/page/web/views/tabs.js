// A closer look, at one thing at a time.
import { TABS, view, look } from '../base/hash.js';
import { known } from '../base/store.js';
import { html } from './html.js';
import { Follow } from './follow.js';
import { Lesson } from './lesson.js';
import { Snapshots } from './snapshots.js';
import { Balance } from './balance.js';
import { Events } from './events.js';
import { Console } from './console.js';
import { Scenarios } from './scenario.js';

const names = {
  demo: 'Demo', snapshots: 'Snapshots', load: 'Load', events: 'Events', console: 'Console', scenarios: 'Scenarios',
};
const parts = { demo: Lesson, snapshots: Snapshots, load: Balance, events: Events, console: Console, scenarios: Scenarios };

// A recorded run knows only what was shown all the time.
const there = () => (known.replay ? ['demo', 'snapshots', 'load', 'events'] : TABS)
  .filter(t => (t !== 'demo' || known.scene.lesson) && (t !== 'scenarios' || known.about.scenarios));

// shown is the tab that was chosen, if any. The demo's is open unless another one is.
const shown = () => (there().includes(view.tab) ? view.tab : there().find(t => t === 'demo'));

// open shows a tab, or closes the shown one. The console gets the focus.
function open(tab) {
  look({ tab: tab === shown() ? '' : tab });
  setTimeout(() => document.querySelector('.console input')?.focus());
}

// The arrow keys go from tab to tab.
function step(e) {
  const by = { ArrowRight: 1, ArrowLeft: -1 }[e.key];
  if (!by) return;
  const tabs = there();
  look({ tab: tabs[(tabs.indexOf(shown()) + by + tabs.length) % tabs.length] });
  setTimeout(() => document.getElementById(`tab-${view.tab}`).focus());
}

export function Tabs({ scene }) {
  const at = shown();
  const Part = parts[at];
  return html`<section class="card look ${at ? 'opened' : ''}"><div class="head"><div class="tabs">
    <button data-control="raft" onClick=${() => look({ raft: 1 })}>Raft logs</button>
    <div role="tablist" onKeyDown=${step}>${there().map(t => html`<button role="tab" id="tab-${t}" aria-selected=${String(at === t)}
      tabindex=${(at ?? there()[0]) === t ? 0 : -1} onClick=${() => open(t)}>${names[t]}</button>`)}</div></div><${Follow} /></div>
    ${at && html`<div class="fill" role="tabpanel" aria-labelledby="tab-${at}"><${Part} key=${at} scene=${scene} /></div>`}</section>`;
}
