// The view of one batch: its progress, missing and unusable files, and the links to its photos.

import { useFocusFallback, useMount, useRedraw } from "../../parts/hooks.js";
import { useKeys } from "../../parts/keys.js";
import { h, useLayoutEffect, useMemo, useRef, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, emptyView, go, linkButton } from "../../parts/ui.js";
import { maySetPrivate, openVisibilityDialog } from "../../parts/visibility.js";
import { fetchJson } from "../../service/api.js";
import { galleryUrl, listOf } from "../../service/lists.js";
import { listen } from "../../service/photos.js";
import { isFixed, mayEdit } from "../../service/session.js";
import { openLinks } from "../../sharing/links.js";
import { batchOf, onBatch } from "../../uploads/batches.js";
import { choose } from "../../uploads/choose.js";
import { heldCounts, namesNode, problemCounts, timeLeft, title } from "../../uploads/messages.js";
import { leaveOut } from "../../uploads/missing.js";
import { creditChosen } from "../gallery/selection/credit.js";
import { Squares } from "./grid.js";
import { Publish } from "./publish.js";
import { refusedFilesNode, skippedFilesNode } from "./refused-files.js";

export function UploadView({ id }) {
  const batch = batchOf(id);
  const { state } = batch;
  const redraw = useRedraw();
  const root = useRef(null);
  const [by, setBy] = useState([]); // who has sent it
  const all = useSameList(state.all);
  const ready = useSameList(state.ready);
  // So that one photo leads to the next, and back here.
  const list = useMemo(() => listOf([{ kind: "batch", value: id }], `#/uploads/${encodeURIComponent(id)}`), []);
  const failed = useSameList(state.failed);
  const refusedFiles = useMemo(() => refusedFilesNode(batch), [failed, batch.refused.length]);
  const name = title(state.total - batch.refused.length, batch.at ?? firstUpload(all));

  useTitle(name);
  useKeys({
    Escape: () => {
      go("#/photos");
      return true;
    },
    l: () => {
      if (ready.length) openLinks(ready);
      return true;
    },
  });
  useFocusFallback(root, () => root.current.querySelector("h1")?.focus({ preventScroll: true }));
  useMount(() => onBatch(redraw));
  useMount(() => listen((changed) => [...changed].some((photo) => batch.photos.has(photo)) && redraw()));
  useMount(read);
  useLayoutEffect(() => {
    list.add(all);
  }, [all]);

  async function read() {
    const [found] = await Promise.all([
      // A key that only uploads may not list batches.
      fetchJson(`/batches?${new URLSearchParams({ id })}`).catch(() => ({ items: [] })),
      batch.read(),
    ]);
    setBy(found.items[0]?.by ?? []);
  }

  const article = (...children) => h("article", { ref: root, class: "upload" }, ...children);
  if (!state.total && batch.error) return article(problemNode("photos", batch.error, read));
  if (!state.total && batch.complete) {
    const link = linkButton(t("uploads.all"), "#/uploads");
    return article(emptyView("photos", t("uploads.unknown"), t("uploads.unknownHelp"), link));
  }
  return article(
    h(
      "p",
      { class: "leads" },
      linkButton(t("frame.photos"), "#/photos", { class: "button quiet" }, "left"),
      linkButton(t("uploads.all"), "#/uploads", { class: "button quiet" }),
    ),
    state.total > 0 &&
      h(
        "div",
        {},
        h("h1", { tabindex: -1 }, name),
        h("section", {}, progressNodes(batch, state, by)),
        batch.missing.length > 0 && h("section", { class: "missing-files" }, h(MissingFiles, { batch })),
        ready.length > 0 && h("section", { class: "publish" }, h(Publish, { batch, ready })),
        state.bad > 0 && h("section", { class: "refused-files" }, refusedFiles),
        batch.skipped.length > 0 && h("section", { class: "refused-files" }, skippedFilesNode(batch)),
        h(Squares, { photos: all }),
      ),
  );
}

/** Return the same array as long as it has the same *photos*, so that upload progress does not sort thousands again. */
function useSameList(photos) {
  const kept = useRef(photos);
  const isSame = photos.length === kept.current.length && photos.every((photo, n) => photo === kept.current[n]);
  if (!isSame) kept.current = photos;
  return kept.current;
}

const firstUpload = (photos) =>
  photos.length ? Math.min(...photos.map((photo) => Date.parse(photo.created_at))) : null;

/** Focus a button, unless the user has focused something else. */
function focusOn(node) {
  if (document.activeElement.matches("body, #content")) node.focus({ preventScroll: true });
}

/** The progress of a batch. */
function progressNodes(batch, { total, over, ready, held, sending, untracked, work, failed, left }, by) {
  const unkept = sending.filter((photo) => photo.unkept).length;
  const cut = sending.some((photo) => photo.cut);
  const states = [
    ready.length > 0 && t("uploads.ready", { n: ready.length }),
    ...heldCounts(held),
    untracked > 0 && t("uploads.photosUploaded", { n: untracked }),
    work > 0 && t("uploads.inWork", { n: work }),
    sending.length > 0 && t(cut ? "uploads.cutOff" : "uploads.sending", { n: sending.length }),
    batch.missing.length > 0 && t("uploads.missing", { n: batch.missing.length }),
    ...problemCounts(failed.length, batch.refused.length),
    !cut && over < total && timeLeft(left),
  ];
  return [
    h("p", { class: "states" }, states.filter(Boolean).join(" · ")),
    h("progress", { max: total, value: over, "aria-label": t("uploads.progress") }),
    by.length > 0 && h("p", { class: "soft" }, t("uploads.sentBy", { names: by.join(", ") })),
    untracked > 0 && h("p", { class: "soft" }, t("frame.problems.needsRead")),
    !batch.here && h("p", { class: "soft" }, t("uploads.onlyThere")),
    unkept > 0 && h("p", {}, t("uploads.keepOpen", { n: unkept })),
    ready.length + held.length > 0 && actionsNode(batch, [...ready, ...held]),
  ];
}

/** The actions for the *finished* photos. The gallery has all others, unless a token gives the photos another batch. */
function actionsNode({ id }, finished) {
  const { length: n } = finished;
  const credit = { onClick: () => creditChosen(finished, n) };
  const gallery = galleryUrl([{ kind: "batch", value: id }]);
  return h(
    "p",
    { class: "row next" },
    mayEdit() && button(t("gallery.credit.title", { n }), credit),
    maySetPrivate() && button(t("gallery.actions.visibility"), { onClick: () => openVisibilityDialog(finished, n) }),
    !isFixed("batch") && linkButton(t("uploads.inGallery"), gallery),
  );
}

function MissingFiles({ batch }) {
  const ref = useRef(null);
  useMount(() => focusOn(ref.current));
  const { length: n } = batch.missing;
  const total = Math.max(batch.chosen, n);
  return [
    h("h2", {}, t("uploads.lostTitle", { n })),
    h("p", { class: "names" }, namesNode(batch.missing.map(({ name }) => name))),
    total > n && h("p", { class: "soft" }, t("uploads.chooseAll", { n, total })),
    h(
      "p",
      { class: "row" },
      button(t("uploads.chooseFiles"), { ref, kind: "main big", onClick: () => choose() }, "upload"),
      button(t("uploads.leaveOut"), { kind: "plain", onClick: () => leaveOut(batch) }),
    ),
  ];
}
