// The sentence on top, and whether one can trust what clients are told.
import { known } from '../base/store.js';
import { number } from '../base/words.js';
import { order } from '../state/orders.js';
import { goTo } from '../state/tour.js';
import { html } from './html.js';
import { showProof } from './proof.js';

// The shape tells the mood, too: not everybody sees the colour.
const shapes = {
  well: html`<circle cx="20" cy="20" r="17" fill="none" stroke="var(--ink)" stroke-width="3.5"/><path d="m12 21 6 6 11-13" fill="none" stroke="var(--ink)" stroke-width="4" stroke-linecap="round" stroke-linejoin="round"/>`,
  trouble: html`<path d="M20 4 37 35H3z" fill="none" stroke="var(--bad)" stroke-width="3.5" stroke-linejoin="round"/><path d="M20 15v9m0 5v.1" stroke="var(--bad)" stroke-width="4" stroke-linecap="round"/>`,
  wrong: html`<path d="M13 2h14l11 11v14L27 38H13L2 27V13z" fill="var(--bad)"/><path d="m13 13 14 14m0-14L13 27" stroke="var(--on-bad)" stroke-width="4.5" stroke-linecap="round"/>`,
};

const advice = () => (known.simulated && !known.simulated.recorded ? 'Reload it in a current browser with WebAssembly enabled, or get the file again.' : '');

const stale = () => (known.replay ? 'No page was open and visible. You see the last moment before that.' : 'What you see is how it was then.');

// offersTour reports whether the result of "Kill the leader" is on the screen.
const offersTour = scene => known.about.tour && known.about.orders && !known.about.node && !known.trouble
  && scene.buttons.some(b => b.id === 'kill' && b.on) && scene.nodes.some(n => n.state === 'dead') && scene.groups.every(g => g.leader);

export function Header({ scene }) {
  let say = known.trouble ? { mood: 'trouble', text: known.trouble, more: scene ? stale() : advice() }
    : scene?.say ?? { mood: 'trouble', text: 'Connecting …', more: '' };
  // Between two steps the summary may be a poll behind the nodes.
  if (scene && known.simulated?.cursor != null) say = { ...say, more: 'This is the nearest poll. The Raft view is exact.', do: '' };
  if (known.simulated) say = { ...say, do: '' }; // it has no terminal
  const long = say.text.length > 105 ? 'longer' : say.text.length > 66 ? 'long' : '';
  return html`<header class=${say.mood}>
    <div class="sentence"><svg class="mood" viewBox="0 0 40 40" role="img" aria-label=${say.mood}>${shapes[say.mood] ?? shapes.trouble}</svg>
    <div class="say" aria-live="polite"><h1 class=${long} title=${say.text}><bdi>${say.text}</bdi></h1>
      ${(say.more || say.do) && html`<p title=${say.more} class=${say.more.length + (say.do?.length ?? 0) * 1.2 > 105 ? 'long' : ''}><bdi>${say.more}</bdi>${say.do && html`<code>${say.do}</code>`}</p>`}</div></div>
    ${scene && offersTour(scene) && html`<button class="offer" data-button="tour" onClick=${() => goTo(1)}>How? Take the tour →</button>`}
    ${scene && !scene.scenario && html`<${Check} traffic=${scene.traffic} />`}
  </header>`;
}

// wasBroken tells whether a rule was switched off on purpose when an answer was wrong, and holds again.
function wasBroken({ at_ms: at }) {
  const rules = known.scene.broken.filter(b => b.facts?.rule);
  return rules.every(b => b.to_ms) && rules.some(b => b.from_ms <= at && at <= b.to_ms + LATE);
}

const LATE = 3000; // ms: an answer is judged when others have come

function Check({ traffic }) {
  const { on, answers, wrong, wrongs, since } = traffic;
  const may = known.about.orders && !known.trouble;
  const over = wrong && wasBroken(wrong);
  const tip = on ? 'Test clients read, write and work off a queue all the time, and every answer is judged.' : 'Let test clients read and write, and judge every answer.';
  return html`<div class="check ${wrong && !over ? 'found' : ''}">
    <div>${over ? html`<b>${number(since ?? 0)} right since</b><button class="link" onClick=${() => showProof(wrong)}>${number(wrongs ?? 1)} wrong while a rule was off</button>`
      : wrong ? html`<b>A wrong answer</b><button class="link" onClick=${() => showProof(wrong)}>show what proves it</button>`
        : on ? html`<b>${number(answers)} answers checked</b><span class="note">every one of them was right</span>`
          : html`<b>Test clients are off</b><span class="note">${answers ? `${number(answers)} answers were right` : 'they check every answer'}</span>`}</div>
    ${!known.replay && html`<label data-tip=${tip}><button class="switch" role="switch" aria-checked=${String(!!on)} disabled=${!may}
      onClick=${() => order('traffic', { on: !on })}></button>Test clients</label>`}
  </div>`;
}
