import assert from "node:assert/strict";
import { test } from "node:test";

import { List } from "#page/service/lists.js";
import { merge } from "#page/service/photos.js";
import { readPresets } from "#page/service/presets.js";
import { isPublicOnceReady, mayBeCached, presetEffects, whyNotPublic } from "#page/service/visibility.js";
import { linkWarnings } from "#page/sharing/pictures.js";

const PRESETS = [
  { name: "site", serve: "public", stages: {} },
  { name: "proofs", serve: "public", stages: {}, reserved: ["320"] },
  { name: "clients", serve: "signed", stages: {} },
];
const PUBLIC = { status: "done", preset: "site", private: false, public: true, renditions: [{ reserved: false }] };
const SIGNED = { ...PUBLIC, preset: "clients", public: false };
const PRIVATE = { ...PUBLIC, private: true, public: false };
const RESERVED = { ...PUBLIC, preset: "proofs", public: false, renditions: [{ reserved: true }] };
const QUEUED = { ...SIGNED, status: "queued", renditions: [] };

for (const [reason, photo] of [
  [null, PUBLIC],
  ["private", PRIVATE],
  ["signed", SIGNED],
  ["reserved", RESERVED],
  ["held", { ...SIGNED, moderation: { verdict: "rejected" }, renditions: [] }],
  ["checking", { ...QUEUED, moderation: { verdict: "pending" } }],
  ["waiting", QUEUED],
  ["empty", { ...QUEUED, status: "failed" }],
])
  test(`the reason for not being public is ${reason}`, () => assert.equal(whyNotPublic(photo), reason));

for (const [behaviour, name, photos, hasMore, expected] of [
  ["hides a public photo", "clients", [PUBLIC], false, ["hides"]],
  ["publishes a signed photo", "site", [SIGNED], false, ["publishes"]],
  ["publishes a reserved photo", "site", [RESERVED], false, ["publishes"]],
  ["publishes a signed photo that has no picture yet", "site", [QUEUED], false, ["publishes"]],
  ["publishes a photo whose preset is public by now", "", [{ ...SIGNED, preset: "site" }], false, ["publishes"]],
  ["may publish photos that are not loaded", "site", [PUBLIC], true, ["publishes"]],
  ["keeps a private photo private", "site", [{ ...PRIVATE, preset: "clients" }], false, []],
  ["changes nothing with the same presets", "", [PUBLIC, SIGNED, RESERVED], true, []],
])
  test(`reprocessing ${behaviour}`, async (context) => {
    context.mock.method(globalThis, "fetch", async () => Response.json({ presets: PRESETS }));
    await readPresets();
    const effects = presetEffects(name, photos, hasMore);
    const found = Object.keys(effects).filter((effect) => effects[effect]);
    assert.deepEqual(found, expected);
  });

for (const [kind, fields, expected] of [
  ["queued", {}, true],
  ["waiting for detection", { moderation: { verdict: "pending" } }, true],
  ["waiting for a moderator", { moderation: { verdict: "review" } }, false],
  ["failed before detection", { status: "failed", moderation: { verdict: "pending" } }, false],
  ["private", { private: true }, false],
  ["signed", { preset: "clients" }, false],
  ["reserved", { preset: "proofs" }, false],
  ["of an unknown preset", { preset: "removed" }, false],
])
  test(`a photo that is ${kind} ${expected ? "will" : "may not"} be public once it is ready`, async (context) => {
    context.mock.method(globalThis, "fetch", async () => Response.json({ presets: PRESETS }));
    await readPresets();
    assert.equal(isPublicOnceReady({ ...QUEUED, preset: "site", ...fields }), expected);
  });

test("warnings distinguish signed links from those that visitors cannot open", () => {
  const [dead, secret] = linkWarnings([
    [PRIVATE, { url: "/a?v=1" }],
    [PRIVATE, { url: "/b?v=1" }],
    [SIGNED, { url: "/c?v=1&sig=x" }],
    [PUBLIC, { url: "/d?v=1" }],
  ]);
  assert.match(dead, /^2 links do not work/);
  assert.match(secret, /^1 link is signed/);
});

const item = (id, fields) => ({ ...PUBLIC, id, revision: 1, created_at: "2026-12-26T05:00:00Z", ...fields });

test("a list of public photos follows a photo that is hidden and published", () => {
  globalThis.requestAnimationFrame ??= () => 1;
  const id = "01a2b0bc-77c1-7671-907b-f8829532bc01";
  const list = new List(new URLSearchParams("public=true"), [{ kind: "public", value: "true" }]);
  list.gaps = [];
  const lengths = [PUBLIC, PRIVATE, PUBLIC].map((fields, n) => {
    list.follow(new Set([merge(item(id, { ...fields, revision: n + 1 }))]));
    return list.photos.length;
  });
  assert.deepEqual(lengths, [1, 0, 1]);
});

test("a photo from a list of public photos gets its reserved renditions later, and keeps them", () => {
  const id = "01a2b0bc-77c1-7671-907b-f8829532bc02";
  const all = [...PUBLIC.renditions, ...RESERVED.renditions];
  merge(item(id));
  merge(item(id, { renditions: all }));
  assert.equal(merge(item(id)).renditions.length, 2);
});

test("only a gate keeps browsers from reusing a picture", () => {
  const moderations = [null, { gate: "off", verdict: "rejected" }, { gate: "hold", verdict: "passed" }];
  assert.deepEqual(
    moderations.map((moderation) => mayBeCached({ moderation })),
    [true, true, false],
  );
});
