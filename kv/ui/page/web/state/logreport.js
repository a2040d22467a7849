// The nodes' log lines at the tour's stop about logfilter. The server filters them with logfilter's code.
import { changed } from '../base/store.js';
import { fetchJSON } from '../sources/requests.js';
import { currentSlide, sceneAfter } from './tour.js';

/**
 * @typedef {import('./slides.js').LogQuery} LogQuery
 * @typedef {{raw: string, text: string, node: string, topic: string, level: string, removed_by?: string, evidence?: boolean}} LogRow
 */

/** The newest answer, with the query that it is for. @type {{rows: LogRow[], why: string, query: LogQuery, error: string}} */
export const logReport = { rows: [], why: '', query: {}, error: '' };

/** @type {import('./slides.js').Slide|undefined} */
let loadedFor;
let requests = 0;

/** @param {LogQuery} query */
export async function filterLogs(query) {
  const own = ++requests;
  const answer = await fetchJSON(`logs?${new URLSearchParams(query)}`).catch(error => ({ rows: [], error: error.message }));
  if (own !== requests) return;
  Object.assign(logReport, { query, error: '' }, answer);
  changed();
}

/** syncLogs applies a slide's own query when the slide appears. */
export function syncLogs() {
  const slide = currentSlide().picture === 'logs' && sceneAfter(currentSlide().after) ? currentSlide() : undefined;
  if (slide === loadedFor) return;
  loadedFor = slide;
  if (slide) filterLogs(slide.query ?? {});
  else logReport.rows = [];
}
