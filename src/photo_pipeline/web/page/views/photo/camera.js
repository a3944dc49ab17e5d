// The exposure of a photo, and its camera.

import { h } from "../../parts/preact.js";
import { format } from "../../parts/text.js";

const MAX_FRACTION_S = 0.25; // cameras show longer times as decimals, such as 0.3 s

const number = (value, maximumFractionDigits = 1) =>
  format("NumberFormat", { maximumFractionDigits, useGrouping: false }).format(value);

const timeText = (seconds) => (seconds > MAX_FRACTION_S ? number(seconds) : `1/${Math.round(1 / seconds)}`);

/**
 * "1/250 s · f/2.8 · ISO 400 · 85 mm", without the values that the file lacks.
 * @param {Api.Camera} camera
 */
export function exposureText({ exposure_s: time, f_number: aperture, iso, focal_length_mm: length }) {
  const values = [
    time && `${timeText(time)} s`,
    aperture && `f/${number(aperture, aperture < 1 ? 2 : 1)}`,
    iso && `ISO ${iso}`,
    length && `${number(length)} mm`,
  ];
  return values.filter(Boolean).join(" · ");
}

/** Many models repeat the make: "NIKON CORPORATION" builds the "NIKON D750". */
function cameraText({ make = null, model = null, lens = null }) {
  const repeated = make && model?.toLowerCase().startsWith(make.split(" ")[0].toLowerCase());
  return [[!repeated && make, model].filter(Boolean).join(" "), lens].filter(Boolean).join(", ");
}

/** @param {Api.Camera} camera */
export function cameraNode(camera) {
  if (!camera) return null;
  const line = (kind, text) => text && h("p", { class: kind }, h("bdi", {}, text));
  return h("div", { class: "camera" }, line("exposure", exposureText(camera)), line("soft", cameraText(camera)));
}
