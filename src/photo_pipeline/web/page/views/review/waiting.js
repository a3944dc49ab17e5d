// The photos that wait for a moderator.

import { fetchJson } from "../../service/api.js";
import { onCounts } from "../../service/counts.js";
import { idAfter } from "../../service/ids.js";
import { listen } from "../../service/photos.js";
import { batched } from "../../service/reads.js";
import { may } from "../../service/session.js";
import { onStream, onStreamBegun } from "../../service/stream.js";
import { allSent, undecided } from "./verdicts.js";

export const PAGE = 50;
const SOON_MS = 500; // after a change

/** Read a page of the photos that wait for *cause* (null: any), without those that were decided since it `begun`. */
export async function readWaiting(cause, cursor = null, limit = PAGE) {
  const begun = performance.now();
  const terms = Object.entries({ limit, cursor, cause }).filter(([, value]) => value);
  const page = await fetchJson(`/review?${new URLSearchParams(terms)}`);
  return {
    begun,
    items: undecided(page.items, begun),
    next: page.next_cursor,
    reasons: page.reject_reasons,
  };
}

/** The photo with this id, wherever it is in the list; null if it does not wait. */
export async function readOne(cause, id) {
  if (!/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(id)) return null;
  // Any id is a valid cursor, so start right before this one.
  const { items } = await readWaiting(cause, idAfter(id, -1n), 1);
  return items[0]?.id === id ? items[0] : null;
}

/** Call *read* soon after others have decided, photos or reports have come, or one of those that *isShown* has changed. */
export function onChanges(isShown, read) {
  const soon = batched(() => allSent().then(read), SOON_MS);
  // The stream of changes needs the scope "read", which many moderators do not have.
  if (!may("read")) return onCounts(soon);
  const subscriptions = [
    listen((changed) => [...changed].some(({ id, moderation }) => moderation || isShown(id)) && soon()),
    onStreamBegun(read),
    onStream("reports", soon),
    onStream("unknown", ({ photo_id: id }) => isShown(id) && soon()), // such as a photo in the trash
  ];
  return () => {
    for (const unsubscribe of subscriptions) unsubscribe();
  };
}
