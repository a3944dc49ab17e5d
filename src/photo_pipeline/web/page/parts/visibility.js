// Make photos private or publish them, and report the result.

import { fetchJson } from "../service/api.js";
import { asTerms, readChosen } from "../service/chosen.js";
import { beginJob } from "../service/jobs.js";
import { inProgress, merge } from "../service/photos.js";
import { changeSeenPicture } from "../service/seen-picture.js";
import { isFixed, may, mayEdit, tokenOwner } from "../service/session.js";
import { mayBeCached, whyNotPublic } from "../service/visibility.js";
import { confirmUndo } from "./confirmation.js";
import { keptText } from "./job-notes.js";
import { h } from "./preact.js";
import { followWithProgress } from "./progress-toast.js";
import { sendEach } from "./send-each.js";
import { t } from "./text.js";
import { button, openDialog, toast } from "./ui.js";

const MAX_REQUESTS = 200; // photos; more get a job, which continues after the tab is closed

export const maySetPrivate = () => mayEdit() && !isFixed("private");

/** Ask whether to hide or to publish *n* chosen photos (null if unknown). *done* gets the errors by photo. */
export function openVisibilityDialog(chosen, n, done = (_errors) => {}) {
  const seen = seenPictures(chosen); // the photos may change behind the dialog
  const choose = (isPrivate) => async () => {
    dialog.close();
    const errors = await setPrivate(chosen, isPrivate, seen);
    if (errors) done(errors);
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "visibility-title", "aria-describedby": "visibility-help" },
    h("h2", { id: "visibility-title" }, n === null ? t("visibility.titleAll") : t("visibility.title", { n })),
    h(
      "div",
      { id: "visibility-help" },
      h("p", {}, t("visibility.help")),
      !tokenOwner() && h("p", { class: "warning" }, t("visibility.drafts")),
    ),
    h(
      "p",
      { class: "row" },
      button(t("editor.cancel"), { onClick: () => dialog.close() }),
      button(t("visibility.hide"), { onClick: choose(true) }, "lock"),
      button(t("visibility.publish"), { onClick: choose(false) }, "review"),
    ),
  );
}

/** Ask, and undo the `hide` job with this *id*. That publishes the photos that nobody else has hidden. */
export const undoHidingJob = (id) =>
  confirmUndo(id, t("visibility.undoHelp"), () => setPrivate({ hidden_by_job: id }, false));

/** Give a private photo back to the guests of shares. */
export async function showToGuests({ id }) {
  try {
    const document = await fetchJson(`/photos/${id}`, { method: "PATCH", body: { hidden_from_guests: false } });
    merge(document);
    if (document.hidden_from_guests) throw new Error(refusal());
  } catch (error) {
    toast(t("operations.didNotWork", { reason: error.message }));
  }
}

/** The API ignores a token's request to undo what a key has hidden, and a key's for a banned owner. */
const refusal = () => t(tokenOwner() ? "visibility.refused" : "visibility.banned");

/** Copies of the chosen photos whose finished picture the user may have seen, by id. Search terms name no picture. */
function seenPictures(chosen) {
  const shown = Array.isArray(chosen) ? chosen.filter((photo) => !photo.stale && !inProgress(photo)) : [];
  // Events raise the `revision` of a loaded photo, but its picture is from the revision that was `read`.
  return new Map(shown.map((photo) => [photo.id, { ...photo, revision: photo.read ?? photo.revision }]));
}

/** Set `private` of the chosen photos. Resolve to the errors by photo, or to null if the work is incomplete. */
export async function setPrivate(chosen, isPrivate, seen = seenPictures(chosen)) {
  const { ids } = asTerms(chosen);
  const usesJob = may("operate") && (!ids || ids.length > MAX_REQUESTS);
  try {
    return await (usesJob ? runJob(chosen, isPrivate) : sendRequests(chosen, isPrivate, seen));
  } catch (error) {
    toast(t("operations.didNotWork", { reason: error.message }));
    return null;
  }
}

async function runJob(chosen, isPrivate) {
  const begun = await beginJob(isPrivate ? "hide" : "unhide", chosen);
  const job = await followWithProgress(begun, t("gallery.credit.progress"));
  const n = job.done;
  const result = isPrivate ? t("visibility.hidden", { n }) : t("visibility.unhidden", { n });
  const kept = keptText(job);
  const inTrash = job.in_trash > 0 && t("visibility.inTrash", { n: job.in_trash });
  showResult([(n > 0 || !kept) && result, kept, inTrash], job.failed, job.reason ?? job.last_error, job.left);
  return job.failed || job.left ? null : new Map();
}

async function sendRequests(chosen, isPrivate, seen) {
  async function send({ id }) {
    const patch = (revision) => fetchJson(`/photos/${id}`, { method: "PATCH", body: { private: isPrivate }, revision });
    const publishesSeen = !isPrivate && seen.has(id); // no change may keep a photo from being hidden
    const document = await (publishesSeen ? changeSeenPicture(seen.get(id), patch) : patch());
    merge(document);
    if (document.private !== isPrivate) throw new Error(refusal());
    return document;
  }
  const { done, errors, skipped } = await sendEach(await readChosen(chosen), t("gallery.credit.progress"), send);
  const results = isPrivate ? [done.length > 0 && t("visibility.hidden", { n: done.length })] : visibilityTexts(done);
  if (isPrivate && done.some(mayBeCached)) results.push(t("visibility.cached"));
  const [error] = errors.values();
  showResult(results, errors.size, error?.message, skipped.length);
  return skipped.length ? null : errors;
}

/** Say how many of the photos with these status *documents* are public, and why the others are not. */
export function visibilityTexts(documents) {
  const reasons = documents.map(whyNotPublic).filter(Boolean);
  const n = documents.length - reasons.length;
  const hidden = [...Map.groupBy(reasons, (reason) => reason)].map(([reason, { length }]) =>
    t("visibility.stillHidden", { n: length, reason: t(`visibility.reasons.${reason}`) }),
  );
  return n ? [t("visibility.published", { n }), ...hidden] : hidden;
}

function showResult(results, failed, reason, skipped) {
  const sentences = [
    ...results,
    failed > 0 && t("gallery.credit.failed", { n: failed, reason }),
    skipped > 0 && t("gallery.credit.skipped", { n: skipped }),
  ];
  toast(sentences.filter(Boolean).join(" "));
}
