import assert from "node:assert/strict";
import { test } from "node:test";
import { partsOf, splitQuery } from "#page/service/words.js";

for (const [query, words, excluded] of [
  ["regatta -favourite", ["regatta"], ["-favourite"]],
  ["IMG-2041 - a --", ["IMG-2041", "-", "a", "--"], []],
  ["Paris --> Rome", ["Paris", "-->", "Rome"], []],
  ["—dog a -“red boat” b", ["a", "b"], ["—dog", "-“red boat”"]],
  ["-'Anna's boat' a", ["a"], ["-'Anna's boat'"]],
])
  test(`exclusions of ${query}`, () => assert.deepEqual(splitQuery(query), { words, excluded }));

test("an excluded phrase is one part", () => assert.deepEqual(partsOf(' a -"red boat" b'), ["a", '-"red boat"', "b"]));
