// The list of photos that a search finds, in one of the API's orders, read page by page and kept up to date.
// There is one list at a time. It outlives its view, and follows every change until another search replaces it.

import { fetchJson, onKeyNeeded } from "./api.js";
import { idAfter } from "./ids.js";
import { Membership } from "./membership.js";
import { listen, merge, report, unsent } from "./photos.js";
import { batched, oneAtATime } from "./reads.js";

const PAGE = 200;
const UPDATE_DELAY_MS = 1000; // batches many changes
const RETRY_MS = 5000;

/** @type {List} */
let current;

/** The route of the gallery with *filters* ({kind, value}). */
export const galleryUrl = (filters) =>
  `#/photos${filters.length ? `?${new URLSearchParams(filters.map(({ kind, value }) => [kind, value]))}` : ""}`;

/** Convert a filter to a query parameter. The API's days are in UTC, those of the web UI are local. */
function parameter({ kind, value }) {
  if (kind === "status" && value === "work") return ["status", "queued,processing"];
  const begin = /^\d{4}-\d\d-\d\d$/.test(value) && new Date(`${value}T00:00`);
  if (!begin || Number.isNaN(begin.getTime()) || !["from", "to"].includes(kind)) return [kind, value];
  if (kind === "to") begin.setHours(24, 0, 0, -1);
  return [kind, begin.toISOString()];
}

const SEVERAL = ["label", "color"]; // a photo has several of these, and one of everything else

/** Convert *filters* to a query. Every label and every colour narrows it. */
export function queryOf(filters) {
  const query = new URLSearchParams(filters.map(parameter));
  if (SEVERAL.some((kind) => query.getAll(kind).length > 1)) query.set("match", "all");
  return query;
}

/** Asks for a quick response: in a large library, a page may then be short or empty. */
export const PARTIAL = ["partial", "true"];

/** The list for *filters*, for the view at *url*. */
export function listOf(filters, url = galleryUrl(filters)) {
  const query = queryOf(filters);
  if (current?.key !== query.toString()) current = new List(query, filters);
  current.url = url;
  return current;
}

/** The list that was shown last, which defines the neighbours of a photo. */
export const currentList = () => current;

/** Let the next view read its list again. */
export function forgetList() {
  current = undefined;
}

/** The field by which each order sorts and groups photos, unless that is the time of their upload. */
const DATE_FIELDS = { taken: "taken_at", published: "published_at" };

const publishedKey = (photo) => `${new Date(photo.published_at).toISOString()} ${photo.order}`;
/** The sort key by date taken. The space puts photos without a date last. */
const takenKey = (photo) => `${photo.taken_at ?? ""} ${photo.id ?? photo.order}`;
const takenKeyOfCursor = (cursor) => cursor.replace("p", "+").replace("_", " ");
const SORT_KEYS = { created_at: ({ order }) => order, taken_at: takenKey, published_at: publishedKey };

export class List {
  /** @type {Photo[]} */
  photos = [];
  gaps = [{ above: null, below: null }]; // unread ranges: after `above` (or the start), before `below` (or the end)
  total = null; // with filters and more than a page: how many there are, unless too many to count
  counted = () => {}; // is called when `total` has changed
  error = null;
  url; // of the view that showed this list last
  /** @type {"created_at" | "taken_at" | "published_at"} */
  dateField;
  #query;
  #filters;
  #reading = null;
  #listed = new Set();
  #beyond = new Set(); // photos that match, but that the pages have not reached
  #dates = new Map(); // photo: the date taken by which it was sorted
  #lastPublished = Infinity; // how far the order `published` has been read
  #membership;
  #hasPage = false;
  #mayHaveMissed = false; // changes before the stream began
  #oldestFirst;
  #everything; // whether all photos are listed

