// Reject photos outside of the review queue, and undo rejections.

import { sendEach } from "../../parts/send-each.js";
import { t } from "../../parts/text.js";
import { toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { latestDeletion } from "../../service/deletion.js";
import { held, isRejected, merge, refresh } from "../../service/photos.js";
import { may, userName } from "../../service/session.js";
import { ANONYMOUS, forget, postVerdict } from "./verdicts.js";

const UNDO_MS = 30_000; // as for a deletion
const DECISIONS = ["photo.approved", "photo.rejected", "photo.undecided"];
const RUN_STEPS = ["photo.queued", "stage.done"];

const seenApproved = new Map(); // id: the revision that was approved when this browser rejected it
let latest = null; // {undo, until}: the rejection that Ctrl Z undoes

/**
 * Reject *photos* with a request *body*, and offer to undo that. Resolve to the errors by photo.
 * @param {Pick<Photo, "id" | "read" | "moderation" | "stale">[]} photos
 */
export async function reject(photos, body) {
  const { done, errors } = await sendEach(photos, t("review.rejection.progress"), async (photo) => {
    const { id, read, moderation } = photo;
    if (isRejected(photo) && !photo.stale) return null;
    if (moderation?.verdict === "approved") seenApproved.set(id, read);
    // Without If-Match: a takedown must not fail because a worker or the owner has changed the photo.
    const document = await postVerdict(id, body);
    merge(document);
    // If another moderator was faster, the request has changed nothing, and Undo must leave the photo alone.
    const { by, at } = document.moderation;
    return by === (userName() ?? ANONYMOUS) && at !== moderation?.at ? document : null;
  });
  const rejected = done.filter(Boolean);
  const earlier = done.length - rejected.length;
  const message = sentences(
    rejected.length > 0 && t(body.known ? "review.rejection.blocked" : "review.rejection.done", { n: rejected.length }),
    earlier > 0 && t("review.rejection.already", { n: earlier }),
    failures("review.rejection.failed", errors),
  );
  const undo = () => (body.known && rejected.length > 1 ? undoBlocked(rejected) : undoRejections(rejected));
  latest = rejected.length ? { undo, until: now() + UNDO_MS } : null;
  toast(message, latest && { text: t("common.undo"), run: undo, ms: UNDO_MS });
  return errors;
}

/** Undo the latest rejection, unless it is too old or a deletion has followed it. Return whether it did. */
export function undoLatestRejection() {
  if (!latest || latest.until < Math.max(now(), latestDeletion()?.until ?? 0)) return false;
  latest.undo();
  return true;
}

/** Remove all entries from the blocklist first, or the entry of one photo would block its duplicates. */
async function undoBlocked(photos) {
  latest = null;
  const { done, errors } = await sendEach(photos, t("review.rejection.progress"), async (photo) => {
    if (hasSameRejection(await refresh(photo.id), photo)) await fetchJson(`/known/${photo.id}`, { method: "DELETE" });
    return photo;
  });
  await undoRejections([...done, ...errors.keys()]); // without those that Stop has left
}

const hasSameRejection = (current, { moderation }) => isRejected(current) && current.moderation.at === moderation.at;

/**
 * Give rejected *photos* their earlier state. Resolve to the status documents of those that have it.
 * @param {Pick<Api.StatusDocument, "id" | "revision" | "moderation">[]} photos
 */
export async function undoRejections(photos) {
  latest = null;
  const { done, errors } = await sendEach(photos, t("review.rejection.progress"), async (photo) => {
    const { id } = photo;
    // Without the status document, an earlier approval cannot be checked, and is not restored.
    const current = may("read") ? await refresh(id) : { ...photo, timeline: [] };
    if (!hasSameRejection(current, photo)) throw new Error(t("review.rejection.overruled"));
    const verdict = wasApproved(current) ? "approve" : "undecided";
    const document = await postVerdict(id, { verdict }, current.revision);
    merge(document);
    forget(document);
    return document;
  });
  const waiting = done.filter(held).length;
  toast(
    sentences(
      done.length > waiting && t("review.rejection.undone", { n: done.length - waiting }),
      waiting > 0 && t("review.again", { n: waiting }),
      failures("review.rejection.notUndone", errors),
    ),
  );
  return done;
}

/**
 * Whether the rejection has replaced an approval of the current picture. A later run may have made another picture.
 * @param {Api.StatusDocument} photo
 */
function wasApproved({ id, timeline }) {
  const before = timeline.filter(({ type }) => DECISIONS.includes(type)).at(-2);
  if (before?.type !== "photo.approved") return false;
  const since = Math.max(before.revision, seenApproved.get(id) ?? 0);
  return !timeline.some(({ type, revision }) => RUN_STEPS.includes(type) && revision > since);
}

const sentences = (...texts) => texts.filter(Boolean).join(" ");
const failures = (path, errors) =>
  errors.size > 0 && t(path, { n: errors.size, reason: [...errors.values()][0].message });
