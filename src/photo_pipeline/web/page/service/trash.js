// The trash: deleted photos that can still be restored.

import { fetchJson, post } from "./api.js";
import { now } from "./clock.js";
import { PARTIAL } from "./lists.js";
import { merge, reveal } from "./photos.js";
import { may, tokenOwner, trashMs } from "./session.js";

export const TRASH_PAGE = 200;

/**
 * Read up to *limit* photos of the trash that match *terms*; `total` is null if there are too many to count.
 * @returns {Promise<{items: Api.PhotoSummary[], total: number, hasMore: boolean, readAt: number}>}
 */
export async function readTrash(terms, limit = Infinity) {
  const query = { ...terms, restorable: "true", limit: TRASH_PAGE };
  const read = (more) => fetchJson(`/photos?${new URLSearchParams({ ...query, ...more })}`);
  const readAt = now();
  let page = await read({ count: "true" });
  const { items, total = null } = page;
  while (page.next_cursor && items.length < limit) {
    page = await read({ cursor: page.next_cursor });
    items.push(...page.items);
  }
  const hasMore = Boolean(page.next_cursor);
  return { items, total: hasMore ? total : items.length, hasMore, readAt };
}

/** Whether the trash is on, or still has photos from the time when it was. */
export async function hasTrash() {
  if (!may("read")) return false;
  if (trashMs()) return true;
  const query = new URLSearchParams([["restorable", "true"], ["limit", "1"], PARTIAL]);
  const page = await fetchJson(`/photos?${query}`, { quiet: true }).catch(() => ({ items: [] }));
  return page.items.some((photo) => photo.restorable_until);
}

/**
 * Whether no photo of a deletion that has ended can be in the trash any more. This asks by time, because the term
 * `deleted_by_job` misses the photos that somebody else has deleted too.
 * @param {Api.JobDocument} job
 */
export async function hasLeftTrash({ created_at: createdAt, finished_at: finishedAt, skipped, in_trash: inTrash }) {
  const query = new URLSearchParams([["restorable", "true"], ["deleted_to", finishedAt], ["limit", "1"], PARTIAL]);
  if (!skipped && !inTrash) query.set("deleted_from", createdAt); // else some were deleted before the job
  const page = await fetchJson(`/photos?${query}`).catch(() => null);
  return page?.items.length === 0 && !page.next_cursor;
}

/** Whether a deleted photo is in the user's trash. An owner's trash has only what that owner has deleted. */
export async function isInTrash({ id, restorable_until: until }) {
  if (!until || Date.parse(until) <= now()) return false;
  if (!tokenOwner()) return true;
  const { items } = await readTrash({ id }).catch(() => ({ items: [] }));
  return items.length > 0;
}

/** Restore a photo, and return its status document. */
export async function restorePhoto(id) {
  const document = await post(`/photos/${id}/restore`);
  reveal([id]); // the stream may not have reported the deletion yet
  merge(document);
  return document;
}

/** Erase a listed photo; return whether it was erased. A photo that has left the user's trash meanwhile stays. */
export async function eraseFromTrash({ id, finished_at: deletedAt }) {
  const { items } = await readTrash({ id });
  if (!items.some((photo) => photo.finished_at === deletedAt)) return false;
  await fetchJson(`/photos/${id}?erase=true`, { method: "DELETE" });
  return true;
}
