// The words of a search. The service decides what they match: see `split_exclusions` in domain/search/words.py.

const DASH = String.raw`[\-\u2010-\u2015\u2212\u30fc]`;
const [DOUBLE, SINGLE] = ['"“-‟«»「-』', "'‘-‛"];
const COMMAS = ",;+|、،";
const PHRASE = String.raw`[${DOUBLE}][^${DOUBLE}]*.?|[${SINGLE}].*?(?:[${SINGLE}](?![\p{L}\p{N}])|$)`;
const START = String.raw`(?<![^\s\p{Cf}${COMMAS}])[(\[${DOUBLE}${SINGLE}]*${DASH}+`;
const EXCLUSION = new RegExp(String.raw`${START}(?:${PHRASE}|(?!${DASH})[^\s${COMMAS}>]\S*)`, "gu");

/** Split a query into the `words` to find, and the exclusions, such as `-dog` and `-"red boat"`. */
export function splitQuery(query) {
  const text = query.normalize("NFKC");
  return { words: text.replace(EXCLUSION, " ").match(/\S+/g) ?? [], excluded: text.match(EXCLUSION) ?? [] };
}

export const excludes = (query) => splitQuery(query).excluded.length > 0;

/** The words and exclusions of a query, as typed and in order. */
export const partsOf = (query) => query.match(new RegExp(String.raw`${EXCLUSION.source}|\S+`, "gu")) ?? [];
