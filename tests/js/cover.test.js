import assert from "node:assert/strict";
import { test } from "node:test";

import { wholePictureUrl } from "#page/views/photo/cover/picture.js";
import { between, contains, moved, resized } from "#page/views/photo/cover/regions.js";

const rendition = (name, stage, width, height) => ({ name, stage, width, height, url: `/photos/1/${name}` });
const SMALL = rendition("small", "resize", 300, 200);
const MARKED = rendition("marked", "watermark", 1280, 853);
const ALMOST_WHOLE = rendition("crop", "resize", 1500, 990);
const FRAMED = rendition("framed", "own-stage", 3000, 2000);

for (const [renditions, fields, expected] of [
  [[SMALL, MARKED, ALMOST_WHOLE, FRAMED], {}, "small"],
  [[MARKED, ALMOST_WHOLE, FRAMED], {}, "marked"],
  [[ALMOST_WHOLE, FRAMED], {}, "original"],
  [[ALMOST_WHOLE], { edit: { flip: true } }, undefined],
  [[ALMOST_WHOLE], { links: {} }, undefined],
]) {
  test(`regions are drawn on ${expected} of ${renditions.map(({ name }) => name)} ${JSON.stringify(fields)}`, () => {
    const photo = { width: 3000, height: 2000, renditions, links: { original: "/photos/1/original" }, ...fields };
    assert.equal(wholePictureUrl(photo)?.match(/photos\/1\/(\w+)/)[1], expected);
  });
}

test("a region stays in the picture", () => {
  assert.deepEqual(between([0.5, 1.2], [-0.1, 0.75]), [0, 0.75, 0.5, 0.25]);
  assert.deepEqual(moved([0.5, 0.5, 0.25, 0.25], [1, -1]), [0.75, 0, 0.25, 0.25]);
  const [, , width, height] = resized([0.5, 0.5, 0.25, 0.25], [1, -1]);
  assert.equal(width, 0.5);
  assert.ok(height > 0);
});

test("a line that is covered only in part is still offered", () => {
  const line = [0.2, 0.2, 0.4, 0.1];
  assert.ok(contains(line, line));
  assert.ok(!contains([0.2, 0.2, 0.39, 0.1], line));
  assert.ok(!contains([0.2, 0.21, 0.4, 0.1], line));
});
