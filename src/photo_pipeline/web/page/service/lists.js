// Lists of photos, by upload time or by date taken, read page by page and kept up to date. A list outlives its view.

import { fetchJson } from "./api.js";
import { inProgress, listen, merge, report, unsent } from "./photos.js";
import { excludes } from "./words.js";

const PAGE = 200;
const MAX_QUERY_IDS = 100;
const KEPT_LISTS = 4;
const REFRESH_DELAY_MS = 2000;

const lists = new Map(); // query: list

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

const isVisibility = ({ kind, value }) => kind === "public" && ["true", "false"].includes(value);

const SEVERAL = ["label", "color"]; // a photo has several of these, and one of everything else

/** Convert *filters* to a query. Every label and every colour narrows it. */
export function queryOf(filters) {
  const query = new URLSearchParams(filters.map(parameter));
  if (SEVERAL.some((kind) => query.getAll(kind).length > 1)) query.set("match", "all");
  return query;
}

/** Asks for a quick response: in a large library, a page may then be short or empty. */
export const PARTIAL = ["partial", "true"];

/** The cached list for *filters*, or a new one, for the view at *url*. */
export function listOf(filters, url = galleryUrl(filters)) {
  const query = queryOf(filters);
  const key = query.toString();
  const list = lists.get(key) ?? new List(query, filters);
  list.url = url;
  lists.delete(key);
  lists.set(key, list);
  if (lists.size > KEPT_LISTS) lists.delete(lists.keys().next().value);
  return list;
}

/** The list that was shown last, which defines the neighbours of a photo. */
export const currentList = () => [...lists.values()].at(-1);

/** Drop the cached lists, for example after signing in. */
export const forgetLists = () => lists.clear();

/** The sort key by date taken. The space puts photos without a date last. */
const takenKey = (photo) => `${photo.taken_at ?? ""} ${photo.id ?? photo.order}`;
const takenKeyOfCursor = (cursor) => cursor.replace("p", "+").replace("_", " ");

export class List {
  /** @type {Photo[]} */
  photos = [];
  gaps = [{ above: null, below: null }]; // unread ranges: after `above` (or the start), before `below` (or the end)
  counted = null; // a promise, if there are more than a page
  total = null; // with filters: how many there were when the list was read, unless too many to count
  error = null;
  url; // of the view that showed this list last
  byTaken; // such a list is only read from its start, so its one gap is at the end
  #query;
  #filters;
  #reading = null;
  #listed = new Set();
  #deleted = new Set(); // photos that would be listed: a deletion can be undone
  #dates = new Map(); // photo: the date taken by which it was sorted
  #due = 0;
  #unchecked = new Set(); // listed photos that have changed, and may now have an excluded word
  #excluded = new WeakMap(); // photo: the revision in which it had such a word
  #oldestFirst;
  #everything; // whether all photos are listed
  #isLocal; // whether the list needs no request to decide if a photo belongs to it

