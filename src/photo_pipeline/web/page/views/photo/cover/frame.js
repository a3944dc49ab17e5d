// The picture of the dialog Cover, on which mouse, touch and keys draw and move regions.

import { h, useRef, useState } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { boxStyle, classes } from "../../../parts/ui.js";
import { between, contains, isEmpty, middleOf, moved, resized } from "./regions.js";

const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const KEY_STEP = 0.01; // of the visible part of the picture
const MAX_TAP = 4; // pixels that a pointer may move in a click

/**
 * @param {object} props
 * @param {import("./cover.js").Coverable} props.photo
 * @param {preact.ComponentChild} props.image
 * @param {number[][]} props.regions The new regions.
 * @param {Partial<Api.DetectedText>[]} props.lines The lines of text that a click covers.
 * @param {import("../../../parts/zoom.js").Zoom} props.zoom
 * @param {boolean} props.isPanning Whether a drag moves the picture.
 * @param {boolean} props.canAdd
 * @param {(region: number[]) => void} props.add
 * @param {(regions: number[][], step?: string) => void} props.change Undo treats a repeated *step* as one.
 */
export function CoverFrame({ photo, image, regions, lines, zoom, isPanning, canAdd, add, change }) {
  const canvas = useRef(null);
  const drag = useRef(null); // the press that began it, and its `result` once the pointer has moved
  const hasDragged = useRef(false);
  const [preview, setPreview] = useState(null);

  function pointOf({ clientX, clientY }) {
    const { left, top, width, height } = canvas.current.getBoundingClientRect();
    return [(clientX - left) / width, (clientY - top) / height];
  }

  /** One pointer draws a region, or moves the one below it. A second finger cancels that, and zooms. */
  function press(down) {
    if (down.button) return;
    zoom.listeners.onPointerDown(down);
    hasDragged.current = false;
    drag.current = down.isPrimary && !isPanning ? { down, start: pointOf(down) } : null;
    setPreview(null);
  }

  function follow(event) {
    if (!drag.current) return zoom.listeners.onPointerMove(event);
    const { down, start } = drag.current;
    hasDragged.current ||= Math.hypot(event.clientX - down.clientX, event.clientY - down.clientY) > MAX_TAP;
    if (!hasDragged.current) return;
    drag.current.result = dragged(down.target.dataset.index, start, pointOf(event));
    setPreview(drag.current.result);
  }

  /** The regions after a drag of the region with this *index*, or of none. Null if nothing changes. */
  function dragged(index, start, end) {
    if (index) return regions.with(index, moved(regions[index], [end[0] - start[0], end[1] - start[1]]));
    const region = between(start, end);
    return canAdd && !isEmpty(region) ? [...regions, region] : null;
  }

  function lift(event) {
    zoom.listeners.onPointerUp(event);
    if (drag.current?.result && event.type === "pointerup") change(drag.current.result);
    drag.current = null;
    setPreview(null);
  }

  function editWithKey(event, index) {
    if (event.key === "Delete" || event.key === "Backspace") return change(regions.toSpliced(index, 1));
    const delta = ARROWS[event.key]?.map((direction) => (direction * KEY_STEP) / zoom.scale);
    if (!delta || event.altKey) return;
    event.preventDefault();
    const region = (event.shiftKey ? resized : moved)(regions[index], delta);
    change(regions.with(index, region), `keys ${index}`);
    zoom.centreOn(middleOf(region));
  }

  /** The zoom follows the keyboard's focus. */
  const placed = (box) => ({
    style: boxStyle(box),
    onFocus: () => !drag.current && !isPanning && zoom.centreOn(middleOf(box)),
  });

  function lineButton({ box, text }, index) {
    const isCovered = [...(photo.cover ?? []), ...regions].some((region) => contains(region, box));
    if (isCovered) return null;
    return h("button", {
      ...placed(box),
      key: `line ${index}`,
      type: "button",
      class: "line",
      "aria-label": text ? t("cover.line", { text }) : t("cover.lineNumber", { n: index + 1 }),
      "aria-disabled": !canAdd,
      onClick: ({ detail }) => !(detail && (hasDragged.current || isPanning)) && add(box),
    });
  }

  const newRegion = (region, index) =>
    h("div", {
      ...placed(region),
      class: "region",
      "data-index": index,
      tabindex: 0,
      role: "application", // so that screen readers pass the arrow keys on
      "aria-label": regionLabel(region, index),
      "aria-describedby": "cover-keys",
      onKeyDown: (event) => editWithKey(event, index),
    });

  return h(
    "div",
    {
      ref: zoom.frame,
      class: classes("picture", zoom.on && "enlarged", isPanning && "panning"),
      style: { "--ratio": photo.width / photo.height, ...zoom.style },
      onPointerDown: press,
      onPointerMove: follow,
      onPointerUp: lift,
      onPointerCancel: lift,
      onWheel: zoom.listeners.onWheel,
    },
    h(
      "div",
      { ref: canvas, class: "canvas" },
      image,
      photo.cover?.map((region) => h("i", { class: "covered", style: boxStyle(region) })),
      lines.map(lineButton),
      (preview ?? regions).map(newRegion),
    ),
  );
}

function regionLabel(region, index) {
  const [left, top, width, height] = region.map((share) => Math.round(share * 100));
  return t("cover.region", { n: index + 1, left, top, width, height });
}
