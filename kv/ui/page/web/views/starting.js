// The progress of a cluster that has no scene yet.
import { known } from '../base/store.js';
import { html } from './html.js';

export function Starting() {
  const s = known.simulated;
  const replays = s && s.at < s.goal;
  const text = replays ? 'Computing the run again up to this moment' : s && !s.recorded ? 'Unpacking raftkv' : 'Starting the nodes';
  return html`<section class="card wide starting" role="status"><p>${text} …</p><progress aria-label=${text} />
    ${s && s.at > 0 && html`<p class="note">${(s.at / 1000).toFixed(1)} s simulated</p>`}</section>`;
}
