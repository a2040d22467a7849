// The playground's controls of time: pause, speed, steps and looking back.
import { known } from '../base/store.js';
import { view } from '../base/hash.js';
import { onFrame } from '../base/frames.js';
import { pace } from '../sources/simulator.js';
import { inPast, lookAt, nextEvent, play, previousEvent } from '../state/stepping.js';
import { html, Component } from './html.js';

const SPEEDS = [0.1, 1, 4];
const seconds = (ms, digits) => `${(ms / 1000).toFixed(digits)} s`;

function timeText(s) {
  if (s.at < s.goal) return `replaying: ${seconds(s.at, 0)} of ${seconds(s.goal, 0)}`;
  return inPast() ? `${seconds(s.cursor, 3)} of ${seconds(Math.max(s.at, s.cursor), 3)}` : seconds(s.cursor ?? s.at, s.plays ? 0 : 3);
}

export class Transport extends Component {
  componentDidMount() { this.stop = onFrame(() => this.forceUpdate()); }
  componentWillUnmount() { this.stop(); }

  render() {
    const s = known.simulated;
    const replays = s.at < s.goal;
    const plays = s.plays || s.reviews || !!s.seeking;
    const steps = !plays || !!(view.raft || view.stop || view.scenario);
    const drag = e => lookAt(Number(e.target.value) < s.at ? Number(e.target.value) : null);
    return html`<div class="player transport">
      <button data-control="play" disabled=${replays}
        onClick=${() => (plays ? lookAt(s.cursor) : play())}>${plays ? 'Pause' : 'Play'}</button>
      <div>${replays ? html`<progress aria-label="replaying" max=${s.goal} value=${s.at} />`
        : html`<input type="range" aria-label="time; move it to look back" max=${s.at} value=${s.cursor ?? s.at} onInput=${drag}
          data-tip="Move it to look back. Acting in the past computes the run again. A run lasts up to 10 minutes." />`}</div>
      <time>${timeText(s)}</time>
      ${steps && html`<button data-control="back" disabled=${replays || s.starts} onClick=${previousEvent}>Back</button>
      <button data-control="step" disabled=${replays || s.starts || !!s.seeking} onClick=${nextEvent}
        data-tip="Goes to the next event that changes the shown group">Next event</button>`}
      <div class="choice">${SPEEDS.map(speed => html`<button aria-pressed=${s.speed === speed} onClick=${() => pace({ speed })}
        data-tip=${speed > 1 ? 'As far as this machine keeps up' : undefined}>${speed}×</button>`)}</div></div>`;
  }
}
