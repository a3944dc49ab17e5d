// The view of one batch: its progress, missing and unusable files, and the links to its photos.

import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { setTitle } from "../../parts/title.js";
import { button, el, emptyView, focusedIn, go, linkButton, present, renew } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { galleryUrl, listOf } from "../../service/lists.js";
import { listen } from "../../service/photos.js";
import { isFixed, mayEdit } from "../../service/session.js";
import { openLinks } from "../../sharing/links.js";
import { batchOf, onBatch } from "../../uploads/batches.js";
import { choose } from "../../uploads/choose.js";
import { namesNode, timeLeft, title } from "../../uploads/messages.js";
import { leaveOut } from "../../uploads/missing.js";
import { creditChosen } from "../gallery/selection/credit.js";
import { photoGrid } from "./grid.js";
import { publishNode } from "./publish.js";
import { refusedFilesNode } from "./refused-files.js";

/** @returns {View} */
export function uploadView(id) {
  const batch = batchOf(id);
  const heading = el("h1", { tabindex: "-1" });
  const slot = () => el("section", {});
  const [head, need, publish, bad] = [slot(), slot(), slot(), slot()];
  const grid = photoGrid();
  const body = el("div", {}, heading, head, need, publish, bad, grid.node);
  const node = el(
    "article",
    { class: "upload" },
    el(
      "p",
      { class: "leads" },
      linkButton(t("frame.photos"), "#/photos", { class: "button quiet" }, "left"),
      linkButton(t("uploads.all"), "#/uploads", { class: "button quiet" }),
    ),
    body,
  );
  // So that one photo leads to the next, and back here.
  const list = listOf([{ kind: "batch", value: id }], `#/uploads/${encodeURIComponent(id)}`);
  let drawn = "";
  let by = []; // who has sent it

  /** Fill a section; if its focused button disappears, the heading gets the focus. */
  function fill(part, ...children) {
    const focused = part.contains(document.activeElement);
    renew(part, ...children);
    part.hidden = !part.childNodes.length;
    if (focused && !part.contains(document.activeElement)) heading.focus({ preventScroll: true });
  }

  function draw() {
    const state = batch.state;
    if (!state.total) {
      if (batch.error) return node.replaceChildren(problemNode("photos", batch.error, read));
      if (!batch.complete) return;
      return node.replaceChildren(
        emptyView("photos", t("uploads.unknown"), t("uploads.unknownHelp"), linkButton(t("uploads.all"), "#/uploads")),
      );
    }
    if (!body.isConnected) node.append(body);
    const first = state.all.reduce((at, photo) => Math.min(at, Date.parse(photo.created_at)), Infinity);
    const { length: n } = batch.missing;
    const numbers = [state.total, state.over, state.ready, state.held, state.work, state.sending, state.failed].map(
      (one) => one.length ?? one,
    );
    const unkept = state.sending.filter((photo) => photo.unkept).length;
    const cut = state.sending.some((photo) => photo.cut);
    const left = cut || state.over === state.total ? "" : timeLeft(state.left);
    const key = JSON.stringify([numbers, n, unkept, cut, left, by]);
    if (key === drawn) return; // upload progress changes nothing here
    drawn = key;
    const name = title(state.total, batch.at ?? first);
    if (heading.textContent !== name) {
      heading.textContent = name;
      setTitle(name);
    }
    const before = need.hidden || !need.childNodes.length;
    fill(head, progressNodes(batch, state, { by, unkept, cut, left }));
    fill(need, n > 0 && missingNodes(batch));
    fill(publish, state.ready.length > 0 && publishNode(batch, redraw));
    fill(bad, state.bad > 0 && refusedFilesNode(batch));
    grid.show(state.all);
    list.add(state.all);
    if (before && n) focusOn(need.querySelector(".main"));
  }

  function redraw() {
    drawn = "";
    draw();
  }

  async function read() {
    const [found] = await Promise.all([
      fetchJson(`/batches?${new URLSearchParams({ id })}`).catch(() => ({ items: [] })), // an earlier release
      batch.read(),
    ]);
    by = found.items[0]?.by ?? [];
    draw();
  }

  const unlisten = [
    onBatch(draw),
    listen((changed) => {
      const own = [...changed].filter((photo) => batch.photos.has(photo));
      if (!own.length) return;
      draw();
      grid.redraw(own);
    }),
  ];
  return {
    title: title(batch.state.total, batch.at),
    node,
    shown() {
      draw();
      read();
    },
    left() {
      unlisten.forEach((stop) => stop());
      grid.left();
    },
    keys: {
      Escape: () => {
        go("#/photos");
        return true;
      },
      l: () => {
        const { ready } = batch.state;
        if (ready.length) openLinks(ready);
        return true;
      },
    },
  };
}

/** Focus a button, unless the user has focused something else. */
function focusOn(node) {
  const focused = focusedIn(document);
  if ([document.body, document.getElementById("content")].includes(focused)) node.focus({ preventScroll: true });
}

/** The progress of a batch. */
function progressNodes(batch, { total, over, ready, held, sending, untracked, work, bad }, { by, unkept, cut, left }) {
  const states = [
    ready.length > 0 && t("uploads.ready", { n: ready.length }),
    held.length > 0 && t("uploads.held", { n: held.length }),
    untracked > 0 && t("uploads.photosUploaded", { n: untracked }),
    work > 0 && t("uploads.inWork", { n: work }),
    sending.length > 0 && t(cut ? "uploads.cutOff" : "uploads.sending", { n: sending.length }),
    batch.missing.length > 0 && t("uploads.missing", { n: batch.missing.length }),
    bad > 0 && t("uploads.bad", { n: bad }),
    left,
  ];
  return present([
    el("p", { class: "states" }, states.filter(Boolean).join(" · ")),
    el("progress", { max: total, value: over, "aria-label": t("uploads.progress") }),
    by.length > 0 && el("p", { class: "soft" }, t("uploads.sentBy", { names: by.join(", ") })),
    untracked > 0 && el("p", { class: "soft" }, t("frame.problems.needsRead")),
    !batch.here && el("p", { class: "soft" }, t("uploads.onlyThere")),
    unkept > 0 && el("p", {}, t("uploads.keepOpen", { n: unkept })),
    ready.length + held.length > 0 && actionsNode(batch, [...ready, ...held]),
  ]);
}

/** The actions for the *finished* photos. The gallery has all others, unless a token gives the photos another batch. */
function actionsNode({ id }, finished) {
  const { length: n } = finished;
  const credit = { "data-press": "credit", onclick: () => creditChosen(finished, n) };
  const gallery = galleryUrl([{ kind: "batch", value: id }]);
  return el(
    "p",
    { class: "row next" },
    mayEdit() && button(t("gallery.credit.title", { n }), credit),
    !isFixed("batch") && linkButton(t("uploads.inGallery"), gallery, { "data-press": "gallery" }),
  );
}

function missingNodes(batch) {
  const { length: n } = batch.missing;
  const total = Math.max(batch.chosen, n);
  return [
    el("h2", {}, t("uploads.lostTitle", { n })),
    el("p", { class: "names" }, namesNode(batch.missing.map(({ name }) => name))),
    total > n && el("p", { class: "soft" }, t("uploads.chooseAll", { n, total })),
    el(
      "p",
      { class: "row" },
      button(t("uploads.chooseFiles"), { kind: "main big", "data-press": "choose", onclick: () => choose() }, "upload"),
      button(t("uploads.leaveOut"), { kind: "plain", onclick: () => leaveOut(batch) }),
    ),
  ];
}
