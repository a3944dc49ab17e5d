// Typed texts that are not saved yet. They outlive the view, and a lost connection.

import { fetchJson } from "./api.js";
import { merge } from "./photos.js";
import { onStream } from "./stream.js";

const drafts = new Map(); // "ID name": { id, name, text, value, saving, failed }

export const draftOf = (id, name) => drafts.get(`${id} ${name}`)?.text;

/** Keep the text of a photo's field; *value* is what will be sent. */
export function keepDraft(id, name, text, value) {
  const key = `${id} ${name}`;
  drafts.set(key, { ...drafts.get(key), id, name, text, value });
}

export const dropDraft = (id, name) => drafts.delete(`${id} ${name}`);

/** Send a draft; return the response, or undefined if there is nothing to save. Throws ApiError. */
export async function saveDraft(id, name) {
  const key = `${id} ${name}`;
  await drafts.get(key)?.saving?.catch(() => {}); // else the older text could arrive last
  const draft = drafts.get(key);
  if (!draft) return undefined;
  const { text, value } = draft;
  const type = name === "metadata" ? "application/merge-patch+json" : undefined;
  draft.saving = fetchJson(`/photos/${id}`, { method: "PATCH", body: { [name]: value }, type });
  draft.failed = false;
  const response = await draft.saving.catch((error) => {
    draft.failed = true;
    throw error;
  });
  if (drafts.get(key)?.text === text) drafts.delete(key);
  merge(response);
  return response;
}

const save = (some) => some.forEach(({ id, name }) => saveDraft(id, name).catch(() => {}));

onStream("connected", () => save([...drafts.values()].filter(({ failed }) => failed)));
addEventListener("beforeunload", (event) => {
  if (!drafts.size) return;
  event.preventDefault(); // the browser asks for confirmation
  save([...drafts.values()]);
});
