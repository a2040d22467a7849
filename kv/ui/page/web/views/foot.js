// The foot: the last order as a command line, or the slider of a recorded run.
import { known } from '../base/store.js';
import { html } from './html.js';
import { Player } from './player.js';
import { Transport } from './transport.js';

let copied = '';

async function copy(text) {
  await navigator.clipboard?.writeText(text);
  copied = text;
}

export function Foot({ scene }) {
  if (known.simulated) return html`<footer><${Transport} /></footer>`;
  return html`<footer>
    ${known.replay && html`<${Player} scene=${scene} />`}
    ${!known.replay && scene.order && html`<div class="order"><span>The same in a terminal:</span><code>${scene.order}</code>
      <button class="link" onClick=${() => copy(scene.order)}>${copied === scene.order ? 'copied' : 'copy'}</button></div>`}
  </footer>`;
}
