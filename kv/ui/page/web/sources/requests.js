// Requests to the cluster's present state, on a server or in the simulator.
import { known } from '../base/store.js';
import { request } from './simulator.js';
import { urlOf } from './routes.js';

/** withoutCode drops the code that errors begin with. @param {string} [text] */
export const withoutCode = text => (text ?? 'it failed').replace(/^[A-Z]+ /, '');

/**
 * fetchJSON returns the answer, or throws the server's error. A request with a body is a POST.
 * @param {string} path
 * @param {object} [body]
 */
export async function fetchJSON(path, body) {
  const text = body && JSON.stringify(body);
  const response = await (known.simulated ? request(path, text) : fetch(urlOf(path), body && { method: 'POST', body: text }));
  const answer = await response.json().catch(() => ({ error: `the server answers ${response.status}` }));
  if (!response.ok) throw new Error(withoutCode(answer.error));
  return answer;
}
