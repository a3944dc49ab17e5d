// The virtualised grid: only the tiles near the viewport are in the DOM.
// Scrolling must not compare all tiles, so the grid places its items itself. Preact renders what is in each.

import { h, render } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, classes } from "../../parts/ui.js";
import { refreshQuietly } from "../../service/photos.js";
import { showPreview } from "../../uploads/previews.js";
import { HEADING } from "./layout.js";
import { onlyWaits, Tile } from "./tile.js";

const BELOW_BAR = 100; // pixels from the top of the viewport to the scroll anchor

/** @returns {Photo} The photo of the tile that contains *node*, or undefined. */
export const photoAt = (node) => node?.closest?.("li")?.photo;
export const focusedPhoto = () => photoAt(document.activeElement);

/** Identifies a section across layouts. The name of a search's results is their number, which changes. */
const keyOf = ({ found, name }) => (found ? "found" : name);

/** Renders sections into the element that the ref *node* points to; *unfold* shows all waiting photos. */
export class Grid {
  sections = [];
  height = 0;
  offset = 0; // of the grid from the top of the page
  #node;
  #selection;
  #unfold;
  #shown = new Map(); // photo: its item in the page, with its cell and section
  #days = new Map(); // key of a section: its node
  #places = new Map(); // photo: its cell and section
  #wanted = null; // the photo that gets the focus as soon as it is there

  constructor(node, selection, unfold) {
    this.#node = node;
    this.#selection = selection;
    this.#unfold = unfold;
  }

  /** The top of a photo, in pixels from the top of the page; undefined if it has no cell. */
  topOf(photo) {
    const place = this.#places.get(photo);
    return place && this.offset + place.section.top + HEADING + place.cell.top;
  }

  cellOf(photo) {
    return this.#places.get(photo)?.cell;
  }

  /** The scroll anchor: a visible photo, and its distance from the top of the viewport. */
  anchor() {
    const line = window.scrollY - this.offset + BELOW_BAR;
    const section = this.sections.findLast(({ top }) => top <= line) ?? this.sections[0];
    const cell = section?.cells[firstBelow(section.cells, line - section.top - HEADING)] ?? section?.cells.at(-1);
    return cell && { photo: cell.photo, top: this.topOf(cell.photo) - window.scrollY };
  }

