// The keyboard shortcuts of the gallery view. Each returns whether it has handled the key.

import { leap, step } from "./arrows.js";
import { focusedPhoto } from "./grid.js";
import { printSheet } from "./print.js";
import { selectionKeys } from "./selection/keys.js";

/**
 * @param {import("./state.js").GalleryState} state
 * @param {import("./controller.js").GalleryController} controller
 * @param {(action: string) => void} run Runs an action on the selection.
 */
export function galleryKeys(state, { gallery, selecting }, run) {
  const move = (moveFocus, by) => (event) => {
    const from = focusedPhoto();
    const moved = moveFocus(gallery.current, by);
    if (moved && event.shiftKey) selecting.extend(from, focusedPhoto());
    return moved;
  };
  return {
    ArrowRight: move(step, 1),
    ArrowLeft: move(step, -1),
    ArrowDown: move(leap, 1),
    ArrowUp: move(leap, -1),
    "ctrl p": () => printSheet(state.printable),
    ...selectionKeys(gallery, selecting, run),
  };
}
