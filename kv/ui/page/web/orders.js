// What the page asks of the server, besides the stream.
import { known, changed } from './store.js';
import { request } from './simulator.js';

// ask returns the answer, or throws what the server says against it.
export async function ask(path, body) {
  const text = body && JSON.stringify(body);
  const response = await (known.simulated ? request(path, text) : fetch(`page/${path}`, body && { method: 'POST', body: text }));
  const answer = await response.json().catch(() => ({ error: `the server answers ${response.status}` }));
  if (!response.ok) throw new Error(said(answer.error));
  return answer;
}

// said leaves out the code that errors begin with: it is for programs.
export const said = text => (text ?? 'it failed').replace(/^[A-Z]+ /, '');

export const refusal = { text: '' };
let timer = 0;

// order gives an order, and tells whether it was taken. If not, the page says why for a while.
export async function order(path, body = {}) {
  refuse('');
  try {
    await ask(path, body);
    return true;
  } catch (e) {
    refuse(known.trouble ? 'nobody answers' : e.message);
    return false;
  }
}

function refuse(text) {
  refusal.text = text;
  clearTimeout(timer);
  if (text) timer = setTimeout(() => refuse(''), 8000);
  changed();
}
