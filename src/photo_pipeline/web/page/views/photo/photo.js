// The photo view: one large picture, and everything that the service knows about it.

import { confirmDeletion } from "../../parts/confirm-deletion.js";
import { t } from "../../parts/text.js";
import { focusedIn, go } from "../../parts/ui.js";
import { deletePhotos } from "../../service/deletion.js";
import { listen, photos } from "../../service/photos.js";
import { photoKeys } from "./keys.js";
import { backUrl, PhotoRenderer } from "./render.js";
import { NEWER, OLDER, PhotoState } from "./state.js";
import { followSwipes } from "./swipe.js";

/** The name of the focused control, which is carried over to the next photo. */
let focused = null;

/** @returns {View} */
export function photoView(_, id) {
  const state = new PhotoState(id, {
    changed: () => renderer.draw(),
    neighboursChanged: () => renderer.drawViewer(),
    failed: (error) => renderer.drawError(error),
  });
  const renderer = new PhotoRenderer(state, remove);

  /** Delete the photo, and show the next one. */
  function remove() {
    confirmDeletion(1, () => {
      const next = state.neighbours[OLDER] ?? state.neighbours[NEWER];
      focused = "name";
      deletePhotos([photos.get(id) ?? state.document]);
      go(next ? `#/photos/${next.id}` : backUrl());
    });
    return true;
  }

  function turnTo(which) {
    const next = state.neighbours[which];
    if (next) go(`#/photos/${next.id}`);
    return Boolean(next);
  }

  followSwipes(renderer.viewer, (direction) => turnTo(direction > 0 ? OLDER : NEWER));
  state.read();
  state.findNeighbours();
  const unlisten = listen((changed) => state.photosChanged([...changed]));
  return {
    title: photos.get(id)?.filename ?? t("photo.title"),
    node: renderer.node,
    near: () => (photos.has(id) ? id : state.near),
    shown() {
      if (focused) renderer.focus(focused);
      focused = null;
    },
    left() {
      if (/^#\/photos\/./.test(location.hash)) focused ??= focusedIn(renderer.node)?.dataset.name;
      else focused = null;
      renderer.leave();
      unlisten();
    },
    keys: photoKeys(state, renderer, { turnTo, remove }),
  };
}
