// Events of photos that are not loaded yet: uploads of others, or our own before their response.

import { currentList, forgetList } from "./lists.js";
import { forgetUnknown, merge, photos, refresh } from "./photos.js";
import { onStream, onStreamBegun } from "./stream.js";

const RESPONSE_TIMEOUT_MS = 600; // an upload's response arrives within this time after its first event

const early = new Map(); // id: changes that came before the response
let uploading = () => false;
export const whileUploading = (test) => {
  uploading = test;
};

/** Return the events of a photo that arrived before the response to its upload. */
export function earlyChanges(id) {
  const changes = early.get(id) ?? [];
  early.delete(id);
  return changes;
}

onStream("unknown", (change) => {
  const id = change.photo_id;
  if (!uploading()) return read(change);
  if (early.has(id)) return early.get(id).push(change);
  early.set(id, [change]);
  setTimeout(() => earlyChanges(id).slice(-1).forEach(read), RESPONSE_TIMEOUT_MS);
});

/** Merge the event's photo, or fetch it if the current list is loaded that far. */
function read({ photo_id: id, type, revision, photo }) {
  if (photo) return merge(photo);
  if (type === "photo.deleted") return forgetUnknown(id, revision);
  if (currentList()?.covers({ id, order: id }) && !photos.has(id)) refresh(id).catch(() => {});
}

onStreamBegun(() => currentList()?.catchUp());

// After a long sleep the stream restarts: read the list again.
onStream("restarted", () => {
  forgetList();
  dispatchEvent(new Event("hashchange"));
});
