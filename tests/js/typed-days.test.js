import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { chooseLanguage } from "#page/parts/text.js";
import { fold, isDate, typedDays, typedMonths } from "#page/views/gallery/typed-days.js";

afterEach(() => chooseLanguage("en"));

for (const [language, text, days] of [
  ["en", "2026-12-21", ["2026-12-21"]],
  ["en", "16.11.2025", ["2025-11-16"]],
  ["en", "3.4.26", ["2026-04-03"]],
  ["en", "11/16/2025", ["2025-11-16"]],
  ["en", "the 21st of Dec 2025", ["2025-12-21"]],
  ["en", "24 dec", ["2025-12-24", "2024-12-24", "2023-12-24", "2022-12-24"]],
  ["en", "29 feb", ["2024-02-29"]],
  ["en", "yesterday", ["2026-12-21"]],
  ["en", "sunday", ["2026-12-20", "2026-12-13", "2026-12-06", "2026-11-29"]],
  ["en", "31", ["10", "08", "07", "05", "03", "01"].map((month) => `2026-${month}-31`)],
  ["es", "21 de diciembre de 2026", ["2026-12-21"]],
  ["en", "Monday 21 December 2026", ["2026-12-21"]],
  ["es", "Martes, 3 de marzo de 2026", ["2026-03-03"]],
  ["es", "anteayer", ["2026-12-20"]],
  ["es", "Miércoles", ["2026-12-16", "2026-12-09", "2026-12-02", "2026-11-25"]],
])
  test(`"${text}" is parsed in ${language}, newest first`, () => {
    chooseLanguage(language);
    assert.deepEqual(typedDays(text), days);
  });

for (const text of ["", "harbour", "31 june", "2026-12-23", "2041", "IMG 2041", "21 dec jan", "21 ja", "1.2.3.4"])
  test(`"${text}" is no past day`, () => assert.deepEqual(typedDays(text), []));

test("a month is its first and last day, and never in the future", () => {
  assert.deepEqual(typedMonths("february 2024"), [["2024-02-01", "2024-02-29"]]);
  assert.deepEqual(
    typedMonths("nov").map(([first]) => first),
    ["2026-11-01", "2025-11-01", "2024-11-01"],
  );
  for (const text of ["january 2027", "november 21", "", "harbour"]) assert.deepEqual(typedMonths(text), []);
});

test("only a month name or a year distinguishes a date from a file name", () => {
  assert.deepEqual(["21 dec", "16.11.2025", "21", "21.12", "yesterday"].filter(isDate), ["21 dec", "16.11.2025"]);
});

test("folding ignores case and accents", () => assert.equal(fold("Ñandú"), "nandu"));
