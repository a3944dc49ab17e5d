// Lays out the gallery's grid, and loads the photos that scroll near the viewport.

import { createRef } from "../../parts/preact.js";
import { day } from "../../parts/ui.js";
import { now } from "../../service/clock.js";
import { listen } from "../../service/photos.js";
import { Grid } from "./grid.js";
import { foundTitle, layOut, needsLayout } from "./layout.js";
import { positionOf } from "./positions.js";
import { timeBefore } from "./rail.js";
import { SelectionController } from "./selection/controller.js";
import { listenForSelection } from "./selection/gestures.js";
import { dayOfPhoto } from "./terms.js";

const AT_TOP = 400; // pixels: further down, new photos do not move the view
const PREFETCH = 10; // viewport heights
const RETRY_MS = 5000; // after an error
const SETTLE_MS = 500; // batches many changes

/** Whether the page is at the top for the search field. Back returns to where the user was before. */
const isSearching = () => document.activeElement.id === "search" && window.scrollY < AT_TOP;

export class GalleryController {
  root = createRef(); // the element of the view
  gallery = createRef(); // the element of the grid
  #state;
  #changed;
  #width = 0;
  #reshapeTimer = 0;
  /** @type {import("./positions.js").Position} */
  #position = null; // where Back returns to

  /**
   * @param {import("./state.js").GalleryState} state
   * @param {() => void} changed Renders everything around the grid.
   */
  constructor(state, changed) {
    const unfold = () => {
      state.unfolded = true;
      this.#lay();
    };
    this.#state = state;
    this.#changed = changed;
    this.grid = new Grid(this.gallery, state.selection, unfold);
    this.selecting = new SelectionController(state.list, state.selection, () => this.#showSelection());
  }

  /** Begin once the view is in the document, where it can be measured. Return a function that stops. */
  start() {
    const { start, list, selection } = this.#state;
    const gallery = this.gallery.current;
    selection.changed = () => this.#showSelection();
    listenForSelection(gallery, this.selecting);
    this.#width = gallery.clientWidth;
    this.#lay();
    list.counted = () => this.#isShown && !this.#state.heldBack && this.#lay();
    const { position, save } = positionOf(list.url);
    if (position) this.#restore(position);
    else if (start && list.byUpload) this.reach(timeBefore(start.value), start.value);

    const resized = new ResizeObserver(() => this.#resized());
    const scrolled = () => this.#scrolled();
    const unlisten = listen((changed) => this.#photosChanged(changed));
    resized.observe(gallery);
    window.addEventListener("scroll", scrolled, { passive: true });
    return () => {
      if (!isSearching()) this.#notePosition();
      save(this.#position);
      unlisten();
      resized.disconnect();
      window.removeEventListener("scroll", scrolled);
    };
  }

  get #isShown() {
    return Boolean(this.root.current);
  }

  #notePosition() {
    if (!this.#state.laid.length && !this.#state.list.complete) return; // there is nothing to scroll yet
    const { scrollY } = window;
    const isInGrid = scrollY > AT_TOP && scrollY < this.grid.offset + this.grid.height;
    const anchor = isInGrid ? this.grid.anchor() : null;
    this.#position = { scrollY, anchor: anchor?.photo.id ? anchor : null };
  }

  /** @param {import("./positions.js").Position} position */
  async #restore(position) {
    const { list } = this.#state;
    const { anchor, scrollY } = position;
    this.#position = position;
    if (anchor ? !list.has(anchor.photo) : !list.photos.length) {
      await (anchor ? list.readUpTo(anchor.photo) : list.more());
      if (!this.#isShown || window.scrollY > 0) return; // the user has moved on
      this.#lay();
    }
    const top = anchor ? this.grid.topOf(anchor.photo) : undefined;
    window.scrollTo(0, top === undefined ? scrollY : top - anchor.top);
  }

  #resized() {
    const { clientWidth } = this.gallery.current;
    if (clientWidth === this.#width) return;
    this.#width = clientWidth;
    this.#lay();
  }

  #scrolled() {
    if (!isSearching()) this.#notePosition();
    if (this.#state.heldBack && window.scrollY < 40) return this.#lay();
    this.#prefetch(); // before any DOM change: measuring afterwards would force another layout
    this.#markDay();
    this.grid.draw();
  }

  /** @param {Set<Photo>} changed */
  #photosChanged(changed) {
    this.#arrange();
    for (const photo of changed) this.grid.redraw(photo);
    this.#reshape(changed);
    this.#changed();
  }

  #showSelection() {
    this.grid.mark();
    this.#changed();
  }

  /** Lay out all photos, and keep the visible ones where they are. */
  #lay() {
    const state = this.#state;
    const anchor = window.scrollY > AT_TOP ? this.grid.anchor() : null;
    state.heldBack = 0;
    state.laid = state.list.photos;
    const { laid, unfolded } = state;
    this.root.current.classList.toggle("long", state.isLong); // at once, because it changes the width
    const found = !state.byDay && foundTitle(laid, state.list);
    const width = this.gallery.current.clientWidth || this.root.current.clientWidth;
    this.grid.lay(layOut(laid, { found, width, now: now(), unfolded, dateField: state.list.dateField }), anchor);
    this.#prefetch();
    this.#markDay();
    this.#showSelection();
  }

