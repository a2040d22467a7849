// The playground's controls of time: pause, speed, step and rewind.
import { html, Component } from './html.js';
import { known } from './store.js';
import { onFrame } from './frames.js';
import { pace, seek, step } from './simulator.js';

const SPEEDS = [0.1, 1, 4];
const seconds = (ms, digits) => `${(ms / 1000).toFixed(digits)} s`;

export class Transport extends Component {
  componentDidMount() { this.stop = onFrame(() => this.forceUpdate()); }
  componentWillUnmount() { this.stop(); }

  // The slider follows the run unless it is being dragged.
  drag = e => { this.dragged = Number(e.target.value); };
  drop = e => {
    this.dragged = undefined;
    seek(Number(e.target.value));
  };

  render() {
    const s = known.simulated;
    const replays = s.at < s.goal;
    const limit = s.recorded?.limit ?? 0;
    return html`<div class="player transport"><button data-control="play" onClick=${() => pace({ plays: !s.plays })}>${s.plays ? 'Pause' : 'Play'}</button>
      <div>${replays ? html`<progress aria-label="replaying" max=${s.goal} value=${s.at} />`
        : html`<input type="range" aria-label="time; move it to rewind" max=${s.end} value=${this.dragged ?? s.at} onInput=${this.drag} onChange=${this.drop}
          data-tip="Move it to rewind: the run is computed again from its seed and your inputs" />`}</div>
      <time>${replays ? `replaying: ${seconds(s.at, 0)} of ${seconds(s.goal, 0)}` : `${seconds(this.dragged ?? s.at, s.plays ? 0 : 3)} of at most ${limit / 60000} min`}</time>
      <button data-control="step" disabled=${replays || s.starts} onClick=${step} data-tip="Runs until the next message of Raft arrives">Next message</button>
      <div class="choice">${SPEEDS.map(speed => html`<button aria-pressed=${s.speed === speed} onClick=${() => pace({ speed })}
        data-tip=${speed > 1 ? 'As far as this machine keeps up' : undefined}>${speed}×</button>`)}</div></div>`;
  }
}
