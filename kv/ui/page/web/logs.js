// The tab with the logs of one group, and the choice of that group.
import { html } from './html.js';
import { look } from './hash.js';
import { Polling, groups, groupState, shownGroup } from './groupstate.js';
import { RaftLog } from './raftlog.js';

export function GroupChoice() {
  if (groups().length < 2) return html`<h2>Group ${shownGroup()}</h2>`;
  return html`<h2><select aria-label="the shown group" value=${shownGroup()} onChange=${e => look({ group: Number(e.target.value) })}>
    ${groups().map(id => html`<option value=${id}>Group ${id}</option>`)}</select></h2>`;
}

export function Logs() {
  return html`<div class="logs"><${Polling} />
    <div class="head"><${GroupChoice} />
      <button class="watch" data-control="raft" onClick=${() => look({ raft: 1 })}>Raft view</button></div>
    <${RaftLog} replicas=${groupState().replicas} group=${shownGroup()} /></div>`;
}
