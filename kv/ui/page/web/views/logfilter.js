// The nodes' log files: raw, merged and filtered, and explained.
import { number, plural } from '../base/words.js';
import { logReport, filterLogs } from '../state/logreport.js';
import { html } from './html.js';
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

function RawFiles() {
  return html`<h2>The raw log files and traces of this run: ${plural(logReport.rows.length, 'line')}</h2>
    <div class="files">${valuesOf('node').map(node => {
    const rows = logReport.rows.filter(row => row.node === node);
    return html`<div><p><b style=${{ color: color(node) }}>${node}</b>/log/*.jsonl, ${plural(rows.length, 'line')}</p>
        <pre class="mono" tabindex="0">${rows.map(row => row.raw).join('\n')}</pre></div>`;
  })}</div>`;
}

/** @param {LogRow[]} rows */
const removalText = rows => `removed by ${FLAGS.filter(flag => rows.some(row => row.removed_by === flag))
  .map(flag => `--${flag} ${logReport.query[flag]}`).join(' or ')}`;

/**
 * Lines folds each run of lines that are not shown.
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
  return html`<ol class="lines mono" tabindex="0" aria-label="log lines">${parts.map(part => (Array.isArray(part)
    ? html`<li class="folded">${plural(part.length, 'line')} ${foldText(part)}</li>`
    : html`<li class=${part.evidence ? 'evidence' : ''} style=${{ '--node': color(part.node) }} title=${part.text}>
      <bdi>${part.text}</bdi></li>`))}</ol>`;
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

/** @param {{part?: string}} props */
export function LogFilter({ part }) {
  const Part = part === 'raw' ? RawFiles : part === 'why' ? Explained : Filtered;
  return html`<section class="card wide logfilter">
    ${logReport.rows.length ? html`<${Part} />` : html`<p class="note">${logReport.error || 'Reading the logs …'}</p>`}</section>`;
}
