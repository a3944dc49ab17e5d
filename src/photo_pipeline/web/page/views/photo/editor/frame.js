// The picture of the editor with its crop and focal point, which mouse, touch and arrow keys move.

import { t } from "../../../parts/text.js";
import { el } from "../../../parts/ui.js";
import { moved, resized, turnedSize, withPoint } from "./geometry.js";
import { preview } from "./preview.js";

const CORNERS = { nw: [-1, -1], ne: [1, -1], sw: [-1, 1], se: [1, 1] };
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const KEY_STEP = 0.01;
const MAX_TAP = 4; // pixels that a pointer may move in a click

const percent = (share) => `${share * 100}%`;
const shifted = (draft, [x, y]) => withPoint(draft, [draft.point[0] + x, draft.point[1] + y]);

/**
 * @param {Api.StatusDocument} photo
 * @param {number[]} size Width and height of the original.
 * @param {{draft(): import("./geometry.js").Draft, ratio(): number, change(draft): void}} editor
 */
export function cropFrame(photo, size, editor) {
  const picture = preview(photo, size);
  const resize = (corner) => (draft, delta) => resized(draft, corner, delta, editor.ratio());
  const control = (name, move, moveWithShift) =>
    el("div", {
      class: name,
      tabindex: "0",
      role: "application", // so that screen readers pass the arrow keys on
      "aria-label": t(`editor.${name}Keys`),
      onpointerdown: (event) => drag(event, move),
      onkeydown(event) {
        const delta = ARROWS[event.key]?.map((direction) => direction * KEY_STEP);
        if (!delta || event.altKey) return;
        event.preventDefault();
        editor.change((event.shiftKey ? moveWithShift : move)(editor.draft(), delta));
      },
    });
  const crop = control("crop", moved, resize(CORNERS.se));
  const point = control("point", shifted, shifted);
  crop.append(
    ...Object.entries(CORNERS).map(([name, corner]) =>
      el("i", { class: name, onpointerdown: (event) => drag(event, resize(corner)) }),
    ),
  );
  const shade = el("div", {});
  const node = el("div", { class: "photo-area" }, picture.node, el("div", { class: "shade" }, shade), crop, point);

  /** Follow a pointer until it is released. A click into the crop moves the focal point there, if there is one. */
  function drag(down, move) {
    if (!down.isPrimary || down.button) return;
    down.stopPropagation();
    const [target, before, box] = [down.currentTarget, editor.draft(), node.getBoundingClientRect()];
    let dragged = false;
    target.setPointerCapture(down.pointerId);
    target.onpointermove = ({ pointerId, clientX, clientY }) => {
      if (pointerId !== down.pointerId) return;
      const [x, y] = [clientX - down.clientX, clientY - down.clientY];
      dragged ||= Math.hypot(x, y) > MAX_TAP;
      if (dragged) editor.change(move(before, [x / box.width, y / box.height]));
    };
    target.onlostpointercapture = () => {
      target.onpointermove = target.onlostpointercapture = null;
      if (dragged || target !== crop || !before.point) return;
      editor.change(withPoint(before, [(down.clientX - box.left) / box.width, (down.clientY - box.top) / box.height]));
    };
  }

  function show(draft) {
    const [across, down] = turnedSize(draft, size);
    const [left, top, width, height] = draft.crop.map(percent);
    picture.show(draft);
    node.style.setProperty("--ratio", String(across / down));
    for (const { style } of [crop, shade]) Object.assign(style, { left, top, width, height });
    point.hidden = !draft.point;
    if (draft.point) [point.style.left, point.style.top] = draft.point.map(percent);
  }

  return { node: el("div", { class: "backdrop" }, node), show };
}
