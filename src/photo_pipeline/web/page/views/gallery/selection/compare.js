// A few photos side by side, with the same zoom and pan, to compare sharpness and faces.

import { t } from "../../../parts/text.js";
import { button, el, openDialog } from "../../../parts/ui.js";
import { apiUrl } from "../../../service/api.js";
import { held, rendition } from "../../../service/photos.js";
import { described } from "../tile.js";

export const MAX_COMPARED = 4;
const MAX_ZOOM = 8;
const STEP = 1.5;
const PAN = 0.1; // of the picture, for an arrow key

/** Show 2 to 4 photos; *drop* is called with one that the user removes. */
export function comparePhotos(photos, drop) {
  const view = { zoom: 1, x: 0.5, y: 0.5 }; // x and y: the point of the picture that is in the middle
  const frames = el("div", { class: "panes", tabindex: "0", role: "group", "aria-label": t("gallery.compareKeys") });
  const level = el("span", { role: "status" });

  function show(zoom, x = view.x, y = view.y) {
    view.zoom = Math.min(MAX_ZOOM, Math.max(1, zoom));
    const edge = 0.5 / view.zoom;
    view.x = Math.min(1 - edge, Math.max(edge, x));
    view.y = Math.min(1 - edge, Math.max(edge, y));
    frames.style.setProperty("--zoom", String(view.zoom));
    frames.style.setProperty("--x", String(view.x));
    frames.style.setProperty("--y", String(view.y));
    level.replaceChildren(t("photo.percent", { n: Math.round(view.zoom * 100) }));
  }

  const figure = (photo) => {
    const found = !held(photo) && photo.renditions.length > 0 && rendition(photo, Infinity);
    const out = () => {
      drop(photo);
      node.remove();
      if (frames.children.length < 2) dialog.close();
      else frames.focus();
    };
    const node = el(
      "figure",
      {},
      el("div", {}, found && el("img", { src: apiUrl(found.url), alt: described(photo), draggable: "false" })),
      el(
        "figcaption",
        {},
        el("a", { href: `#/photos/${photo.id}`, onclick: () => dialog.close() }, photo.filename),
        button(
          null,
          { kind: "quiet square", "aria-label": t("gallery.leaveOut", { name: photo.filename }), onclick: out },
          "cross",
        ),
      ),
    );
    return node;
  };
  frames.append(...photos.map(figure));

  /** The point of the picture below the pointer, and the size of the frame. */
  const pointAt = ({ target, clientX, clientY }) => {
    const box = (target.closest("figure")?.firstChild ?? frames).getBoundingClientRect();
    const at = (share, middle) => middle + (share - 0.5) / view.zoom;
    return { x: at((clientX - box.left) / box.width, view.x), y: at((clientY - box.top) / box.height, view.y), box };
  };
  /** Zoom, and keep this point where it is. */
  const zoomAt = (event, zoom) => {
    const { x, y } = pointAt(event);
    const share = view.zoom / Math.min(MAX_ZOOM, Math.max(1, zoom));
    show(zoom, x + (view.x - x) * share, y + (view.y - y) * share);
  };
  const fingers = new Map(); // id: the latest event of a finger or of the mouse
  frames.addEventListener(
    "pointerdown",
    (event) => /** @type {Element} */ (event.target).closest("figcaption") || fingers.set(event.pointerId, event),
  );
  frames.addEventListener("pointermove", (event) => {
    const before = fingers.get(event.pointerId);
    if (!before) return;
    fingers.set(event.pointerId, event);
    const other = [...fingers.values()].find(({ pointerId }) => pointerId !== event.pointerId);
    if (other) {
      const apart = (one) => Math.hypot(one.clientX - other.clientX, one.clientY - other.clientY);
      return zoomAt(event, (view.zoom * apart(event)) / Math.max(1, apart(before)));
    }
    const { box } = pointAt(event);
    const by = (from, to, length) => (from - to) / length / view.zoom;
    show(
      view.zoom,
      view.x + by(before.clientX, event.clientX, box.width),
      view.y + by(before.clientY, event.clientY, box.height),
    );
  });
  for (const name of ["pointerup", "pointercancel", "pointerleave"])
    frames.addEventListener(name, (/** @type {PointerEvent} */ { pointerId }) => fingers.delete(pointerId));
  frames.addEventListener(
    "wheel",
    (event) => {
      event.preventDefault();
      zoomAt(event, view.zoom * Math.exp(-event.deltaY / 300));
    },
    { passive: false },
  );
  frames.addEventListener("dblclick", (event) => zoomAt(event, view.zoom > 1 ? 1 : 4));
  const keys = {
    "+": () => show(view.zoom * STEP),
    "=": () => show(view.zoom * STEP),
    "-": () => show(view.zoom / STEP),
    0: () => show(1),
    ArrowLeft: () => show(view.zoom, view.x - PAN / view.zoom),
    ArrowRight: () => show(view.zoom, view.x + PAN / view.zoom),
    ArrowUp: () => show(view.zoom, view.x, view.y - PAN / view.zoom),
    ArrowDown: () => show(view.zoom, view.x, view.y + PAN / view.zoom),
  };
  const dialog = openDialog(
    {
      class: "compare",
      "aria-labelledby": "compare-title",
      onkeydown(event) {
        if (!keys[event.key] || event.ctrlKey || event.metaKey) return;
        event.preventDefault();
        keys[event.key]();
      },
    },
    el(
      "header",
      {},
      el("h2", { id: "compare-title" }, t("common.photos", { n: photos.length })),
      level,
      button("−", { kind: "quiet square", "aria-label": t("gallery.smaller"), onclick: keys["-"] }),
      button("+", { kind: "quiet square", "aria-label": t("gallery.larger"), onclick: keys["+"] }),
      button(null, { kind: "quiet square", "aria-label": t("common.close"), onclick: () => dialog.close() }, "cross"),
    ),
    frames,
  );
  show(1);
  frames.focus();
}
