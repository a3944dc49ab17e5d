import assert from "node:assert/strict";
import { test } from "node:test";
import { exposureText } from "#page/views/photo/camera.js";

for (const [camera, expected] of [
  [{ exposure_s: 0.004, f_number: 2.8, iso: 400, focal_length_mm: 85 }, "1/250 s · f/2.8 · ISO 400 · 85 mm"],
  [{ exposure_s: 0.016667, focal_length_mm: 4.25 }, "1/60 s · 4.3 mm"],
  [{ exposure_s: 0.25, f_number: 8 }, "1/4 s · f/8"],
  [{ exposure_s: 0.4, f_number: 0.95 }, "0.4 s · f/0.95"],
  [{ exposure_s: 1800, iso: 12800 }, "1800 s · ISO 12800"],
  [{ model: "D750" }, ""],
]) {
  test(`exposure "${expected}"`, () => assert.equal(exposureText(camera), expected));
}
