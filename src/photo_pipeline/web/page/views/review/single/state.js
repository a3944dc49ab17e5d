// The state of the single review: the queue of photos that wait, and the position in it.

import { isOpen } from "../veil.js";
import { recall, undecided } from "../verdicts.js";
import { readOne, readWaiting } from "../waiting.js";

export class ReviewState {
  /** @type {Api.ReviewItem[]} */
  items = [];
  complete = false; // whether these are all
  reasons = []; // for rejecting, as the service has configured them
  unveiled = isOpen();
  form = null; // while the moderator chooses a reason or writes a statement
  #at = 0;
  #firstId;
  #reads = 0;

  /**
   * @param {string} cause Why the photos wait; null for all photos.
   * @param {string} [firstId] The photo to begin with.
   */
  constructor(cause, firstId) {
    this.cause = cause;
    this.#firstId = firstId;
  }

  get current() {
    return this.items[this.#at];
  }

  get next() {
    return this.items[this.#at + 1];
  }

  /**
   * Read the queue, and call *done* unless a later read has begun. Throws ApiError.
   * @param {(result: {changed: boolean, stays: boolean, gone?: Api.ReviewItem}) => void} done
   *   The current photo `stays` if it is still in the queue; otherwise it is `gone`.
   */
  async read(done) {
    this.#reads += 1;
    const number = this.#reads;
    const [{ items: first, next, begun, reasons }] = await Promise.all([readWaiting(this.cause), recall()]);
    const wanted = () => this.current?.id ?? this.#firstId;
    const id = wanted();
    const beyond = next && id && !first.some((item) => item.id === id) && (await readOne(this.cause, id));
    if (number !== this.#reads) return;
    if (wanted() !== id) return this.read(done); // the moderator has moved on meanwhile
    const items = undecided(beyond ? [beyond, ...first] : first, begun);
    const changed = this.complete !== !next || !areSame(items, this.items);
    const index = items.findIndex((item) => item.id === id);
    const gone = index < 0 ? this.current : undefined;
    this.reasons = reasons;
    this.complete = !next;
    if (changed) this.items = items;
    this.#moveTo(index < 0 ? this.#at : index);
    done({ changed, stays: index >= 0, gone });
  }

  /** Move forwards or backwards in the queue. */
  move(by) {
    this.#moveTo(this.#at + by);
    this.unveiled = isOpen();
  }

  /** Remove a photo after its verdict. */
  remove({ id }) {
    this.items = this.items.filter((item) => item.id !== id);
    this.move(0);
  }

  /** Put photos at the front after an undo, and go there. */
  restore(items) {
    const ids = items.map((item) => item.id);
    this.items = [...items, ...this.items.filter((item) => !ids.includes(item.id))];
    this.#at = 0;
  }

  #moveTo(index) {
    this.#at = Math.max(0, Math.min(this.items.length - 1, index));
  }
}

/** A report that is only counted makes no revision. */
const isSame = (one, other) =>
  one.id === other.id && one.revision === other.revision && one.report_count === other.report_count;

const areSame = (some, others) => some.length === others.length && some.every((one, n) => isSame(one, others[n]));
