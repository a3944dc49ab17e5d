// What a rejection has done besides its verdict, according to the API's response.

import { t } from "../../parts/text.js";
import { preservedText } from "./preservation.js";

/** @param {Api.Reviewed} document */
export const hasIgnored = ({ ignored = [] }, name) => ignored.some(({ field }) => field === name);

/** Whether the request *body* has put the photo of the response on the blocklist. */
export const hasBlocked = (body, document) => Boolean(body.known) && !hasIgnored(document, "known");

export const sentences = (...texts) => texts.filter(Boolean).join(" ");

/**
 * The sentences about copies, a preservation, and what the API has ignored.
 * @param {Api.Reviewed[]} documents The responses to the request *body*.
 */
export function sideEffects(body, documents) {
  const deleted = documents.filter((document) => hasIgnored(document, "verdict"));
  const rejected = documents.filter((document) => !deleted.includes(document));
  const notBlocked = rejected.filter((document) => hasIgnored(document, "known"));
  return sentences(
    deleted.length > 0 && t("review.outcome.deleted", { n: deleted.length }),
    notBlocked.length > 0 && t("review.outcome.notBlocked", { n: notBlocked.length }),
    rejected.some((document) => hasIgnored(document, "copies")) && t("review.outcome.copiesStay"),
    rejected.some(({ job }) => job) && t("review.outcome.copies"),
    body.preserve_until && documents.length > 0 && preservedText(body.preserve_until),
  );
}
