// The draft of an edit, and how each gesture changes it. Crop and point are fractions of the rotated picture.

/** @typedef {{flip: boolean, rotate: number, crop: number[], point: number[] | null}} Draft */

const WHOLE = [0, 0, 1, 1];
const MIN_SIDE = 0.02;

const clamp = (value, min, max) => Math.min(Math.max(value, min), max);
const rounded = (share) => Number(share.toFixed(6));

/**
 * @param {Api.StatusDocument} photo
 * @returns {Draft}
 */
export function draftOf({ edit, focal_point }) {
  const { flip = false, rotate = 0, crop = null } = edit ?? {};
  const [left, top, width, height] = crop ?? WHOLE;
  const point = focal_point && [left + focal_point[0] * width, top + focal_point[1] * height];
  return { flip, rotate, crop: [left, top, width, height], point };
}

/** The body of the PATCH request. The API treats an edit that changes nothing as none. */
export function requestOf({ flip, rotate, crop, point }) {
  const inCrop = point?.map((share, axis) => rounded(clamp((share - crop[axis]) / crop[axis + 2], 0, 1)));
  const box = crop.map(rounded);
  const isWhole = box.every((share, index) => share === WHOLE[index]);
  return { edit: { flip, rotate, crop: isWhole ? null : box }, focal_point: inCrop ?? null };
}

/** Width and height in pixels of the *original* after the draft's rotation. */
export const turnedSize = ({ rotate }, original) => (rotate % 180 ? [original[1], original[0]] : original);

/** Rotate clockwise by *quarters* of a turn. */
export function rotated(draft, quarters) {
  if (!quarters) return draft;
  const [left, top, width, height] = draft.crop;
  const crop = [Math.max(0, 1 - top - height), left, height, width];
  const point = draft.point && [1 - draft.point[1], draft.point[0]];
  return rotated({ ...draft, rotate: (draft.rotate + 90) % 360, crop, point }, quarters - 1);
}

/** Mirror what the user sees. The API flips before it rotates, so the rotation is reversed. */
export function flipped({ flip, rotate, crop, point }) {
  const mirrored = crop.with(0, Math.max(0, 1 - crop[0] - crop[2]));
  return { flip: !flip, rotate: (360 - rotate) % 360, crop: mirrored, point: point && [1 - point[0], point[1]] };
}

/** Undo flip, rotation and crop; the focal point stays on its subject. */
export function restored(draft) {
  const upright = rotated(draft, (4 - draft.rotate / 90) % 4);
  return { ...(upright.flip ? flipped(upright) : upright), crop: WHOLE };
}

/** Set the focal point, as near to *point* as the crop allows. */
export const withPoint = (draft, point) => ({
  ...draft,
  point: point?.map((share, axis) => clamp(share, draft.crop[axis], draft.crop[axis] + draft.crop[axis + 2])) ?? null,
});

/** Set the crop, and move it into the picture. */
export function withCrop(draft, wanted) {
  const [left, top, ...sides] = wanted;
  const [width, height] = sides.map((side) => clamp(side, MIN_SIDE, 1));
  const crop = [clamp(left, 0, 1 - width), clamp(top, 0, 1 - height), width, height];
  return withPoint({ ...draft, crop }, draft.point);
}

/** Set a typed side of the crop, by its *index*. Left and top stay as typed, and shrink a crop that has no room. */
export function withSide(draft, index, share) {
  if (index >= 2) return withCrop(draft, draft.crop.with(index, share));
  const size = Math.min(draft.crop[index + 2], 1 - share);
  return withCrop(draft, draft.crop.with(index, share).with(index + 2, size));
}

export const moved = (draft, [x, y]) => withCrop(draft, [draft.crop[0] + x, draft.crop[1] + y, ...draft.crop.slice(2)]);

/**
 * Drag a corner of the crop by *delta*; the opposite one stays.
 * @param {Draft} draft
 * @param {number[]} corner -1 for left or top, 1 for right or bottom.
 * @param {number[]} delta
 * @param {number} ratio The crop's width divided by its height, both in fractions; 0 if it is free.
 */
export function resized(draft, corner, delta, ratio) {
  const { crop } = draft;
  const fixed = corner.map((side, axis) => crop[axis] + (side < 0 ? crop[axis + 2] : 0));
  const room = corner.map((side, axis) => (side < 0 ? fixed[axis] : 1 - fixed[axis]));
  let sides = corner.map((side, axis) => clamp(crop[axis + 2] + side * delta[axis], MIN_SIDE, room[axis]));
  if (ratio) {
    const wanted = Math.abs(delta[0]) >= Math.abs(delta[1]) * ratio ? sides[0] : sides[1] * ratio;
    const width = clamp(wanted, MIN_SIDE * Math.max(1, ratio), Math.min(room[0], room[1] * ratio));
    sides = [width, width / ratio];
  }
  return withCrop(draft, [...corner.map((side, axis) => fixed[axis] - (side < 0 ? sides[axis] : 0)), ...sides]);
}

/** Take the largest crop with *ratio* (see `resized`) around the middle of the present one. */
export function withRatio(draft, ratio) {
  const [left, top, width, height] = draft.crop;
  const sides = ratio > 1 ? [1, 1 / ratio] : [ratio, 1];
  return withCrop(draft, [left + (width - sides[0]) / 2, top + (height - sides[1]) / 2, ...sides]);
}
