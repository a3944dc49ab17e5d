// The copies of a photo: their number, and the option that takes them down with a rejection.

import { t } from "../../parts/text.js";
import { el, listed } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";

const MAX_LISTED = 100; // the API's limit for similar photos

/** @returns {Promise<Api.Duplicates>} */
export const readCopies = (id) => fetchJson(`/photos/${id}/duplicates`);

/**
 * "5 identical copies and 2 similar photos".
 * @param {Api.Duplicates} copies
 */
export function copiesText({ exact, exact_count: identical = exact.length, near, incomplete }) {
  const similar = near?.length ?? 0;
  const mayBeMore = incomplete || similar >= MAX_LISTED;
  const counts = [
    identical > 0 && t("review.copies.identical", { n: identical }),
    similar > 0 && t(mayBeMore ? "review.copies.similarOrMore" : "review.copies.similar", { n: similar }),
  ];
  return listed(counts.filter(Boolean));
}

/** The checkbox and its label. The label has its full height at once, so that no button moves under the pointer. */
export function copiesOption(id) {
  const checkbox = el("input", { type: "checkbox" });
  const found = el("small", { class: "found", role: "status" }, t("review.copies.counting"));
  const label = el(
    "span",
    {},
    el("b", {}, t("review.copies.takeDown")),
    found,
    el("small", {}, t("review.copies.help")),
  );
  readCopies(id).then(
    (copies) => found.replaceChildren(copiesText(copies) || t("review.copies.none")),
    () => found.replaceChildren(t("review.copies.unknown")),
  );
  return { checkbox, label };
}
