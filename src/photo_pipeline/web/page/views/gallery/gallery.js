// The gallery view: photos by day, live, with filters and a selection.

import { t } from "../../parts/text.js";
import { onCounts } from "../../service/counts.js";
import { onDeletion } from "../../service/deletion.js";
import { listen } from "../../service/photos.js";
import { galleryKeys } from "./keys.js";
import { whenPrinted } from "./print.js";
import { GalleryRenderer } from "./render.js";
import { GalleryState } from "./state.js";

/** @returns {View} */
export function galleryView(query) {
  const state = new GalleryState(query);
  const renderer = new GalleryRenderer(state);
  const resized = new ResizeObserver(() => renderer.resized());
  const scrolled = () => renderer.scrolled();
  const subscriptions = [
    listen((changed) => renderer.photosChanged(changed)),
    onCounts(() => renderer.summarize()),
    onDeletion((name, photos, reason) => {
      if (name === "failed") renderer.tools.keep(photos, () => reason);
      renderer.summarize();
    }),
  ];
  return {
    title: t("gallery.name"),
    node: renderer.node,
    shown() {
      renderer.shown();
      resized.observe(renderer.gallery);
      window.addEventListener("scroll", scrolled, { passive: true });
      subscriptions.push(whenPrinted(() => state.printable));
    },
    left() {
      for (const unsubscribe of subscriptions) unsubscribe();
      resized.disconnect();
      window.removeEventListener("scroll", scrolled);
    },
    keys: galleryKeys(state, renderer),
  };
}
