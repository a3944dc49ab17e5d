import assert from "node:assert/strict";
import { test } from "node:test";
import { parameters } from "#page/service/chosen.js";
import { galleryUrl, listOf, queryOf } from "#page/service/lists.js";
import { chipsOf, dayValue, readFilters } from "#page/views/gallery/terms.js";

const filters = (query) => readFilters(new URLSearchParams(query));
const chips = (query) => chipsOf(filters(query)).map(({ text }) => text);

test("unknown and empty parameters are dropped, and the order is kept", () => {
  assert.deepEqual(filters("faces=2&limit=5&q=&metadata.order=7&q=cat"), [
    { kind: "faces", value: "2", text: "2 faces" },
    { kind: "metadata.order", value: "7", text: "order: 7" },
    { kind: "q", value: "cat", text: "cat" },
  ]);
});

for (const [query, texts] of [
  ["from=2026-12-22", ["Today"]],
  ["from=2026-12-16&order=oldest", ["Last 7 days"]],
  ["to=2025-03-01", ["until 1 March 2025"]],
  ["from=2026-12-01&to=2026-12-01", ["1 December"]],
  ["from=2024-02-01&q=cat&to=2024-02-29", ["February 2024", "cat"]],
  ["from=2026-11-01&to=2026-11-29", ["1 November – 29 November"]],
  ["taken_from=2019-07-01&from=2026-12-22&taken_to=2019-07-31", ["Date taken: July 2019", "Today"]],
  ["from=soon", ["since soon"]],
])
  test(`chips of ${query}`, () => assert.deepEqual(chips(query), texts));

test("adding days crosses months and daylight saving time", () => {
  assert.equal(dayValue(new Date(2026, 9, 24, 0, 30), 8), "2026-11-01");
});

test("local days are sent as UTC times, including all of the last day", () => {
  assert.deepEqual(Object.fromEntries(queryOf(filters("from=2026-07-01&to=2026-12-01&status=work"))), {
    from: "2026-06-30T22:00:00.000Z",
    to: "2026-12-01T22:59:59.999Z",
    status: "queued,processing",
  });
});

test("several labels must all match", () => {
  assert.equal(queryOf(filters("label=cat&label=dog")).get("match"), "all");
  assert.equal(queryOf(filters("label=cat&color=red")).get("match"), null);
});

test("the URL of the gallery has its filters", () => {
  const urls = ["", "batch=a/b", "batch=a&q=b c"].map((query) => galleryUrl(filters(query)));
  assert.deepEqual(urls, ["#/photos", "#/photos?batch=a%2Fb", "#/photos?batch=a&q=b+c"]);
});

test("the terms of a list convert back to its query, without the order", () => {
  const { terms } = listOf(filters("q=a&q=b&faces=1&order=oldest"));
  assert.equal(String(new URLSearchParams(parameters(terms))), "q=a&q=b&faces=1");
  assert.deepEqual(parameters({ metadata: { order: 7 } }), [["metadata.order", "7"]]);
});
