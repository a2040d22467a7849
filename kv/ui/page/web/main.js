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
import { ScenarioHeader } from './scenario.js';
import { RaftHeader, RaftView } from './raftview.js';
import { LogStop, Tour, explainsLogs } from './tour.js';
import { view } from './hash.js';

const root = document.createElement('div');
root.id = 'page';
document.body.prepend(root);

function Page() {
  const { scene } = known;
  const touring = view.stop !== 0 && (known.simulated || known.about.tour);
  const scenario = known.replay && !view.raft ? undefined : scene?.scenario;
  const raft = touring || scenario || view.raft && scene;
  root.className = raft ? 'raft' : '';
  return html`<${Top} scene=${scene} />
    ${touring ? html`<${Tour} />` : scenario ? html`<${ScenarioHeader} scenario=${scenario} />`
    : raft ? html`<${RaftHeader} />` : html`<${Header} scene=${scene} />`}
    ${!raft ? scene && html`<${Overview} scene=${scene} />` : explainsLogs() ? html`<${LogStop} />` : html`<${RaftView} scene=${scene} />`}
    ${(scene || known.simulated) && !(touring && explainsLogs()) && html`<${Foot} scene=${scene} />`}`;
}

function Overview({ scene }) {
  return html`<${Ring} scene=${scene} /><${Axis} />${known.replay ? html`<${Happened} />` : html`<${Buttons} scene=${scene} />`}
    <${Tabs} scene=${scene} />`;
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
