// Typed texts that are not saved yet. They outlive the view, and a lost connection.

import { fetchJson } from "./api.js";
import { fieldChange, isSameText } from "./fields.js";
import { merge } from "./photos.js";
import { onStream } from "./stream.js";

/**
 * @typedef {object} Draft
 * @property {string} id
 * @property {string} name
 * @property {string} text
 * @property {string} base The stored text that the user has begun to change.
 * @property {string} [sent] The text of a request without a response, which the API may have stored.
 * @property {Promise<Api.StatusDocument>} [saving]
 * @property {boolean} [failed]
 */

/** @type {Map<string, Draft>} */
const drafts = new Map();
const saves = new EventTarget();
const keyOf = (id, name) => `${id} ${name}`;

export const draftOf = (id, name) => drafts.get(keyOf(id, name))?.text;

/** Keep the *text* of a photo's field, unless the API certainly has it as *stored*. */
export function keepDraft(id, name, text, stored) {
  const key = keyOf(id, name);
  /** @type {Draft} */
  const draft = drafts.get(key) ?? { id, name, text, base: stored };
  draft.text = text;
  if (draft.sent === undefined && isSameText(text, stored, name)) drafts.delete(key);
  else drafts.set(key, draft);
}

/** Whether somebody else has *stored* a text that the draft would overwrite. */
export function isConflict(id, name, stored) {
  const draft = drafts.get(keyOf(id, name));
  if (!draft) return false;
  const own = [draft.base, draft.text, draft.sent ?? draft.base];
  return !own.some((text) => isSameText(text, stored, name));
}

/** Call *listener* with the response whenever a field has been saved; return a function that unsubscribes. */
export function onDraftSaved(id, name, listener) {
  const handle = (/** @type {CustomEvent} */ event) => listener(event.detail);
  saves.addEventListener(keyOf(id, name), handle);
  return () => saves.removeEventListener(keyOf(id, name), handle);
}

/** Send the draft of a field, if there is one. Throws ApiError. */
export async function saveDraft(id, name) {
  const key = keyOf(id, name);
  while (drafts.get(key)?.saving) await drafts.get(key).saving.catch(() => {}); // else the older text could arrive last
  const draft = drafts.get(key);
  if (!draft) return;
  const { base, text, sent } = draft;
  const body = { [name]: fieldChange(base, text, name) };
  const type = name === "metadata" ? "application/merge-patch+json" : undefined;
  draft.sent = text;
  draft.failed = false;
  draft.saving = fetchJson(`/photos/${id}`, { method: "PATCH", body, type });
  try {
    const response = await draft.saving;
    draft.base = text;
    draft.sent = undefined;
    if (draft.text === text) drafts.delete(key);
    merge(response);
    saves.dispatchEvent(new CustomEvent(key, { detail: response }));
  } catch (error) {
    draft.failed = true;
    if (error.isRefusal) draft.sent = sent;
    throw error;
  } finally {
    draft.saving = undefined;
  }
}

const save = (some) => some.forEach(({ id, name }) => saveDraft(id, name).catch(() => {}));

onStream("connected", () => save([...drafts.values()].filter(({ failed }) => failed)));
addEventListener("beforeunload", (event) => {
  if (!drafts.size) return;
  event.preventDefault(); // the browser asks for confirmation
  save([...drafts.values()]);
});
