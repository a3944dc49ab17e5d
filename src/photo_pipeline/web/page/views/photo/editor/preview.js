// Draws the whole photo, flipped and rotated as the draft says.

import { useRedraw } from "../../../parts/hooks.js";
import { h, useLayoutEffect, useMemo, useRef } from "../../../parts/preact.js";
import { apiUrl } from "../../../service/api.js";
import { rendition } from "../../../service/photos.js";
import { draftOf, turnedSize } from "./geometry.js";

const SIDE = 1280; // pixels

/** The matrix that flips and rotates the unit square. */
const turn = ({ flip, rotate }) =>
  new DOMMatrix()
    .translate(0.5, 0.5)
    .rotate(rotate)
    .scale(flip ? -1 : 1, 1)
    .translate(-0.5, -0.5);

/**
 * Start to load the pictures of which the preview consists, each with the matrix of its `place` in the original.
 * Renditions lack what was cropped away. That part comes from the original, if it is served and the browser can
 * decode it; otherwise it stays empty.
 * @param {Api.StatusDocument} photo
 * @param {number[]} size Width and height of the original.
 */
function loadLayers(photo, size, loaded) {
  const saved = draftOf(photo);
  const [left, top, width, height] = saved.crop;
  const shown = rendition(photo, SIDE);
  const isWhole = shown && Math.abs(shown.width * photo.height - shown.height * photo.width) <= Math.max(...size);
  const layers = [
    { url: (photo.edit?.crop || !isWhole) && photo.links.original, place: new DOMMatrix() },
    { url: isWhole && shown.url, place: turn(saved).inverse().translate(left, top).scale(width, height) },
  ];
  const load = (url) => Object.assign(new Image(), { src: apiUrl(url), onload: loaded });
  return layers.filter(({ url }) => url).map(({ url, place }) => ({ place, image: load(url) }));
}

export function Preview({ photo, size, draft }) {
  const redraw = useRedraw();
  const ref = useRef(null);
  const layers = useMemo(() => loadLayers(photo, size, redraw), []);
  const loaded = layers.filter(({ image }) => image.complete && image.naturalWidth);

  useLayoutEffect(() => {
    const canvas = ref.current;
    const [width, height] = turnedSize(draft, size).map((side) => Math.ceil((side * SIDE) / Math.max(...size)));
    Object.assign(canvas, { width, height }); // this also clears it
    const context = canvas.getContext("2d");
    context.imageSmoothingQuality = "high";
    for (const { image, place } of loaded) {
      context.setTransform(new DOMMatrix().scale(width, height).multiply(turn(draft)).multiply(place));
      context.drawImage(image, 0, 0, 1, 1);
    }
  }, [draft.flip, draft.rotate, loaded.length]);

  return h("canvas", { ref, "aria-hidden": "true" });
}
