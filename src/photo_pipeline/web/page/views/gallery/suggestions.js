// Suggestions of the search field: live results while typing; before that, recent searches and common filters.

import { keyName, t } from "../../parts/text.js";
import { count, el, shortDay } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { held, rendition } from "../../service/photos.js";
import { lastSearches } from "./last-searches.js";
import { isNamed } from "./searching.js";
import { chipsOf, commonFilters, daysAsFilters, dayText, monthText, readFilters, swatch } from "./terms.js";
import { fold, isDate, typedDays } from "./typed-days.js";

const PICTURE = 56; // pixels

/**
 * The groups of suggestions for what is *typed* so far, with what *search* has found.
 * *option* (suggestion, attributes, …children) makes the node of each. Enter takes the `first`, unless another is highlighted.
 */
export function suggestionsFor(filters, typed, search, option) {
  const chip = (one) =>
    option(
      { key: `${one.kind} ${one.value}`, ...one },
      {},
      swatch(one),
      el("span", {}, one.text),
      one.n > 0 && el("small", {}, count(one.n)),
    );
  const groups = typed ? whileTyping(typed, search, option) : [["last", searches()]];
  const usual = Object.entries(commonFilters()).map(([name, ones]) => [
    name,
    ones.filter((one) => fits(one, filters, typed)),
  ]);
  return [...groups, ...usual]
    .filter(([, ones]) => ones.length)
    .map(([name, ones]) =>
      group(
        name,
        ones.map((one) => (one instanceof Node ? one : chip(one))),
      ),
    );
}

function group(name, nodes) {
  const text = t(`search.groups.${name}`);
  const heading = el("li", { class: "group", role: "presentation" }, text);
  return el(
    "li",
    { role: "presentation" },
    el("ul", { role: "group", "aria-label": text, class: `suggestions-${name}` }, heading, nodes),
  );
}

function searches() {
  const known = lastSearches().map((query) => {
    const filters = readFilters(query);
    const text = chipsOf(filters)
      .map((one) => one.text)
      .join(" · ");
    return { kind: "search", value: query.toString(), text, filters };
  });
  return known.length ? [...known, { kind: "forget", text: t("search.forget") }] : [];
}

/** Whether a common filter is suggested; one that is typed in full becomes the first. */
function fits(one, filters, typed) {
  one.first = Boolean(typed) && fold(one.text) === fold(typed);
  return (
    !filters.some(({ kind, value }) => kind === one.kind && value === one.value) && fold(one.text).includes(fold(typed))
  );
}

function whileTyping(typed, search, option) {
  const present = search.typed === typed;
  const { photos, total, labels, days, ids = [] } = remaining(search, typed);
  const date = isDate(typed);
  const filter = Object.values(commonFilters())
    .flat()
    .some(({ text }) => fold(text) === fold(typed));
  const found =
    present && total !== null ? t(total ? "search.found" : "search.none", { n: total, words: typed }) : null;
  const named = present && total === 1 && isNamed(photos[0], typed);
  const all = { kind: "q", value: typed, key: "all", first: !filter && !named && !(date && days.length) };
  const key = el("kbd", { "aria-hidden": "true" }, keyName("Enter"));
  const rows = [
    option(all, { class: "wide" }, el("span", {}, found ?? t("search.search", { words: typed })), key),
    ...photos.map((photo) => photoRow(photo, typed, !filter && named, option)),
  ];
  return [
    ["names", rows],
    ["shows", labels],
    [
      "days",
      days.map((day, n) => ({
        ...day,
        text: day.kind === "month" ? monthText(day.value) : dayText(day.value),
        first: date && !n && !filter,
      })),
    ],
    ...ids.map((one) => [one.kind, [one]]),
  ];
}

/** The results for the previous input, as far as they still match the current one. */
function remaining({ typed: before, found }, typed) {
  const days = isDate(typed) ? typedDays(typed).slice(0, 1) : [];
  const fresh = {
    photos: [],
    total: null,
    labels: [],
    days: days.map((value) => ({ kind: "day", value, filters: daysAsFilters(value) })),
  };
  if (before === typed) return found;
  if (!before || !typed.startsWith(before)) return fresh;
  const words = fold(typed).split(/\s+/);
  return {
    ...fresh,
    photos: found.photos.filter(({ filename }) => words.every((word) => fold(filename).includes(word))),
    labels: found.labels.filter(({ text }) => fold(text).includes(words.at(-1))),
  };
}

function photoRow(photo, typed, first, option) {
  const source =
    photo.renditions.length > 0 && !held(photo) && rendition(photo, PICTURE * Math.min(2, devicePixelRatio));
  return option(
    { kind: "photo", photo, key: photo.id, first },
    { class: "wide" },
    el("span", { class: "picture" }, source && el("img", { src: apiUrl(source.url), alt: "" })),
    el("span", { class: "name" }, highlighted(photo.filename, typed)),
    el("small", {}, shortDay(photo.created_at)),
    el("kbd", { "aria-hidden": "true" }, keyName("Enter")),
  );
}

const PARTS = /\d+|\p{L}+/gu; // as the service splits names

/** Split a name, and highlight the parts that begin with a *typed* word. */
function highlighted(name, typed) {
  const words = fold(typed).match(PARTS) ?? [];
  const pieces = [];
  let end = 0;
  for (const { 0: part, index } of name.matchAll(PARTS)) {
    const word = words.find((each) => fold(part).startsWith(each));
    if (!word) continue;
    pieces.push(name.slice(end, index), el("mark", {}, part.slice(0, word.length)));
    end = index + word.length;
  }
  return [...pieces, name.slice(end)].filter((piece) => piece !== "");
}
