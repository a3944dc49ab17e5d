// Search as you type: matching photos, labels and days, each with its count.

import { language } from "../../parts/text.js";
import { fetchJson } from "../../service/api.js";
import { PARTIAL, queryOf } from "../../service/lists.js";
import { findOwners } from "../../service/owners.js";
import { tokenOwner } from "../../service/session.js";
import { excludes, literally, partsOf } from "../../service/words.js";
import { daysAsFilters, shownDate, withoutDays } from "./terms.js";
import { fold, isDate, typedDays, typedMonths } from "./typed-days.js";

const PAUSE_MS = 80; // debounces typing
const PHOTOS = 3;
const LABELS = 6;
const DAYS = 4;
const OWNERS = 5;
const MAX_BATCH_LENGTH = 64; // characters: the API's limit

const LIKE_A_NAME = /\d|\.\w{3,4}$/;
const PHOTO_ID = /[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}/i;

/** The id in a pasted id or URL, if there is such a photo. */
export async function pastedPhoto(text) {
  const [id] = PHOTO_ID.exec(text) ?? [];
  if (!id) return null;
  const found = await fetchJson(`/status/${id.toLowerCase()}`).catch(() => null);
  return found && id.toLowerCase();
}

const read = (path, query) => fetchJson(`${path}?${query}`).catch(() => null);

/** The search for *filters* and *words*, as the API takes it. */
function narrowed(filters, words, more) {
  const all = filters.filter(({ kind }) => kind !== "order");
  if (words) all.push({ kind: "q", value: words });
  return new URLSearchParams([...queryOf(all), ...more]);
}

/** How many photos match; null if there are too many to count, or the service does not respond. */
export async function countFound(filters) {
  const page = await read("/photos", narrowed(filters, "", [["limit", 1], ["count", "true"], PARTIAL]));
  return page?.total ?? null;
}

/** Whether any photo matches. The API refuses a long sentence, which therefore matches none. */
export async function hasExactMatch(filters) {
  const page = await read("/photos", narrowed(filters, "", [["limit", 1]]));
  return page?.items.length > 0;
}

/** The labels that *filters* name, but that the service withholds. */
export async function withheldLabels(filters) {
  const page = await read("/photos", narrowed(filters, "", [["limit", 1], PARTIAL]));
  return page?.withheld_labels ?? [];
}

async function findPhotos(filters, typed) {
  const page = await read("/photos", narrowed(filters, typed, [["limit", PHOTOS], ["count", "true"], PARTIAL]));
  return { photos: page?.items ?? [], total: page?.total ?? null };
}

/** The suffixes of *typed*, longest first, each with the words before it: "harbour 21" may end with a day. */
function ends(typed) {
  const words = partsOf(typed);
  const all = words.map((_, n) => [words.slice(n).join(" "), words.slice(0, n).join(" ")]);
  return all.filter(([end]) => !excludes(end)); // "-dog" must not suggest the label dog
}

async function findLabels(filters, typed) {
  const all = ends(typed);
  for (const [prefix, before] of [...all.slice(0, 1), ...all.slice(1).slice(-1)]) {
    const query = narrowed(filters, before, [
      ["prefix", prefix],
      ["language", language()],
      ["limit", LABELS],
    ]);
    const labels = (await read("/labels", query))?.labels ?? [];
    const chosen = (name) => filters.some(({ kind, value }) => kind === "label" && value === name);
    const found = labels.filter(({ name }) => !chosen(name));
    const suggestion = ({ name, text, photos }) => ({
      kind: "label",
      value: name,
      text: text ?? name,
      n: photos,
      before,
    });
    if (found.length) return { labels: found.map(suggestion) };
  }
  return {};
}

async function findMonths(filters, months, before) {
  const words = before ? [{ kind: "q", value: before }] : [];
  const suggestions = months.map(async ([from, to]) => {
    const days = daysAsFilters(filters, from, to);
    const n = await countFound([...withoutDays(filters), ...words, ...days]);
    return { kind: "month", filters: days, value: from, n, before };
  });
  return { days: (await Promise.all(suggestions)).filter(({ n }) => n !== 0) };
}

export async function findDays(filters, typed) {
  for (const [end, before] of ends(typed)) {
    const months = typedMonths(end);
    if (months.length) return findMonths(filters, months, before);
    const days = typedDays(end);
    if (!days.length) continue;
    const { timeZone: zone } = Intl.DateTimeFormat().resolvedOptions();
    const query = narrowed(withoutDays(filters), before, [
      ["by", shownDate(filters).name],
      ["zone", zone],
      ...days.map((day) => ["day", day]),
    ]);
    const { items } = (await read("/days", query)) ?? { items: [] };
    const suggestion = ({ day, photos }) => ({
      kind: "day",
      filters: daysAsFilters(filters, day),
      value: day,
      n: photos,
      before,
    });
    // A whole date means its day, even without photos: the empty result then offers those of the other date.
    const found = items.length || before || !isDate(end) ? items : [{ day: days[0], photos: 0 }];
    return { days: found.slice(0, DAYS).map(suggestion) };
  }
  return {};
}

/** Suggest the owners with the *typed* name, and the owner and the batch with exactly that id. */
export async function findIds(filters, typed) {
  const isUnused = (kind) => !filters.some((filter) => filter.kind === kind);
  async function suggest(kind, value) {
    const n = await countFound([...filters, { kind, value }]);
    return { kind, value, n };
  }
  const named = isUnused("owner") ? await findOwners(typed, OWNERS) : [];
  const owners = isUnused("owner") && !tokenOwner() ? new Set([typed, ...named.map(({ owner }) => owner)]) : [];
  const batches = isUnused("batch") && typed.length <= MAX_BATCH_LENGTH ? [typed] : [];
  const suggestions = await Promise.all([
    ...[...owners].map((id) => suggest("owner", id)),
    ...batches.map((id) => suggest("batch", id)),
  ]);
  return { ids: suggestions.filter(({ n }) => n) };
}

/** Whether the file of *photo* has the *typed* name, such as "IMG_2041"; a plain word is no such name. */
export function isNamed({ filename }, typed) {
  const [name, wanted] = [filename, typed].map(fold);
  return LIKE_A_NAME.test(typed) && (name === wanted || name.replace(/\.\w+$/, "") === wanted);
}

/** The only photo that is found, as a suggestion, if its file has the *typed* name; else null. */
export async function findNamedPhoto(filters, typed) {
  if (!LIKE_A_NAME.test(typed)) return null;
  const { photos, total } = await findPhotos(filters, literally(typed));
  return total === 1 && isNamed(photos[0], typed) ? { photo: photos[0] } : null;
}

/** Searches for the latest input. Responses for earlier input are ignored, in whatever order they arrive. */
export class Search {
  typed = ""; // what `found` is about
  found = null;
  #filters;
  #report;
  #turn = 0;

  constructor(filters, report) {
    this.#filters = filters;
    this.#report = report;
  }

  /** Find photos, labels, days, owners and a batch for *typed*, and report when they are there. */
  async update(typed) {
    this.#turn += 1;
    const turn = this.#turn;
    if (!typed || typed === this.typed) return;
    await new Promise((go) => setTimeout(go, PAUSE_MS));
    if (turn !== this.#turn) return;
    const parts = [findPhotos, findLabels, findDays, findIds].map((find) => find(this.#filters, typed));
    let found = { labels: [], days: [] };
    for (const part of parts) {
      // In display order: later results appear below, and move nothing.
      found = { ...found, ...(await part) };
      if (turn !== this.#turn) return;
      this.typed = typed;
      this.found = found;
      this.#report();
    }
  }
}
