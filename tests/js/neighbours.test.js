import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "#page/service/lists.js";
import { photos } from "#page/service/photos.js";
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

test("the neighbours of this tab's upload are read from its id", async ({ mock }) => {
  const fetch = mock.method(globalThis, "fetch", async () => Response.json({ items: [] }));
  const id = "01a2e6cc-28e0-7000-8000-000000000000";
  const order = "01a2e6cc-28d7-7fff-bfff-000000999999";
  photos.set(id, { id, order, created_at: new Date(0x01a2e6cc28e0).toISOString() });
  await readNeighbours(id);
  photos.delete(id);
  assert.deepEqual(
    fetch.mock.calls.map((call) => new URL(call.arguments[0]).searchParams.get("cursor")),
    [id, id],
  );
});
