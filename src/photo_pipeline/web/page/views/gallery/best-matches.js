// The best matches for the words of a search, below the exact ones. They are in no list, so they cannot be selected.

import { useLoaded } from "../../parts/hooks.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { bestMatches, isShowable } from "../../service/matches.js";
import { Tile } from "./tile.js";

const SHOWN = 60;
const MAX_PAGE = 200;
const WIDTH = 320; // pixels, roughly

/**
 * The matches by list, so that the gallery returns to the same position.
 * @type {WeakMap<object, {photos: Photo[], incomplete: boolean}>}
 */
const found = new WeakMap();

/**
 * Read the best matches once the exact ones are complete.
 * @param {import("../../service/lists.js").List} list The exact matches.
 */
export function useBestMatches(list) {
  const isRefused = list.error?.status === 400; // the exact search refuses a long sentence
  const isDue = Boolean(list.terms.q) && (list.complete || isRefused);
  const loaded = useLoaded(() => isDue && readMatches(list), [isDue]);
  const { photos: matches = [], incomplete = false } = loaded || found.get(list) || {};
  const photos = matches.filter((photo) => isShowable(photo) && !list.has(photo)).slice(0, SHOWN);
  return { photos, incomplete, isShown: photos.length > 0 || incomplete, isPending: isDue && !found.has(list) };
}

async function readMatches(list) {
  const matches = await bestMatches(list.terms, Math.min(MAX_PAGE, SHOWN + list.photos.length));
  found.set(list, matches);
  return matches;
}

export function bestMatchesSection({ photos, incomplete, isShown }) {
  const help = incomplete ? t("search.bestIncomplete") : t("search.bestHelp");
  return h(
    "section",
    { class: "matches", "aria-labelledby": "matches-title", hidden: !isShown },
    h("h2", { id: "matches-title" }, t("search.best"), " ", h("small", {}, help)),
    h("ul", {}, photos.map(item)),
  );
}

function item(photo) {
  const ratio = Math.min(2.2, Math.max(0.66, photo.width / photo.height));
  return h("li", { key: photo.id, style: { "--ratio": ratio } }, h(Tile, { photo, width: WIDTH }));
}
