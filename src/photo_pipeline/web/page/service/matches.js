// Best matches for a sentence, and similar photos. Both are optional, so a failure means "none".

import { fetchJson } from "./api.js";
import { parameters } from "./chosen.js";
import { held, merge } from "./photos.js";
import { splitQuery } from "./words.js";

const RETRY_MS = 60_000; // without the role `search`, every request would fail

/** Whether a match can be shown; it may have been deleted or held since it was found. */
export const isShowable = (photo) => photo.status !== "deleted" && !held(photo) && photo.renditions.length > 0;

const retryAt = { about: 0, similar: 0 }; // similar photos also work without the text model

const NONE = { photos: [], incomplete: false };

/** Read a page of matches of one *kind*, and pause while the service cannot search. */
async function read(kind, url) {
  if (Date.now() < retryAt[kind]) return NONE;
  try {
    const { items, incomplete = false } = await fetchJson(url);
    retryAt[kind] = 0;
    return { photos: items.map(merge), incomplete };
  } catch (error) {
    if (error.code === "search_unavailable") retryAt[kind] = Date.now() + RETRY_MS;
    return NONE;
  }
}

/** Whether the service refused the latest search by description. */
export const isDescriptionSearchOff = () => retryAt.about > 0;

/** The photos that show what the last words of `q` describe, and match all other search terms. */
export async function bestMatches({ q, order: _order, ...terms }, limit) {
  const chips = [q].flat();
  const last = chips.findLastIndex((chip) => splitQuery(chip).words.length > 0);
  if (last < 0) return NONE;
  // `about` does not understand exclusions, so they stay in `q`.
  const { words, excluded } = splitQuery(chips[last]);
  const query = parameters({ ...terms, q: chips.toSpliced(last, 1, ...excluded), about: words.join(" "), limit });
  return read("about", `/photos?${new URLSearchParams(query)}`);
}

export async function similarPhotos(id, limit) {
  const { photos } = await read("similar", `/photos/${id}/similar?limit=${limit}`);
  return photos;
}
