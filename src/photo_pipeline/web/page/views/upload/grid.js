// The photos of a batch as squares, sorted by name. More are rendered as the user scrolls.

import { el } from "../../parts/ui.js";
import { refreshQuietly } from "../../service/photos.js";
import { byName } from "../../uploads/messages.js";
import { showPreview } from "../../uploads/previews.js";
import { isMoving, redrawTile, tile } from "../gallery/tile.js";

const AT_ONCE = 60;
const WIDTH = 240; // pixels of a square, at most

export function photoGrid() {
  const list = el("ul", {});
  const end = el("i", {});
  const node = el("div", { class: "squares" }, list, end);
  const shown = new Map(); // photo: its item, and whether it was in progress
  let sorted = [];
  let all = new Set();
  let limit = AT_ONCE;

  const more = new IntersectionObserver(
    ([{ isIntersecting }]) => {
      if (!isIntersecting || limit >= sorted.length) return;
      limit += AT_ONCE;
      put();
    },
    { rootMargin: "800px" },
  );
  more.observe(end);

  function put() {
    const wanted = sorted.slice(0, limit);
    const kept = new Set(wanted);
    for (const [photo, { item }] of shown) {
      if (kept.has(photo)) continue;
      item.remove();
      shown.delete(photo);
    }
    wanted.forEach((photo, n) => {
      const known = shown.get(photo);
      const item = known?.item ?? el("li", {}, tile(photo, WIDTH));
      if (!known) shown.set(photo, { item, moving: isMoving(photo) });
      if (list.children[n] !== item) list.insertBefore(item, list.children[n] ?? null);
      if (photo.stale) refreshQuietly(photo);
      showPreview(photo);
    });
    // The end may still be in the viewport, and then the observer would not fire again.
    more.unobserve(end);
    more.observe(end);
  }

  return {
    node,
    /** Show these photos. */
    show(photos) {
      if (photos.length === all.size && photos.every((photo) => all.has(photo))) return;
      all = new Set(photos);
      sorted = byName(photos);
      put();
    },
    redraw(changed) {
      for (const photo of changed) {
        const known = shown.get(photo);
        if (!known) continue;
        if (photo.stale) refreshQuietly(photo);
        redrawTile(known.item.firstChild, tile(photo, WIDTH, known.moving && photo.status === "done"));
        known.moving = isMoving(photo);
      }
    },
    left: () => more.disconnect(),
  };
}
