// The keys with the most load.
import { number } from '../base/words.js';
import { html } from './html.js';
import { withLoad } from './load.js';
import { color } from './colors.js';

// Long keys often differ at their end, so that is never cut.
const TAIL = 9;

// named shortens the names of the test clients' keys, which nobody else may use by chance.
const named = key => key.replace(/^raftkv:traffic:[0-9a-f]+:/, 'test:');

export const Keys = withLoad(({ load }) => {
  const keys = (load.keys ?? []).filter(k => k.ops >= 0.5).slice(0, 7);
  if (!keys.length) return html`<p class="note">No key has more load than others.</p>`;
  const most = keys[0].ops;
  return html`<ol class="keys">${keys.map(k => html`<li key=${k.key}
    data-tip=${`${k.key}\nin slot ${k.slot}${k.leader ? `, led by ${k.leader}` : ''}; most requests are sent to ${k.node}`}>
    <bdi class="mono"><span>${named(k.key).slice(0, -TAIL)}</span><span>${named(k.key).slice(-TAIL)}</span></bdi><b style=${{ color: color(k.leader) }}>${k.leader}</b>
    <i><i style=${{ width: `${Math.max(1, k.ops / most * 100)}%`, background: color(k.leader) }}></i></i>
    <span>${number(k.ops)} a second</span></li>`)}</ol>`;
});
