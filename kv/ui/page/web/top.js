// The first line: what this is, for whoever has never seen it, and where it is.
import { html } from './html.js';
import { known } from './store.js';
import { plural } from './words.js';
import { showShare } from './share.js';

export function Top({ scene }) {
  if (known.simulated) return html`<${Simulated} />`;
  const n = scene?.nodes.length ?? 0;
  const what = n > 1 ? `${n} nodes keep one set of keys.` : 'A key/value store that survives node failures.';
  const may = scene?.buttons.length && known.about.orders;
  return html`<div class="top"><b>raftkv</b><span class="what">${what}${known.replay ? ' This is a recorded run.' : scene?.scenario ? ' This cluster is temporary.' : may ? ` Break ${n > 1 ? 'them' : 'it'}.` : ''}</span>
    ${scene && html`<span class="where">${known.replay ? '' : location.host}</span><span class="where">${plural(n, 'node')}, ${plural(scene.groups.length, 'group')}</span>`}
    ${known.about.report && !known.replay && html`<a href="page/report" download>Save this run</a>`}</div>`;
}

function Simulated() {
  const { notice, recorded } = known.simulated;
  return html`<div class="top"><b>raftkv</b><span class="what" title=${notice}>${notice && html`<bdi class="notice">${notice} </bdi>`}The real code runs in this tab; time, network and disks are simulated.</span>
    <button class="link" data-control="share" disabled=${!recorded} onClick=${showShare}>Share, or new run</button></div>`;
}
