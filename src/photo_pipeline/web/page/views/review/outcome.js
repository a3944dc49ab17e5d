// What a rejection has done besides its verdict, and what an undo has done, according to the API's response.

import { t } from "../../parts/text.js";
import { visibilityTexts } from "../../parts/visibility.js";
import { awaitsModerator, isRejected } from "../../service/photos.js";
import { preservedText } from "./preservation.js";
import { hasIgnored } from "./verdicts.js";

/** Whether the request *body* has put the photo of the response on the blocklist. */
export const hasBlocked = (body, document) => Boolean(body.known) && !hasIgnored(document, "known");

export const sentences = (...texts) => texts.filter(Boolean).join(" ");

/**
 * The sentences about copies, a preservation, and what the API has ignored.
 * @param {Api.Reviewed[]} documents The responses to the request *body*.
 */
export function sideEffects(body, documents) {
  const rejected = documents.filter((document) => !hasIgnored(document, "verdict"));
  const notBlocked = rejected.filter((document) => hasIgnored(document, "known"));
  const notPreserved = documents.filter((document) => hasIgnored(document, "preserve_until"));
  const deleted = documents.filter((document) => !rejected.includes(document) && !notPreserved.includes(document));
  return sentences(
    deleted.length > 0 && t("review.outcome.deleted", { n: deleted.length }),
    notBlocked.length > 0 && t("review.outcome.notBlocked", { n: notBlocked.length }),
    rejected.some((document) => hasIgnored(document, "copies")) && t("review.outcome.copiesStay"),
    rejected.some(({ job }) => job) && t("review.outcome.copies"),
    notPreserved.length > 0 && t("review.outcome.notPreserved", { n: notPreserved.length }),
    body.preserve_until && documents.length > notPreserved.length && preservedText(body.preserve_until),
  );
}

/**
 * What an undo has made of a photo, as a key of the texts `review.undone`; null if moderation has no say any more.
 * @param {Api.StatusDocument} photo
 */
function stateAfterUndo(photo) {
  if (photo.status === "deleted") return "inTrash";
  if (isRejected(photo)) return hasAppeal(photo) ? "appealed" : "rejected";
  return awaitsModerator(photo) ? "waiting" : null;
}

export const hasAppeal = ({ reports = [] }) => reports.some(({ kind }) => kind === "appeal");

/**
 * What has become of photos whose decisions were undone.
 * @param {Api.StatusDocument[]} documents
 */
export function undoneText(documents) {
  const texts = [...Map.groupBy(documents, stateAfterUndo)].flatMap(([state, photos]) =>
    state ? t(`review.undone.${state}`, { n: photos.length }) : visibilityTexts(photos),
  );
  const reported = documents.filter((photo) => photo.report_count > 0 && !stateAfterUndo(photo)).length;
  return sentences(...texts, reported > 0 && t("review.undone.reported", { n: reported }));
}
