// Reports and appeals, and the filter by the cause of a review. Their texts are a stranger's, so they are never links.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { dayAndTime } from "../../parts/ui.js";
import { may } from "../../service/session.js";

export const CAUSES = ["detection", "report", "appeal"];

const MAX_STATEMENT_LENGTH = 2000; // the API's limit
/** The reason that the job for copies gives when it reports a similar photo. */
const SIMILAR_REASON = /^similar to the rejected photo ([0-9a-f-]{36})$/;

/** A text that a person has written, with its line breaks. */
export const quote = (text) => h("p", { class: "quote", dir: "auto" }, text);

/** What a moderator has written for the owner. */
export const statementNode = (text) => text && [h("p", { class: "soft" }, t("review.statement")), quote(text)];

/** The field `statement`, in which a moderator writes for the owner. */
export const statementField = (props) =>
  h(
    "label",
    { class: "detail-field" },
    t("review.statement"),
    h("textarea", { name: "statement", rows: 2, maxlength: MAX_STATEMENT_LENGTH, dir: "auto", ...props }),
  );

/** The id of the rejected photo that the *reason* of a job's report names; undefined for other reasons. */
export const similarPhotoId = (reason) => reason?.match(SIMILAR_REASON)?.[1];

/** @returns {preact.ComponentChild} */
const plainLink = (href, text) => h("a", { href }, text);

/** A link to the rejected photo with this *id*, or to its decision for a moderator who cannot read photos. */
export function similarPhotoNode(id, link = plainLink) {
  const href = may("read") ? `#/photos/${id}` : `#/review/decisions?id=${id}`;
  return h("p", {}, link(href, t("review.reports.similar")));
}

/**
 * The open reports of a photo, and how many more were only counted. *link* makes the link to another photo.
 * @param {Pick<Api.ReviewItem, "reports" | "report_count" | "replaced_at">} photo
 */
export function reportList({ reports = [], report_count: total, replaced_at: replaced }, link = plainLink) {
  if (!total) return null;
  const more = total - reports.length;
  const isOtherFile = reports.some(({ at }) => Date.parse(at) < Date.parse(replaced));
  return h(
    "ul",
    { class: "reports" },
    isOtherFile && h("li", { class: "file-notice" }, t("review.reports.replaced", { time: dayAndTime(replaced) })),
    reports.map((report) => reportItem(report, link)),
    more > 0 && h("li", {}, t(reports.length ? "review.reports.more" : "review.reports.counted", { n: more })),
  );
}

/** @param {Api.ReportDocument} report */
function reportItem({ kind, reason, reference, at }, link) {
  const similarId = similarPhotoId(reason);
  const isFromJob = similarId && reference === `similar:${similarId}`; // a visitor can write the same reason
  return h(
    "li",
    {},
    h(
      "p",
      {},
      h("b", {}, t(`review.reports.${kind}`)),
      ` · ${dayAndTime(at)}`,
      reference && !isFromJob && [" · ", h("bdi", {}, reference)],
    ),
    isFromJob ? similarPhotoNode(similarId, link) : reason && quote(reason),
  );
}

/** Links that filter the view at *route* by one of *causes*; null stands for all. */
export function causeFilter(route, causes, current) {
  const chip = (cause) => {
    const href = cause ? `${route}?cause=${cause}` : route;
    const props = { class: "chip", href, "aria-current": cause === current ? "true" : null };
    return h("a", props, t(`review.causes.${cause ?? "all"}`));
  };
  return h("nav", { class: "row causes", "aria-label": t("review.causes.title") }, causes.map(chip));
}
