// The scenarios that the user has typed. They last as long as the browser's tab, also across reloads.
import { known } from '../base/store.js';

const KEY = 'drafts';

/**
 * chosen is the editor's content: an index into texts, or the name of a built-in scenario. opened is the last text that got a cluster.
 * @type {{texts: string[], chosen: number|string, opened: string}}
 */
export const drafts = { texts: [], chosen: 'figure-8', opened: '' };

try {
  Object.assign(drafts, JSON.parse(sessionStorage.getItem(KEY) ?? '{}'));
} catch {
  // A browser may deny storage to a file. The drafts then last until a reload.
}

/** @param {Partial<typeof drafts>} change */
export function updateDrafts(change) {
  Object.assign(drafts, change);
  try {
    sessionStorage.setItem(KEY, JSON.stringify(drafts));
  } catch {
    // Storage is denied, or full.
  }
}

const builtIns = () => known.about.scenarios ?? [];

/** builtInName returns the name of a text, if that is a built-in scenario. @param {string} text */
export const builtInName = text => builtIns().find(file => file.text === text)?.name;

export function editorText() {
  const { texts, chosen } = drafts;
  return (typeof chosen === 'number' ? texts[chosen] : builtIns().find(file => file.name === chosen)?.text) ?? '';
}

/** editDraft begins a new draft if the editor shows a built-in scenario, so that it overwrites no other. @param {string} text */
export function editDraft(text) {
  const texts = [...drafts.texts];
  const chosen = typeof drafts.chosen === 'number' ? drafts.chosen : texts.length;
  texts[chosen] = text;
  updateDrafts({ texts, chosen });
}

/** keepScenario puts a text into the editor that may have come from a link or a file. @param {string} text */
export function keepScenario(text) {
  if (builtInName(text) || drafts.texts.includes(text)) return;
  updateDrafts({ texts: [...drafts.texts, text], chosen: drafts.texts.length });
}
