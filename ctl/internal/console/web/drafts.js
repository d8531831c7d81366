// The unsaved edits, and the saves whose outcome is open. Both last until the page is closed.

import {toast} from "./dom.js";

/** @import {KeyRecord, Value} from "./api.js" */

/**
 * @typedef {object} Draft
 * @property {KeyRecord} base the state from which the text was made
 * @property {number} seen the revision that a save replaces: that of `base`, or of this page's own later save
 * @property {string} text
 * @property {boolean} asStored
 *
 * @typedef {object} Attempt a save that has been sent, and is not known to have failed
 * @property {string} key
 * @property {string} text in the editor
 * @property {Value} stored the key's value if the save takes effect
 */

/** @type {Map<string, Draft>} by key */
export const drafts = new Map();

/** @type {Set<Attempt>} */
export const attempts = new Set();

/** @param {string} key */
function attemptsAt(key) {
  return [...attempts].filter(attempt => attempt.key === key);
}

/** @param {string} key */
export function discard(key) {
  drafts.delete(key);
  attemptsAt(key).forEach(attempt => attempts.delete(attempt));
}

/**
 * Recognizes this page's own save in a key's current state, whether or not the save got a response. The draft ends,
 * unless the user has edited it further. Returns whether a save has taken effect.
 * @param {string} key
 * @param {KeyRecord} current
 */
export function settle(key, {modified, value}) {
  const own = attemptsAt(key).findLast(({stored}) => modified && stored.text === value.text && stored.form === value.form);
  if (!own) return false;
  const draft = drafts.get(key);
  discard(key);
  if (draft && draft.text !== own.text) drafts.set(key, {...draft, seen: modified});
  toast(`Saved at revision ${modified}.`);
  return true;
}
