// The state of "Several at once": the harmless-looking photos on offer, and what the moderator has done with each.

import { held } from "../../../service/photos.js";
import { NEW_WATERMARK, SIMILAR } from "../facts.js";
import { lookKey } from "../revisions.js";
import { allSent, recall, undecided } from "../verdicts.js";
import { awaitsCover, showsOriginal } from "../viewer.js";
import { readWaiting } from "../waiting.js";

const MAX_PHOTOS = 20;
const MAX_PAGES = 10; // of the queue, to find harmless photos

/** Unsafe, blocklisted, animated and unchecked photos, and new watermarks, must be reviewed one by one. */
const isHarmless = ({ moderation: { verdict, band, score, reason, flags = [] } }) =>
  verdict === "review" &&
  score !== null &&
  !["block", "ok"].includes(band) &&
  !reason?.startsWith(NEW_WATERMARK) &&
  !reason?.match(SIMILAR) &&
  !flags.length; // a tile shows neither small things and texts nor the watermark

/** Whether to offer *item* for *cause*. A reported photo is offered only if it is not held, so a dismissal publishes nothing. */
function isOffered(item, cause) {
  if (awaitsCover(item) || (item.cover && showsOriginal(item))) return false; // its tile would lack the cover
  if (cause === "report") return !held(item) && !item.deleted_at;
  return !item.report_count && isHarmless(item);
}

const setAside = new Set(); // ids; it outlives the view

/**
 * @typedef {object} Entry
 * @property {Api.ReviewItem} item
 * @property {boolean} aside Whether the photo is set aside.
 * @property {boolean} hasChanged Whether the photo has changed after the moderator saw it.
 * @property {number} seenAt When the moderator had seen the photo; Infinity until then.
 * @property {HTMLImageElement} [image] Its picture, once that has loaded.
 */

export class SeveralState {
  /** @type {Entry[]} */
  entries = [];
  isRead = false;
  error = null; // of the latest read
  #undos = 0; // a read from before an undo would take its photos off the screen
  /** @type {Map<string, Entry>} The latest entry of each undecided photo, which may leave the grid during a run. */
  #latest = new Map();

  /** @param {"detection" | "report"} cause */
  constructor(cause) {
    this.cause = cause;
  }

  /** Read the queue. Errors are kept in `error`. */
  async read() {
    const undos = this.#undos;
    try {
      const items = await readOffered(this.cause);
      if (undos !== this.#undos) return; // an undo is followed by a read
      this.#fill(items);
      this.error = null;
    } catch (error) {
      this.error = error;
    }
    this.isRead = true;
  }

  /** The entries that were seen before *moment* and are not set aside. */
  approvable(moment = Infinity) {
    return this.entries.filter(({ aside, seenAt }) => !aside && seenAt < moment);
  }

  /** Remove the *approved* entries, and leave the photos that are set aside to the single review. */
  remove(approved) {
    for (const { item, aside } of this.entries) if (aside) setAside.add(item.id);
    for (const { item } of approved) this.#latest.delete(item.id);
    this.entries = this.entries.filter((entry) => !entry.aside && !approved.includes(entry));
  }

  /** Put photos at the front after an undo. */
  restore(items) {
    const ids = items.map((item) => item.id);
    for (const id of ids) setAside.delete(id);
    this.#undos += 1;
    const others = this.entries.map(({ item }) => item).filter((item) => !ids.includes(item.id));
    this.#fill([...items.filter((item) => isOffered(item, this.cause)), ...others]);
    this.error = null;
  }

  #fill(items) {
    this.entries = items.slice(0, MAX_PHOTOS).map((item) => this.#entryOf(item));
    for (const entry of this.entries) this.#latest.set(entry.item.id, entry);
  }

  /** A photo that changes after it was seen is set aside, because nobody notices a new picture among twenty. */
  #entryOf(item) {
    const before = this.#latest.get(item.id);
    if (!before) return { item, aside: false, hasChanged: false, seenAt: Infinity };
    const isSame = looksSame(before.item, item);
    if (isSame && this.entries.includes(before)) return Object.assign(before, { item });
    const isOutdated = !isSame && before.seenAt < Infinity;
    return { item, aside: before.aside || isOutdated, hasChanged: before.hasChanged || isOutdated, seenAt: Infinity };
  }
}

/** Whether the tile of one item also shows the other. A report that is only counted makes no revision. */
const looksSame = (one, other) => lookKey(one) === lookKey(other) && one.report_count === other.report_count;

async function readOffered(cause) {
  await Promise.all([allSent(), recall()]);
  const begun = performance.now();
  const items = [];
  let next = null;
  for (let page = 0; page < MAX_PAGES && items.length < MAX_PHOTOS && (next || !page); page += 1) {
    const found = await readWaiting(cause === "report" ? cause : null, next);
    items.push(...found.items.filter((item) => isOffered(item, cause) && !setAside.has(item.id)));
    next = found.next;
  }
  return undecided(items, begun);
}
