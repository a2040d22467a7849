// The first line: what this is, and the ways to the tour and back.
import { known } from '../base/store.js';
import { view, look, WELCOME } from '../base/hash.js';
import { urlOf } from '../sources/routes.js';
import { goTo } from '../state/tour.js';
import { currentStop } from '../state/cluster.js';
import { html } from './html.js';
import { showShare } from './share.js';
import { leaveScenario } from './scenario.js';
import { WHAT, StopLinks } from './tour.js';

function Way({ scene }) {
  const link = (name, text, go) => html`<button key=${name} class="link" data-button=${name} onClick=${go}>${text}</button>`;
  if (currentStop()) return link('leave', view.stop === WELCOME ? 'Skip the tour' : 'Leave the tour', () => goTo(0));
  if ((scene?.scenario || view.scenario && !scene) && !known.replay) return link('leave', 'Leave the scenario', leaveScenario);
  if (view.raft) return link('overview', 'Back to the overview', () => look({ raft: 0 }));
  if (known.about.node) return html`<span>For a tour of Raft: <code>raftkv ui</code></span>`;
  return known.about.tour && known.about.orders && link('tour', 'Tour', () => goTo(1));
}

function what(scene) {
  if (known.replay) return `This is a recorded run. ${WHAT}`;
  if (currentStop() || scene?.scenario) return known.simulated ? 'The real code, in a simulator.' : 'This cluster is temporary.';
  return `A key/value store on Raft, sharded into groups.${known.simulated ? ' The real code, in a simulator.' : ''}`;
}

const PLANTED = 'A safety rule is switched off on purpose, to show what it prevents. Wrong answers are expected.';

/** @param {{bugs?: string[]|null}} props */
const Planted = ({ bugs }) => bugs?.length > 0 && html`<strong class="planted" role="status" data-tip=${PLANTED}>
  Planted ${bugs.length > 1 ? 'bugs' : 'bug'}: <bdi>${bugs.join(', ')}</bdi></strong>`;

export function Top({ scene }) {
  const { notice, recorded } = known.simulated ?? {};
  return html`<div class="top"><b>raftkv</b>${currentStop() && html`<${StopLinks} />`}
    <span class="what" title=${notice || WHAT}>${notice ? html`<bdi class="notice">${notice}</bdi>` : what(scene)}</span>
    <${Planted} bugs=${scene?.planted_bugs} />
    ${known.simulated && html`<button class="link" data-control="share" disabled=${!recorded} onClick=${showShare}
      data-tip="The real code runs in this tab; time, network and disks are simulated.">Share, or new run</button>`}
    ${known.about.report && !known.replay && html`<a href=${urlOf('report')} download>Save this run</a>`}<${Way} scene=${scene} /></div>`;
}
