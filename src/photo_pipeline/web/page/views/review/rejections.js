// Reject photos outside of the review queue, and confirm or undo rejections.

import { reason } from "../../parts/messages.js";
import { retryAction, sendEach } from "../../parts/send-each.js";
import { t } from "../../parts/text.js";
import { toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { latestDeletion } from "../../service/deletion.js";
import { isRejected, merge, refresh } from "../../service/photos.js";
import { may, userName } from "../../service/session.js";
import { hasBlocked, sentences, sideEffects, undoneText } from "./outcome.js";
import { openRejectDialog } from "./reject-dialog.js";
import { ANONYMOUS, forget, hasIgnored, postVerdict } from "./verdicts.js";

const UNDO_MS = 30_000; // as for a deletion

let latest = null; // {undo, until}: the rejection that Ctrl Z undoes

/**
 * Reject *photos* with a request *body*, and offer to undo that. Resolve to the errors by photo.
 * @param {Pick<Photo, "id" | "moderation" | "stale">[]} photos
 * @param {Map<string, number>} seen The revisions that the moderator saw, by id.
 */
export async function reject(photos, body, seen) {
  const responses = [];
  const { done, errors } = await sendEach(photos, t("review.rejection.progress"), async (photo) => {
    const { id, moderation } = photo;
    if (isRejected(photo) && !photo.stale) return null;
    // The revision keeps the API from blocking or preserving a file that the moderator has not seen.
    const isAboutFile = body.known || body.copies || body.preserve_until;
    const document = await postVerdict(id, body, isAboutFile ? seen.get(id) : undefined);
    merge(document);
    responses.push(document);
    if (hasIgnored(document, "verdict")) return null;
    // If another moderator was faster, the request has changed nothing, and Undo must leave the photo alone.
    const { by, at } = document.moderation;
    return by === (userName() ?? ANONYMOUS) && at !== moderation?.at ? document : null;
  });
  const rejected = done.filter(Boolean);
  const blocked = rejected.filter((document) => hasBlocked(body, document));
  const deleted = responses.filter((document) => hasIgnored(document, "verdict"));
  const earlier = done.length - rejected.length - deleted.length;
  const message = sentences(
    blocked.length > 0 && t("review.rejection.blocked", { n: blocked.length }),
    rejected.length > blocked.length && t("review.rejection.done", { n: rejected.length - blocked.length }),
    earlier > 0 && t("review.rejection.already", { n: earlier }),
    sideEffects(body, responses),
    failures("review.rejection.failed", errors),
  );
  const undo = () =>
    blocked.length > 0 && rejected.length > 1 ? undoBlocked(rejected, blocked) : undoRejections(rejected);
  latest = rejected.length ? { undo, until: now() + UNDO_MS } : null;
  toast(message, latest && { text: t("common.undo"), run: undo, ms: UNDO_MS });
  return errors;
}

/**
 * Ask for a new statement or other options for a rejected *photo*, and reject it again.
 * @param {Api.StatusDocument | Api.ReviewItem} photo
 * @param {(document: Api.StatusDocument) => void} saved
 */
export function confirmRejection(photo, saved) {
  const { id, filename: name, revision, moderation } = photo;
  openRejectDialog(t("review.confirm.title", { name }), photo, async (body) => {
    try {
      const document = await postVerdict(id, body, revision);
      const isRecorded = !hasIgnored(document, "verdict") && document.moderation.at !== moderation.at;
      const message = sentences(
        isRecorded && t("review.confirm.done"),
        hasBlocked(body, document) && t("review.confirm.blocked"),
        sideEffects(body, [document]),
      );
      toast(message || t("review.confirm.unchanged"));
      merge(document);
      saved(document);
      return new Map();
    } catch (error) {
      toast(t("review.notConfirmed", { name, reason: error.message }));
      return new Map([[photo, error]]);
    }
  });
}

/** Undo the latest rejection, unless it is too old or a deletion has followed it. Return whether it did. */
export function undoLatestRejection() {
  if (!latest || latest.until < Math.max(now(), latestDeletion()?.until ?? 0)) return false;
  latest.undo();
  return true;
}

/** Remove all entries from the blocklist first, or the entry of one photo would block its duplicates. */
async function undoBlocked(photos, blocked) {
  latest = null;
  const { done, errors } = await sendEach(photos, t("review.rejection.progress"), async (photo) => {
    if (!blocked.includes(photo)) return photo;
    const current = await refresh(photo.id);
    if (!undoObstacle(current, photo)) await fetchJson(`/known/${photo.id}`, { method: "DELETE" });
    return photo;
  });
  await undoRejections([...done, ...errors.keys()]); // without those that Stop has left
}

/** Why the rejection of a photo that the moderator has *seen* cannot be undone in its *current* state; else null. */
function undoObstacle(current, seen) {
  if (!isRejected(current) || current.moderation.at !== seen.moderation.at) return t("review.rejection.overruled");
  // Undo may publish the photo, with a picture or texts that its owner has changed since.
  const isEdited = current.timeline.some(({ type, revision }) => type === "photo.edited" && revision > seen.revision);
  return isEdited ? reason("precondition_failed") : null;
}

/**
 * Give rejected *photos* their earlier state. Resolve to the status documents of those that have it.
 * @param {Pick<Api.StatusDocument, "id" | "revision" | "moderation">[]} photos
 */
export async function undoRejections(photos) {
  latest = null;
  const { done, errors } = await sendEach(photos, t("review.rejection.progress"), async (photo) => {
    const { id } = photo;
    // Without the status document, the API refuses the undo after any change.
    const current = may("read") ? await refresh(id) : { ...photo, timeline: [] };
    const obstacle = undoObstacle(current, photo);
    if (obstacle) throw new Error(obstacle);
    const document = await postVerdict(id, { verdict: "undecided" }, current.revision);
    merge(document);
    forget(document);
    return document;
  });
  const message = sentences(undoneText(done), failures("review.rejection.notUndone", errors));
  toast(message, retryAction(errors, undoRejections));
  return done;
}

const failures = (path, errors) =>
  errors.size > 0 && t(path, { n: errors.size, reason: [...errors.values()][0].message });
