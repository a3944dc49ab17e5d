import assert from "node:assert/strict";
import { test } from "node:test";

import { applyChange, forgetUnknown, hide, merge, photos } from "#page/service/photos.js";

test("a late response does not bring a deleted photo back", () => {
  globalThis.requestAnimationFrame ??= () => 1;
  const id = "01a2b0bc-77c1-7671-907b-f8829532bccd";
  const data = { id, status: "done", revision: 8, created_at: "2026-12-26T05:00:00Z", renditions: [], stages: [] };
  applyChange(merge(data), { type: "photo.deleted", revision: 9 });
  assert.equal(merge(data).status, "deleted");
  assert.equal(photos.has(id), false);
});

test("a restore brings the same photo back, and a late deletion event does not remove it", () => {
  const id = "01a2b0bc-77c1-7671-907b-f8829532bcce";
  const data = { id, status: "done", revision: 8, created_at: "2026-12-26T05:00:00Z", renditions: [], stages: [] };
  const photo = merge(data);
  hide([id]);
  forgetUnknown(id, 9);
  assert.equal(merge(data).status, "deleted");
  assert.equal(merge({ ...data, revision: 10 }), photo);
  applyChange(photo, { type: "photo.deleted", revision: 9 });
  assert.equal(photos.get(id).status, "done");
});

test("a verdict on a photo in the trash leaves it deleted", () => {
  const id = "01a2b0bc-77c1-7671-907b-f8829532bccf";
  const data = { id, status: "done", revision: 8, created_at: "2026-12-26T05:00:00Z", renditions: [], stages: [] };
  const photo = merge(data);
  applyChange(photo, { type: "photo.deleted", revision: 9 });
  applyChange(photo, { type: "photo.approved", revision: 10 });
  assert.equal(photo.status, "deleted");
});

test("a dismissal does not end the processing of a photo", () => {
  const id = "01a2b0bc-77c1-7671-907b-f8829532bcd0";
  const data = { id, status: "queued", revision: 2, created_at: "2026-12-26T05:00:00Z", renditions: [], stages: [] };
  const photo = merge(data);
  applyChange(photo, { type: "photo.dismissed", revision: 3 });
  assert.deepEqual([photo.status, photo.stale], ["queued", true]);
});
