// Suggestions of the search field: live results while typing; before that, recent searches and common filters.

import { h } from "../../parts/preact.js";
import { keyName, t } from "../../parts/text.js";
import { count, keyHint, shortDay } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { hasName, ownerName, ownerText } from "../../service/owners.js";
import { held, rendition } from "../../service/photos.js";
import { lastSearches } from "./last-searches.js";
import { isNamed } from "./searching.js";
import { chipsOf, commonFilters, daysAsFilters, dayText, monthText, readFilters, swatch } from "./terms.js";
import { fold, isDate, typedDays } from "./typed-days.js";

const PICTURE = 56; // pixels

/**
 * The groups of suggestions for what is *typed* so far, with what *search* has found. Each suggestion has a `key` and
 * its `content`. The `first` is highlighted, as a preview of what Enter will do.
 */
export function suggestionsFor(filters, typed, search) {
  const found = typed ? whileTyping(filters, typed, search) : [["last", searches()]];
  const usual = Object.entries(commonFilters(filters)).map(([name, ones]) => [
    name,
    ones.filter((one) => fits(one, filters, typed)),
  ]);
  const groups = [...found, ...usual].filter(([, ones]) => ones.length);
  return groups.map(([name, ones]) => ({
    name,
    suggestions: ones.map((one) => (one.isWide ? one : asChip(name, one))),
  }));
}

const asChip = (group, one) => ({
  ...one,
  key: `${group} ${one.kind} ${one.value}`,
  content: [swatch(one), h("span", {}, one.text), one.n > 0 && h("small", {}, count(one.n))],
});

/** Render a group; *option* renders each of its suggestions. */
export function suggestionGroup({ name, suggestions }, option) {
  const text = t(`search.groups.${name}`);
  return h(
    "li",
    { key: name, role: "presentation" },
    h(
      "ul",
      { role: "group", "aria-label": text, class: `suggestions-${name}` },
      h("li", { class: "group", role: "presentation" }, text),
      suggestions.map(option),
    ),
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

function whileTyping(filters, typed, search) {
  const present = search.typed === typed;
  const { photos, total, labels, days, ids = [] } = remaining(filters, search, typed);
  const date = isDate(typed);
  const filter = Object.values(commonFilters(filters))
    .flat()
    .some(({ text }) => fold(text) === fold(typed));
  const found =
    present && total !== null ? t(total ? "search.found" : "search.none", { n: total, words: typed }) : null;
  const named = present && total === 1 && isNamed(photos[0], typed);
  const isTaken = filter || named || (date && days.length > 0); // whether Enter takes one of these
  const owners = ids.filter(({ kind }) => kind === "owner");
  const namesakes = owners.filter(({ value }) => hasName(ownerName(value), typed));
  const owner = !isTaken && namesakes.length === 1 ? namesakes[0] : null;
  const all = { kind: "q", value: typed, key: "all", first: !isTaken && !owner };
  const content = [h("span", {}, found ?? t("search.search", { words: typed })), keyHint(keyName("Enter"))];
  const rows = [{ ...all, isWide: true, content }, ...photos.map((photo) => photoRow(photo, typed, !filter && named))];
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
    ["owner", owners.map((one) => ({ ...one, text: ownerText(one.value), first: one === owner }))],
    ["batch", ids.filter(({ kind }) => kind === "batch").map((one) => ({ ...one, text: one.value }))],
  ];
}

/** The results for the previous input, as far as they still match the current one. */
function remaining(filters, { typed: before, found }, typed) {
  const days = isDate(typed) ? typedDays(typed).slice(0, 1) : [];
  const fresh = {
    photos: [],
    total: null,
    labels: [],
    days: days.map((value) => ({ kind: "day", value, filters: daysAsFilters(filters, value) })),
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

function photoRow(photo, typed, first) {
  const source =
    photo.renditions.length > 0 && !held(photo) && rendition(photo, PICTURE * Math.min(2, devicePixelRatio));
  const content = [
    h("span", { class: "picture" }, source && h("img", { src: apiUrl(source.url), alt: "" })),
    h("span", { class: "name" }, highlighted(photo.filename, typed)),
    h("small", {}, shortDay(photo.created_at)),
    keyHint(keyName("Enter")),
  ];
  return { kind: "photo", photo, key: photo.id, first, isWide: true, content };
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
    pieces.push(name.slice(end, index), h("mark", {}, part.slice(0, word.length)));
    end = index + word.length;
  }
  return [...pieces, name.slice(end)].filter((piece) => piece !== "");
}
