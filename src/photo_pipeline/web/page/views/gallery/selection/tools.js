// Connects a selection to the gallery: its bar, its gestures and its keys.

import { actionRunner } from "./actions.js";
import { selectionBar } from "./bar.js";
import { SelectionController } from "./controller.js";
import { listenForSelection } from "./gestures.js";
import { selectionKeys } from "./keys.js";

/** Set up the *selection* in a *list* that *grid* shows in *gallery*. */
export function selectionTools(gallery, list, selection, grid) {
  const controller = new SelectionController(list, selection, draw);
  const run = actionRunner(controller, grid, () =>
    [gallery, bar.node].some((node) => node.contains(document.activeElement)),
  );
  const bar = selectionBar(controller, run);

  function draw() {
    grid.mark();
    gallery.classList.toggle("selecting", !selection.isEmpty);
    bar.draw();
  }

  selection.changed = draw;
  listenForSelection(gallery, controller);
  return {
    node: bar.node,
    draw,
    extend: (from, photo) => controller.extend(from, photo),
    keep: (photos, reasonOf) => controller.keep(photos, reasonOf),
    forget: (photos) => photos.forEach((photo) => selection.photos.delete(photo)),
    keys: selectionKeys(gallery, controller, run),
  };
}
