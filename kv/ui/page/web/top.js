// The first line: what this is, and the ways to the tour and back.
import { html } from './html.js';
import { known } from './store.js';
import { view, look, WELCOME } from './hash.js';
import { showShare } from './share.js';
import { openScenario } from './scenario.js';
import { WHAT, goTo, leaveTour } from './tour.js';

function Way({ scene }) {
  const link = (name, text, go) => html`<button key=${name} class="link" data-button=${name} onClick=${go}>${text}</button>`;
  if (view.stop) return link('leave', view.stop === WELCOME ? 'Skip the tour' : 'Leave the tour', leaveTour);
  if (scene?.scenario && !known.replay) return link('leave', 'Leave the scenario', () => openScenario(''));
  if (view.raft) return link('overview', 'Back to the overview', () => look({ raft: 0 }));
  return known.about.tour && known.about.orders
    && html`<button class="watch" data-button="tour" onClick=${() => goTo(1)}>Next: a tour of Raft →</button>`;
}

function what(scene) {
  if (known.replay) return `This is a recorded run. ${WHAT}`;
  if (view.stop || scene?.scenario) return known.simulated ? 'Its real code, in a simulator.' : 'This cluster is temporary.';
  return WHAT.replace('raftkv ', '');
}

export function Top({ scene }) {
  const { notice, recorded } = known.simulated ?? {};
  return html`<div class="top"><b>raftkv</b>
    <span class="what" title=${notice || WHAT}>${notice ? html`<bdi class="notice">${notice}</bdi>` : what(scene)}</span>
    ${known.simulated && html`<button class="link" data-control="share" disabled=${!recorded} onClick=${showShare}
      data-tip="The real code runs in this tab; time, network and disks are simulated.">Share, or new run</button>`}
    ${known.about.report && !known.replay && html`<a href="page/report" download>Save this run</a>`}<${Way} scene=${scene} /></div>`;
}