  /** Position every photo. The photo of an *anchor* stays where it was in the viewport. */
  lay(sections, anchor) {
    this.sections = sections;
    this.height = sections.length ? sections.at(-1).top + sections.at(-1).height : 0;
    this.#places = new Map(sections.flatMap((section) => section.cells.map((cell) => [cell.photo, { cell, section }])));
    for (const [photo, tileOf] of this.#shown) {
      const place = this.#places.get(photo);
      if (!place || keyOf(place.section) !== keyOf(tileOf.section)) this.#take(photo);
      else this.#place(Object.assign(tileOf, place));
    }
    const byKey = new Map(sections.map((section) => [keyOf(section), section]));
    for (const [key, day] of this.#days) {
      if (byKey.has(key)) this.#head(day, byKey.get(key));
      else this.#drop(key);
    }
    this.#node.current.style.height = this.height ? `${this.height}px` : "";
    this.offset = this.#node.current.offsetTop;
    const top = anchor ? this.topOf(anchor.photo) : undefined;
    if (top !== undefined) window.scrollTo(0, top - anchor.top);
    this.draw();
    if (this.#wanted) this.focus(this.#wanted);
  }

  focus(photo) {
    const item = this.#shown.get(photo)?.item;
    this.#wanted = item ? null : photo;
    item?.firstChild.focus({ preventScroll: true });
  }

  /** Insert the tiles near the viewport, in their order, and remove the others. */
  draw() {
    const from = window.scrollY - this.offset - window.innerHeight;
    const to = from + 3 * window.innerHeight;
    const near = (top, height) => top < to && top + height > from;
    const focused = document.activeElement;
    for (const [photo, { item, cell, section }] of this.#shown)
      if (!near(section.top + HEADING + cell.top, cell.height) && !item.contains(focused)) this.#take(photo);
    let after = null;
    for (const section of this.sections) {
      let day = this.#days.get(keyOf(section));
      if (near(section.top, section.height)) {
        if (!day) {
          day = this.#day(section);
          if (after) after.after(day);
          else this.#node.current.prepend(day);
        }
        this.#fill(section, day.lastChild, from - section.top - HEADING, to - section.top - HEADING);
      } else if (day && !day.contains(focused)) {
        this.#drop(keyOf(section));
        day = null;
      }
      after = day ?? after;
    }
  }

  #fill(section, list, from, to) {
    const { cells } = section;
    let next = list.firstChild;
    for (let n = firstBelow(cells, from); n < cells.length && cells[n].top < to; n += 1) {
      while (next && next.ariaPosInSet <= n) next = next.nextSibling;
      const known = this.#shown.get(cells[n].photo);
      if (known) next = known.item.nextSibling;
      else list.insertBefore(this.#put(cells[n], section), next);
    }
  }

  /** Draw a photo that has changed, and read it again if something is missing. */
  redraw(photo) {
    const known = this.#shown.get(photo);
    if (!known) return;
    if (photo.stale) return refreshQuietly(photo);
    this.#renderItem(known);
  }

  /** Show what is selected. */
  mark() {
    for (const known of this.#shown.values()) this.#renderItem(known);
    for (const day of this.#days.values()) this.#head(day, day.section);
  }

  #renderItem({ item, cell: { photo, width } }) {
    const isSelected = this.#selection.has(photo);
    const reason = isSelected && this.#selection.reasons.get(photo);
    const checkbox = h("input", {
      type: "checkbox",
      tabindex: -1,
      checked: isSelected,
      disabled: !photo.id,
      title: reason || "",
      "aria-label": t("gallery.select", { name: photo.filename }),
    });
    const content = [
      h(Tile, { photo, width, isSelected }),
      h("label", { class: "ring" }, checkbox),
      reason && h("span", { class: "reason" }, reason),
    ];
    item.className = classes(isSelected && "selected", onlyWaits(photo) && "waits");
    render(content, item);
  }

  #day(section) {
    const day = document.createElement("section");
    day.className = "day";
    this.#days.set(keyOf(section), day);
    this.#head(day, section);
    return day;
  }

  /** Render the heading of a section, the rows that replace folded photos, and the list for its items. */
  #head(day, section) {
    const id = `day-${section.photos[0].order}`;
    const isSelected = (photo) => this.#selection.has(photo);
    const checked = section.photos.every(isSelected);
    const label = t("gallery.selectDay", { day: section.name });
    const header = h(
      "header",
      {},
      h("label", { class: "ring" }, h("input", { type: "checkbox", checked, "aria-label": label })),
      h("h2", { id }, section.name, " ", section.date && h("small", {}, section.date)),
    );
    const fold = ({ n, top }) =>
      button(t("gallery.moreWait", { n }), {
        kind: "fold",
        style: { top: `${top + HEADING}px` },
        onClick: this.#unfold,
      });
    day.section = section;
    day.setAttribute("aria-labelledby", id);
    Object.assign(day.style, { top: `${section.top}px`, height: `${section.height}px` });
    render([header, section.folds.map(fold), h("ul", { style: { height: `${section.inner}px` } })], day);
    // A click clears this property without Preact noticing.
    day.querySelector("input").indeterminate = !checked && section.photos.some(isSelected);
  }

  #place({ item, cell, section }) {
    Object.assign(item.style, {
      insetInlineStart: `${cell.left}px`,
      top: `${cell.top}px`,
      width: `${cell.width}px`,
      height: `${cell.height}px`,
    });
    item.setAttribute("aria-setsize", section.cells.length);
    item.setAttribute("aria-posinset", cell.n + 1);
  }

  #put(cell, section) {
    const { photo } = cell;
    const item = Object.assign(document.createElement("li"), { photo });
    const tileOf = { item, cell, section };
    this.#place(tileOf);
    this.#renderItem(tileOf);
    this.#shown.set(photo, tileOf);
    if (photo.stale) refreshQuietly(photo);
    showPreview(photo);
    return item;
  }

  #take(photo) {
    this.#shown.get(photo).item.remove();
    this.#shown.delete(photo);
  }

  #drop(key) {
    const day = this.#days.get(key);
    for (const item of day.lastChild.children) this.#shown.delete(item.photo);
    day.remove();
    this.#days.delete(key);
  }
}

/** The index of the first cell that ends below *top*. */
function firstBelow(cells, top) {
  let [from, to] = [0, cells.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if (cells[middle].top + cells[middle].height > top) to = middle;
    else from = middle + 1;
  }
  return from;
}
