// The best matches for the words of a search, below the exact ones. They are in no list, so they cannot be selected.

import { useMount, useReader } from "../../parts/hooks.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { bestMatches, isShowable } from "../../service/matches.js";
import { listen } from "../../service/photos.js";
import { batched } from "../../service/reads.js";
import { Tile } from "./tile.js";

const SHOWN = 60;
const MAX_PAGE = 200;
const WIDTH = 320; // pixels, roughly
const REFRESH_DELAY_MS = 1000; // batches many changes

/**
 * The matches by list, so that the gallery returns to the same position.
 * @type {WeakMap<object, {photos: Photo[], incomplete: boolean, revisions: Map<Photo, number>}>}
 */
const found = new WeakMap();

/**
 * Read the best matches once the exact ones are complete, and again when a photo has changed or arrived.
 * @param {import("../../service/lists.js").List} list The exact matches.
 */
export function useBestMatches(list) {
  const isRefused = list.error?.status === 400; // the exact search refuses a long sentence
  const isDue = Boolean(list.terms.q) && (list.complete || isRefused);
  const [, read] = useReader(async () => isDue && readMatches(list), [isDue]);
  useMount(() => {
    const readSoon = batched(read, REFRESH_DELAY_MS);
    return listen((changed) => [...changed].some((photo) => mayChangeMatches(list, photo)) && readSoon());
  });
  const { photos: matches = [], incomplete = false } = found.get(list) ?? {};
  const photos = matches.filter((photo) => isShowable(photo) && !list.has(photo)).slice(0, SHOWN);
  return { photos, incomplete, isShown: photos.length > 0 || incomplete, isPending: isDue && !found.has(list) };
}

function mayChangeMatches(list, photo) {
  const revision = found.get(list)?.revisions.get(photo);
  if (revision !== undefined) return revision < photo.revision;
  return photo.status === "done" && isShowable(photo) && !list.has(photo);
}

async function readMatches(list) {
  const matches = await bestMatches(list.terms, Math.min(MAX_PAGE, SHOWN + list.photos.length));
  const revisions = new Map(matches.photos.map((photo) => [photo, photo.revision]));
  found.set(list, { ...matches, revisions });
  return found.get(list);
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
