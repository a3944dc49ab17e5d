// Parses dates in the language of the web UI: "21", "21 dec", "21 de diciembre", "yesterday", "24.12.2026".

import { format } from "../../parts/text.js";
import { now } from "../../service/clock.js";
import { dayValue } from "./terms.js";

const MIN_PREFIX_LENGTH = 3; // letters of a name: "dec"
const MONTHS_BACK = 12; // for the number of a day alone
const YEARS_BACK = 5;
const WEEKS_BACK = 4;
const BETWEEN = new Set(["de", "del", "of", "the", "el", "on"]);

/** Lower case without accents, as the service compares words. */
export const fold = (text) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

const begins = (name, word) => word.length >= MIN_PREFIX_LENGTH && fold(name).startsWith(word);

const monthNames = () =>
  Array.from({ length: 12 }, (_, month) =>
    format("DateTimeFormat", { month: "long" }).format(new Date(2026, month, 15)),
  );
const weekdayNames = () =>
  // 1 March 2026 was a Sunday
  Array.from({ length: 7 }, (_, n) => format("DateTimeFormat", { weekday: "long" }).format(new Date(2026, 2, 1 + n)));

/** Whether *text* is a date with its month in letters, or with its year: neither is the name of a file. */
export const isDate = (text) =>
  typedDays(text).length > 0 && /\d/.test(text) && (/\p{L}/u.test(text) || /^\d{4}\D|\D\d{4}$/.test(text));

/** Return the days that *text* may mean, newest first, as 2026-12-24; none in the future. */
export function typedDays(text) {
  const today = new Date(now());
  const words = (fold(text).match(/\d+|\p{L}+/gu) ?? []).filter(
    (word) => !BETWEEN.has(word) && !/^(st|nd|rd|th)$/.test(word),
  );
  const numbers = words.filter((word) => /^\d/.test(word)).map(Number);
  const names = words.filter((word) => !/^\d/.test(word));
  // The gallery's headings begin with the weekday.
  if (names.length === 2 && numbers.length && weekdayNames().some((each) => begins(each, names[0]))) names.shift();
  if (!words.length || names.length > 1) return [];
  const found = names.length ? named(names[0], numbers, today) : numbered(words, numbers, today);
  return [...new Set(found.filter(Boolean))]
    .filter((day) => day <= dayValue(today))
    .sort()
    .reverse();
}

/** Return the months that *text* may mean, such as "december 2025", each with its first and last day. */
export function typedMonths(text) {
  const today = new Date(now());
  const [name, year, ...more] =
    fold(text)
      .match(/\d+|\p{L}+/gu)
      ?.filter((word) => !BETWEEN.has(word)) ?? [];
  const month = name ? monthNames().findIndex((each) => begins(each, name)) : -1;
  if (month < 0 || more.length || (year && !/^\d{4}$/.test(year))) return [];
  const years = year ? [Number(year)] : [0, 1, 2].map((ago) => today.getFullYear() - ago);
  return years
    .map((each) => new Date(each, month, 1))
    .filter((first) => first <= today)
    .map((first) => [dayValue(first), dayValue(new Date(first.getFullYear(), month + 1, 0))]);
}

function named(name, numbers, today) {
  if (!numbers.length) {
    const relative = format("RelativeTimeFormat", { numeric: "auto" });
    const ago = [0, 1, 2].filter((days) => begins(relative.format(-days, "day"), name));
    if (ago.length) return ago.map((days) => dayValue(today, -days));
    const weekday = weekdayNames().findIndex((each) => begins(each, name));
    if (weekday < 0) return [];
    const back = (today.getDay() - weekday + 7) % 7;
    return Array.from({ length: WEEKS_BACK }, (_, week) => dayValue(today, -back - 7 * week));
  }
  const month = monthNames().findIndex((each) => begins(each, name)) + 1;
  const [day, year] = numbers[0] > 31 ? [numbers[1], numbers[0]] : numbers;
  return month && numbers.length < 3 ? inYears(day, month, year, today) : [];
}

function numbered(words, numbers, today) {
  const [first, second, third] = numbers;
  if (numbers.length === 1)
    return words[0].length > 2
      ? []
      : Array.from({ length: MONTHS_BACK }, (_, n) => {
          const month = new Date(today.getFullYear(), today.getMonth() - n, 1);
          return real(month.getFullYear(), month.getMonth() + 1, first);
        });
  if (numbers.length > 3 || (numbers.length === 2 && words.some((word) => word.length > 2))) return [];
  if (words[0].length === 4) return [real(first, second, third)]; // 2026-12-24
  return first > 12 || second <= 12 ? inYears(first, second, third, today) : inYears(second, first, third, today);
}

function inYears(day, month, year, today) {
  if (year !== undefined) return [real(year < 100 ? 2000 + year : year, month, day)];
  return Array.from({ length: YEARS_BACK }, (_, n) => real(today.getFullYear() - n, month, day));
}

/** The day, if there is one: no 31 June. */
function real(year, month, day) {
  const date = new Date(year, month - 1, day);
  return date.getMonth() === month - 1 && date.getDate() === day ? dayValue(date) : null;
}
