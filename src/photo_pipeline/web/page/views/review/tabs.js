// What all review views share: the tabs, and the label of Undo.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { latest } from "./verdicts.js";

/** The tabs of the review views; *here* is the current one, and *cause* its filter. */
export function tabs(here, cause = null) {
  // Only this filter carries over: "Several at once" has no appeals, and shows detections by default.
  const query = cause === "report" ? "?cause=report" : "";
  const views = {
    single: `#/review${query}`,
    several: `#/review/several${query}`,
    decisions: "#/review/decisions",
    blocklist: "#/review/blocklist",
  };
  return h(
    "nav",
    { class: "ways", "aria-label": t("review.ways.title") },
    Object.entries(views).map(([name, href]) =>
      h("a", { href, "aria-current": name === here ? "page" : null }, t(`review.ways.${name}`)),
    ),
  );
}

/** "Undo photo.jpg", or how many photos it is about. */
export function undoText() {
  const items = latest();
  return items.length > 1 ? t("review.undoAll", { n: items.length }) : t("review.undo", { name: items[0].filename });
}
