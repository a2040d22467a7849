// A closer look, at one thing at a time.
import { TABS, view, look } from '../base/hash.js';
import { known } from '../base/store.js';
import { html } from './html.js';
import { Follow } from './follow.js';
import { Lesson } from './lesson.js';
import { Logs } from './logs.js';
import { Snapshots } from './snapshots.js';
import { Balance } from './balance.js';
import { Events } from './events.js';
import { Console } from './console.js';
import { Scenarios } from './scenario.js';

const names = {
  demo: 'Demo', logs: 'Raft', snapshots: 'Snapshots', load: 'Load', events: 'Events', console: 'Console', scenarios: 'Scenarios',
};
const parts = { demo: Lesson, logs: Logs, snapshots: Snapshots, load: Balance, events: Events, console: Console, scenarios: Scenarios };

// A recorded run knows only what was shown all the time.
const there = () => (known.replay ? ['demo', 'logs', 'snapshots', 'load', 'events'] : TABS)
  .filter(t => (t !== 'demo' || known.scene.lesson) && (t !== 'scenarios' || known.about.scenarios));

// shown is the tab that was chosen, or the first one.
const shown = () => (there().includes(view.tab) ? view.tab : there()[0]);

// open shows a tab; who opens the console wants to type.
function open(tab) {
  look({ tab });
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
  return html`<section class="card look"><div class="head"><div class="tabs" role="tablist" onKeyDown=${step}>
    ${there().map(t => html`<button role="tab" id="tab-${t}" aria-selected=${String(at === t)} tabindex=${at === t ? 0 : -1} onClick=${() => open(t)}>${names[t]}</button>`)}</div><${Follow} /></div>
    <div class="fill" role="tabpanel" aria-labelledby="tab-${at}"><${Part} key=${at} scene=${scene} /></div></section>`;
}
