// The viewer for the picture under review.

import { pressedAt } from "../../parts/press.js";
import { keyName, t } from "../../parts/text.js";
import { button, el, icon } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { isOnScreen, LOOK_MS } from "./onscreen.js";
import { zoom } from "./zoom.js";

const KEPT = 4;
const PIXELS = 1280;

const images = new Map(); // URL: the element, which is preloaded and outlives a redraw

/** Load the picture of an item, or return the cached one. */
export function load(item) {
  const src = pictureOf(item, PIXELS);
  const image = images.get(src) ?? el("img", { src, tabindex: "-1", "data-name": "picture", decoding: "sync" });
  images.delete(src);
  images.set(src, image);
  if (images.size > KEPT) images.delete(images.keys().next().value);
  return image;
}

/** The URL of an uncropped picture with this longest side, else of the next larger one, or of the largest. */
export function pictureOf({ pictures, whole = {}, replaced_at: replaced = null }, pixels) {
  const sizes = Object.entries(whole).sort(([, a], [, b]) => a - b);
  const [name] = sizes.find(([, size]) => size >= pixels) ??
    sizes.at(-1) ?? [1280 in pictures ? 1280 : Object.keys(pictures)[0]];
  return reviewedUrl(pictures[name], replaced);
}

/** The URL of a picture for moderators. A *replaced* file gets another one, because a page reuses the images it has. */
export const reviewedUrl = (path, replaced) => apiUrl(replaced ? `${path}?v=${Date.parse(replaced)}` : path);

/** Outline the lines of text that hold the photo. */
function textBoxes(/** @type {Api.ReviewItem} */ { text: lines = [] }) {
  const boxes = lines
    .filter(({ flags, view }) => flags.length > 0 && !view)
    .map(({ box }) => {
      const [left, top, width, height] = box.map((share) => `${share * 100}%`);
      return el("i", { class: "box", size: { left, top, width, height } });
    });
  return boxes.length > 0 && el("div", { class: "text-boxes" }, boxes);
}

// *look* unveils the picture. *changed* is called when it can be judged, or cannot be shown; with true to load it again.

/** Show the picture of *item*, veiled unless *open*. */
export function viewer(item, open, look, changed) {
  const image = load(item);
  image.alt = open ? item.filename : t("review.hidden");
  const show = el(
    "button",
    { type: "button", class: "look", "data-name": "show", onclick: look },
    icon("review"),
    el("b", {}, t("review.show")),
    el("kbd", { "aria-hidden": "true" }, keyName("Space")),
  );
  const frame = el("div", { class: `picture${open ? "" : " veiled"}` }, image, open && textBoxes(item));
  frame.style.setProperty("--ratio", String(item.width / item.height));
  frame.style.setProperty("--natural", `${Math.max(item.width, 720)}px`);
  const zooming = zoom(frame, image, () => pictureOf(item, 2048), whole);
  const node = el("div", { class: "viewer" }, frame, open ? zooming.button : show);
  const self = { item, open, image, node, zoom: zooming, broken: false, ready: false, judged };
  let since = 0; // when it was ready

  const wait = () =>
    setTimeout(() => {
      since = performance.now();
      self.ready = true;
      changed();
    }, LOOK_MS);
  image.decode().then(wait, () => {
    images.delete(pictureOf(item, PIXELS));
    self.broken = true;
    const again = button(t("common.tryAgain"), { onclick: () => changed(true) }, "again");
    self.node.replaceChildren(el("div", { class: "nothing" }, icon("alert"), t("review.broken"), again));
    changed();
  });

  /** Whether the whole picture can be judged now. If it is not on the screen, scroll to it. */
  function whole() {
    if (!self.ready || isOnScreen(frame)) return self.ready;
    window.scrollTo(0, 0);
    self.ready = false;
    wait();
    changed();
    return false;
  }

  /** Whether the press behind *event* began with all of the picture on the screen. */
  function judged(event) {
    return whole() && pressedAt(event) > since;
  }
  return self;
}
