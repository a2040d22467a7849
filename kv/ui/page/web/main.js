// The page: what is known, drawn again when there are news.
import { known, onChange } from './base/store.js';
import { view } from './base/hash.js';
import { follow } from './sources/stream.js';
import { recording, replay } from './sources/replay.js';
import { packed } from './sources/simulator.js';
import { currentStop, cluster, syncCluster } from './state/cluster.js';
import { syncTour } from './state/tour.js';
import { syncLogs } from './state/logreport.js';
import { syncTraffic } from './state/traffic.js';
import { startPlayground } from './state/playground.js';
import { html, render } from './views/html.js';
import { Top } from './views/top.js';
import { Header } from './views/header.js';
import { Ring } from './views/ring.js';
import { Axis } from './views/axis.js';
import { Latency } from './views/latency.js';
import { Buttons } from './views/buttons.js';
import { Happened } from './views/happened.js';
import { Tabs } from './views/tabs.js';
import { Foot } from './views/foot.js';
import { openLink } from './views/share.js';
import { ScenarioHeader } from './views/scenario.js';
import { RaftHeader, RaftView } from './views/raftview.js';
import { TourHeader, TourPicture } from './views/tour.js';
import { Starting } from './views/starting.js';
import { onKey } from './views/keyboard.js';

const root = document.createElement('main');
root.id = 'page';
document.body.prepend(root);
document.getElementById('loading')?.remove();

function Page() {
  const { scene } = known;
  const stop = currentStop();
  const scenario = known.replay && !view.raft ? undefined : scene?.scenario;
  const raft = stop || scenario || view.raft && scene;
  const starts = (!scene || !raft && known.simulated?.starts) && !known.trouble && (known.simulated || cluster.opens);
  root.className = raft ? 'raft' : '';
  return html`<${Top} scene=${scene} />
    ${stop ? html`<${TourHeader} stop=${stop} />` : scenario && !scenario.abandoned ? html`<${ScenarioHeader} scenario=${scenario} />`
    : raft ? html`<${RaftHeader} />` : !starts && html`<${Header} scene=${scene} />`}
    ${stop ? html`<${TourPicture} />` : starts ? html`<${Starting} />` : scene && html`<${raft ? RaftView : Overview} scene=${scene} />`}
    ${(scene || known.simulated && !known.trouble) && html`<${Foot} scene=${scene} />`}`;
}

function Overview({ scene }) {
  return html`<div class="column"><${Ring} scene=${scene} /><${known.replay ? Happened : Buttons} scene=${scene} /></div>
    <div class="column"><${Latency} scene=${scene} /><${Axis} /><${Tabs} scene=${scene} /></div>`;
}

let due = false;

// draw brings the state in line with the address and draws once, however much has changed at a time.
function draw() {
  if (due) return;
  due = true;
  queueMicrotask(() => {
    due = false;
    for (const sync of [syncCluster, syncTour, syncLogs, syncTraffic]) sync();
    render(html`<${Page} />`, root);
  });
}

addEventListener('keydown', onKey);
onChange(draw);
draw();
if (recording()) replay(recording());
else if (packed()) {
  startPlayground();
  openLink();
} else follow();
