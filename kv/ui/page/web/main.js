// The page: what is known, drawn again when there are news.
import { html, render } from './html.js';
import { known, onChange } from './store.js';
import { Top } from './top.js';
import { Header } from './header.js';
import { Ring } from './ring.js';
import { Axis } from './axis.js';
import { Buttons } from './buttons.js';
import { Happened } from './happened.js';
import { Tabs } from './tabs.js';
import { Foot } from './foot.js';
import { follow } from './stream.js';
import { recording, replay } from './replay.js';
import { packed, simulate } from './simulator.js';
import { openLink } from './share.js';
import { ScenarioCard } from './scenario.js';

const root = document.createElement('div');
root.id = 'page';
document.body.prepend(root);

function Page() {
  const { scene } = known;
  return html`<${Top} scene=${scene} /><${Header} scene=${scene} />
    ${scene && html`<${Ring} scene=${scene} /><${Axis} /><${Actions} scene=${scene} /><${Tabs} scene=${scene} />`}
    ${(scene || known.simulated) && html`<${Foot} scene=${scene} />`}`;
}

function Actions({ scene }) {
  if (known.replay) return html`<${Happened} />`;
  return scene.scenario ? html`<${ScenarioCard} scenario=${scene.scenario} />` : html`<${Buttons} scene=${scene} />`;
}

let due = false;

// draw draws once, however much has changed at a time.
function draw() {
  if (due) return;
  due = true;
  queueMicrotask(() => {
    due = false;
    render(html`<${Page} />`, root);
  });
}

onChange(draw);
draw();
if (recording()) replay(recording());
else if (packed()) {
  simulate();
  openLink();
} else follow();
