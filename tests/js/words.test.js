import assert from "node:assert/strict";
import { test } from "node:test";
import { partsOf, splitQuery } from "#page/service/words.js";

for (const [query, words, excluded] of [
  ["regatta -favourite", ["regatta"], ["-favourite"]],
  ["IMG-2041 - a --", ["IMG-2041", "-", "a", "--"], []],
  ["Paris --> Rome", ["Paris", "-->", "Rome"], []],
  ["—dog a -“red boat” b", ["a", "b"], ["—dog", "-“red boat”"]],
  ["-'Anna's boat' a", ["a"], ["-'Anna's boat'"]],
  ['Lake at -5°C -"2019"', ["Lake", "at", "-5°C"], ['-"2019"']],
  ["regatta -2019 -2041.jpg", ["regatta", "-2041.jpg"], ["-2019"]],
  ['"Party -final.jpg" -dog', ['"Party', '-final.jpg"'], ["-dog"]],
  ['12" record -dog 7"', ['12"', "record", '7"'], ["-dog"]],
])
  test(`exclusions of ${query}`, () => assert.deepEqual(splitQuery(query), { words, excluded }));

test("an excluded phrase is one part", () => assert.deepEqual(partsOf(' a -"red boat" b'), ["a", '-"red boat"', "b"]));

test("quoted text is one part", () => assert.deepEqual(partsOf('a "b -c" d'), ["a", '"b -c"', "d"]));
