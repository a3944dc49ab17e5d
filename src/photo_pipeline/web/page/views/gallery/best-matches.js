// The best matches for the words of a search, below the exact ones. They are in no list, so they cannot be selected.

import { t } from "../../parts/text.js";
import { el } from "../../parts/ui.js";
import { bestMatches, isShowable } from "../../service/matches.js";
import { tile } from "./tile.js";

const SHOWN = 60;
const MAX_PAGE = 200;
const WIDTH = 320; // pixels, roughly

/**
 * The matches by list, so that the gallery returns to the same position.
 * @type {WeakMap<object, {photos: Photo[], incomplete: boolean}>}
 */
const found = new WeakMap();

export class BestMatches {
  #tiles = el("ul");
  #help = el("small");
  node = el(
    "section",
    { class: "matches", "aria-labelledby": "matches-title", hidden: true },
    el("h2", { id: "matches-title" }, t("search.best"), " ", this.#help),
    this.#tiles,
  );
  pending = false; // whether the first response is awaited
  #list;
  #loaded;
  #requested = false;
  #items = new Map(); // photo: its item

  /**
   * @param {import("../../service/lists.js").List} list The exact matches.
   * @param {() => void} loaded
   */
  constructor(list, loaded) {
    this.#list = list;
    this.#loaded = loaded;
  }

  /** Render the matches, the *changed* ones anew. They are read once the exact ones are complete. */
  draw(changed = new Set()) {
    const list = this.#list;
    if (!list.terms.q) return;
    // The exact search refuses a long sentence.
    if ((list.complete || list.error?.status === 400) && !this.#requested) this.#read();
    const { photos: matches = [], incomplete = false } = found.get(list) ?? {};
    const photos = matches.filter((photo) => isShowable(photo) && !list.has(photo)).slice(0, SHOWN);
    this.#items = new Map(
      photos.map((photo) => [photo, (!changed.has(photo) && this.#items.get(photo)) || item(photo)]),
    );
    const items = [...this.#items.values()];
    const { children } = this.#tiles;
    for (const child of [...children]) if (!items.includes(child)) child.remove();
    // Items that stay are not moved, so that they keep the focus.
    items.forEach((one, n) => one === children[n] || this.#tiles.insertBefore(one, children[n] ?? null));
    this.#help.textContent = incomplete ? t("search.bestIncomplete") : t("search.bestHelp");
    this.node.hidden = !photos.length && !incomplete;
  }

  async #read() {
    const list = this.#list;
    this.#requested = true;
    this.pending = !found.has(list);
    found.set(list, await bestMatches(list.terms, Math.min(MAX_PAGE, SHOWN + list.photos.length)));
    this.pending = false;
    this.#loaded();
  }
}

function item(photo) {
  const node = el("li", {}, tile(photo, WIDTH));
  node.style.setProperty("--ratio", String(Math.min(2.2, Math.max(0.66, photo.width / photo.height))));
  return node;
}
