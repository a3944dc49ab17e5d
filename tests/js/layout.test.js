import assert from "node:assert/strict";
import { test } from "node:test";
import { foundTitle, HEADING, layOut } from "#page/views/gallery/layout.js";
import { NOW } from "./environment.js";

const HOUR = 3_600_000;
const SIZES = [
  [3000, 2000],
  [2000, 3000],
  [2400, 2400],
  [3200, 1800],
];
const WAITING = { status: "queued", renditions: [] };

/** Finished photos, newest first; *fields* returns the changes to each. */
const photos = (length, fields = () => ({})) =>
  Array.from({ length }, (_, n) => ({
    order: String(9999 - n),
    status: "done",
    renditions: [{}],
    created_at: new Date(NOW).toISOString(),
    width: SIZES[n % SIZES.length][0],
    height: SIZES[n % SIZES.length][1],
    ...fields(n),
  }));
const lay = (some, options) => layOut(some, { found: false, width: 1200, now: NOW, unfolded: false, ...options });
const assertClose = (actual, expected) => assert.ok(Math.abs(actual - expected) < 1e-6, `${actual} ≠ ${expected}`);

for (const width of [320, 800, 1200, 2560])
  test(`rows fill a width of ${width} and keep order and aspect ratios`, () => {
    const all = photos(101);
    const [{ cells, inner }] = lay(all, { width });
    assert.deepEqual(
      cells.map(({ photo }) => photo),
      all,
    );
    for (const { photo, ...cell } of cells) assertClose(cell.width / cell.height, photo.width / photo.height);
    const rows = [...Map.groupBy(cells, ({ top }) => top).values()];
    for (const [n, row] of rows.slice(0, -1).entries()) {
      assertClose(row.at(-1).left + row.at(-1).width, width);
      assertClose(rows[n + 1][0].top, row[0].top + row[0].height + 4);
    }
    assertClose(inner, cells.at(-1).top + cells.at(-1).height);
  });

test("a short last row is not stretched", () => {
  const [{ cells }] = lay(photos(1));
  assert.deepEqual([cells[0].width, cells[0].height], [312, 208]);
});

test("extreme aspect ratios are clamped, and tiles without a picture are narrow", () => {
  const odd = [
    { width: 9000, height: 100 },
    { width: 100, height: 9000 },
    { status: "failed" },
    { moderation: { verdict: "review" } },
  ];
  const [{ cells }] = lay(
    photos(4, (n) => odd[n]),
    { width: 1400 },
  );
  for (const [n, width] of [2.2 * 208, 0.66 * 208, 112, 112].entries()) assertClose(cells[n].width, width);
});

test("a photo that detection is checking has the tile of its picture", () => {
  const [{ cells }] = lay(photos(1, () => ({ status: "processing", moderation: { verdict: "pending" } })));
  assert.equal(cells[0].width, 312);
});

test("sections split at local midnight and do not overlap", () => {
  const hoursAgo = [0, 11.5, 12.5, 40];
  const sections = lay(photos(4, (n) => ({ created_at: new Date(NOW - hoursAgo[n] * HOUR).toISOString() })));
  assert.deepEqual(
    sections.map(({ days, cells }) => [days, cells.length]),
    [
      [0, 2],
      [1, 1],
      [2, 1],
    ],
  );
  assert.deepEqual([sections[0].name, sections[1].name], ["Today", "Yesterday"]);
  assert.ok(sections[1].top >= HEADING + sections[0].inner);
});

test("search results form one section with their date range", () => {
  const found = photos(2, (n) => ({ created_at: new Date(NOW - n * 24 * HOUR).toISOString() }));
  const sections = lay(found, { found: "2 photos" });
  assert.deepEqual(
    sections.map(({ name, date }) => [name, date]),
    [["2 photos", "Yesterday to Today"]],
  );
  assert.deepEqual(lay([], { found: "0 photos" }), []);
});

test("waiting photos are folded after two rows, unless unfolded", () => {
  const all = photos(103, (n) => (n < 100 ? WAITING : {}));
  const [{ cells, folds }] = lay(all);
  const waiting = cells.filter(({ photo }) => photo.status === "queued");
  assert.equal(new Set(waiting.map(({ top }) => top)).size, 2);
  assert.deepEqual(
    folds.map(({ n }) => n),
    [100 - waiting.length],
  );
  assert.equal(cells.length, waiting.length + 3);
  const [unfolded] = lay(all, { unfolded: true });
  assert.deepEqual([unfolded.cells.length, unfolded.folds], [103, []]);
});

test("waiting photos of one aspect ratio are folded at every width", () => {
  const all = photos(100, () => ({ ...WAITING, width: 3000, height: 2000 }));
  for (let width = 320; width <= 2560; width += 20) assert.equal(lay(all, { width })[0].folds.length, 1, `${width}`);
});

test("the title of search results is exact only if their number is known", () => {
  assert.equal(foundTitle(photos(3), { complete: true, total: 9 }), "3 photos");
  assert.equal(foundTitle(photos(3), { complete: false, total: 9 }), "9 photos");
  assert.equal(foundTitle(photos(3), { complete: false, total: null }), "More than 3 photos");
});
