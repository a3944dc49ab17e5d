// The picture of the editor with its crop and focal point, which mouse, touch and arrow keys move.

import { h, useRef } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { moved, resized, turnedSize, withPoint } from "./geometry.js";
import { Preview } from "./preview.js";

const CORNERS = { nw: [-1, -1], ne: [1, -1], sw: [-1, 1], se: [1, 1] };
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const KEY_STEP = 0.01;
const MAX_TAP = 4; // pixels that a pointer may move in a click

const percent = (share) => `${share * 100}%`;
const shifted = (draft, [x, y]) => withPoint(draft, [draft.point[0] + x, draft.point[1] + y]);

/**
 * @param {object} props
 * @param {Api.StatusDocument} props.photo
 * @param {number[]} props.size Width and height of the original.
 * @param {import("./geometry.js").Draft} props.draft
 * @param {number} props.ratio The aspect ratio that the crop keeps, or 0.
 * @param {(draft: import("./geometry.js").Draft) => void} props.change
 */
export function CropFrame({ photo, size, draft, ratio, change }) {
  const area = useRef(null);
  const resize = (corner) => (before, delta) => resized(before, corner, delta, ratio);

  /** Follow a pointer until it is released. A click into the crop moves the focal point there, if there is one. */
  function drag(down, move) {
    if (!down.isPrimary || down.button) return;
    down.stopPropagation();
    const target = down.currentTarget;
    const box = area.current.getBoundingClientRect();
    let dragged = false;
    target.setPointerCapture(down.pointerId);
    target.onpointermove = ({ pointerId, clientX, clientY }) => {
      if (pointerId !== down.pointerId) return;
      const [x, y] = [clientX - down.clientX, clientY - down.clientY];
      dragged ||= Math.hypot(x, y) > MAX_TAP;
      if (dragged) change(move(draft, [x / box.width, y / box.height]));
    };
    target.onlostpointercapture = () => {
      target.onpointermove = target.onlostpointercapture = null;
      if (dragged || !target.matches(".crop") || !draft.point) return;
      change(withPoint(draft, [(down.clientX - box.left) / box.width, (down.clientY - box.top) / box.height]));
    };
  }

  /** @returns {Record<string, unknown>} The props of the crop or of the focal point. */
  const movable = (name, move, moveWithShift) => ({
    class: name,
    tabindex: 0,
    role: "application", // so that screen readers pass the arrow keys on
    "aria-label": t(`editor.${name}Keys`),
    onPointerDown: (event) => drag(event, move),
    onKeyDown(event) {
      const delta = ARROWS[event.key]?.map((direction) => direction * KEY_STEP);
      if (!delta || event.altKey) return;
      event.preventDefault();
      change((event.shiftKey ? moveWithShift : move)(draft, delta));
    },
  });

  const [across, down] = turnedSize(draft, size);
  const [left, top, width, height] = draft.crop.map(percent);
  const cropStyle = { left, top, width, height };
  const [x, y] = draft.point?.map(percent) ?? [];
  const corners = Object.entries(CORNERS).map(([name, corner]) =>
    h("i", { class: name, onPointerDown: (event) => drag(event, resize(corner)) }),
  );
  return h(
    "div",
    { class: "backdrop" },
    h(
      "div",
      { ref: area, class: "photo-area", style: { "--ratio": across / down } },
      h(Preview, { photo, size, draft }),
      h("div", { class: "shade" }, h("div", { style: cropStyle })),
      h("div", { ...movable("crop", moved, resize(CORNERS.se)), style: cropStyle }, corners),
      draft.point && h("div", { ...movable("point", shifted, shifted), style: { left: x, top: y } }),
    ),
  );
}
