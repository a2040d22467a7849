// Where the load is: asked for now and then while a part shows it.
import { known } from '../base/store.js';
import { onFrame } from '../base/frames.js';
import { ask } from '../state/orders.js';
import { html, Component } from './html.js';

const EACH = 2000; // ms

// withLoad makes a part of one that needs the load, too.
export const withLoad = Part => class extends Component {
  state = { load: null, why: '' };
  asked = -EACH;

  componentDidMount() { this.stop = onFrame(t => t - this.asked >= EACH && this.ask(t)); }
  componentWillUnmount() { this.stop(); }

  async ask(t) {
    this.asked = Infinity; // one question at a time
    try {
      if (known.replay) throw new Error('A recording does not know where the load was.');
      this.setState({ load: await ask('load'), why: '' });
    } catch (e) {
      this.setState({ why: e.message });
    }
    this.asked = t;
  }

  render({ scene }, { load, why }) {
    if (!load) return html`<p class="note">${why || 'asking where the load is'}</p>`;
    return html`<${Part} scene=${scene} load=${load} />`;
  }
};
