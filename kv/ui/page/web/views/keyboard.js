// The arrow keys and Enter, unless the focused element has its own use for them.
import { known } from '../base/store.js';
import { view } from '../base/hash.js';
import { offScript, goBack } from '../state/tour.js';
import { currentStop } from '../state/cluster.js';

/** @param {KeyboardEvent} e */
function isTaken(e) {
  const target = /** @type {Element} */ (e.target);
  if (e.defaultPrevented || e.altKey || e.ctrlKey || e.metaKey || target.closest('dialog, .entry, select, textarea')) return true;
  if (e.key === 'Enter') return !!target.closest('button, a, input, [role=button]');
  return target instanceof HTMLInputElement && target.value !== '';
}

/** @param {string} selector */
const click = selector => () => /** @type {HTMLElement|null} */ (document.querySelector(selector))?.click();

/** @returns {Record<string, () => void>} */
function bindings() {
  const next = click('.next');
  const byEvent = { ArrowLeft: click('[data-control=back]'), ArrowRight: click('[data-control=step]') };
  if (offScript()) return known.simulated ? byEvent : {}; // resuming discards the user's experiment, so it takes a click
  if (currentStop()) return { ArrowLeft: goBack, ArrowRight: next, Enter: next };
  if (known.scene?.scenario) return { ...byEvent, ArrowRight: next, Enter: next };
  return view.raft ? byEvent : {};
}

/** @param {KeyboardEvent} e */
export function onKey(e) {
  const action = bindings()[e.key];
  if (!action || isTaken(e)) return;
  e.preventDefault();
  action();
}
