import assert from "node:assert/strict";
import { test } from "node:test";
import { addKeywords, areRivals, fieldChange, fieldText, fieldValue } from "#page/service/fields.js";

test("keywords survive the text field, also with commas", () => {
  for (const keywords of [[], ["a", "b"], ["Doe, Jane"], ["Doe, Jane", "b"]])
    assert.deepEqual(fieldValue(fieldText({ keywords }, "keywords"), "keywords"), keywords);
});

test("added keywords keep the existing ones and their spelling", () => {
  assert.deepEqual(addKeywords(["Sea"], ["sea", "dog", "Dog"]), ["Sea", "dog"]);
});

test("a date taken has no time if it stands for a whole day", () => {
  assert.equal(fieldText({ taken_at: "2019-07-14T00:00:00" }, "taken_at"), "2019-07-14");
  assert.equal(fieldText({ taken_at: "2019-07-14T00:00:00+02:00" }, "taken_at"), "2019-07-14 00:00:00+02:00");
});

test("a change of metadata is a merge patch, and invalid metadata stays text", () => {
  const before = '{"a": {"b": 1, "c": 2}, "d": [1]}';
  assert.deepEqual(fieldChange(before, '{"a": {"b": 3}, "d": [1]}', "metadata"), { a: { b: 3, c: null } });
  assert.deepEqual(fieldChange(before, " ", "metadata"), { a: null, d: null });
  for (const text of ["{a", "null", "[]", '{"id": 1152921504606846977}'])
    assert.equal(fieldChange(before, text, "metadata"), text);
});

test("two changes of the metadata are rivals only in the same key", () => {
  assert.equal(areRivals('{"a": 1}', '{"a": 2}', '{"a": 1, "b": 1}', "metadata"), false);
  assert.equal(areRivals('{"a": 1}', '{"a": 2}', "", "metadata"), true);
  assert.equal(areRivals("", "mine", "theirs", "keywords"), true);
});
