// Explains an empty result: the terms that match nothing, and how many photos there are without each.

import { t } from "../../parts/text.js";
import { button, el, listed } from "../../parts/ui.js";
import { isDescriptionSearchOff } from "../../service/matches.js";
import { partsOf } from "../../service/words.js";
import { show } from "./filters.js";
import { countFound, findIds, withheldLabels } from "./searching.js";
import { chipsOf } from "./terms.js";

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

/** Buttons for the photos of the owner or batch whose id was searched as a word. They appear if there are any. */
export function idOffers(filters) {
  const node = el("span", { class: "row", hidden: true });
  for (const words of filters.filter(({ kind }) => kind === "q").slice(0, MAX_TERMS)) {
    const rest = filters.filter((filter) => filter !== words);
    findIds(rest, words.value).then(({ ids }) => {
      for (const one of ids) {
        const text = t(`search.of.${one.kind}`, { id: one.value, n: one.n });
        node.append(button(text, { kind: "main", onclick: () => show([...rest, one]) }));
        node.hidden = false;
      }
    });
  }
  return node;
}

/** A note that appears if the search names withheld labels. */
function withheldNote(filters) {
  const node = el("p", { hidden: true });
  withheldLabels(filters).then((labels) => {
    if (!labels.length) return;
    node.textContent = t("search.withheld", { what: quoted(labels.map((text) => ({ text }))) });
    node.hidden = false;
  });
  return node;
}

/** The empty state of a search. */
export function noResult(filters) {
  const terms = termsOf(filters);
  const reason = el("p", { role: "status" }, "\u00a0");
  const ways = el("p", { class: "row" }, button(t("search.all"), { onclick: () => show([]) }));
  if (terms.length <= MAX_TERMS)
    explain(terms).then((found) => {
      reason.replaceChildren(
        found.missing.length
          ? t("search.nothingHas", { what: quoted(found.missing) })
          : terms.length > 1
            ? t("search.notTogether")
            : "",
      );
      ways.prepend(
        ...found.ways.map(({ out, rest, n }) =>
          button(t("search.leaveOut", { what: quoted(out), n }), { onclick: () => show(joined(rest)) }),
        ),
      );
    });
  const isOff = filters.some(({ kind }) => kind === "q") && isDescriptionSearchOff();
  const note = isOff && el("p", {}, t("search.descriptionOff"));
  const heading = el("h2", {}, t("search.nothing"));
  return el("div", { class: "empty" }, heading, note, withheldNote(filters), reason, idOffers(filters), ways);
}
