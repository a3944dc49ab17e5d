// The photos of a batch as squares, sorted by name. More are rendered as the user scrolls.

import { useMount, useRedraw } from "../../parts/hooks.js";
import { h, useLayoutEffect, useMemo, useRef, useState } from "../../parts/preact.js";
import { whenVisible } from "../../parts/ui.js";
import { listen, refreshQuietly } from "../../service/photos.js";
import { byName } from "../../uploads/messages.js";
import { showPreview } from "../../uploads/previews.js";
import { Tile } from "../gallery/tile.js";

const AT_ONCE = 60;
const WIDTH = 240; // pixels of a square, at most

/** @param {{photos: Photo[]}} props */
export function Squares({ photos }) {
  const [limit, setLimit] = useState(AT_ONCE);
  const end = useRef(null);
  const sorted = useMemo(() => byName(photos), [photos]);
  const hasMore = limit < sorted.length;
  useLayoutEffect(() => {
    if (hasMore) return whenVisible(end.current, () => setLimit(limit + AT_ONCE), "800px");
  }, [hasMore, limit]);
  // Preact skips the same elements, so each square is rendered only when its own photo changes.
  const squares = useMemo(
    () => sorted.slice(0, limit).map((photo) => h(Square, { key: photo, photo })),
    [sorted, limit],
  );
  return h("div", { class: "squares" }, h("ul", {}, squares), h("i", { ref: end }));
}

function Square({ photo }) {
  const redraw = useRedraw();
  useMount(() => listen((changed) => changed.has(photo) && redraw()));
  useMount(() => showPreview(photo));
  useLayoutEffect(() => {
    if (photo.stale) refreshQuietly(photo);
  });
  return h("li", {}, h(Tile, { photo, width: WIDTH }));
}
