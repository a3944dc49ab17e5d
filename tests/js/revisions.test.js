import assert from "node:assert/strict";
import { test } from "node:test";

import { judgedRevision, lookKey, recordVerdict } from "#page/views/review/revisions.js";

test("a verdict and its undo need no new look", () => {
  const item = { id: "undone", revision: 5 };
  recordVerdict(item, 6);
  recordVerdict(item, 7);
  assert.equal(judgedRevision(item), 7);
  assert.equal(lookKey({ ...item, revision: 7 }), lookKey(item));
  assert.notEqual(lookKey({ ...item, revision: 8 }), lookKey(item));
});

test("a rejection and its undo do not cover the revisions that they have skipped", () => {
  const item = { id: "skipped", revision: 5 };
  recordVerdict(item, 12);
  recordVerdict(item, 13);
  assert.equal(judgedRevision(item), 5);
  assert.notEqual(lookKey({ ...item, revision: 13 }), lookKey(item));
});
