import assert from "node:assert/strict";
import { test } from "node:test";

import { draftOf, requestOf, restored, rotated, withSide } from "#page/views/photo/editor/geometry.js";

const CROPPED = draftOf({ edit: { crop: [0, 0, 0.5, 1] }, focal_point: null });

test("a rotation sends the turned crop", () => {
  assert.deepEqual(requestOf(rotated(CROPPED, 1)).edit, { flip: false, rotate: 90, crop: [0, 0, 1, 0.5] });
});

test("the whole picture is sent as null, because a missing crop would stay", () => {
  assert.deepEqual(requestOf(restored(CROPPED)).edit, { flip: false, rotate: 0, crop: null });
});

test("a typed position stays, and shrinks the crop only as far as it must", () => {
  assert.deepEqual(withSide(CROPPED, 0, 0.25).crop, [0.25, 0, 0.5, 1]);
  assert.deepEqual(withSide(CROPPED, 1, 0.25).crop, [0, 0.25, 0.5, 0.75]);
});
