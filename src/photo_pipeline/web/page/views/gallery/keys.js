// The keyboard shortcuts of the gallery view. Each returns whether it has handled the key.

import { leap, step } from "./arrows.js";
import { focusedPhoto } from "./grid.js";
import { printSheet } from "./print.js";

/**
 * @param {import("./state.js").GalleryState} state
 * @param {import("./render.js").GalleryRenderer} renderer
 */
export function galleryKeys(state, { gallery, tools }) {
  const move = (moveFocus, by) => (event) => {
    const from = focusedPhoto();
    const moved = moveFocus(gallery, by);
    if (moved && event.shiftKey) tools.extend(from, focusedPhoto());
    return moved;
  };
  return {
    ArrowRight: move(step, 1),
    ArrowLeft: move(step, -1),
    ArrowDown: move(leap, 1),
    ArrowUp: move(leap, -1),
    "ctrl p": () => printSheet(state.printable),
    ...tools.keys,
  };
}
