import assert from "node:assert/strict";
import { test } from "node:test";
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
