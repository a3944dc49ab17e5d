// What Enter makes of the typed text. It waits for the API, so that it means the same on every connection.

import { ownersNamed } from "../../service/owners.js";
import { splitQuery } from "../../service/words.js";
import { countFound, findDays, findNamedPhoto, hasExactMatch } from "./searching.js";
import { commonFilters, withoutDays } from "./terms.js";
import { fold, isDate } from "./typed-days.js";

const SEVERAL = ["q", "label", "color", "folder"]; // each further one narrows the search; other kinds replace

/** The suggestion that the *typed* text stands for: a common filter, a file, a day, an owner, or else its words. */
export async function meaningOf(filters, typed) {
  const common = Object.values(commonFilters(filters)).flat();
  const filter = common.find(({ kind, text }) => kind !== "days" && fold(text) === fold(typed));
  if (filter) return filter;
  const found = await Promise.all([findNamedPhoto, findTypedDay, findNamedOwner].map((find) => find(filters, typed)));
  return found.find(Boolean) ?? { kind: "q", value: typed };
}

async function findTypedDay(filters, typed) {
  if (!isDate(typed)) return null;
  const { days } = await findDays(filters, typed);
  return days[0];
}

/** The filter for the only owner with the *typed* name, if that owner has photos among the filtered ones; else null. */
async function findNamedOwner(filters, typed) {
  const ids = await ownersNamed(typed);
  if (ids.length !== 1) return null;
  const filter = { kind: "owner", value: ids[0] };
  const exact = filters.filter((earlier) => !replaces(filter, earlier) && !describes(earlier));
  return (await countFound([...exact, filter])) === 0 ? null : filter;
}

const describes = ({ kind, value }) => kind === "q" && splitQuery(value).words.length > 0;

const replaces = (next, earlier) =>
  next.kind === earlier.kind && (!SEVERAL.includes(next.kind) || fold(next.value) === fold(earlier.value));

/**
 * *filters* with a suggestion. Only the last words of a search describe, and earlier ones must match exactly. So new
 * words replace the last ones if the search has no exact match.
 */
export async function withFilter(filters, one) {
  const words = one.before ? [{ kind: "q", value: one.before }] : [];
  const added = [...words, ...(one.filters ?? [one])];
  const sentence = added.some(describes) && filters.findLast(describes);
  const replaced = sentence && !(await hasExactMatch(filters)) ? sentence : null;
  const earlier = one.filters ? withoutDays(filters) : filters;
  const kept = earlier.filter((filter) => filter !== replaced && !added.some((next) => replaces(next, filter)));
  return [...kept, ...added];
}

/**
 * Add the *entries* to the *filters* in their order, also those that arrive meanwhile. An entry that names a photo ends
 * the search.
 * @param {{text: string, chosen?: object}[]} entries Typed texts, and the suggestion if the user has chosen one.
 */
export async function afterEntries(filters, entries) {
  let next = filters;
  for (const { text, chosen } of entries) {
    const one = chosen ?? (await meaningOf(next, text));
    if (one.photo) return { photo: one.photo };
    next = await withFilter(next, one);
  }
  return { filters: next };
}
