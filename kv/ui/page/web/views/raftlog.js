// The logs of a group's replicas in aligned cells, as in the figures of the Raft paper.
import { narrow } from '../base/hash.js';
import { known } from '../base/store.js';
import { number } from '../base/words.js';
import { entryAt, label, leads, roleText, moveStep } from '../state/replica.js';
import { wasRefused } from '../state/commands.js';
import { html, Component } from './html.js';
import { color } from './colors.js';
import { Entry } from './entry.js';

/** @typedef {import('../state/replica.js').Replica} Replica */
/** @typedef {{from: number, to: number, gap?: boolean, startup?: boolean, thin?: boolean}} Column */

const PURPOSES = {
  refused: 'The command is in the log, but it failed when it was applied, and changed no key.',
  noop: 'no-op: an empty entry of a new leader. Committing it also commits all earlier entries.',
  barrier: 'barrier: an empty entry. Once it is applied, the leader knows that all earlier entries are applied too.',
};

/** startupEnd returns the last index of the entries that set the group up before its first command, or 0 if it is unknown. */
function startupEnd(replicas) {
  if (replicas.some(r => r.first > 1)) return 0;
  const entries = replicas.find(r => r.entries[0]?.index === 1)?.entries ?? [];
  const used = entries.findIndex((e, i) => e.index !== i + 1 || e.kind === 'commands' || moveStep(e));
  const setup = entries.slice(0, used < 0 ? undefined : used);
  const term = setup.findLast(e => e.kind !== 'noop' && e.kind !== 'barrier')?.term; // a later election is no part of it
  return Math.min(setup.filter(e => e.term <= term).length, ...replicas.map(r => r.last), Math.max(...replicas.map(r => r.commit)));
}

/** columnsOf chooses the newest indexes, and the end of the shortest log if that is before them. @returns {Column[]} */
function columnsOf(replicas, count) {
  const newest = Math.max(count, ...replicas.map(r => r.last));
  const cells = (from, length) => Array.from({ length }, (_, i) => ({ from: from + i, to: from + i }));
  const folded = startupEnd(replicas);
  if (folded > 1 && newest < folded + count) return [{ from: 1, to: folded, startup: true }, ...cells(folded + 1, count - 1)];
  const shortest = Math.min(...replicas.map(r => r.last || Infinity));
  if (shortest > newest - count) return cells(newest - count + 1, count);
  const [from, to] = [shortest + 1, newest - count + 2];
  const kept = Math.min(...replicas.map(r => r.first).filter(first => first > from)); // dropped and kept entries get a column each
  const gaps = kept <= to ? [{ from, to: kept - 1, gap: true }, { from: kept, to: to + 1, gap: true }] : [{ from, to, gap: true }];
  return [...cells(shortest, 1), ...gaps, ...cells(to + gaps.length, count - 1 - gaps.length)];
}

/** foldedColumns is columnsOf with thin columns for barriers, which do not count. @returns {Column[]} */
function foldedColumns(replicas, count) {
  const isBarrier = ({ from, gap, startup }) => {
    const holders = replicas.filter(r => r.first <= from && from <= r.last);
    return !gap && !startup && holders.length > 0 && holders.every(r => entryAt(r, from).kind === 'barrier')
      && !replicas.some(r => r.overwritten.some(e => e.index === from && e.kind === 'commands'));
  };
  for (let all = count; ; all++) {
    const columns = columnsOf(replicas, all).map(c => ({ ...c, thin: isBarrier(c) }));
    if (columns.filter(c => !c.thin).length >= count || all === 2 * count) return columns;
  }
}

/** termTints returns the style of each term: its leader's colour, or grey. A node's successive terms differ in strength. */
function termTints(replicas, group) {
  const reigns = (known.scene?.reigns ?? []).filter(r => r.group === group).map(r => [r.term, r.node]);
  const leaders = new Map([...reigns, ...replicas.flatMap(r => r.led.map(term => [term, r.node]))]);
  return term => {
    const earlier = [...leaders].filter(([other, node]) => other < term && node === leaders.get(term)).length;
    return { '--leader': color(leaders.get(term)), '--strength': earlier % 2 ? '32%' : '15%' };
  };
}

/** @param {{r: Replica, termStyle: (term: number) => object}} props */
function Head({ r, termStyle }) {
  return html`<div class="who" style=${{ '--node': color(r.node) }}>
    <p><b class=${leads(r) ? 'name leads' : 'name'}>${r.node}</b><b class="role">${roleText(r)}</b>
      ${r.term > 0 && html`<span class="term" style=${termStyle(r.term)}>term ${r.term}</span>`}</p>
    <p class="note">${r.term > 0 && !r.voteUnknown && html`<span class="vote">vote: ${r.vote || 'none'}</span>`}
      <span>commit: ${number(r.commit)}</span>
      ${r.snapshot > 0 && html`<span class="snapshot">snapshot: ${number(r.snapshot)}</span>`}</p></div>`;
}

