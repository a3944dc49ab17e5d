import assert from "node:assert/strict";
import { test } from "node:test";
import { asTerms } from "#page/service/chosen.js";
import { List } from "#page/service/lists.js";
import { Selection } from "#page/views/gallery/selection/selection.js";

test("a photo that leaves the search is deselected, although it changes during the check", async ({ mock }) => {
  mock.timers.enable({ apis: ["setTimeout"] });
  const [moved, kept] = ["b", "a"].map((id) => ({ id, order: id, status: "done", revision: 1 }));
  mock.method(globalThis, "fetch", async () => {
    moved.revision += 1;
    return Response.json({ items: [] });
  });
  const list = new List(new URLSearchParams("creator=Ana"), [{ kind: "creator", value: "Ana" }]);
  await list.more();
  list.add([moved, kept]);
  const selection = new Selection(list);
  selection.set([moved, kept], true);

  moved.revision += 1;
  list.follow([moved]);
  await selection.settle();

  assert.deepEqual(await selection.chosen(), [kept]);
});

test("all published photos are named, because a job would also select drafts", async ({ mock }) => {
  globalThis.requestAnimationFrame ??= () => 1;
  const at = "2026-12-01T05:00:00Z";
  const id = "01a2b0bc-77c1-7671-907b-f8829532bd01";
  const item = { id, status: "done", revision: 1, created_at: at, published_at: at, renditions: [] };
  const fetch = mock.method(globalThis, "fetch", async () => Response.json({ items: [item], next_cursor: null }));
  const selection = new Selection(new List(new URLSearchParams("order=published"), []));
  selection.selectEverything(null);

  const chosen = await selection.chosen();

  assert.deepEqual(asTerms(chosen), { ids: [id] });
  assert.match(fetch.mock.calls[0].arguments[0], /order=published/);
});