  constructor(query, filters) {
    this.#query = query;
    this.#filters = filters;
    this.#membership = new Membership(query, filters);
    this.#oldestFirst = query.get("order") === "oldest";
    this.dateField = DATE_FIELDS[query.get("order")] ?? "created_at";
    this.#everything = filters.every(({ kind }) => kind === "order");
    if (this.#everything) this.#place([...unsent]);
  }

  get key() {
    return this.#query.toString();
  }

  get byTaken() {
    return this.dateField === "taken_at";
  }

  get byPublished() {
    return this.dateField === "published_at";
  }

  /** Whether the list can be read from any photo. Otherwise it is read from its start, and its one gap is at the end. */
  get byUpload() {
    return this.dateField === "created_at";
  }

  /** The search terms. The order `published` is among them, because it omits photos, but no job takes it. */
  get terms() {
    const names = [...new Set(this.#query.keys())].filter((name) => name !== "order" || this.byPublished);
    const value = (name) => (this.#query.getAll(name).length > 1 ? this.#query.getAll(name) : this.#query.get(name));
    return Object.fromEntries(names.map((name) => [name, value(name)]));
  }

  get complete() {
    return !this.gaps.length;
  }

  has(photo) {
    return this.#listed.has(photo);
  }

  /** Whether the search is known not to find a photo. */
  excludes(photo) {
    return this.#membership.hasLeft(photo);
  }

  /** Whether the list is loaded as far as this photo. Before the first page, any photo may be among the newest. */
  covers(photo) {
    const { order } = photo;
    if (this.byTaken) return this.gaps.every(({ above }) => above && takenKey(photo) >= takenKeyOfCursor(above));
    if (this.byPublished) return this.complete || Date.parse(photo.published_at) >= this.#lastPublished;
    if (this.#oldestFirst) return this.gaps.every(({ above }) => above && order <= above);
    return this.gaps.every(({ above, below }) => order >= (above ?? "") || (below && order < below));
  }

  /** Read the next page; resolve when it has arrived and *ready* has resolved. Errors are kept in `error`. */
  more(ready) {
    return this.#once(() => this.#down(this.gaps.at(-1), ready));
  }

  /** Read one page of a gap, from above or from below. */
  fill(gap, upwards) {
    return this.#once(() => (upwards ? this.#up(gap) : this.#down(gap)));
  }

  /** Read the photos after a cursor. Unread newer ones stay a gap. */
  async reach(cursor) {
    if (this.#oldestFirst) return;
    while (this.#reading) await this.#reading;
    const gap = this.gaps.find(({ above, below }) => (!above || above > cursor) && (!below || below < cursor));
    if (!gap) return;
    await this.#once(async () => {
      const lower = { above: cursor, below: gap.below };
      this.gaps.splice(this.gaps.indexOf(gap) + 1, 0, lower);
      gap.below = cursor;
      await this.#down(lower);
    });
  }

  /** Read the list as far as *photo*, or to where it would be. Errors are kept in `error`. */
  async readUpTo(photo) {
    if (!this.#hasPage) await this.more();
    if (this.error) return;
    if (this.byUpload && !this.#oldestFirst) return this.reach(idAfter(photo.order, 1n));
    while (!this.error && !this.covers(photo)) await this.more();
  }

  async #down(gap, ready) {
    const query = this.#pageQuery(PAGE);
    if (gap.above) query.set("cursor", gap.above);
    const [{ items, next_cursor: next }] = await Promise.all([fetchJson(`/photos?${query}`), ready]);
    if (!gap.above && next && this.#filters.length) this.#count();
    gap.above = next;
    if (items.length) this.#lastPublished = Date.parse(items.at(-1).published_at);
    if (!next || next <= gap.below) this.#close(gap);
    this.#take(items);
  }

  async #up(gap) {
    const query = this.#pageQuery(PAGE, ["order", "oldest"], ["cursor", gap.below]);
    const page = await fetchJson(`/photos?${query}`);
    gap.below = page.next_cursor;
    if (!gap.below || gap.below >= gap.above) this.#close(gap);
    this.#take(page.items);
  }

  #close(gap) {
    this.gaps = this.gaps.filter((other) => other !== gap);
  }

  /** List the *items* of a page, and return their photos. The stream may have changed some since the page was read. */
  #take(items) {
    const found = items.map(merge);
    found.forEach((photo, n) => this.#membership.record(photo, items[n].revision, true));
    const isFirst = !this.#hasPage;
    this.#hasPage = true;
    this.#insert(found.filter((photo) => this.#membership.includes(photo)));
    this.follow([...found, ...this.#beyond]);
    if (isFirst) this.#updateSoon(); // checks have waited for it
    return found;
  }

  /** Read one page at a time. */
  #once(read) {
    if (this.complete) return Promise.resolve();
    this.#reading ??= read()
      .then(() => {
        this.error = null;
      })
      .catch((error) => {
        this.error = error;
      })
      .finally(() => {
        this.#reading = null;
      });
    return this.#reading;
  }

  #pageQuery(limit, ...more) {
    return new URLSearchParams([...this.#query, ["limit", limit], ...more, PARTIAL]);
  }

  /** Counting many photos takes longer than listing the first page. */
  #count = oneAtATime(async () => {
    const query = this.#pageQuery(1, ["count", "true"]);
    const { total = null } = await fetchJson(`/photos?${query}`).catch(() => this);
    if (total === this.total) return;
    this.total = total;
    this.counted();
  });

  /** List photos that are known to match. */
  add(photos) {
    for (const photo of photos) this.#membership.record(photo, photo.revision, true);
    this.#insert(photos.filter(({ status }) => status !== "deleted"));
  }

  #insert(photos) {
    const fresh = [...new Set(photos)].filter((photo) => !this.#listed.has(photo));
    if (!fresh.length) return;
    fresh.forEach((photo) => this.#listed.add(photo));
    this.#sort([...this.photos, ...fresh]);
  }

  #sort(photos) {
    const key = SORT_KEYS[this.dateField];
    // Only the service knows the fractions of a second, so a burst stays in the order in which it arrived.
    const isBurst = (a, b) =>
      this.byTaken && a.taken_at && a.taken_at === b.taken_at && !a.taken_at.endsWith("T00:00:00");
    this.photos = photos.sort((a, b) => (isBurst(a, b) ? 0 : key(a) < key(b) !== this.#oldestFirst ? 1 : -1));
    if (this.byTaken) this.#dates = new Map(photos.map((photo) => [photo, photo.taken_at]));
  }

  /** Remove changed photos that no longer match, and add those that now do. */
  follow([...changed]) {
    this.#place(changed);
    const unchecked = changed.filter((photo) => !this.#membership.isChecked(photo));
    this.#membership.notice(unchecked);
    if (unchecked.length) this.#updateSoon();
  }

  #place(photos) {
    // The first stage reads the date taken, so a new photo moves, possibly beyond what is loaded.
    const isMoved = (photo) => this.#dates.has(photo) && this.#dates.get(photo) !== photo.taken_at;
    const isInRange = (photo) => (this.has(photo) && !isMoved(photo)) || this.covers(photo);
    const { size } = this.#listed;
    const shown = [];
    for (const photo of photos) {
      const isMatch = this.#membership.includes(photo);
      this.#beyond.delete(photo);
      if (isMatch && isInRange(photo)) {
        shown.push(photo);
        continue;
      }
      this.#listed.delete(photo);
      if (isMatch) this.#beyond.add(photo);
    }
    if (this.#listed.size < size) this.photos = this.photos.filter((photo) => this.has(photo));
    if (shown.some(isMoved)) this.#sort([...this.photos]);
    this.#insert(shown);
  }

  /** Ask the service whether the search finds these photos, which come from an earlier list. */
  doubt(photos) {
    this.#membership.doubt(photos);
    this.#updateSoon();
  }

  /** Read the first page again, because the stream reports no change from before its start. */
  catchUp() {
    this.#mayHaveMissed = this.#hasPage || Boolean(this.#reading);
    this.#updateSoon();
  }

  /** Resolve when the service has judged all changes so far. Throws ApiError. */
  settle = oneAtATime(async () => {
    if (!this.#hasPage) await this.#reading;
    if (!this.#hasPage) return;
    if (this.#mayHaveMissed) await this.#readStart();
    await this.#membership.check(report);
  });

  async #readStart() {
    const before = this.photos;
    const { items } = await fetchJson(`/photos?${this.#pageQuery(PAGE)}`);
    const found = new Set(this.#take(items));
    this.#mayHaveMissed = false;
    this.#membership.doubt(before.filter((photo) => !found.has(photo)));
    if (this.photos !== before) found.forEach(report);
  }

  #updateSoon = batched(() => this.#update(), UPDATE_DELAY_MS);

  async #update() {
    if (this !== current) return;
    if (this.total !== null && !this.complete) this.#count();
    await this.settle().catch(() => setTimeout(this.#updateSoon, RETRY_MS));
  }
}

listen((changed) => current?.follow(changed));
onKeyNeeded(forgetList); // the next user may be somebody else
