// Which photos a search finds. Most terms need the service, so it is asked again about every photo that changes.

import { fetchJson } from "./api.js";
import { inProgress } from "./photos.js";

const MAX_QUERY_IDS = 100;

const isVisibility = ({ kind, value }) => kind === "public" && ["true", "false"].includes(value);

export class Membership {
  #query;
  #filters;
  #isLocal; // whether a loaded photo shows if it matches
  /** @type {WeakMap<Photo, {revision: number, isMatch: boolean}>} The latest result of the service for each photo. */
  #results = new WeakMap();
  /** @type {Set<Photo>} */
  #unchecked = new Set();

  constructor(query, filters) {
    this.#query = query;
    this.#filters = filters;
    this.#isLocal = filters.every((filter) => filter.kind === "order" || isVisibility(filter));
  }

  /** Whether to list a photo. After a change, its earlier result stands until the next check. */
  includes(photo) {
    return !this.excludes(photo) && (this.#isLocal || Boolean(this.#results.get(photo)?.isMatch));
  }

  /** Whether the search is known not to find a photo as it is now. */
  excludes(photo) {
    if (photo.status === "deleted" || !this.#fits(photo)) return true;
    return this.isChecked(photo) && !this.#results.get(photo).isMatch;
  }

  /** Whether a photo has left the search. After a change, its earlier result stands here too. */
  hasLeft(photo) {
    return this.excludes(photo) || (!this.#isLocal && this.#results.get(photo)?.isMatch === false);
  }

  /** Whether the service has judged a photo since its last change. */
  isChecked(photo) {
    return this.#results.get(photo)?.revision >= photo.revision;
  }

  /** Keep a result of the service, unless there is one for a later *revision*. */
  record(photo, revision, isMatch) {
    if (this.#results.get(photo)?.revision > revision) return;
    this.#results.set(photo, { revision, isMatch });
  }

  /** Let the next check ask about those of the *changed* photos that need it. */
  notice(changed) {
    if (this.#isLocal) return;
    this.doubt(changed.filter((photo) => !this.excludes(photo)));
  }

  /** Let the next check ask about these photos. */
  doubt(photos) {
    for (const photo of photos) if (photo.id) this.#unchecked.add(photo);
  }

  /** Ask the service about the unchecked photos, and pass each to *checked*. Throws ApiError. */
  async check(checked) {
    const photos = [...this.#unchecked];
    this.#unchecked.clear();
    try {
      while (photos.length) {
        await this.#ask(photos.slice(0, MAX_QUERY_IDS));
        photos.splice(0, MAX_QUERY_IDS).forEach(checked);
      }
    } finally {
      this.doubt(photos);
    }
  }

  async #ask(photos) {
    const revisions = photos.map(({ revision }) => revision); // a photo may change during the request
    const found = await this.#find(photos.map(({ id }) => id));
    photos.forEach((photo, n) => this.record(photo, revisions[n], found.includes(photo.id)));
  }

  /** Those of the *ids* that the search finds. */
  async #find(ids) {
    const query = new URLSearchParams(this.#query);
    const searched = query.getAll("id").join().toLowerCase();
    const possible = ids.filter((id) => !searched || searched.includes(id));
    if (!possible.length) return [];
    query.delete("order");
    query.set("id", possible.join());
    query.set("limit", `${MAX_QUERY_IDS}`);
    const { items } = await fetchJson(`/photos?${query}`);
    return items.map(({ id }) => id);
  }

  /** Whether a photo matches by status, stage and visibility, which need no request. */
  #fits(photo) {
    return this.#filters.every(({ kind, value }) => {
      if (isVisibility({ kind, value })) return String(photo.public) === value;
      if (kind === "order") return value !== "published" || Boolean(photo.published_at);
      if (kind === "status") return value === "work" ? inProgress(photo) : photo.status === value;
      return kind !== "stage" || (photo.stage === value && photo.status !== "done");
    });
  }
}
