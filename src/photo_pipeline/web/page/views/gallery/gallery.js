// Photos: the gallery by day, live, with filters, where people select photos and act on them.

import { t } from "../../parts/text.js";
import { problemNode } from "../../parts/problem.js";
import { day, el, icon, toast, update } from "../../parts/ui.js";
import { counts, onCounts } from "../../service/counts.js";
import { hiddenPhotos, onDeletion } from "../../service/deletion.js";
import { listOf } from "../../service/lists.js";
import { listen } from "../../service/photos.js";
import { now } from "../../service/stream.js";
import { leap, step } from "./arrows.js";
import { nothingFound, nothingYet, skeleton } from "./empty.js";
import { filterField, toggle } from "./filters.js";
import { Grid } from "./grid.js";
import { foundTitle, layOut, waits } from "./layout.js";
import { printSheet, whenPrinted } from "./print.js";
import { fillRail, LONG, markDay, timeBefore } from "./rail.js";
import { selectionFor } from "./selection.js";
import { selectionTools } from "./selection-tools.js";
import { readFilters } from "./terms.js";

const AT_TOP = 400; // pixels: who is further down is not moved by new photos
const AHEAD = 10; // windows: what is missing is read that early, so that nobody waits for it
const AGAIN_MS = 5000; // after an error
const SETTLE_MS = 500; // for many changes at once

