import assert from "node:assert/strict";
import { test } from "node:test";

import { isApprovable, isDismissible } from "#page/views/review/choices.js";

const CASES = [
  ["a photo that detection holds", ["detection"], { verdict: "review" }, ["approve"]],
  ["a reported photo that detection holds", ["detection", "report"], { verdict: "review" }, ["approve"]],
  ["a reported public photo", ["report"], { verdict: "passed" }, ["dismiss"]],
  ["a photo that a report holds", ["report"], { verdict: "review", held_by_report: true }, ["dismiss"]],
  ["an appeal against a rejection", ["appeal"], { verdict: "rejected" }, ["approve", "dismiss"]],
  ["an appeal for a blocked photo in the trash", ["appeal"], { verdict: "blocked" }, ["approve", "dismiss"]],
];

for (const [name, causes, moderation, expected] of CASES)
  test(`${name} offers ${expected.join(" and ")}`, () => {
    const item = { causes, moderation, report_count: causes.filter((cause) => cause !== "detection").length };
    assert.deepEqual([isApprovable(item) && "approve", isDismissible(item) && "dismiss"].filter(Boolean), expected);
  });
