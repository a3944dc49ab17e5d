// The state of the single review: the queue of photos that wait, and the position in it.

import { lookKey } from "../revisions.js";
import { isOpen } from "../veil.js";
import { allSent, recall, undecided } from "../verdicts.js";
import { awaitsCover, showsOriginal } from "../viewer.js";
import { readOne, readWaiting } from "../waiting.js";

export class ReviewState {
  /** @type {Api.ReviewItem[]} */
  items = [];
  complete = false; // whether these are all
  reasons = []; // for rejecting, as the service has configured them
  unveiled = isOpen();
  isRead = false;
  error = null; // of the latest read
  unconfirmed = []; // the items of an Undo that the API has not confirmed; its message must stay
  /** @type {{verdict: "approve" | "reject", item: Api.ReviewItem, isSending?: boolean}} The open form for a statement or a reason. */
  form = null;
  /** @type {{id: string, text: string}} The statement of a form that was closed because its photo had changed. */
  keptStatement = null;
  #at = 0;
  #change = null; // the `id` of the photo that has changed while it was shown, and the `kind` of that change
  #firstId;
  #edits = 0; // undos and covers: a read from before one would take it off the screen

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

  /** The item on the screen. A verdict names its revision, so it stays the same while a form is open. */
  get shown() {
    if (this.error) return undefined;
    return this.form?.item ?? this.current;
  }

  /**
   * What has happened to the shown photo while the moderator looked at it, if anything.
   * @returns {"changed" | "covered" | "changedDuringForm" | "leftDuringForm"}
   */
  get change() {
    if (this.form && !this.form.isSending) {
      if (this.form.item.id !== this.current?.id) return "leftDuringForm";
      if (lookKey(this.form.item) !== lookKey(this.current)) return "changedDuringForm";
    }
    const isOfShown = this.shown === this.current && this.current?.id === this.#change?.id;
    return isOfShown ? this.#change?.kind : null;
  }

  get next() {
    return this.items[this.#at + 1];
  }

  /** @returns {Promise<Api.ReviewItem>} The photo that was shown, if that has left the queue and the screen. Throws ApiError. */
  async read() {
    const edits = this.#edits;
    const [{ items: first, next, begun, reasons }] = await Promise.all([readWaiting(this.cause), recall()]);
    const wanted = () => this.form?.item.id ?? this.current?.id ?? this.#firstId;
    const id = wanted();
    const beyond = next && id && !first.some((item) => item.id === id) && (await readOne(this.cause, id));
    const hasMovedOn = wanted() !== id || edits !== this.#edits;
    if (hasMovedOn) return allSent().then(() => this.read());
    const items = undecided(beyond ? [beyond, ...first] : first, begun);
    const changed = this.complete !== !next || !areSame(items, this.items);
    const index = items.findIndex((item) => item.id === id);
    const gone = index < 0 && !this.form ? this.current : undefined;
    if (this.unveiled && this.current && index >= 0 && lookKey(items[index]) !== lookKey(this.current))
      this.#change = { id, kind: kindOfChange(this.current, items[index]) };
    this.reasons = reasons;
    this.complete = !next;
    if (changed) this.items = items;
    this.#moveTo(index < 0 ? this.#at : index);
    this.isRead = true;
    this.error = null;
    return gone;
  }

  /** An open form stays, so that its text is not lost. */
  fail(error) {
    if (!this.form) this.error = error;
  }

  /** Move forwards or backwards in the queue. */
  move(by) {
    this.#moveTo(this.#at + by);
    this.unveiled = isOpen();
    this.#change = null;
  }

  /** Take the response to a cover at once, so that the old picture is gone before the queue is read again. */
  startRun(/** @type {Api.StatusDocument} */ { id, revision, status, cover }) {
    const queued = { revision, status, cover, public: false, text: [], flagged_lines: [] };
    const isOutdated = (item) => item.id === id && item.revision < revision;
    this.items = this.items.map((item) => (isOutdated(item) ? { ...item, ...queued } : item));
    this.#edits += 1;
    this.#change = null;
  }

  /** Remove a photo after its verdict. */
  remove({ id }) {
    this.items = this.items.filter((item) => item.id !== id);
    this.form = null;
    this.move(0);
  }

  /** Put photos at the front after an undo, and go there. */
  restore(items) {
    const ids = items.map((item) => item.id);
    this.items = [...items, ...this.items.filter((item) => !ids.includes(item.id))];
    this.#edits += 1;
    this.error = null;
    this.form = null;
    this.#moveTo(0);
  }

  #moveTo(index) {
    this.#at = Math.max(0, Math.min(this.items.length - 1, index));
  }
}

/** The steps of a cover's run need no notice, and its result is no surprise. */
function kindOfChange(before, after) {
  if (awaitsCover(after)) return null;
  const isResult = awaitsCover(before) && after.cover && !showsOriginal(after);
  return isResult ? "covered" : "changed";
}

/** A report that is only counted makes no revision. */
const isSame = (one, other) =>
  one.id === other.id && one.revision === other.revision && one.report_count === other.report_count;

const areSame = (some, others) => some.length === others.length && some.every((one, n) => isSame(one, others[n]));
