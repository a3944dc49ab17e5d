// Typed texts that are not saved yet. They outlive the view, and a lost connection.

import { ApiError, fetchJson } from "./api.js";
import { areRivals, fieldChange, fieldText, isSameText } from "./fields.js";
import { merge, refresh } from "./photos.js";
import { onLeaving } from "./restart.js";
import { onStream } from "./stream.js";

/**
 * @typedef {object} Draft
 * @property {string} id
 * @property {string} name
 * @property {string} text
 * @property {string} base The stored text that the user has begun to change.
 * @property {string} stored The text that the API has in `revision`.
 * @property {number} revision
 * @property {string} [replaceable] A stored text that the draft may overwrite, besides `base`.
 * @property {string} [sent] The text of a request without a response, which the API may have stored.
 * @property {Promise<Api.StatusDocument>} [saving]
 * @property {boolean} [failed]
 */

const STALE = 412;
const staleError = () => new ApiError(STALE, { code: "precondition_failed" });

/** @type {Map<string, Draft>} */
const drafts = new Map();
const saves = new EventTarget();
const keyOf = (id, name) => `${id} ${name}`;
const draftsOfPhoto = (id) => [...drafts.values()].filter((draft) => draft.id === id);

export const draftOf = (id, name) => drafts.get(keyOf(id, name))?.text;

/** Keep the *text* of a field, unless the API certainly has it, as in the status document *photo*. */
export function keepDraft(photo, name, text) {
  const { id, revision } = photo;
  const key = keyOf(id, name);
  const stored = fieldText(photo, name);
  /** @type {Draft} */
  const draft = drafts.get(key) ?? { id, name, text, base: stored, stored, revision };
  draft.text = text;
  if (draft.sent === undefined && isSameText(text, stored, name)) drafts.delete(key);
  else drafts.set(key, draft);
}

export const dropDraft = (id, name) => drafts.delete(keyOf(id, name));

/** Record what the status document *photo* has in a field with a draft. */
export function noticeStored(photo, name) {
  const draft = drafts.get(keyOf(photo.id, name));
  if (!draft || photo.revision <= draft.revision) return;
  draft.revision = photo.revision;
  draft.stored = fieldText(photo, name);
}

/** The text that somebody else has stored, if the draft would overwrite it; else undefined. */
export function rivalOf(id, name) {
  const draft = drafts.get(keyOf(id, name));
  if (!draft) return undefined;
  const { base, text, stored, sent = base, replaceable = base } = draft;
  const isKnown = [base, text, sent, replaceable].some((known) => isSameText(known, stored, name));
  return !isKnown && areRivals(base, text, stored, name) ? stored : undefined;
}

/** Allow the draft to overwrite the text that somebody else has stored. */
export function overruleRival(id, name) {
  const draft = drafts.get(keyOf(id, name));
  draft.replaceable = draft.stored;
}

/** Call *listener* with the response whenever a field has been saved; return a function that unsubscribes. */
export function onDraftSaved(id, name, listener) {
  const handle = (/** @type {CustomEvent} */ event) => listener(event.detail);
  saves.addEventListener(keyOf(id, name), handle);
  return () => saves.removeEventListener(keyOf(id, name), handle);
}

/** Send the draft of a field, if there is one. Throws ApiError, also if the draft has a rival. */
export async function saveDraft(id, name) {
  const key = keyOf(id, name);
  // One request per photo at a time: each needs the revision that the one before has made.
  const running = () => draftsOfPhoto(id).find(({ saving }) => saving)?.saving;
  while (running()) await running().catch(() => {});
  const draft = drafts.get(key);
  if (!draft) return;
  if (rivalOf(id, name) !== undefined) throw staleError();
  const { base, text, sent, revision } = draft;
  const body = { [name]: fieldChange(base, text, name) };
  const type = name === "metadata" ? "application/merge-patch+json" : undefined;
  draft.sent = text;
  draft.failed = false;
  draft.saving = fetchJson(`/photos/${id}`, { method: "PATCH", body, type, revision });
  try {
    const response = await draft.saving;
    for (const one of draftsOfPhoto(id)) noticeStored(response, one.name);
    draft.base = text;
    draft.replaceable = fieldText(response, name); // the API may have normalized the text
    draft.sent = undefined;
    if (draft.text === text) drafts.delete(key);
    merge(response);
    saves.dispatchEvent(new CustomEvent(key, { detail: response }));
  } catch (error) {
    draft.failed = true;
    if (error.isRefusal) draft.sent = sent;
    if (error.status !== STALE) throw error;
  } finally {
    draft.saving = undefined;
  }
  if (!draft.failed) return;

  // The photo has changed, but perhaps in another field.
  noticeStored(await refresh(id), name);
  if (draft.revision === revision) throw staleError();
  await saveDraft(id, name);
}

const save = (some) => some.forEach(({ id, name }) => saveDraft(id, name).catch(() => {}));

onStream("connected", () => save([...drafts.values()].filter(({ failed }) => failed)));
onLeaving((event) => {
  if (!drafts.size) return;
  event.preventDefault(); // the browser asks for confirmation
  save([...drafts.values()]);
});
