// One box that tells more of what the pointer or the keyboard is at: text, and a command line.
import { onFrame } from '../base/frames.js';

const box = document.createElement('div');
box.id = 'tip';
box.setAttribute('role', 'tooltip');
document.body.append(box);

// showTip shows text above a place on the screen, or below it if there is no room.
export function showTip(text, x, y, command) {
  box.textContent = text;
  if (command) {
    const code = document.createElement('code');
    code.textContent = command;
    box.append(code);
  }
  const { width, height } = box.getBoundingClientRect();
  box.style.left = `${Math.max(8, Math.min(innerWidth - width - 8, x - width / 2))}px`;
  box.style.top = `${y - height - 8 < 8 ? Math.min(innerHeight - height - 8, y + 20) : y - height - 8}px`;
}

export function hideTip() {
  box.textContent = '';
  told = null;
}

let told = null; // the element that the box tells of
let quiet = null; // was clicked: what it says is old, and hides what came of the click

const tellsOf = e => e.target.closest?.('[data-tip], [data-command]');

// tellOf shows what an element has to say.
function tellOf(on) {
  const at = on.getBoundingClientRect();
  showTip(on.dataset.tip ?? '', at.left + at.width / 2, at.top, on.dataset.command);
  told = { on, tip: on.dataset.tip, command: on.dataset.command };
}

// All elements with data-tip or data-command tell more when the pointer or the focus is on them.
function over(e) {
  const on = tellsOf(e);
  if (on !== quiet) quiet = null;
  if (on && on !== quiet && on !== told?.on && e.pointerType !== 'touch') tellOf(on);
}

// What is told stays true while the page changes.
onFrame(() => {
  if (!told) return;
  const { on, tip, command } = told;
  if (!on.isConnected) hideTip();
  else if (on.dataset.tip !== tip || on.dataset.command !== command) tellOf(on);
});

addEventListener('pointerover', over);
addEventListener('focusin', e => { if (e.target.matches(':focus-visible')) over(e); });
for (const away of ['pointerout', 'focusout']) {
  addEventListener(away, e => {
    const on = tellsOf(e);
    if (on && !on.contains(e.relatedTarget)) hideTip();
  });
}
addEventListener('pointerdown', e => {
  quiet = tellsOf(e) ?? null;
  if (quiet) hideTip();
});
addEventListener('keydown', e => { if (e.key === 'Escape') hideTip(); });
