import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "#page/service/lists.js";
import { readNeighbours } from "#page/views/photo/neighbours.js";

test("the neighbour beyond a partly loaded search is read with its terms", async ({ mock }) => {
  const fetch = mock.method(globalThis, "fetch", async () => Response.json({ items: [] }));
  const [newer, last] = ["b", "a"].map((id) => ({ id, order: id, status: "done" }));
  const list = listOf([{ kind: "q", value: "cat" }]);
  list.add([newer, last]);
  list.gaps = [{ above: "a", below: null }];
  assert.deepEqual(await readNeighbours("a"), [newer, null]);
  assert.deepEqual(
    fetch.mock.calls.map((call) => call.arguments[0]),
    ["https://example.com/prefix/photos?q=cat&limit=5&order=newest&cursor=a"],
  );
});
