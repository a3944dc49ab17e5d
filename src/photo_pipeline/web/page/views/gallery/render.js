// Renders the gallery view, and loads the photos that scroll near the viewport.

import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { day, el, icon, update } from "../../parts/ui.js";
import { now } from "../../service/clock.js";
import { counts } from "../../service/counts.js";
import { hiddenPhotos } from "../../service/deletion.js";
import { cannotRead, may } from "../../service/session.js";
import { BestMatches } from "./best-matches.js";
import { nothingFound, nothingYet, skeleton } from "./empty.js";
import { filterField, toggle } from "./filters.js";
import { Grid } from "./grid.js";
import { foundTitle, layOut, waits } from "./layout.js";
import { idOffers } from "./nothing-found.js";
import { fillRail, fillTakenRail, markDay, timeBefore } from "./rail.js";
import { selectionTools } from "./selection/tools.js";
import { dayOfPhoto } from "./terms.js";

const AT_TOP = 400; // pixels: further down, new photos do not move the view
const PREFETCH = 10; // viewport heights
const RETRY_MS = 5000; // after an error
const SETTLE_MS = 500; // batches many changes

export class GalleryRenderer {
  gallery = el("div", { class: "gallery" });
  #summary = el("div", { class: "summary" });
  #rail = el("nav", { class: "rail", "aria-label": t("gallery.days"), hidden: true });
  #news = el("button", { type: "button", class: "news main", hidden: true, onclick: () => this.#showNews() });
  #state;
  #grid;
  #matches;
  #width = 0;
  #unfoldTimer = 0;

