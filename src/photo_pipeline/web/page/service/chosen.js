// Chosen photos are `{ids: […]}`, an array of loaded photos, or search terms as jobs take them.

import { fetchJson } from "./api.js";
import { idAfter } from "./ids.js";
import { merge, photos, refresh } from "./photos.js";

const PAGE = 200;
const FEW = 10;

/** Convert chosen photos to the form of a request body. */
export const asTerms = (chosen) => (Array.isArray(chosen) ? { ids: chosen.map(({ id }) => id) } : chosen);

/** Return up to *limit* chosen photos. *progress* is called with their number while they load. */
export async function readChosen(chosen, { limit = Infinity, progress = (_count) => {} } = {}) {
  if (Array.isArray(chosen)) return chosen.slice(0, limit);
  if (!chosen.ids) return readFound(chosen, limit, progress);
  const ids = chosen.ids.slice(0, limit);
  await readMissing(ids, progress);
  return ids.map((id) => photos.get(id)).filter(Boolean);
}

/** Return the number of chosen photos; null if the service cannot count them. */
export async function countChosen(chosen) {
  const { ids } = asTerms(chosen);
  if (ids) return ids.length;
  const query = new URLSearchParams([...parameters(chosen), ["limit", "1"], ["count", "true"]]);
  const page = await fetchJson(`/photos?${query}`).catch(() => null);
  return page?.total ?? null;
}

/** Convert search terms to query parameters: `{metadata: {order: 7}}` becomes `metadata.order=7`. */
export const parameters = (terms, before = "") =>
  Object.entries(terms).flatMap(([name, value]) => {
    if (value && typeof value === "object" && !Array.isArray(value)) return parameters(value, `${before}${name}.`);
    return [value].flat().map((one) => [before + name, String(one)]);
  });

/** Return up to *limit* ids that *terms* find, also of the photos that a waiting deletion hides in this browser. */
export const readFoundIds = (terms, limit) => readPages(terms, limit, (items) => items.map(({ id }) => id));

function readFound(terms, limit, progress) {
  const shown = (items) => items.map(merge).filter(({ status }) => status !== "deleted");
  return readPages(terms, limit, shown, progress);
}

/** Return up to *limit* results; *convert* makes them from the items of a page. */
async function readPages(terms, limit, convert, progress = (_count) => {}) {
  const found = [];
  for (let cursor = ""; cursor !== null && found.length < limit;) {
    const size = Math.min(PAGE, limit - found.length);
    const query = new URLSearchParams([...parameters(terms), ["limit", size], ...(cursor ? [["cursor", cursor]] : [])]);
    const page = await fetchJson(`/photos?${query}`);
    found.push(...convert(page.items));
    cursor = page.next_cursor;
    progress(found.length);
  }
  return found;
}

/** Fetch photos that are not loaded: page by page where they were uploaded together, else one by one. */
async function readMissing(ids, progress) {
  const missing = new Set(ids.filter((id) => !photos.has(id)));
  let together = missing.size > FEW;
  for (const id of [...missing].sort().reverse()) {
    if (!missing.has(id) || !together) continue;
    const left = missing.size;
    const page = await fetchJson(`/photos?${new URLSearchParams({ limit: `${PAGE}`, cursor: idAfter(id, 1n) })}`);
    page.items.map(merge).forEach((photo) => missing.delete(photo.id));
    together = left - missing.size > FEW;
    progress(ids.length - missing.size);
  }
  await Promise.all([...missing].map((id) => refresh(id).catch(() => {}))); // one may be deleted
}
