// The viewer for the picture under review.

import { h, useLayoutEffect, useRef, useState } from "../../parts/preact.js";
import { keyName, t } from "../../parts/text.js";
import { button, classes, icon, keyHint, outline } from "../../parts/ui.js";
import { useSharpest, zoomButton, zoomFrame } from "../../parts/zoom.js";
import { apiUrl } from "../../service/api.js";
import { flaggedLines, inProgress } from "../../service/photos.js";
import { lookKey, shownRevision } from "./revisions.js";

const KEPT = 4;
const PIXELS = 1280;
const ZOOMED_PIXELS = 2048;

const images = new Map(); // URL: an element that keeps the picture in the browser's memory

/** Load the picture of *item* before it is shown, and keep the latest few. Return the element. */
export function preload(item) {
  const src = pictureOf(item, PIXELS);
  const image = images.get(src) ?? Object.assign(new Image(), { src, onerror: () => images.delete(src) });
  images.delete(src);
  images.set(src, image);
  if (images.size > KEPT) images.delete(images.keys().next().value);
  return image;
}

/** The URL of an uncropped picture with this longest side, else of the next larger one, or of the largest. */
export function pictureOf(item, pixels) {
  const { pictures, whole = {} } = item;
  const sizes = Object.entries(whole).sort(([, a], [, b]) => a - b);
  const [name] = sizes.find(([, size]) => size >= pixels) ??
    sizes.at(-1) ?? [1280 in pictures ? 1280 : Object.keys(pictures)[0]];
  return reviewedUrl(pictures[name], shownRevision(item));
}

/** Whether no rendition shows the whole photo. The original stands in, which has neither the edit nor the cover. */
export const showsOriginal = (/** @type {Api.ReviewItem} */ { whole = {} }) => "original" in whole;

/** Whether the pictures of a covered photo are still being made. Once they are public, a moderator must see them. */
export const awaitsCover = (/** @type {Api.ReviewItem} */ item) =>
  Boolean(item.cover) && inProgress(item) && !item.public && !item.deleted_at;

/** The URL of a picture for moderators. It names the *revision*, because a page reuses even no-store images. */
export const reviewedUrl = (path, revision) => apiUrl(`${path}?v=${revision}`);

/** Outline the lines of text that hold the photo. */
function textBoxes(/** @type {Api.ReviewItem} */ item) {
  if (item.edit && showsOriginal(item)) return null; // the boxes refer to the edited picture
  const lines = flaggedLines(item).filter(({ view }) => !view);
  const boxes = lines.map(({ box }) => outline(box));
  return boxes.length > 0 && h("div", { class: "text-boxes" }, boxes);
}

/** Mark where the rules were met. Rules that share a point share its mark, so that no name hides another. */
function rulePoints(/** @type {Api.ReviewItem} */ { rules = [] }) {
  const located = rules.filter(({ point }) => point);
  const groups = Map.groupBy(located, ({ point }) => `${point.x} ${point.y}`);
  return [...groups.values()].map((group) => {
    const { x, y } = group[0].point;
    const names = group.map(({ name }) => name).join(", ");
    const label = t("review.why.point", { names, n: group.length, x: Math.round(x * 100), y: Math.round(y * 100) });
    return h(
      "div",
      {
        class: classes("rule-point", x > 0.5 && "leftwards"),
        style: { left: `${x * 100}%`, top: `${y * 100}%` },
        role: "img",
        "aria-label": label,
      },
      h("b", {}, names),
    );
  });
}

/**
 * The picture of *item*, veiled unless it *isOpen*.
 * @param {Api.ReviewItem} item
 * @param {import("./single/shown-picture.js").ShownPicture} shown
 */
export function viewer(item, shown, isOpen, unveil) {
  if (awaitsCover(item)) {
    const status = h("p", { role: "status", tabindex: -1 }, t("review.covering"));
    return h("div", { class: "viewer" }, h("div", { class: "nothing" }, icon("wait"), status));
  }
  if (shown.broken) {
    const again = button(t("common.tryAgain"), { onClick: () => shown.retry() }, "again");
    return h("div", { class: "viewer" }, h("div", { class: "nothing" }, icon("alert"), t("review.broken"), again));
  }
  return h(
    "div",
    { class: "viewer" },
    // The key gives each picture its own element, which cannot show the previous picture while it loads.
    h(ReviewedPicture, { key: lookKey(item), item, shown, isOpen }),
    isOpen ? zoomButton(shown.zoom) : unveilButton(unveil),
  );
}

const unveilButton = (onClick) =>
  h(
    "button",
    { type: "button", class: "look", "data-name": "show", onClick },
    icon("review"),
    h("b", {}, t("review.show")),
    keyHint(keyName("Space")),
  );

function ReviewedPicture({ item, shown, isOpen }) {
  const { zoom } = shown;
  const [first] = useState(() => preload(item).src);
  const src = useSharpest(first, zoom.on ? [pictureOf(item, ZOOMED_PIXELS)] : []);
  const image = useRef(null);

  useLayoutEffect(() => {
    shown.watch(image.current);
  }, [shown]);

  const style = { "--ratio": item.width / item.height, "--natural": `${Math.max(item.width, 720)}px` };
  return zoomFrame(
    zoom,
    { kind: !isOpen && "veiled", style, isZoomable: isOpen },
    h("img", {
      ref: image,
      src,
      alt: isOpen ? item.filename : t("review.hidden"),
      tabindex: -1,
      decoding: "sync",
      draggable: false,
    }),
    isOpen && [textBoxes(item), rulePoints(item)],
  );
}
