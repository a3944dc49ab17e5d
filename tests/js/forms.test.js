import assert from "node:assert/strict";
import { test } from "node:test";
import { FORMS, onDemandSizes } from "#page/sharing/forms.js";
import { linkNotes } from "#page/sharing/pictures.js";

const BASE = "https://example.com/prefix/photos/1";

const rendition = (name, fields) => {
  const width = parseInt(name, 10);
  return { name, width, height: width / 2, format: "webp", url: `/photos/1/${name}`, ...fields };
};
const pair = (fields, ...others) => {
  const picture = rendition("640");
  return [{ filename: "a.jpg", alt_text: null, renditions: [picture, ...others], ...fields }, picture];
};

test("paths get the prefix of the page, and URLs lose their version unless they are signed", () => {
  const cdn = [{}, { url: "https://cdn.example/1?v=2" }];
  assert.equal(FORMS.addresses([pair(), cdn]), `${BASE}/640\nhttps://cdn.example/1`);
  const signed = "https://cdn.example/1?v=2&exp=3&sig=4";
  assert.equal(FORMS.addresses([[{}, { url: signed }]]), signed);
});

test("Markdown escapes the alt text, and keeps it on one line", () => {
  assert.equal(FORMS.markdown([pair({ alt_text: " a]\n*b* " })]), `![a\\] \\*b\\*](${BASE}/640)`);
});

test("HTML escapes the alt text, and has no srcset for one size", () => {
  assert.equal(
    FORMS.html([pair({ alt_text: '"><b>&' })]),
    `<img src="${BASE}/640" alt="&#34;&#62;&#60;b&#62;&#38;" width="640" height="320" style="max-width: 100%; height: auto" loading="lazy">`,
  );
});

test("srcset has only unsigned sizes of the same variant, format and crop", () => {
  const others = [
    rendition("320"),
    rendition("1280-watermarked"),
    rendition("800", { format: "avif" }),
    rendition("160", { height: 160 }),
    rendition("2048", { url: "/photos/1/2048?sig=x" }),
  ];
  assert.equal(FORMS.html([pair({}, ...others)]).match(/srcset="(.*?)"/)[1], `${BASE}/320 320w, ${BASE}/640 640w`);
});

const srcsetAuto = "/photos/1/w160?v=a 160w, /photos/1/w320?v=a 320w, /photos/1/w480?v=b 451w";
const renditions = [
  { name: "451-watermarked", height: 300, url: "/photos/1/451-watermarked?v=b" },
  { name: "320", height: 213, url: "/photos/1/320?v=a" },
];
const small = { width: 902, height: 600, picture_version: "p", srcset_auto: srcsetAuto, renditions };
const summary = ({ url, width, height, source }) => `${url} ${width}x${height} from ${source.name}`;

test("uncropped sizes are those of srcset_auto", () => {
  assert.deepEqual(onDemandSizes(small).slice(1).map(summary), [
    "/photos/1/w320?v=a 320x213 from 320",
    "/photos/1/w480?v=b 451x300 from 451-watermarked",
  ]);
  assert.deepEqual(onDemandSizes({ ...small, srcset_auto: null }, "1:1"), []);
});

test("crops have the picture version, and end with the largest that the photo allows", () => {
  assert.deepEqual(onDemandSizes(small, "1:1").map(summary), [
    "/photos/1/w160-1x1?v=p 160x160 from 320",
    "/photos/1/w320-1x1?v=p 300x300 from 451-watermarked",
  ]);
  assert.equal(summary(onDemandSizes(small, "16:9").at(-1)), "/photos/1/w480-16x9?v=p 451x254 from 451-watermarked");
});

test("the note about the watermark follows the width and the crop", () => {
  const notes = (ratio) => onDemandSizes(small, ratio).map((size) => linkNotes([[small, size]])[0]);
  assert.match(notes("")[1], /without a watermark/);
  assert.match(notes("")[2], /a picture with a watermark\.$/);
  assert.match(notes("1:1")[1], /the crop may cut off/);
});

for (const [filename, cell] of [
  ["a-1.jpg", "a-1.jpg"],
  ['a,"b".jpg', '"a,""b"".jpg"'],
  ["=1+1", "'=1+1"],
  [" @a", "' @a"],
  ["a;-1", "a;'-1"],
  ["a\n+1", '"a\n\'+1"'],
  ["\ta", "'\ta"],
])
  test(`CSV quotes ${JSON.stringify(filename)} so that it is no formula`, () => {
    assert.equal(FORMS.csv([pair({ filename })]), `file,address,alt_text,width,height\n${cell},${BASE}/640,,640,320`);
  });
