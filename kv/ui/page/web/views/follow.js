// Follow my write: a command is typed, and one sees it reach the disks.
import { known } from '../base/store.js';
import { runLine } from '../state/commands.js';
import { html } from './html.js';
import { showWrite } from './film.js';

const EXAMPLE = 'SET greeting hello';

function go(e) {
  e.preventDefault();
  const line = e.target.elements.line.value.trim() || EXAMPLE;
  if (known.simulated?.plays === false) runLine(line); // its way can then be stepped through
  else showWrite(line);
}

export function Follow() {
  if (known.replay || !known.about.orders || known.trouble) return null;
  return html`<form class="follow" onSubmit=${go}><input name="line" class="mono" aria-label="a command that writes" placeholder=${EXAMPLE} autocomplete="off" autocapitalize="off" spellcheck=${false} />
    <button data-tip="Executes the command, and shows its way to the disks in slow motion">Follow my write</button></form>`;
}
