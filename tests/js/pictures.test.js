import assert from "node:assert/strict";
import { test } from "node:test";
import { linkNotes, linkWarnings, pictureName, pictureNames, pictureOf, usualPicture } from "#page/sharing/pictures.js";
import { NOW } from "./environment.js";

/** A photo with these renditions; a "!" after a name marks a reserved one. */
const photo = (...names) => ({
  renditions: names.map((name) => ({
    name: name.replace("!", ""),
    width: parseInt(name, 10),
    height: 100,
    reserved: name.endsWith("!"),
  })),
});

test("a label names size, watermark and blur", () => {
  assert.equal(pictureName("1280-watermarked-blurred"), "1280, with watermark, blurred");
  assert.equal(pictureName("contact-sheet"), "contact-sheet");
});

test("names are sorted by how many photos have them, then by width", () => {
  assert.deepEqual(pictureNames([photo("320", "640", "2048"), photo("320")]), ["320", "2048", "640"]);
});

for (const [behaviour, photos, previous, expected] of [
  ["the size nearest to 1280", [photo("320", "1024", "2048")], undefined, "1024"],
  ["a watermark before a better size", [photo("1280", "320-watermarked")], undefined, "320-watermarked"],
  ["the previous choice", [photo("1280", "320")], "320", "320"],
  ["no previous choice that one photo reserves", [photo("1280", "320"), photo("1280!")], "1280", "320"],
  ["a blurred one if all are reserved", [photo("1280!", "320-blurred!")], "1280", "320-blurred"],
  ["nothing without renditions", [photo()], "320", undefined],
])
  test(`preselects ${behaviour}`, () => assert.equal(usualPicture(photos, previous), expected));

for (const [behaviour, one, wanted, expected] of [
  ["the exact name, even if reserved", photo("640!", "641"), "640", "640"],
  ["the nearest public size", photo("320", "800!", "2048"), "640", "320"],
  ["no substitute without the watermark", photo("640", "2048-watermarked"), "640-watermarked", "2048-watermarked"],
  ["no substitute without the blur", photo("640", "640-watermarked"), "640-blurred", undefined],
  ["nothing of a held photo", { ...photo("640"), moderation: { verdict: "review" } }, "640", undefined],
])
  test(`picks ${behaviour}`, () => assert.equal(pictureOf(one, wanted)?.name, expected));

test("warnings count reserved links, and name the earliest expiry", () => {
  const signed = (hours, reserved) => [{}, { url: `/a?v=1&exp=${NOW / 1000 + hours * 3600}&sig=x`, reserved }];
  assert.deepEqual(linkWarnings([[{}, { url: "/a?v=1" }]]), []);
  const [reserved, expiry] = linkWarnings([signed(3, true), signed(1, true), signed(2, false)]);
  assert.match(reserved, /^2 links/);
  assert.match(expiry, /Today, 13:00/);
});

test("notes say of each kind of link what it shows and who can open it", () => {
  const notes = (picture, owner = { public: true }) => linkNotes([[owner, picture]]).join(" ");
  assert.match(notes({ name: "640-watermarked", url: "/a" }), /with a watermark\. Anyone can open/);
  assert.match(notes({ name: "640", url: "/a" }), /without a watermark\. Anyone can open/);
  assert.match(notes({ name: "640", url: "/a", reserved: true }), /^The link is not signed, so visitors get[^.]*\.$/);
  assert.match(notes({ name: "640", url: "/a" }, { public: false }), /^The link does not work[^.]*\.$/);
});

test("notes count links only if there are several", () => {
  const pair = [{ public: true }, { name: "640", url: "/a?exp=1&sig=x", reserved: true }];
  assert.doesNotMatch(linkNotes([pair]).join(" "), /1 link/);
  assert.match(linkNotes([pair, [{ public: false }, { url: "/b" }]]).join(" "), /^1 link shows/);
});