  /** Load the first gap that is near the viewport. */
  #prefetch() {
    const { list, laid } = this.#state;
    if (list.error) return;
    const { innerHeight, scrollY } = window;
    for (const gap of list.gaps) {
      const below = gap.below && laid.find((photo) => photo.order < gap.below);
      const top = (below && this.grid.topOf(below)) ?? this.grid.offset + this.grid.height;
      if (Math.abs(top - scrollY) < PREFETCH * innerHeight)
        return this.load(gap, below && top < scrollY + innerHeight / 2);
    }
  }

  load(gap, upwards) {
    const { list } = this.#state;
    this.#state.load(gap, upwards, () => {
      if (!this.#isShown) return;
      this.#lay();
      if (list.error && this.#state.laid.length) setTimeout(() => this.#isShown && this.load(), RETRY_MS);
    });
  }

  /** Scroll to a day; newer photos stay above it. */
  async reach(at, cursor) {
    await this.#state.list.reach(cursor);
    if (!this.#isShown) return;
    this.#lay();
    const { sections, offset } = this.grid;
    const { name } = day(at, now());
    const section = sections.find((one) => one.name === name);
    const first = section?.photos[0] ?? this.#state.laid.find((photo) => photo.order < cursor);
    if (first) window.scrollTo(0, offset + (section ?? sections.at(-1)).top - 40);
  }

  #markDay() {
    const state = this.#state;
    const anchor = this.grid.anchor();
    const seenDay = anchor ? dayOfPhoto(anchor.photo, state.list.dateField) : null;
    if (seenDay === state.seenDay) return;
    state.seenDay = seenDay;
    this.#changed();
  }

  /** Lay out new photos at once, or announce them until the user scrolls to the top. */
  #arrange() {
    const { list, laid } = this.#state;
    if (list.photos === laid) return;
    const n = this.#state.addedOnTop;
    if (window.scrollY < AT_TOP || !n) return this.#lay();
    this.#state.heldBack = n;
  }

  showNews() {
    window.scrollTo(0, 0);
    this.#lay();
  }

  /** Lay out again soon if a folded photo has got something to show, or a tile another shape. */
  #reshape(changed) {
    const { list, laid } = this.#state;
    const isOutdated = (photo) =>
      list.has(photo) && needsLayout(photo, this.grid.cellOf(photo)) && laid.includes(photo);
    if (this.#reshapeTimer || ![...changed].some(isOutdated)) return;
    this.#reshapeTimer = setTimeout(() => {
      this.#reshapeTimer = 0;
      if (this.#isShown) this.#lay();
    }, SETTLE_MS);
  }
}
