// One entry of a log, as a node has it.
import { known } from '../base/store.js';
import { number, bytes } from '../base/words.js';
import { ask } from '../state/orders.js';
import { html, Component } from './html.js';

/** Entry takes {replica: Replica, group: number, index: number, close: () => void}. The replica is as it was at the click. */
export class Entry extends Component {
  state = { index: this.props.index, answer: null, why: '' };

  componentDidMount() {
    this.box.focus();
    this.load(this.state.index);
  }

  async load(index) {
    if (index < 1) return;
    this.setState({ index });
    const { replica, group } = this.props;
    try {
      if (known.replay) throw new Error('a recording has no commands');
      const recorded = replica.entries.some(e => e.index === index);
      if (!recorded && known.simulated?.plays === false) throw new Error('while the run is paused, only the newest entries can be read');
      const answer = recorded ? replica : await ask(`entries?${new URLSearchParams({ node: replica.node, group, from: index, count: 1 })}`);
      if (this.state.index === index) this.setState({ answer, why: '' });
    } catch (e) {
      if (this.state.index === index) this.setState({ answer: null, why: e.message });
    }
  }

  key = e => {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    if (by) this.load(this.state.index + by);
    if (e.key === 'Escape') this.props.close();
  };

  render({ replica: { node }, group, close }, { index, answer, why }) {
    const entry = answer?.entries?.find(e => e.index === index);
    const by = known.scene?.reigns.find(r => r.group === group && r.term === entry?.term)?.node;
    return html`<div class="entry" tabindex="-1" ref=${c => { this.box = c; }} onKeyDown=${this.key}>
      <div class="head"><b>Entry ${number(index)}</b><span class="note">of group ${group}, on ${node}</span>
        <button onClick=${() => this.load(index - 1)} aria-label="the one before">‹</button><button onClick=${() => this.load(index + 1)} aria-label="the next one">›</button><button onClick=${close} aria-label="close">×</button></div>
      ${entry && html`<p>term ${entry.term}${by ? `, written by ${by}` : ''}, ${index <= answer.commit ? 'committed' : 'not committed yet'}, ${bytes(entry.bytes)}</p>
        ${entry.commands?.length ? html`<ol>${entry.commands.map(c => html`<li class="mono"><bdi>${c}</bdi></li>`)}</ol>` : html`<p class="note">${entry.kind}: no commands</p>`}
        ${entry.more ? html`<p class="note">and ${number(entry.more)} more</p>` : ''}`}
      ${why && html`<p>${why}</p>`}
      ${answer && !entry && html`<p>${node} does not have it.</p>`}</div>`;
  }
}
