// The virtualised grid: only the tiles near the viewport are in the DOM.

import { t } from "../../parts/text.js";
import { button, el } from "../../parts/ui.js";
import { refreshQuietly } from "../../service/photos.js";
import { showPreview } from "../../uploads/previews.js";
import { HEADING } from "./layout.js";
import { isMoving, onlyWaits, redrawTile, tile } from "./tile.js";

const BELOW_BAR = 100; // pixels from the top of the viewport to the scroll anchor

/** @returns {Photo} The photo of the tile that contains *node*, or undefined. */
export const photoAt = (node) => node?.closest?.("li")?.photo;
export const focusedPhoto = () => photoAt(document.activeElement);

/** Renders sections into a node; *selection* returns the selection, *unfold* shows all waiting photos. */
export class Grid {
  sections = [];
  height = 0;
  offset = 0; // of the grid from the top of the page
  #node;
  #selection;
  #unfold;
  #shown = new Map(); // photo: its item in the page, with its cell and section
  #days = new Map(); // name of a section: its node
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
      if (place?.section.name !== tileOf.section.name) this.#take(photo);
      else this.#place(Object.assign(tileOf, place));
    }
    const names = new Map(sections.map((section) => [section.name, section]));
    for (const [name, day] of this.#days) {
      if (names.has(name)) this.#head(day, names.get(name));
      else this.#drop(name);
    }
    this.#node.style.height = this.height ? `${this.height}px` : "";
    this.offset = this.#node.offsetTop;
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
      let day = this.#days.get(section.name);
      if (near(section.top, section.height)) {
        if (!day) {
          day = this.#day(section);
          if (after) after.after(day);
          else this.#node.prepend(day);
        }
        this.#fill(section, day.lastChild, from - section.top - HEADING, to - section.top - HEADING);
      } else if (day && !day.contains(focused)) {
        this.#drop(section.name);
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
    const fresh = tile(photo, known.cell.width, known.moving && photo.status === "done");
    known.moving = isMoving(photo);
    redrawTile(known.item.firstChild, fresh);
    this.#mark(photo, known.item);
  }

  /** Show what is selected. */
  mark() {
    for (const [photo, { item }] of this.#shown) this.#mark(photo, item);
    for (const section of this.sections) {
      const checkbox = this.#days.get(section.name)?.querySelector("header input");
      if (checkbox) this.#markDay(checkbox, section);
    }
  }

  #mark(photo, item) {
    const on = this.#selection().has(photo);
    const reason = on && this.#selection().reasons.get(photo);
    item.classList.toggle("selected", on);
    item.classList.toggle("waits", onlyWaits(photo));
    const checkbox = item.querySelector("input");
    checkbox.checked = on;
    checkbox.disabled = !photo.id;
    checkbox.title = reason || "";
    item.querySelectorAll(".reason, .chosen").forEach((text) => text.remove());
    if (on) item.firstChild.prepend(el("span", { class: "unseen chosen" }, t("gallery.isSelected")));
    if (reason) item.append(el("span", { class: "reason" }, reason));
  }

  #markDay(checkbox, { photos }) {
    checkbox.checked = photos.every((photo) => this.#selection().has(photo));
    checkbox.indeterminate = !checkbox.checked && photos.some((photo) => this.#selection().has(photo));
  }

  #day(section) {
    const id = `day-${section.photos[0].order}`;
    const checkbox = el("label", { class: "ring" }, el("input", { type: "checkbox" }));
    const day = el(
      "section",
      { class: "day", "aria-labelledby": id },
      el("header", {}, checkbox, el("h2", { id })),
      el("ul"),
    );
    this.#days.set(section.name, day);
    this.#head(day, section);
    return day;
  }

  /** Render the heading of a section, and the rows that replace folded photos. */
  #head(day, section) {
    const list = day.lastChild;
    const [checkbox, name] = day.firstChild.children;
    day.section = section;
    Object.assign(day.style, { top: `${section.top}px`, height: `${section.height}px` });
    list.style.height = `${section.inner}px`;
    if (name.dataset.text !== section.name + section.date) {
      name.dataset.text = section.name + section.date;
      name.replaceChildren(section.name, " ", ...(section.date ? [el("small", {}, section.date)] : []));
    }
    checkbox.firstChild.setAttribute("aria-label", t("gallery.selectDay", { day: section.name }));
    this.#markDay(checkbox.firstChild, section);
    day.querySelectorAll(".fold").forEach((fold) => fold.remove());
    const fold = ({ n, top }) =>
      button(t("gallery.moreWait", { n }), {
        kind: "fold",
        size: { top: `${top + HEADING}px` },
        onclick: this.#unfold,
      });
    list.before(...section.folds.map(fold));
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
    const label = t("gallery.select", { name: photo.filename });
    const checkbox = el("input", { type: "checkbox", tabindex: "-1", "aria-label": label });
    const item = el("li", {}, tile(photo, cell.width), el("label", { class: "ring" }, checkbox));
    Object.assign(item, { photo });
    const tileOf = { item, cell, section, moving: isMoving(photo) };
    this.#place(tileOf);
    this.#mark(photo, item);
    this.#shown.set(photo, tileOf);
    if (photo.stale) refreshQuietly(photo);
    showPreview(photo);
    return item;
  }

  #take(photo) {
    this.#shown.get(photo).item.remove();
    this.#shown.delete(photo);
  }

  #drop(name) {
    const day = this.#days.get(name);
    for (const item of day.lastChild.children) this.#shown.delete(item.photo);
    day.remove();
    this.#days.delete(name);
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
