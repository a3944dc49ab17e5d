// The large picture of a photo, from placeholder to sharp, with its faces.

import { labelName, t } from "../../parts/text.js";
import { el, icon, listed } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { detectedNames, held, isRejected, photos, rendition } from "../../service/photos.js";
import { reviewedUrl } from "../review/viewer.js";

export function picture(photo, shown, faces, before) {
  // A failed photo shows its original, as far as the browser can decode it.
  const original = photo.status === "failed" && photo.links?.original;
  const source =
    (shown?.url ?? original) && !held(photo) ? apiUrl(shown?.url ?? original) : photos.get(photo.id)?.preview;
  if (!source || held(photo)) {
    const name = held(photo) ? "hidden" : photo.status === "failed" ? "alert" : "wait";
    const text = t(`photo.noPicture.${isRejected(photo) ? "rejected" : name}`);
    return el("div", { class: "nothing" }, icon(name), el("p", {}, text));
  }
  return framed(photo, source, shown, faces, before);
}

/**
 * The largest picture of a rejected photo, which only moderators get.
 * @param {Api.StatusDocument} photo
 */
export function revealedPicture(photo, faces, before) {
  const largest = rendition(photo, Infinity);
  const source = reviewedUrl(`/review/${photo.id}/${largest?.name ?? "original"}`, photo.replacement?.at);
  return framed(photo, source, largest, faces, before);
}

function framed(photo, source, shown, faces, before) {
  const image = el("img", { src: source, alt: described(photo), decoding: "async", draggable: "false" });
  // The previous picture stays as the background until the new one has loaded.
  const under = before?.complete && before.src !== source && before.naturalWidth ? before.src : photo.placeholder;
  if (before?.src !== source && under) image.style.backgroundImage = `url("${under}")`;
  image.addEventListener(
    "load",
    () => {
      image.style.backgroundImage = "";
    },
    { once: true },
  );
  image.addEventListener(
    "error",
    () =>
      image.parentElement?.replaceWith(
        el("div", { class: "nothing" }, icon("alert"), el("p", {}, t("photo.noPicture.unknown"))),
      ),
    { once: true },
  );
  const percent = (share) => `${share * 100}%`;
  const boxes = (photo.detection?.faces ?? []).map(({ box: [left, top, width, height] }) =>
    el("i", {
      class: "box",
      size: { left: percent(left), top: percent(top), width: percent(width), height: percent(height) },
    }),
  );
  const { width, height } = shown ?? photo;
  const frame = el(
    "div",
    { class: `picture${faces ? " faces" : ""}${photo.error?.code === "unreadable_image" ? " damaged" : ""}` },
    image,
    boxes,
  );
  frame.style.setProperty("--ratio", String(width / height));
  frame.style.setProperty("--natural", `${Math.max(photo.width, 720)}px`);
  return frame;
}

/** A photo without an alt text gets one from what detection found. */
function described(photo) {
  if (photo.alt_text) return photo.alt_text;
  const labels = detectedNames(photo).slice(0, 2);
  return labels.length
    ? t("photo.showsPerhaps", { name: photo.filename, what: listed(labels.map(labelName)) })
    : photo.filename;
}
