// Covering in Review, and what a moderator sees of a covered photo.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { flaggedLines, inProgress } from "../../service/photos.js";
import { openCover } from "../photo/cover/cover.js";
import { judgedRevision, shownRevision } from "./revisions.js";
import { awaitsCover, pictureOf, reviewedUrl, showsOriginal } from "./viewer.js";

/** @param {Api.ReviewItem} item */
export const isCoverable = (item) => !inProgress(item) && !item.deleted_at;

/**
 * @param {Api.ReviewItem} item
 * @param {(photo: Api.StatusDocument) => void} saved
 */
export function coverItem(item, saved) {
  const isOtherShape = showsOriginal(item) ? item.edit : !Object.keys(item.whole).length;
  const revision = judgedRevision(item);
  const subject = {
    photo: item,
    url: isOtherShape ? null : pictureOf(item, Infinity),
    lines: flaggedLines(item),
    ifUnchanged: (send) => send(revision),
  };
  openCover(subject, saved);
}

/**
 * Say that the large picture lacks the cover, and show a rendition that has it.
 * @param {Api.ReviewItem} item
 */
export function originalNotice(item, isUnveiled) {
  if (!item.cover || !showsOriginal(item) || awaitsCover(item)) return null;
  const [, path] = Object.entries(item.pictures).find(([name]) => name !== "original") ?? [];
  const src = path && reviewedUrl(path, shownRevision(item));
  return h(
    "section",
    { class: "uncovered" },
    h("p", { class: "changed" }, t(src ? "review.uncoveredOriginal" : "review.coverFailed")),
    src && isUnveiled && h("img", { key: src, src, alt: t("review.coveredRendition") }),
  );
}
