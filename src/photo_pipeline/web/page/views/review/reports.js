// Reports and appeals, and the filter by the cause of a review. Their texts are a stranger's, so they are never links.

import { t } from "../../parts/text.js";
import { dayAndTime, el } from "../../parts/ui.js";
import { may } from "../../service/session.js";

export const CAUSES = ["detection", "report", "appeal"];

const MAX_STATEMENT_LENGTH = 2000; // the API's limit
/** The reason that the job for copies gives when it reports a similar photo. */
const SIMILAR_REASON = /^similar to the rejected photo ([0-9a-f-]{36})$/;

/** A text that a person has written, with its line breaks. */
export const quote = (text) => el("p", { class: "quote", dir: "auto" }, text);

/** What a moderator has written for the owner. */
export const statementNode = (text) => text && [el("p", { class: "soft" }, t("review.statement")), quote(text)];

/** The field in which a moderator writes for the owner. */
export function statementField(text) {
  const input = el("textarea", { rows: 2, maxlength: MAX_STATEMENT_LENGTH, dir: "auto" }, text);
  return { input, node: el("label", { class: "detail-field" }, t("review.statement"), input) };
}

/** The id of the rejected photo that the *reason* of a job's report names; undefined for other reasons. */
export const similarPhotoId = (reason) => reason?.match(SIMILAR_REASON)?.[1];

const plainLink = (href, text) => el("a", { href }, text);

/** A link to the rejected photo with this *id*, or to its decision for a moderator who cannot read photos. */
export function similarPhotoNode(id, link = plainLink) {
  const href = may("read") ? `#/photos/${id}` : `#/review/decisions?id=${id}`;
  return el("p", {}, link(href, t("review.reports.similar")));
}

/**
 * The open reports of a photo, and how many more were only counted. *link* makes the link to another photo.
 * @param {Pick<Api.ReviewItem, "reports" | "report_count">} photo
 */
export function reportList({ reports = [], report_count: total }, link = plainLink) {
  if (!reports.length) return null;
  const more = total - reports.length;
  return el(
    "ul",
    { class: "reports" },
    reports.map((report) => reportItem(report, link)),
    more > 0 && el("li", {}, t("review.reports.more", { n: more })),
  );
}

/** @param {Api.ReportDocument} report */
function reportItem({ kind, reason, reference, at }, link) {
  const similarId = similarPhotoId(reason);
  const isFromJob = similarId && reference === `similar:${similarId}`; // a visitor can write the same reason
  return el(
    "li",
    {},
    el(
      "p",
      {},
      el("b", {}, t(`review.reports.${kind}`)),
      ` · ${dayAndTime(at)}`,
      reference && !isFromJob && [" · ", el("bdi", {}, reference)],
    ),
    isFromJob ? similarPhotoNode(similarId, link) : reason && quote(reason),
  );
}

/** Links that filter the view at *route* by one of *causes*; null stands for all. */
export function causeFilter(route, causes, current) {
  const chip = (cause) => {
    const href = cause ? `${route}?cause=${cause}` : route;
    const props = { class: "chip", href, "aria-current": cause === current && "true" };
    return el("a", props, t(`review.causes.${cause ?? "all"}`));
  };
  return el("nav", { class: "row causes", "aria-label": t("review.causes.title") }, causes.map(chip));
}
