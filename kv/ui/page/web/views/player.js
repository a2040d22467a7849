// The slider of a recorded run.
import { known } from '../base/store.js';
import { onFrame } from '../base/frames.js';
import { clock } from '../base/words.js';
import { seek, pause, hurry } from '../sources/replay.js';
import { html, Component } from './html.js';

export class Player extends Component {
  componentDidMount() { this.stop = onFrame(() => { this.slider.value = known.replay.at; }); }
  componentWillUnmount() { this.stop(); }

  render({ scene }) {
    const r = known.replay;
    const part = at => `${(at - r.from) / (r.to - r.from) * 100}%`;
    const broken = r.faults.filter(b => b.from_ms >= r.from);
    return html`<div class="player"><button onClick=${() => pause(r.plays)}>${r.plays ? 'Pause' : 'Play'}</button>
      <div><input type="range" aria-label="time" ref=${c => { this.slider = c; }} min=${r.from} max=${r.to} onInput=${e => seek(Number(e.target.value))} />
        ${broken.map(b => html`<i key=${b.id} style=${{ left: part(b.from_ms) }} data-tip=${b.text} onClick=${() => seek(b.from_ms - 2000)}></i>`)}</div>
      <time>${clock(scene.at_ms)}</time>
      <div class="choice">${[1, 4, 16].map(s => html`<button aria-pressed=${r.speed === s} onClick=${() => hurry(s)}>${s}×</button>`)}</div></div>`;
  }
}
