import assert from "node:assert/strict";
import { test } from "node:test";
import { hasProportionsOf, sharperUrls } from "#page/views/photo/sharper.js";

const shown = { name: "2048", stage: "resize", width: 2048, height: 1152, url: "/photos/1/renditions/2048" };
const photo = {
  width: 5120,
  height: 2880,
  content_type: "image/png",
  renditions: [shown],
  links: { original: "/photos/1/original" },
};

for (const [fields, pixels, hasOriginal] of [
  [{}, 4000, true],
  [{ content_type: "image/webp" }, 4000, true],
  [{ content_type: "image/jpeg" }, 4000, true],
  [{}, 2000, false],
  [{ content_type: "image/tiff" }, 4000, false],
  [{ edit: { rotate: 180 } }, 4000, false],
  [{ cover: [[0, 0, 0.5, 0.5]] }, 4000, false],
  [{ facts: { resize: { animated: true } } }, 4000, false],
]) {
  test(`zoom to ${pixels} pixels with ${JSON.stringify(fields)}`, () => {
    const urls = sharperUrls({ ...photo, ...fields }, shown, pixels);
    assert.equal(urls[0].includes("/original"), hasOriginal);
    assert.match(urls.at(-1), /2048/);
  });
}

test("an original that the browser has not turned lacks the photo's proportions", () => {
  assert.ok(hasProportionsOf(photo, { naturalWidth: 5120, naturalHeight: 2880 }));
  assert.ok(!hasProportionsOf(photo, { naturalWidth: 2880, naturalHeight: 5120 }));
  assert.ok(!hasProportionsOf({ width: 3000, height: 3020 }, { naturalWidth: 3020, naturalHeight: 3000 }));
});
