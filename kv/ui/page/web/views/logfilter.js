// The checker's finding, and the nodes' log files: raw, merged and filtered, and explained.
import { number, plural } from '../base/words.js';
import { logReport, filterLogs } from '../state/logreport.js';
import { html, Component } from './html.js';
import { color } from './colors.js';

/** @typedef {import('../state/logreport.js').LogRow} LogRow @typedef {'topic'|'level'|'node'} Flag */

/** In the order in which the server applies them. @type {Flag[]} */
const FLAGS = ['topic', 'level', 'node'];
const LEVELS = ['trace', 'debug', 'info', 'warn', 'error'];
const FILES = '*/log/*.jsonl';

/** @param {Flag} flag */
function valuesOf(flag) {
  const values = [...new Set(logReport.rows.map(row => row[flag]))].filter(Boolean).sort();
  return flag === 'level' ? LEVELS.filter(level => values.includes(level)) : values;
}

/** AtIncident scrolls the element around it to the incident once, when it appears. */
class AtIncident extends Component {
  /** @type {{current: HTMLElement|null}} */
  ref = { current: null };

  componentDidMount() {
    const anchor = this.ref.current, box = anchor?.parentElement;
    if (box) box.scrollTop += anchor.getBoundingClientRect().top - box.getBoundingClientRect().top;
  }

  /** @param {{tag: string}} props */
  render({ tag }) {
    return html`<${tag} ref=${this.ref} class="incident" aria-hidden="true" />`;
  }
}

/** @param {{violation?: string[]}} props */
function Checked({ violation }) {
  if (!violation) return html`<p class="note">The checker has found no wrong answer.</p>`;
  return html`<h2>The checker's verdict on the client's commands: <b class="bad">FAIL, not linearizable</b></h2>
    <pre class="mono verdict" tabindex="0">${violation.join('\n')}</pre>
    <p class="note">Each row is a command: its call and reply in seconds, the node that answered, and the value that a read got.
      ${' '}Linearizable means that the replies fit one order of the commands, in which a read returns the last confirmed write.</p>`;
}

/** RawFile opens at a node's first line of the proof, or else at the proof's beginning. @param {{node: string}} props */
function RawFile({ node }) {
  const all = logReport.rows;
  const own = all.findIndex(row => row.evidence && row.node === node);
  const start = Math.max(0, own < 0 ? all.findIndex(row => row.evidence) : own);
  const [before, after] = [all.slice(0, start), all.slice(start)].map(rows => rows.filter(row => row.node === node));
  /** @param {LogRow[]} rows */
  const text = rows => rows.map(row => `${row.raw}\n`).join('');
  return html`<div><p><b style=${{ color: color(node) }}>${node}</b>/log/*.jsonl, ${plural(before.length + after.length, 'line')}</p>
    <pre class="mono" tabindex="0">${text(before)}<${AtIncident} tag="div" />${text(after)}</pre></div>`;
}

function RawFiles() {
  return html`<h2>The raw log files and traces of this run: ${plural(logReport.rows.length, 'line')}</h2>
    <div class="files">${valuesOf('node').map(node => html`<${RawFile} node=${node} />`)}</div>`;
}

/** @param {LogRow[]} rows */
const removalText = rows => `removed by ${FLAGS.filter(flag => rows.some(row => row.removed_by === flag))
  .map(flag => `--${flag} ${logReport.query[flag]}`).join(' or ')}`;

/**
 * Lines folds each run of lines that are not shown, and opens just before the proof.
 * @param {{shown: (row: LogRow) => boolean, foldText: (rows: LogRow[]) => string}} props
 */
function Lines({ shown, foldText }) {
  /** @type {(LogRow|LogRow[])[]} */
  const parts = [];
  logReport.rows.forEach(row => {
    const last = parts.at(-1);
    if (shown(row)) parts.push(row);
    else if (Array.isArray(last)) last.push(row);
    else parts.push([row]);
  });
  const items = parts.map(part => (Array.isArray(part)
    ? html`<li class="folded">${plural(part.length, 'line')} ${foldText(part)}</li>`
    : html`<li class=${part.evidence ? 'evidence' : ''} style=${{ '--node': color(part.node) }} title=${part.text}>
      <bdi>${part.text}</bdi></li>`));
  const start = Math.max(0, parts.findIndex(part => [part].flat().some(row => row.evidence)) - 1);
  return html`<ol class="lines mono" tabindex="0" aria-label="log lines">
    ${items.slice(0, start)}<${AtIncident} tag="li" />${items.slice(start)}</ol>`;
}

function Filtered() {
  const { rows, query } = logReport;
  const active = FLAGS.filter(flag => query[flag]);
  /** @param {Flag} [flag] */
  const removedBy = flag => rows.filter(row => row.removed_by === flag).length;
  const reasons = { topic: 'of other topics', level: `below ${query.level}`, node: 'of other nodes' };
  return html`<div class="flags">${FLAGS.map(flag => html`<p><span class="note">${flag}</span>${valuesOf(flag).map(value => html`<button
      data-filter="${flag} ${value}" aria-pressed=${String(query[flag] === value)}
      onClick=${() => filterLogs({ ...query, [flag]: query[flag] === value ? '' : value })}>${value}</button>`)}</p>`)}</div>
    <p class="command"><code>$ logfilter ${active.map(flag => `--${flag} ${query[flag]} `)}${FILES}</code>
      <span><b>${number(removedBy())} of ${plural(rows.length, 'line')}</b>
        ${active.length > 0
          && ` kept. Removed: ${active.map(flag => `${number(removedBy(flag))} ${reasons[flag]}`).join(', ')}.`}</span></p>
    <div class="overview" aria-hidden="true">
      ${rows.map(row => html`<i style=${{ color: row.removed_by ? 'transparent' : color(row.node) }}></i>`)}</div>
    <${Lines} key=${JSON.stringify(query)} shown=${(/** @type {LogRow} */ row) => !row.removed_by} foldText=${removalText} />
    <p class="note">The strip has a tick for each line: grey if removed, and otherwise in its node's colour.
      ${' '}g1 is group 1; g0 is the group that keeps the shard map.</p>`;
}

function Explained() {
  const proof = logReport.rows.filter(row => row.evidence).length;
  return html`<p class="command"><code>$ logfilter --why ${FILES}</code></p><pre class="mono why" tabindex="0">${logReport.why}</pre>
    <${Lines} shown=${(/** @type {LogRow} */ row) => !!row.evidence} foldText=${() => 'not shown'} />
    <p class="note">Marked: the proof, ${proof} of ${plural(logReport.rows.length, 'line')}.
      ${' '}A candidate logs each vote that it gets; "from" names the voter: n1.5 is a replica on n1. g is the group, and t the term.</p>`;
}

/** @param {{part?: string, run: import('../base/types.js').ScenarioRun}} props */
export function LogFilter({ part, run }) {
  if (part === 'checker') return html`<section class="card wide logfilter"><${Checked} violation=${run.violation} /></section>`;
  const Part = part === 'raw' ? RawFiles : part === 'why' ? Explained : Filtered;
  return html`<section class="card wide logfilter">
    ${logReport.rows.length ? html`<${Part} />` : html`<p class="note">${logReport.error || 'Reading the logs …'}</p>`}</section>`;
}
