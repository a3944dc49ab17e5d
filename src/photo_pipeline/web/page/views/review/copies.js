// The copies of a photo: their number, and the option that takes them down with a rejection.

import { useLoaded } from "../../parts/hooks.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { listed } from "../../parts/ui.js";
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

/** The label of the option. It has its full height at once, so that no button moves under the pointer. */
export function CopiesLabel({ id }) {
  const found = useLoaded(async () => {
    const copies = await readCopies(id).catch(() => null);
    if (!copies) return t("review.copies.unknown");
    return copiesText(copies) || t("review.copies.none");
  }, [id]);
  return h(
    "span",
    {},
    h("b", {}, t("review.copies.takeDown")),
    h("small", { class: "found", role: "status" }, found ?? t("review.copies.counting")),
    h("small", {}, t("review.copies.help")),
  );
}
