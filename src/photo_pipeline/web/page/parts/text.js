// Texts in the language of the reader. Each language is a file in words/; English has every text.

import { LANGUAGES } from "./languages.js";
import { remember, rememberedWord } from "./stored.js";

const DEFAULT = "en";
const STORED = "language";

/** The languages by their code, each with its own name. */
export const languages = Object.fromEntries(
  Object.entries(LANGUAGES).map(([code, { language }]) => [code, language.name]),
);

/** The language that was chosen in this browser, else the first of the browser's that there is. */
const preferred = () =>
  [rememberedWord(STORED), ...navigator.languages.map((name) => name.split("-")[0]), DEFAULT].find(
    (name) => name in LANGUAGES,
  );

let current = preferred();
const formats = new Map(); // name: a formatter of the present language

export const language = () => current;

/** Show texts in this language from here on, also after a reload. */
export function chooseLanguage(code) {
  current = code;
  formats.clear();
  remember(STORED, code);
}

/** A formatter of `Intl` for the present language, such as `format("NumberFormat")`. */
export function format(kind, options) {
  const name = kind + JSON.stringify(options ?? "");
  if (!formats.has(name)) formats.set(name, new Intl[kind](LANGUAGES[current].language.locale, options));
  return formats.get(name);
}

const find = (code, path) => path.split(".").reduce((texts, name) => texts?.[name], LANGUAGES[code]);

/** The text or the group of texts at *path*, such as "gallery.found"; undefined if there is none. */
export const textAt = (path) => find(current, path) ?? find(DEFAULT, path);

const written = (value) => (typeof value === "number" ? format("NumberFormat").format(value) : value);

/** The pieces of a text, with the *values* (strings, numbers or elements) that belong into it. `n` chooses its plural. */
export function parts(path, values = {}) {
  const found = textAt(path) ?? path;
  const text = typeof found === "string" ? found : (found[format("PluralRules").select(values.n)] ?? found.other);
  return text
    .split(/\{(\w+)\}/)
    .map((piece, n) => (n % 2 ? written(values[piece]) : piece))
    .filter((piece) => piece !== "" && piece !== undefined);
}

/** A text as a string. */
export const t = (path, values) => parts(path, values).join("");

/** Why the API refused or could not do something: its code in words, else its own English *detail*. */
export const reason = (code, detail) => textAt(`words.reasons.${code}`) ?? detail ?? t("words.reasons.other");

/** What is written on a key. */
export const keyName = (key) => textAt(`frame.keyNames.${key}`) ?? key;

/** A label of detection in this language. */
export function labelName(name) {
  const known = textAt("labels");
  return known[name.toLowerCase()] ?? known[name.split(",")[0].toLowerCase()] ?? name;
}
