import assert from "node:assert/strict";
import { test } from "node:test";
import { meaningOf, withFilter } from "#page/views/gallery/next-search.js";

const words = (value) => ({ kind: "q", value });

for (const [behaviour, chips, typed, isFound, expected] of [
  ["narrows exact matches", ["wedding"], "first dance", true, ["wedding", "first dance"]],
  ["replaces a sentence without exact matches", ["wedding", "first dance"], "a cake", false, ["wedding", "a cake"]],
  ["replaces the same words", ["Wedding", "smith"], "wedding", true, ["smith", "wedding"]],
  ["keeps the sentence if they only exclude", ["first dance"], "-draft", false, ["first dance", "-draft"]],
])
  test(`a search for further words ${behaviour}`, async ({ mock }) => {
    mock.method(globalThis, "fetch", async () => Response.json({ items: isFound ? [{}] : [] }));
    assert.deepEqual(await withFilter(chips.map(words), words(typed)), expected.map(words));
  });

for (const [typed, days, expected] of [
  ["14 July 2019", [], "2019-07-14"],
  ["14 July", [], "2026-07-14"],
  ["14 July", [{ day: "2024-07-14", photos: 5 }], "2024-07-14"],
])
  test(`${typed} with photos on ${days.length} days means ${expected}`, async ({ mock }) => {
    mock.method(globalThis, "fetch", async (url) => Response.json({ items: url.includes("/days") ? days : [] }));
    const { filters } = await meaningOf([], typed);
    assert.deepEqual(filters, [
      { kind: "from", value: expected },
      { kind: "to", value: expected },
    ]);
  });