/** @param {{r: Replica, column: Column}} props */
function Gap({ r, column: { from, to } }) {
  if (r.last < from && from <= r.unknownUpTo) return html`<div class="cell unknown">not known</div>`;
  if (r.last < from) return html`<div class="cell none">lacks these</div>`;
  if (r.first <= from) return html`<div class="cell gap">${r.last < to ? `has up to ${number(r.last)}` : 'in the log'}</div>`;
  if (r.first <= to) return html`<div class="cell gap">kept from ${number(r.first)}</div>`;
  return html`<div class="cell compacted">${r.first > to + 1 ? 'in snapshot' : `dropped up to ${number(r.first - 1)}`}</div>`;
}

/** disputed reports whether replicas have committed different commands at an index, as only a planted bug allows. */
function disputed(replicas, index) {
  const committed = replicas.filter(r => r.first <= index && index <= Math.min(r.last, r.commit)).map(r => entryAt(r, index).commands[0]);
  return new Set(committed.filter(Boolean)).size > 1;
}

/** @param {{r: Replica, index: number, newest: number, wrong: boolean, open: () => void, termStyle: (term: number) => object}} props */
function Cell({ r, index, newest, wrong, open, termStyle }) {
  const old = r.overwritten.find(e => e.index === index);
  const was = old && html`<del data-tip=${`Overwritten: ${label(old)[0]} of term ${old.term}`}><bdi>${label(old)[0]}</bdi></del>`;
  if (index > r.last && index <= Math.min(newest, r.unknownUpTo)) return html`<div class="cell unknown">not known</div>`;
  if (index > r.last) return html`<div class="cell none">${was}</div>`;
  if (index < r.first) return html`<div class="cell compacted" data-index=${index}>in snapshot</div>`;
  const e = entryAt(r, index);
  const firstRefused = wasRefused(e.commands[0] ?? ''), refused = firstRefused && e.commands.length === 1;
  const [command, others] = label(e);
  const more = refused ? 'refused' : firstRefused ? `refused, ${others}` : others;
  return html`<button class=${`cell ${index <= r.commit ? 'committed' : 'open'} ${e.kind === 'commands' ? '' : 'internal'}`} onClick=${open}
    style=${termStyle(e.term)} data-index=${index} data-term=${e.term} data-refused=${refused ? '' : undefined}
    data-disputed=${wrong ? '' : undefined} title=${PURPOSES[refused ? 'refused' : e.kind]}>
    <small>term ${e.term || '?'}</small><bdi>${command}</bdi>${more && html`<small><bdi>${more}</bdi></small>`}${was}</button>`;
}

/** RaftLog takes {replicas: Replica[], group: number, small?: boolean}. */
export class RaftLog extends Component {
  state = { open: null }; // {replica, index}

  render({ replicas, group, small }, { open }) {
    if (!replicas.length) return html`<p class="note">No node has a replica yet.</p>`;
    const columns = foldedColumns(replicas, narrow.matches || small ? 5 : 7);
    const termStyle = termTints(replicas, group);
    const newest = Math.max(...replicas.map(r => r.last));
    const opener = (r, c) => () => this.setState({ open: { replica: r, index: c.from } });
    // Cells have no key: a click would be lost if its element were replaced while the log grows.
    const cell = (r, c) => (c.gap ? html`<${Gap} r=${r} column=${c} />`
      : c.startup ? html`<button class="cell startup" data-folded=${c.to} onClick=${opener(r, c)}>start-up entries</button>`
        : html`<${Cell} r=${r} index=${c.from} newest=${newest} wrong=${disputed(replicas, c.from)} open=${opener(r, c)}
          termStyle=${termStyle} />`);
    return html`<div class="raftlog" style=${{ '--columns': columns.map(c => (c.thin ? '.45rem' : 'minmax(0, 1fr)')).join(' ') }}>
      <div class="row indexes"><span class="who">index</span>
        ${columns.map(c => html`<span class=${c.thin ? 'thin' : ''}>
          ${c.from === c.to ? number(c.from) : `${number(c.from)}–${number(c.to)}`}</span>`)}</div>
      ${replicas.map(r => html`<div class=${`row ${r.process}`} key=${r.node} data-replica=${r.node}>
        <${Head} r=${r} termStyle=${termStyle} />
        ${columns.map(c => (c.thin ? html`<div class="thin">${cell(r, c)}</div>` : cell(r, c)))}</div>`)}
      <p class="legend"><span data-for="committed"><i class="committed"></i>committed</span>
        <span data-for="open"><i class="open"></i>stored, not known to be committed</span><span data-for="del"><del>overwritten</del></span>
        <span data-for="thin" title=${PURPOSES.barrier}><i class="committed"></i>an empty internal entry</span></p></div>
    ${open && html`<${Entry} key=${`${open.replica.node} ${open.index}`} ...${open} group=${group}
      close=${() => this.setState({ open: null })} />`}`;
  }
}
