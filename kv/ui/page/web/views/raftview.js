// The Raft view: one group as its replicas have it, with its clients, and in the playground its messages.
import { known } from '../base/store.js';
import { view } from '../base/hash.js';
import { list } from '../base/words.js';
import { refusal } from '../state/orders.js';
import { groupState, shownGroup } from '../state/groupstate.js';
import { blocks, showsInRole } from '../state/faults.js';
import { cluster } from '../state/cluster.js';
import { leads } from '../state/replica.js';
import { sinceStart } from '../state/timeline.js';
import { act, leaveScript, offScript, looksElsewhere, mayAct } from '../state/tour.js';
import { html, Component } from './html.js';
import { Polling, GroupChoice } from './logs.js';
import { RaftLog } from './raftlog.js';
import { RaftRing } from './raftring.js';
import { replayedMoment, tripsUntilNow } from './packets.js';
import { FaultMenu } from './faultmenu.js';
import { Clients, clientArrows } from './clients.js';
import { MessageDetails, RaftEvents, shownEvent } from './raftevents.js';
import { Script, stepBegan } from './scenario.js';
import { SlotMap } from './slotmap.js';

/** hasMajority reports whether a leader runs, and most voters can answer it. @type {(leader: object, state: object, group: number) => boolean} */
function hasMajority(leader, { replicas, faults }, group) {
  const voters = replicas.filter(r => r.role !== 'learner');
  const linked = r => !blocks(faults, group, leader.node, r.node) && !blocks(faults, group, r.node, leader.node);
  const answering = voters.filter(r => r === leader || r.process === 'running' && r.term <= leader.term && linked(r));
  return leader.process === 'running' && 2 * answering.length > voters.length;
}

/** stateSentence says who leads a group, by the replicas' own word. @type {(state: object, group: number) => string} */
function stateSentence(state, group) {
  const leaders = state.replicas.filter(leads);
  const names = list(leaders.map(r => `${r.node} (term ${r.term})`));
  if (leaders.length > 1) return `${names} ${leaders.length > 2 ? 'all' : 'both'} think they lead.`;
  if (!leaders.length) return `No node leads group ${group}.`;
  const [leader] = leaders;
  return `${leader.node} ${hasMajority(leader, state, group) ? 'leads' : 'thinks that it leads'} group ${group} in term ${leader.term}.`;
}

/** raftHeadline describes the shown event or state. @type {() => {text: string, more: string}} */
export function raftHeadline() {
  const s = known.simulated;
  if (s && s.at < s.goal) return { text: 'Computing the run again up to this moment …', more: '' };
  const state = stateSentence(groupState(), shownGroup());
  const event = shownEvent(shownGroup());
  const hint = known.about.orders && !known.replay ? 'Click a node or a link to break it, or type a command.' : '';
  const more = s?.stalled ? 'Nothing has changed in this group for 5 s.' : event ? state : hint;
  const paused = s && !s.plays && !s.reviews ? ' Time is paused: press "Next event" or "Play" below.' : '';
  return { text: known.trouble || event?.text || state, more: more + paused };
}

// RaftHeader is the header without a scenario.
export function RaftHeader() {
  const { text, more } = raftHeadline();
  return html`<header class="guide"><div aria-live="polite"><h1><bdi>${text}</bdi></h1><p>${more}</p></div></header>`;
}

// Notes lists the faults that the nodes' roles do not show, and explains pre-votes.
function Notes({ state: { faults, replicas }, may }) {
  return html`<ul class="faults">${faults.filter(f => !showsInRole(f)).map(f => html`<li class=${f.pauses_move ? 'note' : ''}>
      <bdi>${f.text}</bdi>
      ${may && html` <button class="link" data-heal onClick=${() => act(`heal ${f.line}`)}>
        ${f.pauses_move ? 'resume' : 'undo'}</button>`}</li>`)}
    ${replicas.some(r => r.preVote && r.process === 'running')
      && html`<li class="note">Pre-vote: a pre-candidate raises its term only if a majority would vote for it.</li>`}</ul>`;
}

let opened = 0; // Raft views so far

export class RaftView extends Component {
  number = ++opened;
  state = { picked: null, message: null };

  open = message => this.setState({ message, picked: null });
  pick = picked => {
    if (picked && known.frozen) leaveScript(); // the menu must be about the cluster as it is now
    this.setState({ picked, message: null });
  };
  close = () => this.pick(null);

  // A message that is not drawn in flight, such as a notice of a commit, gets an arrow.
  arrows(event) {
    const messages = (event?.messages ?? []).map(m => ({
      from: m.from, to: event.node, text: `${m.name}: ${m.answer}`, bad: m.answer !== 'yes',
      open: () => this.open({ ...m, to: event.node }),
    }));
    return messages.length ? messages.slice(-1) : clientArrows(stepBegan() * 1000);
  }

  // The messages of a scenario's step also travel if the view appears only after them.
  trips(scenario, group) {
    const scope = `${this.number} ${cluster.starts} ${group} ${offScript()} ${known.simulated ? view.step : scenario?.step}`;
    const appears = !this.base && known.simulated?.cursor === null;
    if (!scenario?.step || offScript()) return tripsUntilNow(group, scope);
    return tripsUntilNow(group, scope, !known.simulated ? 0 : appears ? sinceStart(stepBegan() * 1000) : undefined);
  }

  // A drawing replaces the logs, and takes the whole width.
  render({ scene, drawing }, { picked, message }) {
    const scenario = scene?.scenario;
    if (!view.stop && scenario?.sharding && /^traffic /m.test(scenario.text)) return html`<${SlotMap} scene=${scene} />`;
    const group = shownGroup();
    const trips = this.trips(scenario, group);
    const replays = replayedMoment(trips) < Infinity && known.simulated?.cursor == null;
    // In the playground's tour, logs and replies wait for the messages that cause them.
    const until = replays && known.simulated && view.stop && !offScript() && !picked ? replayedMoment(trips) : Infinity;
    const state = groupState(group, until);
    const event = !view.stop || offScript() || looksElsewhere() ? shownEvent(group) : undefined;
    const may = mayAct();
    const ring = html`<section class="card group">
      <div class="head"><${GroupChoice} /><span class="note">${replays ? 'slow replay' : may && 'click a node or link'}</span></div>
      <div class="ring"><${RaftRing} ...${state} trips=${trips} arrows=${trips.length ? [] : this.arrows(event)}
        pick=${may ? this.pick : undefined} /></div>
      <${Notes} state=${state} may=${may} />
      ${picked && html`<${FaultMenu} picked=${picked} state=${state} close=${this.close} />`}
      ${message && event?.messages.some(m => m.fields === message.fields)
        && html`<${MessageDetails} message=${message} close=${this.close} />`}
      ${refusal.text && html`<div class="said" role="alert">${refusal.text}</div>`}</section>`;
    return html`<${Polling} />${drawing || ring}
      ${!drawing && html`<section class="card copies"><h2>Each node's log</h2>
        <${RaftLog} replicas=${state.replicas} group=${group} /></section>`}
      <div class="below">${drawing && ring}<${Clients} until=${until} typing=${known.about.orders && !known.replay} />
        ${known.simulated && html`<${RaftEvents} group=${group} since=${sinceStart(stepBegan() * 1000)} open=${this.open} />`}
        ${scenario && !view.stop && html`<${Script} scenario=${scenario} />`}</div>`;
  }
}
