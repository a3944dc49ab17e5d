// The gallery view: photos by day, live, with filters and a selection.

import { useMount, useRedraw } from "../../parts/hooks.js";
import { useKeys } from "../../parts/keys.js";
import { h, useMemo } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, classes, toast } from "../../parts/ui.js";
import { counts, onCounts } from "../../service/counts.js";
import { hiddenPhotos, onDeletion } from "../../service/deletion.js";
import { cannotRead, may } from "../../service/session.js";
import { bestMatchesSection, useBestMatches } from "./best-matches.js";
import { GalleryController } from "./controller.js";
import { nothingFound, nothingYet, skeleton } from "./empty.js";
import { exclusionNote } from "./exclusions.js";
import { filterField, toggle } from "./filters.js";
import { galleryKeys } from "./keys.js";
import { NoExactResult } from "./nothing-found.js";
import { whenPrinted } from "./print.js";
import { Rail } from "./rail.js";
import { actionRunner } from "./selection/actions.js";
import { selectionBar } from "./selection/bar.js";
import { GalleryState } from "./state.js";
import { usageSection } from "./usage.js";

/** @param {Route} route */
export function GalleryView({ query }) {
  const redraw = useRedraw();
  const state = useMemo(() => new GalleryState(query), []);
  const controller = useMemo(() => new GalleryController(state, redraw), []);
  const { filters, list, selection } = state;
  const matches = useBestMatches(list);
  const run = actionRunner(controller.selecting, controller.grid);

  useTitle(t("gallery.name"));
  useKeys(galleryKeys(state, controller, run));
  useMount(() => controller.start());
  useMount(() => state.endedSelectionSize !== 0 && toast(t("gallery.selectionEnded", { n: state.endedSelectionSize })));
  useMount(() => onCounts(redraw));
  useMount(() => onDeletion(deletionChanged));
  useMount(() => whenPrinted(() => state.printable));

  function deletionChanged(name, photos, reason) {
    if (name === "failed") controller.selecting.keep(photos, () => reason);
    redraw();
  }

  function emptyState() {
    if (matches.isShown) return h(NoExactResult, { filters });
    if (matches.isPending) return skeleton();
    if (cannotRead() && may("upload")) return nothingYet();
    if (list.error) return problemNode("photos", list.error, () => controller.load());
    if (!list.complete) return skeleton();
    return nothingFound(filters);
  }

  const showNews = () => controller.showNews();
  return h(
    "div",
    { ref: controller.root, class: "photos" },
    h("h1", { class: "unseen" }, t("gallery.name")),
    h("div", { class: "filters" }, filterField(filters), summary(filters)),
    exclusionNote(filters),
    usageSection(filters),
    h(
      "div",
      { ref: controller.gallery, class: classes("gallery", !selection.isEmpty && "selecting") },
      !state.laid.length && emptyState(),
    ),
    bestMatchesSection(matches),
    h(Rail, { state, reach: (at, cursor) => controller.reach(at, cursor) }),
    state.heldBack > 0 &&
      button(t("gallery.news", { n: state.heldBack }), { kind: "news main", onClick: showNews }, "upload"),
    selectionBar(controller.selecting, run),
  );
}

/** The counts beside the search field. */
function summary(filters) {
  const { queued = 0, processing = 0, done = 0, failed = 0 } = counts().photos ?? {};
  const total = queued + processing + done + failed - hiddenPhotos();
  return h(
    "div",
    { class: "summary" },
    toggle(t("search.work"), queued + processing, "work", filters),
    toggle(t("search.failed"), failed, "failed", filters),
    total > 0 && !filters.length && h("span", { class: "total" }, t("common.photos", { n: total })),
  );
}
