// Reports and appeals, and the filter by the cause of a review. Their texts are a stranger's, so they are never links.

import { t } from "../../parts/text.js";
import { dayAndTime, el } from "../../parts/ui.js";

export const CAUSES = ["detection", "report", "appeal"];

/** A text that a person has written, with its line breaks. */
export const quote = (text) => el("p", { class: "quote", dir: "auto" }, text);

/** What a moderator has written for the owner. */
export const statementNode = (text) => text && [el("p", { class: "soft" }, t("review.statement")), quote(text)];

/**
 * The open reports of a photo, and how many more were only counted.
 * @param {Pick<Api.ReviewItem, "reports" | "report_count">} photo
 */
export function reportList({ reports = [], report_count: total }) {
  if (!reports.length) return null;
  const more = total - reports.length;
  return el(
    "ul",
    { class: "reports" },
    reports.map(reportItem),
    more > 0 && el("li", {}, t("review.reports.more", { n: more })),
  );
}

/** @param {Api.ReportDocument} report */
function reportItem({ kind, reason, reference, at }) {
  return el(
    "li",
    {},
    el(
      "p",
      {},
      el("b", {}, t(`review.reports.${kind}`)),
      ` · ${dayAndTime(at)}`,
      reference && [" · ", el("bdi", {}, reference)],
    ),
    reason && quote(reason),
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
