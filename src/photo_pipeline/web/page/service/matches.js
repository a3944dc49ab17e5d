// Best matches for a sentence, and similar photos. Both are optional, so a failure means "none".

import { fetchJson } from "./api.js";
import { parameters } from "./chosen.js";
import { held, merge } from "./photos.js";
import { splitQuery } from "./words.js";

const RETRY_MS = 60_000; // without the role `search`, every request would fail

/** Whether a match can be shown; it may have been deleted or held since it was found. */
export const isShowable = (photo) => photo.status !== "deleted" && !held(photo) && photo.renditions.length > 0;

/** Return a function that reads a page of matches, and pauses while the service cannot search. */
function reader() {
  let retryAt = 0;
  return async (url) => {
    if (Date.now() < retryAt) return [];
    try {
      return (await fetchJson(url)).items.map(merge);
    } catch (error) {
      if (error.code === "search_unavailable") retryAt = Date.now() + RETRY_MS;
      return [];
    }
  };
}

// Similar photos also work without the text model.
const [readAbout, readSimilar] = [reader(), reader()];

/** The photos that show what the words `q` describe, and match the other search terms. */
export async function bestMatches({ q, ...terms }, limit) {
  // `about` does not understand exclusions, so they stay in `q`.
  const parts = [q].flat().map(splitQuery);
  const about = parts.flatMap(({ words }) => words).join(" ");
  const query = parameters({ ...terms, q: parts.flatMap(({ excluded }) => excluded), about, limit });
  return about ? readAbout(`/photos?${new URLSearchParams(query)}`) : [];
}

export const similarPhotos = (id, limit) => readSimilar(`/photos/${id}/similar?limit=${limit}`);
