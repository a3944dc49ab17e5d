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
    ["https://example.com/prefix/photos?q=cat&limit=5&order=newest&cursor=a&partial=true"],
  );
});

test("the search for a neighbour continues after an empty page", async ({ mock }) => {
  const pages = [{ items: [], next_cursor: "5", incomplete: true }, { items: [] }];
  const fetch = mock.method(globalThis, "fetch", async () => Response.json(pages.shift()));
  const list = listOf([{ kind: "q", value: "dog" }]);
  list.add(["d", "c"].map((id) => ({ id, order: id, status: "done" })));
  list.gaps = [{ above: "c", below: null }];
  await readNeighbours("c");
  assert.deepEqual(
    fetch.mock.calls.map((call) => new URL(call.arguments[0]).searchParams.get("cursor")),
    ["c", "5"],
  );
});
