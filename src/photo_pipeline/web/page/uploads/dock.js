// The dock: the progress of the active batches, with a link to the upload view.

import { t } from "../parts/text.js";
import { button, el, icon } from "../parts/ui.js";
import { listen } from "../service/photos.js";
import { cannotRead } from "../service/session.js";
import { active, onBatch } from "./batches.js";
import { timeLeft } from "./messages.js";

let drawn = "";

export function showDock() {
  onBatch(draw);
  listen(() => active.size && draw()); // a token can fix `batch`, so a photo's own value says nothing
}

/** The totals of all active batches. */
function state() {
  // Skip an interrupted batch until its photos are read: the number would jump.
  const shown = [...active].filter(({ complete, error }) => complete || error);
  const sum = { total: 0, over: 0, bad: 0, missing: 0, unkept: 0, left: 0, cut: false, latest: shown.at(-1) };
  for (const batch of shown) {
    const { total, over, bad, left, sending } = batch.state;
    if (over === total && !batch.over && !batch.leaving) batch.end();
    sum.total += total;
    sum.over += over;
    sum.bad += bad;
    sum.left = Math.max(sum.left, left);
    sum.missing += batch.missing.length;
    sum.unkept += sending.filter(({ unkept }) => unkept).length;
    sum.cut ||= sending.some(({ cut }) => cut);
  }
  return sum;
}

function draw() {
  const dock = document.getElementById("dock");
  const { total, over, bad, missing, unkept, left, cut, latest } = state();
  if (!total) return dock.replaceChildren();
  const time = over < total && !cut ? timeLeft(left) : "";
  const key = JSON.stringify([total, over, bad, missing, unkept, time, cut, latest.id, t("uploads.name")]);
  if (key === drawn && dock.firstChild) return; // upload progress changes nothing here
  drawn = key;
  const ended = over === total;
  const ready = over - bad;
  const result = t(cannotRead() ? "uploads.photosUploaded" : "uploads.photosReady", { n: ready });
  const notes = [
    missing > 0 && t("uploads.missing", { n: missing }),
    bad > 0 && t("uploads.bad", { n: bad }),
    cut && t("uploads.waitsForConnection"),
    time,
  ].filter(Boolean);
  const close = () => {
    active.clear();
    draw();
  };
  const focused = dock.contains(document.activeElement) && document.activeElement.className;
  dock.replaceChildren(
    el(
      "section",
      { class: "dock", "aria-label": t("uploads.name") },
      el("progress", { max: total, value: over, "aria-label": t("uploads.progress") }),
      el(
        "div",
        { class: "line" },
        el(
          "a",
          { class: "way", href: `#/uploads/${latest.id}` },
          missing + bad > 0 && icon("alert"),
          el("b", {}, ended ? result : t("uploads.ofAll", { n: ready, total })),
          notes.map((note) => el("span", {}, note)),
        ),
        button(
          null,
          { kind: "quiet square", "aria-label": t(ended ? "common.close" : "uploads.hide"), onclick: close },
          "cross",
        ),
      ),
      unkept > 0 && el("p", { class: "keep" }, t("uploads.keepOpen", { n: unkept })),
      el("p", { class: "unseen", role: "status" }, ended && result),
    ),
  );
  if (focused) /** @type {HTMLElement} */ (dock.querySelector(`[class="${focused}"]`))?.focus();
}
