// The selection of photos. It outlives the gallery view, so the user can open single photos meanwhile.

import { countChosen, readChosen } from "../../../service/chosen.js";
import { now } from "../../../service/clock.js";
import { MAX_IDS } from "../../../service/jobs.js";
import { listen } from "../../../service/photos.js";
import { batched, oneAtATime } from "../../../service/reads.js";

const RECOUNT_DELAY_MS = 1000; // batches many changes

/** Identifies the search of a list, regardless of its order. */
const searchOf = (list) => JSON.stringify(list.terms);

/** Photos of one list: `photos`, and perhaps `everything` that its search found at a time, except those in `without`. */
export class Selection {
  /** @type {Set<Photo>} */
  photos = new Set();
  everything = null; // {terms, at, n}
  from = null; // the photo where a range begins
  reasons = new Map(); // photo: why the latest action failed for it
  version = 0; // incremented by every change
  changed = () => {}; // renders it
  #ranged = []; // the photos of the latest range
  #without = new Set();

  constructor(list) {
    this.list = list;
    this.search = searchOf(list);
  }

  has(photo) {
    return this.#isPartOfEverything(photo) ? !this.#without.has(photo) : this.photos.has(photo);
  }

  #isPartOfEverything({ id, created_at: createdAt }) {
    return Boolean(this.everything && id) && Date.parse(createdAt) <= this.everything.at;
  }

  /** How many are selected; null while the service counts them. */
  get size() {
    if (!this.everything) return this.photos.size;
    if (this.everything.n === null) return null;
    const deselected = [...this.#without].filter((photo) => !this.list.excludes(photo));
    return Math.max(0, this.everything.n - deselected.length) + this.photos.size;
  }

  get isEmpty() {
    return this.size === 0;
  }

  /** The selected photos that are loaded. */
  get known() {
    return this.list.photos.filter((photo) => this.has(photo));
  }

  set(photos, on) {
    this.version += 1;
    const some = photos.filter(({ id, status }) => id && status !== "deleted"); // not those that are still uploading
    for (const photo of some) {
      if (this.#isPartOfEverything(photo)) this.#without[on ? "delete" : "add"](photo);
      else this.photos[on ? "add" : "delete"](photo);
    }
    if (this.isEmpty) this.clear();
  }

  flip(photo) {
    this.set([photo], !this.has(photo));
    this.begin(photo);
  }

  /** Let the next range begin here. */
  begin(photo) {
    this.from = photo;
    this.#ranged = [];
  }

  /** Select everything from where the range begins to this photo, instead of what the range was before. */
  extend(photo) {
    const all = this.list.photos;
    const [a, b] = [all.indexOf(this.from), all.indexOf(photo)].sort((one, other) => one - other);
    const between = a < 0 ? [photo] : all.slice(a, b + 1);
    const kept = new Set(between);
    this.set(
      this.#ranged.filter((one) => !kept.has(one)),
      false,
    );
    this.#ranged = between.filter((one) => !this.has(one) || this.#ranged.includes(one));
    this.set(between, true);
    this.from ??= photo;
  }

  clear() {
    this.version += 1;
    this.photos.clear();
    this.reasons.clear();
    this.#without.clear();
    this.everything = this.from = null;
    this.#ranged = [];
  }

  /** Select what the search finds, but nothing that is uploaded later. */
  selectEverything(n) {
    const at = now();
    const { to, ...terms } = this.list.terms;
    const end = to && Date.parse(to) < at ? to : new Date(at).toISOString();
    this.clear();
    this.everything = { terms: { ...terms, to: end }, at, n };
  }

  /** Deselect the photos that the search no longer finds. That is no change by the user, so `version` stays. */
  prune() {
    for (const photo of this.photos) if (this.list.excludes(photo)) this.photos.delete(photo);
  }

  /** Resolve when the selection reflects all changes so far. Throws ApiError. */
  async settle() {
    await Promise.all([this.list.settle(), this.recount()]);
    this.prune();
  }

  /** Count again what "everything" is. */
  recount = oneAtATime(async () => {
    const { everything } = this;
    if (!everything || everything.n === null) return;
    everything.n = (await countChosen(everything.terms)) ?? everything.n;
    if (this.everything === everything && this.isEmpty) this.clear();
    this.changed();
  });

  /**
   * The selection as jobs and links take it: search terms only if they find the same photos there.
   * Otherwise it names each photo, and is null if there are too many.
   */
  async chosen() {
    if (!this.everything) return [...this.photos];
    const isWhole = !this.#without.size && !this.photos.size;
    if (isWhole && !this.list.byPublished) return this.everything.terms;
    const found = await readChosen(this.everything.terms, { limit: MAX_IDS + this.#without.size + 1 });
    const selected = [...this.photos, ...found.filter((photo) => !this.#without.has(photo))];
    return selected.length > MAX_IDS ? null : selected;
  }
}

/** @type {Selection} */
let current = null;

/** The selection for a list; *ended* is called with the size of an earlier one for other filters. */
export function selectionFor(list, ended) {
  const before = current;
  if (before?.search !== searchOf(list)) {
    current = new Selection(list);
    if (before && !before.isEmpty) ended(before.size);
  } else if (before.list !== list) {
    current.list = list;
    list.doubt([...current.photos]);
  }
  return current;
}

const recountSoon = batched(() => current.recount(), RECOUNT_DELAY_MS);

listen(() => {
  current?.prune();
  if (current?.everything) recountSoon();
});
