import assert from "node:assert/strict";
import { test } from "node:test";

import { SeveralState } from "#page/views/review/several/state.js";
import { pictureOf } from "#page/views/review/viewer.js";

const itemOf = (id, revision) => ({
  id,
  revision,
  moderation: { verdict: "review", score: 0.6, band: "review" },
  pictures: { 1280: `/review/${id}/1280` },
});

/** Let the API list *items*, and read them into the grid. */
async function list(context, state, ...items) {
  context.mock.method(globalThis, "fetch", async () => Response.json({ items, next_cursor: null }));
  await state.read();
  assert.equal(state.error, null);
}

test("each revision of a photo has its own picture URL", () => {
  assert.notEqual(pictureOf(itemOf("edited", 5), 1280), pictureOf(itemOf("edited", 6), 1280));
});

test("a photo that changes after it was seen is set aside, and must be seen again", async (context) => {
  const state = new SeveralState("detection");
  await list(context, state, itemOf("changes", 5), itemOf("stays", 5));
  for (const entry of state.entries) entry.seenAt = 1;
  await list(context, state, itemOf("changes", 6), itemOf("stays", 5));
  const [changed, same] = state.entries;
  assert.deepEqual([changed.aside, changed.seenAt], [true, Infinity]);
  assert.deepEqual(state.approvable(), [same]);
});

test("a photo stays aside when it returns to the grid after a run", async (context) => {
  const state = new SeveralState("detection");
  await list(context, state, itemOf("returns", 5));
  state.entries[0].aside = true;
  await list(context, state);
  await list(context, state, itemOf("returns", 9));
  assert.equal(state.entries[0].aside, true);
});

test("a covered photo is not offered while its tile would show the original", async (context) => {
  const state = new SeveralState("detection");
  const covered = (id, status, whole) => ({ ...itemOf(id, 5), cover: [[0, 0, 1, 1]], status, whole });
  const items = [
    covered("running", "processing", { 1280: 1280 }),
    covered("only crops", "done", { original: 2000 }),
    covered("ready", "done", { 1280: 1280 }),
  ];
  await list(context, state, ...items);
  const offered = state.entries.map(({ item }) => item.id);
  assert.deepEqual(offered, ["ready"]);
});
