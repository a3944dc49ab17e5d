// What all review views share: the tabs, and the label of Undo.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { latest } from "./verdicts.js";

const VIEWS = { single: "#/review", several: "#/review/several", decisions: "#/review/decisions" };

/** The tabs of the review views; *here* is the current one. */
export const tabs = (here) =>
  h(
    "nav",
    { class: "ways", "aria-label": t("review.ways.title") },
    Object.entries(VIEWS).map(([name, href]) =>
      h("a", { href, "aria-current": name === here ? "page" : null }, t(`review.ways.${name}`)),
    ),
  );

/** "Undo photo.jpg", or how many photos it is about. */
export function undoText() {
  const items = latest();
  return items.length > 1 ? t("review.undoAll", { n: items.length }) : t("review.undo", { name: items[0].filename });
}
