// Explains an empty result: the terms that match nothing, and how many photos there are without each.

import { useLoaded } from "../../parts/hooks.js";
import { useOwnerNames } from "../../parts/owner.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, listed } from "../../parts/ui.js";
import { isDescriptionSearchOff } from "../../service/matches.js";
import { ownerText } from "../../service/owners.js";
import { partsOf } from "../../service/words.js";
import { show } from "./filters.js";
import { countFound, findIds, withheldLabels } from "./searching.js";
import { chipsOf, daysAsFilters, shownDate, withoutDays } from "./terms.js";
import { isDate, typedDays } from "./typed-days.js";

const MAX_TERMS = 6; // words and filters; each takes two requests

/** The single words and filters of a search, each with its `text` and its `filters`. */
const termsOf = (filters) =>
  chipsOf(filters).flatMap((chip) =>
    chip.kind === "q"
      ? partsOf(chip.value).map((value) => ({ text: value, filters: [{ kind: "q", value, text: value }] }))
      : [chip],
  );

const joined = (terms) => terms.flatMap(({ filters }) => filters);
const quoted = (terms) => listed(terms.map(({ text }) => t("search.quoted", { text })));

/** The terms that match nothing, and remedies: terms to drop, with the number of photos without them. */
async function explain(terms) {
  const alone = await Promise.all(terms.map((term) => countFound(joined([term]))));
  const missing = terms.filter((_, n) => alone[n] === 0);
  const without = async (out) => {
    const rest = terms.filter((term) => !out.includes(term));
    return { out, rest, n: rest.length ? await countFound(joined(rest)) : 0 };
  };
  const first = missing.length ? [await without(missing)] : [];
  if (first[0]?.n) return { missing, ways: first };
  const others = terms.filter((term) => !missing.includes(term));
  const ways = await Promise.all((others.length > 1 ? others : []).map((term) => without([...missing, term])));
  return { missing, ways: ways.filter(({ n }) => n).sort((a, b) => b.n - a.n) };
}

/** The owners and batches whose name or id was searched as a word, each with the `rest` of the filters. */
async function findSearchedIds(filters) {
  const searched = filters.filter(({ kind }) => kind === "q").slice(0, MAX_TERMS);
  const searches = searched.map(async (words) => {
    const rest = filters.filter((filter) => filter !== words);
    const { ids } = await findIds(rest, words.value);
    return ids.map((filter) => ({ filter, rest }));
  });
  return (await Promise.all(searches)).flat();
}

/** Buttons for the photos of those owners and batches, and for those of a searched day. */
function Offers({ filters, days }) {
  const found = useLoaded(() => findSearchedIds(filters)) ?? [];
  const foundDays = days.filter(({ n }) => n > 0);
  useOwnerNames();
  function offer({ filter, rest }) {
    const id = filter.kind === "owner" ? ownerText(filter.value) : filter.value;
    const text = t(`search.of.${filter.kind}`, { id, n: filter.n });
    return button(text, { kind: "main", onClick: () => show([...rest, filter]) });
  }
  const dayOffer = (search) =>
    button(t(`search.of.${search.by}`, { n: search.n }), { kind: "main", onClick: () => show(search.filters) });
  const buttons = [...found.map(offer), ...foundDays.map(dayOffer)];
  return h("span", { class: "row", hidden: !buttons.length }, buttons);
}

/** The `day` that *filters* search for, as words or as a range, and the `rest` of them; else null. */
function searchedDay(filters) {
  const words = filters.find(({ kind, value }) => kind === "q" && isDate(value));
  if (words) return { day: typedDays(words.value)[0], rest: withoutDays(filters).filter((one) => one !== words) };
  const [from, to] = shownDate(filters).kinds.map((kind) => filters.find((one) => one.kind === kind)?.value);
  return from === to && /^\d{4}-\d\d-\d\d$/.test(from) ? { day: from, rest: withoutDays(filters) } : null;
}

/** The searches for that day as the day of the upload and as the day taken, each with its number of photos. */
async function findDaySearches(filters) {
  const searched = searchedDay(filters);
  if (!searched) return [];
  const rest = searched.rest.filter(({ kind }) => kind !== "order");
  const searches = [rest, [...rest, { kind: "order", value: "taken" }]].map(async (ordered) => {
    const all = [...ordered, ...daysAsFilters(ordered, searched.day)];
    return { by: shownDate(all).name, filters: all, n: await countFound(all) };
  });
  return Promise.all(searches);
}

function reasonText(terms, explanation, shownDay) {
  if (shownDay?.n === 0) return t(`search.noneOnDay.${shownDay.by}`);
  if (!explanation) return "\u00a0"; // reserves the line
  if (explanation.missing.length) return t("search.nothingHas", { what: quoted(explanation.missing) });
  return terms.length > 1 ? t("search.notTogether") : "";
}

/** The note above the best matches of a search without exact ones. */
export function NoExactResult({ filters }) {
  const days = useLoaded(() => findDaySearches(filters)) ?? [];
  return h("p", { class: "empty inexact", role: "status" }, t("search.noExact"), h(Offers, { filters, days }));
}

/** The empty state of a search. */
export function NoResult({ filters }) {
  const terms = termsOf(filters);
  const explanation = useLoaded(() => (terms.length <= MAX_TERMS ? explain(terms) : null));
  const withheld = useLoaded(() => withheldLabels(filters)) ?? [];
  const days = useLoaded(() => findDaySearches(filters)) ?? [];
  const shownDay = days.find(({ by }) => by === shownDate(filters).name);
  const isOff = filters.some(({ kind }) => kind === "q") && isDescriptionSearchOff();
  const remedy = ({ out, rest, n }) =>
    button(t("search.leaveOut", { what: quoted(out), n }), { onClick: () => show(joined(rest)) });
  return h(
    "div",
    { class: "empty" },
    h("h2", {}, t("search.nothing")),
    isOff && h("p", {}, t("search.descriptionOff")),
    withheld.length > 0 && h("p", {}, t("search.withheld", { what: quoted(withheld.map((text) => ({ text }))) })),
    h("p", { role: "status" }, reasonText(terms, explanation, shownDay)),
    h(Offers, { filters, days }),
    h("p", { class: "row" }, explanation?.ways.map(remedy), button(t("search.all"), { onClick: () => show([]) })),
  );
}
