import { listOf } from "../../service/lists.js";
import { LONG } from "./rail.js";
import { selectionFor } from "./selection/selection.js";
import { readFilters } from "./terms.js";

export class GalleryState {
  /** @type {Photo[]} The photos that are laid out; new ones may be held back at the top. */
  laid;
  heldBack = 0; // how many
  seenDay = null; // the day at the top of the viewport
  unfolded = false; // whether all waiting photos have tiles
  endedSelectionSize = 0; // of the selection in the previous search
  #loading = false;

  /** @param {URLSearchParams} query */
  constructor(query) {
    const all = readFilters(query);
    this.start = all.find(({ kind }) => kind === "cursor"); // the day that the URL links to
    this.filters = all.filter((filter) => filter !== this.start);
    this.list = listOf(this.filters);
    this.laid = this.list.photos;
    // By date taken, the rail jumps to a day with `taken_to`.
    this.byDay = this.filters.every(({ kind }) => kind === "order" || (this.list.byTaken && kind === "taken_to"));
    this.selection = selectionFor(this.list, (n) => {
      this.endedSelectionSize = n;
    });
  }

  /** Whether to reserve room for the date rail. It loads later, and the tiles must not move then. */
  get isLong() {
    const { length } = this.laid;
    if (this.list.byTaken && this.byDay && this.list.terms.taken_to) return true;
    return (
      (this.list.byTaken ? this.byDay : !this.filters.length) && (length >= LONG || (length > 0 && !this.list.complete))
    );
  }

  /** The number of new photos above those that are laid out; 0 if the list has changed in another way too. */
  get addedOnTop() {
    const { photos } = this.list;
    const added = this.laid.length ? photos.indexOf(this.laid[0]) : 0;
    return added > 0 && photos.length === this.laid.length + added ? added : 0;
  }

  /** The photos of a contact sheet: the selected ones, else all. */
  get printable() {
    return this.selection.isEmpty ? this.list.photos : this.selection.known;
  }

  /** Load a page of a gap, or the next page, and call *loaded*. Does nothing while a page is loading. */
  async load(gap, upwards, loaded) {
    if (this.#loading) return;
    this.#loading = true;
    this.list.error = null;
    await (gap ? this.list.fill(gap, upwards) : this.list.more());
    this.#loading = false;
    loaded();
  }
}
