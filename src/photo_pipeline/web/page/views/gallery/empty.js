// The empty states of the gallery.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button } from "../../parts/ui.js";
import { cannotRead, may } from "../../service/session.js";
import { choose } from "../../uploads/choose.js";
import { NoResult } from "./nothing-found.js";

/** A phone has nothing to drop, and no folders. */
const onPhone = () => matchMedia("(max-width: 53.75em), (hover: none)").matches;

export function nothingYet() {
  if (!may("upload")) return h("div", { class: "empty" }, h("h2", {}, t("gallery.none")));
  const phone = onPhone();
  return h(
    "div",
    { class: "empty first" },
    h("div", { class: "frames", "aria-hidden": "true" }, h("i", {}), h("i", {}), h("i", {})),
    h("h2", {}, t(phone ? "uploads.firstTitlePhone" : "uploads.firstTitle")),
    h("p", {}, t(phone ? "uploads.firstHelpPhone" : "uploads.firstHelp")),
    cannotRead() && h("p", {}, t("frame.problems.needsRead")),
    h(
      "p",
      { class: "row" },
      button(t("uploads.choosePhotos"), { kind: "main", onClick: () => choose() }, "upload"),
      !phone && button(t("uploads.chooseFolder"), { onClick: () => choose(true) }, "folder"),
    ),
    !phone &&
      h(
        "details",
        {},
        h("summary", {}, t("uploads.terminal")),
        h("code", {}, `curl -F file=@photo.jpg ${new URL("upload/", location.href).href}`),
      ),
  );
}

export function nothingFound(filters) {
  if (filters.some(({ kind }) => kind !== "order")) return h(NoResult, { filters });
  const isFeed = filters.some(({ value }) => value === "published");
  return isFeed ? h("div", { class: "empty" }, h("h2", {}, t("gallery.nonePublished"))) : nothingYet();
}

const SHAPES = [1.5, 0.7, 1.3, 1.8, 1, 1.5, 1.3, 0.7, 1.5, 1.8, 1, 1.3];
export const skeleton = () =>
  h(
    "div",
    { key: "skeleton", class: "skeleton", role: "status", "aria-label": t("sharing.reading") },
    SHAPES.map((ratio) => h("i", { style: { "--ratio": ratio } })),
  );
