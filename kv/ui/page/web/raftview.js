// The Raft view: one group as its replicas have it, with its clients, and in the playground its messages.
import { html, Component } from './html.js';
import { known } from './store.js';
import { view } from './hash.js';
import { refusal } from './orders.js';
import { Polling, groupState, shownGroup } from './groupstate.js';
import { GroupChoice } from './logs.js';
import { RaftLog } from './raftlog.js';
import { RaftRing } from './raftring.js';
import { FaultMenu, explain } from './faultmenu.js';
import { Clients, clientArrows } from './clients.js';
import { MessageDetails, RaftEvents, shownEvent } from './raftevents.js';
import { Script, stepBegan } from './scenario.js';
import { ScenarioLoad } from './balance.js';
import { leads } from './replica.js';
import { sinceStart } from './timeline.js';
import { list } from './words.js';

/** stateSentence says who leads a group, by the replicas' own word. @type {(replicas: object[], group: number) => string} */
function stateSentence(replicas, group) {
  const leaders = replicas.filter(leads);
  if (leaders.length > 1) return `${list(leaders.map(r => `${r.node} (term ${r.term})`))} each take themselves for the leader.`;
  return leaders.length ? `${leaders[0].node} leads group ${group} in term ${leaders[0].term}.` : `No node leads group ${group}.`;
}

// RaftHeader is the header without a scenario.
export function RaftHeader() {
  const state = stateSentence(groupState().replicas, shownGroup());
  const event = shownEvent(shownGroup());
  const hint = known.about.orders && !known.replay ? 'Click a node or a link to break it, or an entry to read it.' : '';
  const more = known.simulated?.stalled ? 'Nothing has changed in this group for 5 s.' : event ? state : hint;
  return html`<header class="guide"><div aria-live="polite"><h1><bdi>${known.trouble || event?.text || state}</bdi></h1><p>${more}</p></div>
  </header>`;
}

export class RaftView extends Component {
  state = { picked: null, message: null };

  open = message => this.setState({ message, picked: null });
  pick = picked => this.setState({ picked, message: null });
  close = () => this.pick(null);

  arrows(event) {
    const messages = (event?.messages ?? []).map(m => ({
      from: m.from, to: event.node, text: `${m.name}: ${m.answer}`, bad: m.answer !== 'yes',
      open: () => this.open({ ...m, to: event.node }),
    }));
    return messages.length ? messages.slice(-1) : clientArrows(stepBegan() * 1000);
  }

  render({ scene }, { picked, message }) {
    const scenario = scene?.scenario;
    if (/^traffic /m.test(scenario?.text ?? '')) return html`<${ScenarioLoad} scene=${scene} />`;
    const [state, group] = [groupState(), shownGroup()];
    const event = shownEvent(group);
    const may = known.about.orders && !known.replay && !view.stop;
    return html`<${Polling} />
      <section class="card group"><div class="head"><${GroupChoice} />${may && html`<span class="note">click a node or link</span>`}</div>
        <div class="ring"><${RaftRing} ...${state} arrows=${this.arrows(event)} pick=${may ? this.pick : undefined} /></div>
        <ul class="faults">${state.faults.filter(f => !f.startsWith('kill')).map(f => html`<li><bdi>${explain(f)}</bdi></li>`)}</ul>
        ${picked && html`<${FaultMenu} picked=${picked} state=${state} close=${this.close} />`}
        ${message && event?.messages.some(m => m.fields === message.fields)
          && html`<${MessageDetails} message=${message} close=${this.close} />`}
        ${refusal.text && html`<div class="said" role="alert">${refusal.text}</div>`}</section>
      <section class="card copies"><h2>Each node's log</h2><${RaftLog} replicas=${state.replicas} group=${group} /></section>
      <div class="below"><${Clients} typing=${may} />
        ${known.simulated && html`<${RaftEvents} group=${group} since=${sinceStart(stepBegan() * 1000)} open=${this.open} />`}
        ${scenario && !(view.stop && known.simulated) && html`<${Script} scenario=${scenario} />`}</div>`;
  }
}
