// The words of a search. The service decides what they match: see `split_exclusions` in domain/values/search/words.py.

const DASH = String.raw`[\-\u2010-\u2015\u2212\u30fc]`;
const [DOUBLE, SINGLE] = ['"“-‟«»「-』', "'‘-‛"];
const COMMAS = ",;+|、،";
const PHRASE = String.raw`[${DOUBLE}][^${DOUBLE}]*.?|[${SINGLE}].*?(?:[${SINGLE}](?![\p{L}\p{N}])|$)`;
const START = String.raw`(?<![^\s\p{Cf}${COMMAS}])[(\[${DOUBLE}${SINGLE}]*${DASH}+`;
const SIGNED = String.raw`(?!\p{Nd}{4,}(?![^\s${COMMAS}]))\p{Nd}`; // -5 is a number, but -2019 excludes a year
const EXCLUSION = String.raw`${START}(?!${SIGNED})(?:${PHRASE}|(?!${DASH})[^\s${COMMAS}>]\S*)`;
const QUOTED = String.raw`(?<![^\s\p{Cf}${COMMAS}(\[])[${DOUBLE}][^${DOUBLE}]*[${DOUBLE}](?![\p{L}\p{N}])`;
// Quoted text is matched too, so that no dash in it starts an exclusion.
const EXCLUSION_OR_QUOTED = new RegExp(`(${EXCLUSION})|${QUOTED}`, "gu");

/** Split a query into the `words` to find, and the exclusions, such as `-dog` and `-"red boat"`. */
export function splitQuery(query) {
  const text = query.normalize("NFKC");
  const wanted = text.replace(EXCLUSION_OR_QUOTED, (match, exclusion) => (exclusion ? " " : match));
  const excluded = Array.from(text.matchAll(EXCLUSION_OR_QUOTED), ([, exclusion]) => exclusion).filter(Boolean);
  return { words: wanted.match(/\S+/g) ?? [], excluded };
}

export const excludes = (query) => splitQuery(query).excluded.length > 0;

/** A query that finds the words of *query*, even those with a dash. */
export const literally = (query) =>
  excludes(query) ? `"${query.replace(new RegExp(`[${DOUBLE}]`, "gu"), "")}"` : query;

/** The words, quoted texts and exclusions of a query, as typed and in order. */
export const partsOf = (query) => query.match(new RegExp(String.raw`${EXCLUSION}|${QUOTED}|\S+`, "gu")) ?? [];
