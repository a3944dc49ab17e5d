// A few photos side by side, with the same zoom and pan, to compare sharpness and faces.

import { createRef, h, useImperativeHandle, useRef, useState } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { button, openDialog } from "../../../parts/ui.js";
import { held, rendition } from "../../../service/photos.js";
import { pictureUrl } from "../../../service/visibility.js";
import { described } from "../tile.js";

export const MAX_COMPARED = 4;
const MAX_ZOOM = 8;
const STEP = 1.5;
const PAN = 0.1; // of the picture, for an arrow key

const clamp = (value, min, max) => Math.min(max, Math.max(min, value));

/** Show 2 to 4 photos; *drop* is called with one that the user removes. */
export function comparePhotos(photos, drop) {
  const shortcuts = createRef();
  function onKeyDown(event) {
    const shortcut = shortcuts.current[event.key];
    if (!shortcut || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    shortcut();
  }
  const dialog = openDialog(
    { class: "compare", "aria-labelledby": "compare-title", onKeyDown },
    h(Comparison, { photos, drop, shortcuts, close: () => dialog.close() }),
  );
  dialog.querySelector(".panes").focus();
}

function Comparison({ photos, drop, shortcuts, close }) {
  const [remaining, setRemaining] = useState(photos);
  const { view, keys, listeners } = usePanAndZoom();
  const panes = useRef(null);
  useImperativeHandle(shortcuts, () => keys);

  function remove(photo) {
    const others = remaining.filter((one) => one !== photo);
    drop(photo);
    setRemaining(others);
    if (others.length < 2) close();
    else panes.current.focus();
  }

  function figure(photo) {
    const found = !held(photo) && photo.renditions.length > 0 && rendition(photo, Infinity);
    const label = t("gallery.leaveOut", { name: photo.filename });
    return h(
      "figure",
      { key: photo.id },
      h("div", {}, found && h("img", { src: pictureUrl(photo, found), alt: described(photo), draggable: false })),
      h(
        "figcaption",
        {},
        h("a", { href: `#/photos/${photo.id}`, onClick: close }, photo.filename),
        button(null, { kind: "quiet square", "aria-label": label, onClick: () => remove(photo) }, "cross"),
      ),
    );
  }

  const style = { "--zoom": view.zoom, "--x": view.x, "--y": view.y };
  return [
    h(
      "header",
      {},
      h("h2", { id: "compare-title" }, t("common.photos", { n: photos.length })),
      h("span", { role: "status" }, t("photo.percent", { n: Math.round(view.zoom * 100) })),
      button("−", { kind: "quiet square", "aria-label": t("gallery.smaller"), onClick: keys["-"] }),
      button("+", { kind: "quiet square", "aria-label": t("gallery.larger"), onClick: keys["+"] }),
      button(null, { kind: "quiet square", "aria-label": t("common.close"), onClick: close }, "cross"),
    ),
    h(
      "div",
      {
        ref: panes,
        class: "panes",
        style,
        tabindex: 0,
        role: "group",
        "aria-label": t("gallery.compareKeys"),
        ...listeners,
      },
      remaining.map(figure),
    ),
  ];
}

/** Return the `view` that all panes share, and the `keys` and pointer `listeners` that change it. */
function usePanAndZoom() {
  const [view, setView] = useState({ zoom: 1, x: 0.5, y: 0.5 }); // x and y: the point that is in the middle
  const [fingers] = useState(new Map()); // id: the latest event of a finger or of the mouse

  function show(wantedZoom, x = view.x, y = view.y) {
    const zoom = clamp(wantedZoom, 1, MAX_ZOOM);
    const edge = 0.5 / zoom;
    setView({ zoom, x: clamp(x, edge, 1 - edge), y: clamp(y, edge, 1 - edge) });
  }

  /** The point of the picture below the pointer, and the size of the frame. */
  function pointAt({ target, currentTarget, clientX, clientY }) {
    const box = (target.closest("figure")?.firstChild ?? currentTarget).getBoundingClientRect();
    const at = (share, middle) => middle + (share - 0.5) / view.zoom;
    return { x: at((clientX - box.left) / box.width, view.x), y: at((clientY - box.top) / box.height, view.y), box };
  }

  /** Zoom, and keep this point where it is. */
  function zoomAt(event, zoom) {
    const { x, y } = pointAt(event);
    const share = view.zoom / clamp(zoom, 1, MAX_ZOOM);
    show(zoom, x + (view.x - x) * share, y + (view.y - y) * share);
  }

  function onPointerMove(event) {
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
  }

  const lift = ({ pointerId }) => fingers.delete(pointerId);
  const listeners = {
    onPointerDown: (event) => event.target.closest("figcaption") || fingers.set(event.pointerId, event),
    onPointerMove,
    onPointerUp: lift,
    onPointerCancel: lift,
    onPointerLeave: lift,
    onDblClick: (event) => zoomAt(event, view.zoom > 1 ? 1 : 4),
    onWheel(event) {
      event.preventDefault();
      zoomAt(event, view.zoom * Math.exp(-event.deltaY / 300));
    },
  };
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
  return { view, keys, listeners };
}
