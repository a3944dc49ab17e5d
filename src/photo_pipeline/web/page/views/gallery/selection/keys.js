// The keyboard shortcuts of the selection. Each returns whether it has handled the key.

import { undoLatestRejection } from "../../review/rejections.js";
import { focusedPhoto, photoAt } from "../grid.js";
import { ACTIONS, isAllowed } from "./actions.js";

/**
 * @param {{current: HTMLElement}} gallery
 * @param {import("./controller.js").SelectionController} controller
 * @param {(action: string) => void} run
 */
export function selectionKeys(gallery, controller, run) {
  const { list, selection } = controller;
  const action = (name) => () => {
    const hasTarget = !selection.isEmpty || Boolean(focusedPhoto());
    if (hasTarget && isAllowed(name)) run(name);
    return hasTarget;
  };
  return {
    ...Object.fromEntries(Object.entries(ACTIONS).map(([name, { key }]) => [key, action(name)])),
    Backspace: action("remove"), // labelled "delete" on a Mac
    "ctrl z": undoLatestRejection,
    x() {
      const photo = focusedPhoto() ?? photoAt(gallery.current.querySelector("li:hover"));
      if (photo?.id) controller.flip(photo);
      return Boolean(photo);
    },
    "ctrl a"() {
      const loaded = list.photos.filter((photo) => photo.id);
      if (loaded.length && loaded.every((photo) => selection.has(photo))) controller.selectEverything();
      else controller.set(loaded, true);
      return true;
    },
    Escape() {
      const any = !selection.isEmpty;
      if (any) controller.clear();
      return any;
    },
  };
}
