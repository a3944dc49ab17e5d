// Best matches for a sentence, and similar photos. Both are optional, so a failure means "none".

import { fetchJson } from "./api.js";
import { parameters } from "./chosen.js";
import { held, merge } from "./photos.js";
import { splitQuery } from "./words.js";

const RETRY_MS = 60_000; // without the role `search`, every request would fail

/** Whether a match can be shown; it may have been deleted or held since it was found. */
export const isShowable = (photo) => photo.status !== "deleted" && !held(photo) && photo.renditions.length > 0;

const retryAt = { about: 0, similar: 0 }; // similar photos also work without the text model

/** Read a page of matches of one *kind*, and pause while the service cannot search. */
async function read(kind, url) {
  if (Date.now() < retryAt[kind]) return [];
  try {
    const { items } = await fetchJson(url);
    retryAt[kind] = 0;
    return items.map(merge);
  } catch (error) {
    if (error.code === "search_unavailable") retryAt[kind] = Date.now() + RETRY_MS;
    return [];
  }
}

/** Whether the service refused the latest search by description. */
export const isDescriptionSearchOff = () => retryAt.about > 0;

/** The photos that show what the words `q` describe, and match the other search terms. */
export async function bestMatches({ q, ...terms }, limit) {
  // `about` does not understand exclusions, so they stay in `q`.
  const parts = [q].flat().map(splitQuery);
  const about = parts.flatMap(({ words }) => words).join(" ");
  const query = parameters({ ...terms, q: parts.flatMap(({ excluded }) => excluded), about, limit });
  return about ? read("about", `/photos?${new URLSearchParams(query)}`) : [];
}

export const similarPhotos = (id, limit) => read("similar", `/photos/${id}/similar?limit=${limit}`);
