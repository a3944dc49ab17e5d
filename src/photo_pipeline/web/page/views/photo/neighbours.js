// The previous and the next photo: in the list that the user came from, or among all.

import { fetchJson } from "../../service/api.js";
import { parameters } from "../../service/chosen.js";
import { currentList, PARTIAL } from "../../service/lists.js";
import { merge, photos, sortKey } from "../../service/photos.js";

const MAX_PAGES = 50; // in a large library, a search can return empty pages before its next hit
const SOME = 5; // one may be about to be deleted

const isThere = (photo) => photo && photo.status !== "deleted";

/** Whether *one* belongs between a photo and its neighbours: it is new, or its deletion was undone. */
export const isBetween = (one, photo, /** @type {Photo[]} */ [newer, older]) =>
  isThere(one) &&
  ((one.order > photo.order && newer !== undefined && !(one.order >= newer?.order)) ||
    (one.order < photo.order && older !== undefined && !(one.order <= older?.order)));

/**
 * The newer and the older photo as far as they are loaded: null if there is none, undefined if it must be read.
 * Returns undefined if no list has the photo.
 */
export function listedNeighbours(id) {
  const list = currentList();
  const all = list?.photos.filter((photo) => photo.id === id || (photo.id && isThere(photo))) ?? [];
  const at = all.findIndex((photo) => photo.id === id);
  if (at < 0) return undefined;
  const [newer, photo, older] = [all[at - 1] ?? null, all[at], all[at + 1] ?? null];
  if (!list.byUpload) return [newer, older ?? (list.complete ? null : undefined)];
  // Between the parts of a list that were read, there may be more photos.
  const beyond = list.gaps.some(({ below }) => below && below >= photo.order && !(newer && below > newer.order));
  const before = list.gaps.some(({ above }) => above && above <= photo.order && !(older && above < older.order));
  return [beyond ? undefined : newer, before ? undefined : older];
}

/** Return the newer and the older photo, null if there is none. */
export async function readNeighbours(id) {
  const known = listedNeighbours(id);
  if (known && !currentList().byUpload) {
    if (known[1] === undefined) await currentList().more();
    return (listedNeighbours(id) ?? known).map((photo) => photo ?? null);
  }
  const terms = known ? parameters(currentList().terms) : [];
  const cursor = photos.has(id) ? sortKey(photos.get(id)) : id; // the API does not know the `order` of an upload
  const read = async (found, order) => {
    if (found !== undefined) return found;
    const query = new URLSearchParams([...terms, ["limit", SOME], ["order", order], ["cursor", cursor], PARTIAL]);
    for (let n = 0; n < MAX_PAGES; n += 1) {
      const page = await fetchJson(`/photos?${query}`).catch(() => ({ items: [] }));
      const photo = page.items.map(merge).find(isThere);
      if (photo || !page.incomplete) return photo ?? null;
      query.set("cursor", page.next_cursor);
    }
    return null;
  };
  return Promise.all([read(known?.[0], "oldest"), read(known?.[1], "newest")]);
}

/** The route of the gallery, with the filters that it had. */
export const backUrl = () => currentList()?.url ?? "#/photos";
