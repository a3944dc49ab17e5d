// Draws the whole photo, flipped and rotated as the draft says.

import { el } from "../../../parts/ui.js";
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
 * Renditions lack what was cropped away. That part comes from the original, if it is served and the browser can
 * decode it; otherwise it stays empty.
 * @param {Api.StatusDocument} photo
 * @param {number[]} size Width and height of the original.
 */
export function preview(photo, size) {
  const node = el("canvas", { "aria-hidden": "true" });
  const saved = draftOf(photo);
  const [left, top, width, height] = saved.crop;
  const shown = rendition(photo, SIDE);
  const isWhole = shown && Math.abs(shown.width * photo.height - shown.height * photo.width) <= Math.max(...size);
  const layers = [
    { url: (photo.edit?.crop || !isWhole) && photo.links.original, place: new DOMMatrix() },
    { url: isWhole && shown.url, place: turn(saved).inverse().translate(left, top).scale(width, height) },
  ]
    .filter(({ url }) => url)
    .map(({ url, place }) => ({ place, image: el("img", { src: apiUrl(url), onload: () => draw(current) }) }));
  let current = saved;

  function draw(draft) {
    current = draft;
    [node.width, node.height] = turnedSize(draft, size).map((side) => Math.ceil((side * SIDE) / Math.max(...size)));
    const context = node.getContext("2d");
    context.imageSmoothingQuality = "high";
    for (const { image, place } of layers.filter(({ image }) => image.complete && image.naturalWidth)) {
      context.setTransform(new DOMMatrix().scale(node.width, node.height).multiply(turn(draft)).multiply(place));
      context.drawImage(image, 0, 0, 1, 1);
    }
  }

  draw(saved);
  return { node, show: (draft) => (draft.flip !== current.flip || draft.rotate !== current.rotate) && draw(draft) };
}
