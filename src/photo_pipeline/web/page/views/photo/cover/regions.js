// The geometry of the regions to cover. A region is left, top, width and height, as fractions of the edited picture.

export const MAX_REGIONS = 50; // of one photo, as in the API
const MIN_SIDE = 0.002;
const NEW_SIDE = 0.2; // of the visible part of the picture

const clamp = (value, min, max) => Math.min(Math.max(value, min), max);

/** The region between two opposite corners, as far as it lies in the picture. */
export function between(corner, opposite) {
  const [x1, y1, x2, y2] = [...corner, ...opposite].map((share) => clamp(share, 0, 1));
  return [Math.min(x1, x2), Math.min(y1, y2), Math.abs(x2 - x1), Math.abs(y2 - y1)];
}

export const isEmpty = (/** @type {number[]} */ [, , width, height]) => Math.min(width, height) < MIN_SIDE;

export function middleOf(/** @type {number[]} */ [left, top, width, height]) {
  return { x: left + width / 2, y: top + height / 2 };
}

/** A new region in the *middle* of a picture that is enlarged by *scale*. */
export function around({ x, y }, scale) {
  const reach = NEW_SIDE / scale / 2;
  return between([x - reach, y - reach], [x + reach, y + reach]);
}

export function moved(/** @type {number[]} */ [left, top, width, height], /** @type {number[]} */ [x, y]) {
  return [clamp(left + x, 0, 1 - width), clamp(top + y, 0, 1 - height), width, height];
}

/** Move the lower right corner. */
export function resized(/** @type {number[]} */ [left, top, width, height], /** @type {number[]} */ [x, y]) {
  return [left, top, clamp(width + x, MIN_SIDE, 1 - left), clamp(height + y, MIN_SIDE, 1 - top)];
}

/** Whether *inner* lies within *outer*, except for rounding. */
export function contains(outer, inner) {
  return [0, 1].every((axis) => {
    const before = outer[axis] - inner[axis];
    const after = inner[axis] + inner[axis + 2] - outer[axis] - outer[axis + 2];
    return Math.max(before, after) < MIN_SIDE;
  });
}