export function galleryView(query) {
  const asked = readFilters(query);
  const start = asked.find(({ kind }) => kind === "cursor"); // a day that the address leads to
  const filters = asked.filter((filter) => filter !== start);
  const byDay = filters.every(({ kind }) => kind === "order");
  const list = listOf(filters);
  const selection = selectionFor(list, (n) => toast(t("gallery.selectionEnded", { n })));
  const gallery = el("div", { class: "gallery" });
  const summary = el("div", { class: "summary" });
  const news = el("button", {
    type: "button",
    class: "news main",
    hidden: true,
    onclick: () => {
      window.scrollTo(0, 0);
      lay();
    },
  });
  const rail = el("nav", { class: "rail", "aria-label": t("gallery.days"), hidden: true });
  let unfolded = false;
  const grid = new Grid(
    gallery,
    () => selection,
    () => {
      unfolded = true;
      lay();
    },
  );
  const tools = selectionTools(gallery, list, selection, grid);
  const node = el(
    "div",
    { class: "photos" },
    el("h1", { class: "unseen" }, t("gallery.name")),
    el("div", { class: "filters" }, filterField(filters), summary),
    gallery,
    rail,
    news,
    tools.node,
  );
  let laid = []; // the photos that have a place; new ones may wait at the top

  /** Give every photo its place, and keep what is being looked at where it is. */
  function lay() {
    const anchor = window.scrollY > AT_TOP ? grid.anchor() : null;
    news.hidden = true;
    laid = list.photos;
    // Room for the days, before they have been read: later the tiles would move.
    node.classList.toggle("long", !filters.length && (laid.length >= LONG || (laid.length > 0 && !list.complete)));
    const found = !byDay && foundTitle(laid, list);
    const width = gallery.clientWidth || node.clientWidth;
    if (laid.length) gallery.querySelector(":scope > .empty, :scope > .skeleton")?.remove();
    grid.lay(layOut(laid, { found, width, now: now(), unfolded }), anchor);
    if (!laid.length) gallery.replaceChildren(nothing());
    read();
    summarize();
    tools.draw();
  }

  const nothing = () => {
    if (list.error) return problemNode("photos", list.error, load);
    if (!list.complete) return skeleton();
    return filters.length ? nothingFound(filters) : nothingYet();
  };

  /** Read what is missing near the window. */
  function read() {
    if (list.error) return;
    const { innerHeight, scrollY } = window;
    for (const gap of list.gaps) {
      const below = gap.below && laid.find((photo) => photo.order < gap.below);
      const top = (below && grid.topOf(below)) ?? grid.offset + grid.height;
      if (Math.abs(top - scrollY) < AHEAD * innerHeight) return load(gap, below && top < scrollY + innerHeight / 2);
    }
  }

  let loading = false;
  async function load(gap, upwards) {
    if (loading) return;
    loading = true;
    list.error = null;
    await (gap ? list.fill(gap, upwards) : list.more());
    loading = false;
    if (!node.isConnected) return;
    lay();
    if (list.error && laid.length) setTimeout(() => node.isConnected && load(), AGAIN_MS);
    layWhenCounted();
  }

  function layWhenCounted() {
    if (list.counted && !list.total) list.counted.then(() => node.isConnected && lay());
  }

  /** Scroll to a day; newer photos stay above it. */
  async function reach(at, cursor) {
    await list.reach(cursor);
    if (!node.isConnected) return;
    lay();
    const name = day(at, now()).name;
    const section = grid.sections.find((one) => one.name === name);
    const first = section?.photos[0] ?? laid.find((photo) => photo.order < cursor);
    if (first) window.scrollTo(0, grid.offset + (section ?? grid.sections.at(-1)).top - 40);
  }

  function summarize() {
    const { queued, processing, done, failed } = counts().photos ?? { queued: 0, processing: 0, done: 0, failed: 0 };
    const total = queued + processing + done + failed - hiddenPhotos();
    update(
      summary,
      toggle(t("search.work"), queued + processing, "work", filters),
      toggle(t("search.failed"), failed, "failed", filters),
      total > 0 && !filters.length && el("span", { class: "total" }, t("common.photos", { n: total })),
    );
  }

  /** New photos get their place at once, or wait at the top until somebody goes there. */
  function arrange() {
    if (list.photos === laid) return;
    const fresh = laid.length ? list.photos.indexOf(laid[0]) : 0;
    if (window.scrollY < AT_TOP || fresh < 1 || list.photos.length !== laid.length + fresh) return lay();
    news.hidden = false;
    news.replaceChildren(icon("upload"), el("span", {}, t("gallery.news", { n: fresh })));
  }

  let due = 0;
  /** Photos that were folded away get their place when there is something to see. */
  function unfold(changed) {
    const ready = (photo) =>
      list.has(photo) && grid.topOf(photo) === undefined && !waits(photo) && laid.includes(photo);
    if (!due && [...changed].some(ready))
      due = setTimeout(() => {
        due = 0;
        if (node.isConnected) lay();
      }, SETTLE_MS);
  }

  const unlisten = listen((changed) => {
    const gone = [...changed].filter(({ status }) => status === "deleted");
    if (gone.length) tools.forget(gone);
    arrange();
    for (const photo of changed) grid.redraw(photo);
    unfold(changed);
  });
  let width = 0;
  const resized = new ResizeObserver(() => {
    if (gallery.clientWidth === width) return;
    width = gallery.clientWidth;
    lay();
  });
  function showDay() {
    const { photo } = (!rail.hidden && grid.anchor()) || {};
    if (photo) markDay(rail, new Date(photo.created_at));
  }
  const scrolled = () => {
    if (!news.hidden && window.scrollY < 40) return lay();
    read(); // before anything changes: to measure afterwards would lay the page out once more
    showDay();
    grid.draw();
  };
  const unlistenCounts = onCounts(summarize);
  const unlistenDeletions = onDeletion((name, photos, reason) => {
    if (name === "failed") tools.keep(photos, () => reason);
    summarize();
  });
  const toPrint = () => (selection.isEmpty ? list.photos : selection.known);
  let unprinted;
  const move = (way, by) => (event) => {
    const from = document.activeElement.closest("li")?.photo;
    const moved = way(gallery, by);
    if (moved && event.shiftKey) tools.extend(from, document.activeElement.closest("li").photo);
    return moved;
  };

  return {
    title: t("gallery.name"),
    node,
    shown() {
      width = gallery.clientWidth;
      lay();
      layWhenCounted(); // the first page may have been read before this view existed
      resized.observe(gallery);
      if (!filters.length) fillRail(rail, reach).then(showDay);
      if (start) reach(timeBefore(start.value), start.value);
      window.addEventListener("scroll", scrolled, { passive: true });
      unprinted = whenPrinted(toPrint);
    },
    left() {
      unlisten();
      unlistenCounts();
      unlistenDeletions();
      resized.disconnect();
      unprinted?.();
      window.removeEventListener("scroll", scrolled);
    },
    keys: {
      ArrowRight: move(step, 1),
      ArrowLeft: move(step, -1),
      ArrowDown: move(leap, 1),
      ArrowUp: move(leap, -1),
      "ctrl p": () => printSheet(toPrint()),
      ...tools.keys,
    },
  };
}
