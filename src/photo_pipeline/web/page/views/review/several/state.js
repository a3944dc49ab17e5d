// The state of "Several at once": the harmless-looking photos on offer, and what the moderator has done with each.

import { held } from "../../../service/photos.js";
import { NEW_WATERMARK, SIMILAR } from "../facts.js";
import { allSent, recall } from "../verdicts.js";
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
  if (cause === "report") return !held(item) && !item.deleted_at;
  return !item.report_count && isHarmless(item);
}

const setAside = new Set(); // ids; it outlives the view

/**
 * @typedef {object} Entry
 * @property {Api.ReviewItem} item
 * @property {boolean} aside Whether the moderator has set the photo aside.
 * @property {number} seenAt When the moderator had seen the photo; Infinity until then.
 * @property {HTMLImageElement} [image] Its picture, once that has loaded.
 */

export class SeveralState {
  /** @type {Entry[]} */
  entries = [];
  isRead = false;
  error = null; // of the latest read
  #reads = 0;

  /** @param {"detection" | "report"} cause */
  constructor(cause) {
    this.cause = cause;
  }

  /** Read the queue, then call *done* unless a later read has begun. */
  async read(done) {
    this.#reads += 1;
    const number = this.#reads;
    try {
      const items = await readOffered(this.cause);
      if (number !== this.#reads) return;
      this.#fill(items);
      this.error = null;
    } catch (error) {
      if (number !== this.#reads) return;
      this.error = error;
    }
    this.isRead = true;
    done();
  }

  /** The entries that were seen before *moment* and are not set aside. */
  approvable(moment = Infinity) {
    return this.entries.filter(({ aside, seenAt }) => !aside && seenAt < moment);
  }

  /** Remove the *approved* entries, and leave the photos that are set aside to the single review. */
  remove(approved) {
    for (const { item, aside } of this.entries) if (aside) setAside.add(item.id);
    this.entries = this.entries.filter((entry) => !entry.aside && !approved.includes(entry));
  }

  /** Put photos at the front after an undo. */
  restore(items) {
    const ids = items.map((item) => item.id);
    for (const id of ids) setAside.delete(id);
    const others = this.entries.map(({ item }) => item).filter((item) => !ids.includes(item.id));
    this.#fill([...items.filter((item) => isOffered(item, this.cause)), ...others]);
    this.error = null;
  }

  /** A photo that is already shown keeps its entry, but gets the new item: a verdict names the current revision. */
  #fill(items) {
    this.entries = items.slice(0, MAX_PHOTOS).map((item) => {
      const entry = this.entries.find((one) => looksSame(one.item, item));
      return Object.assign(entry ?? { aside: false, seenAt: Infinity }, { item });
    });
  }
}

/** Whether the tile of one item also shows the other. After a new file or report, the moderator must look again. */
const looksSame = (one, other) =>
  one.id === other.id && one.replaced_at === other.replaced_at && one.report_count === other.report_count;

async function readOffered(cause) {
  await Promise.all([allSent(), recall()]);
  const items = [];
  let next = null;
  for (let page = 0; page < MAX_PAGES && items.length < MAX_PHOTOS && (next || !page); page += 1) {
    const found = await readWaiting(cause === "report" ? cause : null, next);
    items.push(...found.items.filter((item) => isOffered(item, cause) && !setAside.has(item.id)));
    next = found.next;
  }
  return items;
}
