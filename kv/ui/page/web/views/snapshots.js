// The experiments with snapshots: two restarts as bars, or the logs while a node is away.
import { bytes, lasting, number, whileFor } from '../base/words.js';
import { shownGroup } from '../state/groupstate.js';
import { html } from './html.js';
import { Experiment } from './buttons.js';
import { Logs } from './logs.js';
import { color } from './colors.js';

const NAMES = ['Without a fresh snapshot', 'With a fresh snapshot'];
const INTRO = { text: 'A snapshot holds the keys as of one entry, so a restart replays only the entries after it.', more: '' };

export function Snapshots({ scene }) {
  const run = scene.snapshot_run;
  return html`<${Experiment} scene=${scene} tab="snapshots" says=${run ?? INTRO}>
    ${run?.button === 'race' ? html`<${Race} run=${run} />` : html`<div class="fill"><${Logs} /></div>`}
    <${Newest} scene=${scene} /><//>`;
}

/** Newest tells the size and the age of each replica's newest snapshot. @param {{scene: import('../base/types.js').Scene}} props */
function Newest({ scene }) {
  const replicas = scene.groups.find(g => g.id === shownGroup())?.replicas.filter(r => r.snapshot) ?? [];
  if (!replicas.length) return html`<p class="legend newest">Group ${shownGroup()} has no snapshot yet.</p>`;
  return html`<p class="legend newest"><span>Snapshots of group ${shownGroup()}:</span>${replicas.map(r => html`<span key=${r.node}>
    <b style=${{ color: color(r.node) }}>${r.node}</b>
    ${' '}${r.snapshot_bytes ? bytes(r.snapshot_bytes) : 'size unknown'}${r.snapshot_ms
      && `, ${whileFor(scene.at_ms - r.snapshot_ms)} old`}</span>`)}</p>`;
}

// RaceCard is the race at the end of the tour's stop. It omits a result that is the headline.
export function RaceCard({ run, inHeadline }) {
  return html`<section class="card wide">
    <h2>First, test clients add new entries to the log by overwriting the same keys many times. Then ${run.node} restarts twice.</h2>
    <${Race} run=${run} /><p class=${`outcome ${run.failed ? 'bad' : ''}`}>
      <bdi>${!inHeadline && run.text} ${run.failed && run.more}</bdi></p></section>`;
}

const took = r => (r.restore_us + r.apply_us) / 1000;

function Race({ run }) {
  const restarts = run.restarts ?? [];
  const most = Math.max(0.001, ...restarts.map(r => (run.untimed ? r.entries / 1000 : took(r))));
  const width = us => `${us / 1000 / most * 100}%`;
  return html`<div class="race" style=${{ '--node': color(run.node) }}>
    ${NAMES.map((name, i) => {
      const r = restarts[i];
      return html`<div><p><b>${name}</b>${r ? html`<span>${i > 0 && 'snapshot loaded, '}${number(r.entries)} ${r.entries === 1 ? 'entry' : 'entries'} replayed${i === 0 && run.writes > 0 && `, with ${number(run.writes)} writes`}</span>${!run.untimed && html`<b>${lasting(took(r))}</b>`}` : html`<span>${run.running ? 'to be measured' : 'not measured'}</span>`}</p>
        <div class="track">${r && i > 0 && run.untimed && html`<b class="restore">snapshot</b>`}
          ${r && html`<i class="restore" style=${{ width: width(r.restore_us) }}></i>
          <i style=${{ width: width(run.untimed ? r.entries : r.apply_us), display: r.entries ? '' : 'none' }}></i>`}</div></div>`;
    })}
    ${run.untimed ? html`<p class="legend">The simulator cannot time a restart, so the bars count entries. Each has many writes.</p>`
    : html`<p class="legend"><span><i class="restore"></i>loading the snapshot, or an older one</span>
      <span><i></i>replaying entries, each with many writes</span>
      <span>timed by ${run.node} for its slowest group, without the wait for a leader</span></p>`}</div>`;
}
