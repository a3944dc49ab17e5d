// The empty states of the gallery.

import { t } from "../../parts/text.js";
import { button, el } from "../../parts/ui.js";
import { cannotRead } from "../../service/session.js";
import { choose } from "../../uploads/choose.js";
import { noResult } from "./nothing-found.js";

/** A phone has nothing to drop, and no folders. */
const onPhone = () => matchMedia("(max-width: 53.75em), (hover: none)").matches;

export function nothingYet() {
  const phone = onPhone();
  return el(
    "div",
    { class: "empty first" },
    el("div", { class: "frames", "aria-hidden": "true" }, el("i"), el("i"), el("i")),
    el("h2", {}, t(phone ? "uploads.firstTitlePhone" : "uploads.firstTitle")),
    el("p", {}, t(phone ? "uploads.firstHelpPhone" : "uploads.firstHelp")),
    cannotRead() && el("p", {}, t("frame.problems.needsRead")),
    el(
      "p",
      { class: "row" },
      button(t("uploads.choosePhotos"), { kind: "main", onclick: () => choose() }, "upload"),
      !phone && button(t("uploads.chooseFolder"), { onclick: () => choose(true) }, "folder"),
    ),
    !phone &&
      el(
        "details",
        {},
        el("summary", {}, t("uploads.terminal")),
        el("code", {}, `curl -F file=@photo.jpg ${new URL("upload/", location.href).href}`),
      ),
  );
}

export const nothingFound = (filters) =>
  filters.every(({ kind }) => kind === "order") ? nothingYet() : noResult(filters);

const SHAPES = [1.5, 0.7, 1.3, 1.8, 1, 1.5, 1.3, 0.7, 1.5, 1.8, 1, 1.3];
export const skeleton = () =>
  el(
    "div",
    { class: "skeleton", role: "status", "aria-label": t("sharing.reading") },
    SHAPES.map((ratio) => {
      const node = el("i");
      node.style.setProperty("--ratio", String(ratio));
      return node;
    }),
  );
