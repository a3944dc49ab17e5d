// Translations. Each language is a file in locales/; English is the fallback.

import { remember, rememberedString } from "./storage.js";

const DEFAULT = "en";
const STORED = "language";

/** The languages by their code, each with its own name. */
export const languages = Object.fromEntries(
  Object.entries(LANGUAGES).map(([code, { language }]) => [code, language.name]),
);

/** The language that was chosen in this browser, else the first supported one of the browser's. */
const preferred = () =>
  [rememberedString(STORED), ...navigator.languages.map((name) => name.split("-")[0]), DEFAULT].find(
    (name) => name in LANGUAGES,
  );

let current = preferred();
const formats = new Map(); // name: a formatter of the current language

export const language = () => current;

/** Switch to a language, and store the choice. */
export function chooseLanguage(code) {
  current = code;
  formats.clear();
  remember(STORED, code);
}

/** A formatter of `Intl` for the current language, such as `format("NumberFormat")`. */
export function format(kind, options) {
  const name = kind + JSON.stringify(options ?? "");
  if (!formats.has(name)) formats.set(name, new Intl[kind](LANGUAGES[current].language.locale, options));
  return formats.get(name);
}

const find = (code, path) => path.split(".").reduce((texts, name) => texts?.[name], LANGUAGES[code]);

/** The text or the group of texts at *path*, such as "gallery.found"; undefined if there is none. */
export const textAt = (path) => find(current, path) ?? find(DEFAULT, path);

const written = (value) => (typeof value === "number" ? format("NumberFormat").format(value) : value);

/** The parts of a text, with *values* (strings, numbers or elements) interpolated. `n` selects the plural. */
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

/** The label of a keyboard key. */
export const keyName = (key) => textAt(`frame.keyNames.${key}`) ?? key;

/** The translation of a detection label. */
export function labelName(name) {
  const known = textAt("labels");
  return known[name.toLowerCase()] ?? known[name.split(",")[0].toLowerCase()] ?? name;
}