  constructor(query, filters) {
    this.#query = query;
    this.#filters = filters;
    this.#oldestFirst = query.get("order") === "oldest";
    this.byTaken = query.get("order") === "taken";
    this.#everything = filters.every(({ kind }) => kind === "order");
    this.#isLocal = filters.every((filter) => filter.kind === "order" || isVisibility(filter));
    if (this.#everything && !this.#oldestFirst) this.add([...unsent]);
  }

  /** The search terms, as jobs take them. */
  get terms() {
    const names = [...new Set(this.#query.keys())].filter((name) => name !== "order");
    const value = (name) => (this.#query.getAll(name).length > 1 ? this.#query.getAll(name) : this.#query.get(name));
    return Object.fromEntries(names.map((name) => [name, value(name)]));
  }

  get complete() {
    return !this.gaps.length;
  }

  has(photo) {
    return this.#listed.has(photo);
  }

  /** Whether a photo has got a word that the search excludes. */
  isExcluded(photo) {
    return this.#excluded.has(photo) && this.#excluded.get(photo) === photo.revision;
  }

  /** Whether the list is loaded as far as this photo. */
  covers(photo) {
    if (this.byTaken) return this.gaps.every(({ above }) => above && takenKey(photo) >= takenKeyOfCursor(above));
    const { order } = photo;
    const last = this.photos.at(-1)?.order;
    return this.complete || (this.#oldestFirst ? order < last : order > (last ?? ""));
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
    await this.#reading;
    const gap = this.gaps.find(({ above, below }) => (!above || above > cursor) && (!below || below < cursor));
    if (!gap) return;
    await this.#once(async () => {
      const lower = { above: cursor, below: gap.below };
      this.gaps.splice(this.gaps.indexOf(gap) + 1, 0, lower);
      gap.below = cursor;
      await this.#down(lower);
    });
  }

  async #down(gap, ready) {
    const next = await this.#read(gap.above, ready);
    gap.above = next;
    if (!next || next <= gap.below) this.#close(gap);
  }

  async #up(gap) {
    const query = this.#pageQuery(PAGE, ["order", "oldest"], ["cursor", gap.below]);
    const page = await fetchJson(`/photos?${query}`);
    this.add(page.items.map(merge));
    gap.below = page.next_cursor;
    if (!gap.below || gap.below >= gap.above) this.#close(gap);
  }

  #close(gap) {
    this.gaps = this.gaps.filter((other) => other !== gap);
    if (this.#everything && this.complete) this.add([...unsent]);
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

  async #read(cursor, ready) {
    const query = this.#pageQuery(PAGE);
    if (cursor) query.set("cursor", cursor);
    const [page] = await Promise.all([fetchJson(`/photos?${query}`), ready]);
    if (!cursor && page.next_cursor && this.#filters.length) this.counted = this.#count();
    this.add(page.items.map(merge));
    return page.next_cursor;
  }

  /** Counting many photos takes longer than listing the first page. */
  async #count() {
    const query = this.#pageQuery(1, ["count", "true"]);
    ({ total: this.total } = await fetchJson(`/photos?${query}`).catch(() => this));
  }

  /** Insert photos in sort order. */
  add(some) {
    for (const photo of some) if (photo.status === "deleted") this.#deleted.add(photo);
    const fresh = some.filter((photo) => !this.#listed.has(photo) && photo.status !== "deleted");
    if (!fresh.length) return;
    fresh.forEach((photo) => this.#listed.add(photo));
    this.#sort([...this.photos, ...fresh]);
  }

  #sort(photos) {
    const key = this.byTaken ? takenKey : ({ order }) => order;
    // Only the service knows the fractions of a second, so a burst stays in the order in which it arrived.
    const isBurst = (a, b) =>
      this.byTaken && a.taken_at && a.taken_at === b.taken_at && !a.taken_at.endsWith("T00:00:00");
    this.photos = photos.sort((a, b) => (isBurst(a, b) ? 0 : key(a) < key(b) !== this.#oldestFirst ? 1 : -1));
    if (this.byTaken) this.#dates = new Map(photos.map((photo) => [photo, photo.taken_at]));
  }

  /** Remove changed photos that no longer match, and add those that now do. */
  follow(changed) {
    // The first stage reads the date taken, so a new photo moves, possibly beyond what is loaded.
    const isMoved = (photo) => this.#dates.has(photo) && this.#dates.get(photo) !== photo.taken_at;
    const isGone = (photo) =>
      photo.status === "deleted" || !this.#matches(photo) || (isMoved(photo) && !this.covers(photo));
    const gone = [...changed].filter((photo) => this.#listed.has(photo) && isGone(photo));
    for (const photo of gone) {
      this.#listed.delete(photo);
      if (photo.status === "deleted") this.#deleted.add(photo);
    }
    if (gone.length) this.photos = this.photos.filter((photo) => this.#listed.has(photo));
    if ([...changed].some(isMoved)) this.#sort([...this.photos]);
    const back = [...changed].filter((photo) => photo.status !== "deleted" && this.#deleted.delete(photo));
    this.add(back.filter((photo) => this.#matches(photo)));
    if (this.#query.getAll("q").some(excludes)) this.#checkLater([...changed].filter((photo) => this.has(photo)));
    const unlisted = [...changed].filter((photo) => !this.#listed.has(photo));
    if (this.#isLocal) this.add(unlisted.filter((photo) => this.covers(photo) && this.#matches(photo)));
    else if (this === currentList() && unlisted.length) this.#readAgain();
    else if (this.#filters.some(isVisibility) && unlisted.some((photo) => this.#matches(photo))) this.#uncache();
  }

  /** Let the next view of this search read it again. */
  #uncache() {
    lists.delete(this.#query.toString());
  }

  /** A new photo matches "-dog" until detection has run, so ask the service again when photos change. */
  #checkLater(photos) {
    if (photos.length && !this.#unchecked.size) setTimeout(() => this.#check().catch(() => {}), REFRESH_DELAY_MS);
    for (const photo of photos) this.#unchecked.add(photo);
  }

  async #check() {
    const photos = [...this.#unchecked];
    this.#unchecked.clear();
    while (photos.length) {
      const some = photos.splice(0, MAX_QUERY_IDS);
      const words = this.#query.getAll("q").map((value) => ["q", value]);
      const query = new URLSearchParams([...words, ["id", some.map(({ id }) => id)], ["limit", PAGE]]);
      const found = new Set((await fetchJson(`/photos?${query}`)).items.map(({ id }) => id));
      for (const photo of some.filter(({ id }) => !found.has(id))) {
        this.#excluded.set(photo, photo.revision);
        report(photo);
      }
    }
  }

  /** Only the service can match detection results, so fetch the newest photos again. */
  #readAgain() {
    if (this.#oldestFirst && !this.complete) return; // they are read when the user scrolls there
    this.#due ||= setTimeout(async () => {
      this.#due = 0;
      const before = this.photos;
      await (this.#oldestFirst ? this.#readEnd() : this.#read(null)).catch(() => {});
      // The stream may have delivered these photos already; then nothing else reports a change.
      if (this.photos !== before && this.photos.length) report(this.photos[0]);
    }, REFRESH_DELAY_MS);
  }

  /** Read the newest photos of a list that ends with them. */
  async #readEnd() {
    const query = this.#pageQuery(PAGE);
    query.delete("order");
    const { items, next_cursor: next } = await fetchJson(`/photos?${query}`);
    const last = this.photos.at(-1)?.order ?? null;
    this.add(items.map(merge));
    if (next && !(next <= last)) this.gaps = [{ above: last, below: null }]; // more than a page at once
  }

  /** Whether a photo still matches by status, stage and visibility; the service matches all other filters. */
  #matches(photo) {
    if (this.isExcluded(photo)) return false;
    return this.#filters.every(({ kind, value }) => {
      if (isVisibility({ kind, value })) return String(photo.public) === value;
      if (kind === "status") return value === "work" ? inProgress(photo) : photo.status === value;
      return kind !== "stage" || (photo.stage === value && photo.status !== "done");
    });
  }
}

listen((changed) => {
  for (const list of lists.values()) list.follow(changed);
});