  /** @param {import("./state.js").GalleryState} state */
  constructor(state) {
    this.#state = state;
    const unfold = () => {
      state.unfolded = true;
      this.#lay();
    };
    this.#grid = new Grid(this.gallery, () => state.selection, unfold);
    this.#matches = new BestMatches(state.list, () => this.node.isConnected && this.#lay());
    this.tools = selectionTools(this.gallery, state.list, state.selection, this.#grid);
    this.node = el(
      "div",
      { class: "photos" },
      el("h1", { class: "unseen" }, t("gallery.name")),
      el("div", { class: "filters" }, filterField(state.filters), this.#summary),
      this.gallery,
      this.#matches.node,
      this.#rail,
      this.#news,
      this.tools.node,
    );
  }

  /** Render for the first time. The node must be in the document, because it is measured. */
  shown() {
    const { filters, start, list, byDay } = this.#state;
    this.#width = this.gallery.clientWidth;
    this.#lay();
    this.#layWhenCounted(); // the first page may have been read before this view existed
    if (!filters.length) fillRail(this.#rail, (at, cursor) => this.#reach(at, cursor)).then(() => this.#markDay());
    if (list.byTaken && byDay) fillTakenRail(this.#rail).then(() => this.#markDay());
    if (start && !list.byTaken) this.#reach(timeBefore(start.value), start.value);
  }

  resized() {
    if (this.gallery.clientWidth === this.#width) return;
    this.#width = this.gallery.clientWidth;
    this.#lay();
  }

  scrolled() {
    if (!this.#news.hidden && window.scrollY < 40) return this.#lay();
    this.#prefetch(); // before any DOM change: measuring afterwards would force another layout
    this.#markDay();
    this.#grid.draw();
  }

  /** @param {Set<Photo>} changed */
  photosChanged(changed) {
    this.tools.forget([...changed].filter((photo) => photo.status === "deleted" || this.#state.list.isExcluded(photo)));
    this.#matches.draw(changed);
    this.#arrange();
    for (const photo of changed) this.#grid.redraw(photo);
    this.#unfold(changed);
  }

  /** Render the counts beside the search field. */
  summarize() {
    const { filters } = this.#state;
    const { queued, processing, done, failed } = counts().photos ?? { queued: 0, processing: 0, done: 0, failed: 0 };
    const total = queued + processing + done + failed - hiddenPhotos();
    update(
      this.#summary,
      toggle(t("search.work"), queued + processing, "work", filters),
      toggle(t("search.failed"), failed, "failed", filters),
      total > 0 && !filters.length && el("span", { class: "total" }, t("common.photos", { n: total })),
    );
  }

  /** Lay out all photos, and keep the visible ones where they are. */
  #lay() {
    const state = this.#state;
    const anchor = window.scrollY > AT_TOP ? this.#grid.anchor() : null;
    this.#news.hidden = true;
    state.laid = state.list.photos;
    const { laid, unfolded } = state;
    this.node.classList.toggle("long", state.isLong);
    const found = !state.byDay && foundTitle(laid, state.list);
    const width = this.gallery.clientWidth || this.node.clientWidth;
    if (laid.length) this.gallery.querySelector(":scope > .empty, :scope > .skeleton")?.remove();
    this.#grid.lay(layOut(laid, { found, width, now: now(), unfolded, byTaken: state.list.byTaken }), anchor);
    this.#matches.draw();
    if (!laid.length) this.gallery.replaceChildren(this.#emptyState());
    this.#prefetch();
    this.summarize();
    this.tools.draw();
  }

  #emptyState() {
    const { list, filters } = this.#state;
    if (!this.#matches.node.hidden)
      return el("p", { class: "empty inexact", role: "status" }, t("search.noExact"), idOffers(filters));
    if (this.#matches.pending) return skeleton();
    if (cannotRead() && may("upload")) return nothingYet();
    if (list.error) return problemNode("photos", list.error, () => this.#load());
    if (!list.complete) return skeleton();
    return filters.length ? nothingFound(filters) : nothingYet();
  }

  /** Load the first gap that is near the viewport. */
  #prefetch() {
    const { list, laid } = this.#state;
    if (list.error) return;
    const { innerHeight, scrollY } = window;
    for (const gap of list.gaps) {
      const below = gap.below && laid.find((photo) => photo.order < gap.below);
      const top = (below && this.#grid.topOf(below)) ?? this.#grid.offset + this.#grid.height;
      if (Math.abs(top - scrollY) < PREFETCH * innerHeight)
        return this.#load(gap, below && top < scrollY + innerHeight / 2);
    }
  }

  #load(gap, upwards) {
    const { list } = this.#state;
    this.#state.load(gap, upwards, () => {
      if (!this.node.isConnected) return;
      this.#lay();
      if (list.error && this.#state.laid.length) setTimeout(() => this.node.isConnected && this.#load(), RETRY_MS);
      this.#layWhenCounted();
    });
  }

  #layWhenCounted() {
    const { counted, total } = this.#state.list;
    if (counted && !total) counted.then(() => this.node.isConnected && this.#lay());
  }

  /** Scroll to a day; newer photos stay above it. */
  async #reach(at, cursor) {
    await this.#state.list.reach(cursor);
    if (!this.node.isConnected) return;
    this.#lay();
    const { sections, offset } = this.#grid;
    const { name } = day(at, now());
    const section = sections.find((one) => one.name === name);
    const first = section?.photos[0] ?? this.#state.laid.find((photo) => photo.order < cursor);
    if (first) window.scrollTo(0, offset + (section ?? sections.at(-1)).top - 40);
  }

  #markDay() {
    const anchor = !this.#rail.hidden && this.#grid.anchor();
    if (anchor) markDay(this.#rail, dayOfPhoto(anchor.photo, this.#state.list.byTaken));
  }

  /** Lay out new photos at once, or announce them until the user scrolls to the top. */
  #arrange() {
    const { list, laid } = this.#state;
    if (list.photos === laid) return;
    const n = this.#state.addedOnTop;
    if (window.scrollY < AT_TOP || !n) return this.#lay();
    this.#news.hidden = false;
    this.#news.replaceChildren(icon("upload"), el("span", {}, t("gallery.news", { n })));
  }

  #showNews() {
    window.scrollTo(0, 0);
    this.#lay();
  }

  /** Give folded photos their tiles once they have something to show. */
  #unfold(changed) {
    const { list, laid } = this.#state;
    const ready = (photo) =>
      list.has(photo) && this.#grid.topOf(photo) === undefined && !waits(photo) && laid.includes(photo);
    if (this.#unfoldTimer || ![...changed].some(ready)) return;
    this.#unfoldTimer = setTimeout(() => {
      this.#unfoldTimer = 0;
      if (this.node.isConnected) this.#lay();
    }, SETTLE_MS);
  }
}
