// The dock: the progress of the active batches, with a link to the upload view.

import { useMount, useRedraw } from "../parts/hooks.js";
import { h, render } from "../parts/preact.js";
import { t } from "../parts/text.js";
import { button, icon } from "../parts/ui.js";
import { listen } from "../service/photos.js";
import { cannotRead } from "../service/session.js";
import { active, onBatch } from "./batches.js";
import { heldCounts, problemCounts, timeLeft } from "./messages.js";

export const showDock = () => render(h(Dock, {}), document.getElementById("dock"));

/** The totals of all active batches. */
function state() {
  // Skip an interrupted batch until its photos are read: the number would jump.
  const shown = [...active].filter(({ complete, error }) => complete || error);
  const sum = {
    total: 0,
    over: 0,
    bad: 0,
    held: [],
    refused: 0,
    skipped: 0,
    missing: 0,
    unkept: 0,
    left: 0,
    cut: false,
    latest: shown.at(-1),
  };
  for (const batch of shown) {
    const { total, over, bad, held, left, sending } = batch.state;
    if (over === total && !batch.over && !batch.leaving) batch.end();
    sum.total += total;
    sum.over += over;
    sum.bad += bad;
    sum.held.push(...held);
    sum.refused += batch.refused.length;
    sum.skipped += batch.skipped.length;
    sum.left = Math.max(sum.left, left);
    sum.missing += batch.missing.length;
    sum.unkept += sending.filter(({ unkept }) => unkept).length;
    sum.cut ||= sending.some(({ cut }) => cut);
  }
  return sum;
}

function Dock() {
  const redraw = useRedraw();
  useMount(() => onBatch(redraw));
  useMount(() => listen(() => active.size && redraw())); // a token can fix `batch`, so a photo's own value says nothing
  const { total, over, bad, held, refused, skipped, missing, unkept, left, cut, latest } = state();
  if (!total) return null;
  const time = over < total && !cut ? timeLeft(left) : "";
  const ended = over === total;
  const processed = over - bad;
  const result = t(cannotRead() ? "uploads.photosUploaded" : "uploads.photosReady", { n: processed - held.length });
  const notes = [
    ...heldCounts(held),
    missing > 0 && t("uploads.missing", { n: missing }),
    ...problemCounts(bad - refused, refused),
    skipped > 0 && t("uploads.skipped", { n: skipped }),
    cut && t("uploads.waitsForConnection"),
    time,
  ].filter(Boolean);
  const close = () => {
    active.clear();
    redraw();
  };
  return h(
    "section",
    { class: "dock", "aria-label": t("uploads.name") },
    h("progress", { max: total, value: over, "aria-label": t("uploads.progress") }),
    h(
      "div",
      { class: "line" },
      h(
        "a",
        { class: "way", href: `#/uploads/${latest.id}` },
        missing + bad > 0 && icon("alert"),
        h("b", {}, ended ? result : t("uploads.ofAll", { n: processed, total })),
        notes.map((note) => h("span", {}, note)),
      ),
      button(
        null,
        { kind: "quiet square", "aria-label": t(ended ? "common.close" : "uploads.hide"), onClick: close },
        "cross",
      ),
    ),
    unkept > 0 && h("p", { class: "keep" }, t("uploads.keepOpen", { n: unkept })),
    h("p", { class: "unseen", role: "status" }, ended && [result, ...notes].join(", ")),
  );
}
