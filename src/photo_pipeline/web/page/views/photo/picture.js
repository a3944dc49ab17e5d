// The large picture of a photo, from placeholder to sharp, with its faces, its zoom and the links to its neighbours.

import { useImage } from "../../parts/hooks.js";
import { h } from "../../parts/preact.js";
import { labelName, t } from "../../parts/text.js";
import { classes, icon, listed, outline } from "../../parts/ui.js";
import { useSharpest, zoomButton, zoomFrame } from "../../parts/zoom.js";
import { apiUrl } from "../../service/api.js";
import { awaitsDetection, detectedNames, held, isRejected, photos, rendition } from "../../service/photos.js";
import { reviewedUrl } from "../review/viewer.js";
import { hasProportionsOf, sharperUrls } from "./sharper.js";
import { NEWER, OLDER } from "./state.js";
import { useSwipes } from "./swipe.js";

/** @param {{state: import("./state.js").PhotoState, turnTo(which: number): void}} props */
export function PhotoViewer({ state, turnTo }) {
  const { listeners, style } = useSwipes((direction) => turnTo(direction > 0 ? OLDER : NEWER), !state.zoom.on);
  return [
    h(
      "div",
      { class: "viewer", ...listeners },
      state.photo ? h(Picture, { key: state.id, state, style }) : h("div", { class: "nothing" }),
    ),
    h(
      "div",
      { class: "turns" },
      neighbourLink(state.neighbours[NEWER], "newer", "left"),
      neighbourLink(state.neighbours[OLDER], "older", "right"),
    ),
  ];
}

function neighbourLink(photo, name, iconName) {
  const title = t(`photo.${name}`);
  const props = { key: name, class: `button quiet square ${name}`, title, "aria-label": title };
  return photo && h("a", { ...props, href: `#/photos/${photo.id}` }, icon(iconName));
}

/** The `url` of the picture, if there is one, and the rendition that it has `shown`. */
function sourceOf(state) {
  const { photo } = state;
  if (state.isRevealed) {
    const shown = rendition(photo, Infinity);
    const url = reviewedUrl(`/review/${photo.id}/${shown?.name ?? "original"}`, photo.revision);
    return { url, shown };
  }
  if (held(photo) && !awaitsDetection(photo)) return {};
  const shown = state.shownOf(photo);
  if (shown) return { url: apiUrl(shown.url), shown };
  // A failed photo shows its original, as far as the browser can decode it.
  const original = photo.status === "failed" && photo.links?.original;
  return { url: original ? apiUrl(original) : photos.get(photo.id)?.preview };
}

/**
 * The URLs of pictures with more pixels than the *shown* rendition, for the zoom. A chosen rendition stays.
 * @param {import("./state.js").PhotoState} state
 */
function zoomUrls({ document: photo, zoom, chosen }, shown) {
  if (!zoom.on || !photo || !shown || chosen || held(photo)) return [];
  const wantedWidth = zoom.frame.current?.clientWidth * zoom.scale * devicePixelRatio;
  return sharperUrls(photo, shown, wantedWidth);
}

function Picture({ state, style }) {
  const { photo, faces, zoom } = state;
  const { url, shown } = sourceOf(state);
  const sharpest = useSharpest(url, zoomUrls(state, shown), (loaded) => hasProportionsOf(photo, loaded));
  const image = useImage(sharpest, photo);
  const nothing = (iconName, reason = iconName) =>
    h("div", { class: "nothing", style }, icon(iconName), h("p", {}, t(`photo.noPicture.${reason}`)));
  const isModerated = held(photo) && photo.moderation.verdict !== "pending";
  if (!url && isModerated) return nothing("hidden", isRejected(photo) ? "rejected" : "hidden");
  if (!url) return nothing(photo.status === "failed" ? "alert" : "wait");
  if (image.isBroken) return nothing("alert", "unknown");

  const { width, height } = shown ?? photo;
  const isDamaged = photo.error?.code === "unreadable_image";
  const frame = {
    kind: classes((faces.pressed || faces.hovered) && "faces", isDamaged && "damaged"),
    style: { ...style, "--ratio": width / height, "--natural": `${Math.max(photo.width, 720)}px` },
  };
  return [
    zoomFrame(
      zoom,
      frame,
      h("img", { ...image.props, alt: described(photo) }),
      photo.detection?.faces?.map(({ box }) => outline(box)),
    ),
    zoomButton(zoom),
  ];
}

/** A photo without an alt text gets one from what detection found. */
function described(photo) {
  if (photo.alt_text) return photo.alt_text;
  const labels = detectedNames(photo).slice(0, 2);
  return labels.length
    ? t("photo.showsPerhaps", { name: photo.filename, what: listed(labels.map(labelName)) })
    : photo.filename;
}
