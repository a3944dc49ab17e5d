// The photo view: one large picture, and everything that the service knows about it.

import { confirmDeletion } from "../../parts/confirm-deletion.js";
import { useAfterRender, useFocusFallback, useRedraw } from "../../parts/hooks.js";
import { useKeys } from "../../parts/keys.js";
import { h, useLayoutEffect, useMemo, useRef, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { emptyView, go, linkButton } from "../../parts/ui.js";
import { deletePhotos } from "../../service/deletion.js";
import { listen, photos, refresh } from "../../service/photos.js";
import { tokenOwner } from "../../service/session.js";
import { onStreamBegun } from "../../service/stream.js";
import { actions } from "./actions.js";
import { facts } from "./facts.js";
import { photoKeys } from "./keys.js";
import { backUrl } from "./neighbours.js";
import { deleted } from "./notices.js";
import { PhotoViewer } from "./picture.js";
import { NEWER, OLDER, PhotoState } from "./state.js";

/** @type {PhotoState} */
let lastViewed;

/** The id of the photo that this view has shown last, or that of a neighbour if the photo is deleted. */
export const lastViewedId = () => (photos.has(lastViewed.id) ? lastViewed.id : lastViewed.near);

/** @param {Route} route */
export function PhotoView({ id }) {
  const redraw = useRedraw();
  const state = useMemo(() => new PhotoState(id, redraw), [id]);
  const root = useRef(null);
  const afterRender = useAfterRender();
  const [isEditing, setEditing] = useState(false); // whether the texts are fields; that lasts for the next photos
  const focusHeading = (preventScroll = true) => root.current?.querySelector("h1")?.focus({ preventScroll });

  useLayoutEffect(() => {
    lastViewed = state;
    state.read();
    state.findNeighbours();
    return listen((changed) => state.photosChanged([...changed]));
  }, [state]);
  useLayoutEffect(() => onStreamBegun(() => refresh(id).catch(() => {})), [id]);
  useTitle(state.photo?.filename || t("photo.title"));
  useKeys(photoKeys(state, root, { turnTo, remove, editTexts }));
  // After a change of the photo, scroll to its notice at the top. A photo that is still being read has none.
  useFocusFallback(root, () => focusHeading(!state.document));

  /** Delete the photo, and show the next one. */
  function remove() {
    confirmDeletion(1, () => {
      const next = state.neighbours[OLDER] ?? state.neighbours[NEWER];
      focusHeading();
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

  function editTexts() {
    setEditing(true);
    afterRender(() => {
      const field = document.getElementById("text-alt_text");
      field?.focus({ preventScroll: true });
      field?.scrollIntoView({ block: "nearest" });
    });
  }

  function edited(document) {
    state.accept(document);
    focusHeading(); // the dialog's button is hidden during the run
  }

  function content() {
    if (state.error?.status === 404) return notFound();
    if (state.error) return problemNode("photo", state.error, () => state.read());
    if (state.document?.status === "deleted") return tokenOwner() && !state.inTrash ? notFound() : deleted(state);
    return [
      toolbar(state.document && actions(state, remove, edited)),
      h(PhotoViewer, { state, turnTo }),
      facts(state, { isEditing, setEditing, editTexts }),
    ];
  }

  return h("article", { ref: root, class: "photo" }, content());
}

const toolbar = (buttons) =>
  h(
    "div",
    { class: "toolbar" },
    linkButton(t("frame.photos"), backUrl(), { class: "button quiet back", "aria-label": t("frame.photos") }, "left"),
    h("div", { role: "group", "aria-label": t("photo.actions") }, buttons),
  );

const notFound = () =>
  emptyView("photos", t("photo.gone"), t("photo.goneHelp"), linkButton(t("common.allPhotos"), "#/photos"));
