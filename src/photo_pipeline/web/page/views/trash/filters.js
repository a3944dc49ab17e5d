// The filters of the trash: an owner, a period, and the job that has deleted the photos. The URL keeps them.

import { typedOwner } from "../../parts/owner.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, go, icon } from "../../parts/ui.js";
import { tokenOwner } from "../../service/session.js";

const MINUTE_MS = 60_000;
/** The terms of a period, each with what it adds to the chosen minute: the last minute is included. */
const PERIOD = { deleted_from: 0, deleted_to: MINUTE_MS - 1 };
/** The terms that an owner's token cannot use. */
const KEY_TERMS = ["owner", "deleted_by_job"];

/** The search terms in the *query* of the view's URL. */
export function readTerms(query) {
  function isValid([name, value]) {
    if (name in PERIOD) return Date.parse(value);
    return value && KEY_TERMS.includes(name) && !tokenOwner();
  }
  return Object.fromEntries([...query].filter(isValid));
}

/** The route of the trash, with those *terms* that have a value. */
export function trashUrl(terms) {
  const query = new URLSearchParams(Object.entries(terms).filter(([, value]) => value));
  return query.size ? `#/trash?${query}` : "#/trash";
}

export function nothingFoundText(terms) {
  const names = Object.keys(terms);
  if (!names.length) return t("trash.none");
  return t(names.every((name) => name in PERIOD) ? "trash.noneInPeriod" : "trash.noMatch");
}

/** A time as the value of a `datetime-local` field. */
function localValue(time) {
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}

export function filterForm(terms) {
  const field = (name, props) => h("label", {}, t(`trash.fields.${name}`), h("input", { name, ...props }));
  const timeField = (name) =>
    field(name, { type: "datetime-local", defaultValue: terms[name] && localValue(terms[name]) });

  async function onSubmit(event) {
    event.preventDefault();
    const fields = event.currentTarget.elements;
    const owner = await typedOwner(fields.owner?.value.trim());
    if (owner === null) return;
    const chosen = { owner, deleted_by_job: terms.deleted_by_job };
    for (const [name, extraMs] of Object.entries(PERIOD)) {
      const { value } = fields[name];
      if (value) chosen[name] = new Date(Date.parse(value) + extraMs).toISOString();
    }
    go(trashUrl(chosen));
  }

  return h(
    "form",
    { onSubmit },
    !tokenOwner() && field("owner", { type: "text", defaultValue: terms.owner, autocomplete: "off" }),
    Object.keys(PERIOD).map(timeField),
    button(t("search.show"), { type: "submit" }),
    terms.deleted_by_job && jobChip(terms),
  );
}

/** The filter by job, as a link that removes it. */
function jobChip({ deleted_by_job: id, ...others }) {
  const props = { class: "chip", href: trashUrl(others), "aria-current": "true", title: t("trash.removeFilter") };
  return h("a", props, t("trash.ofJob", { id }), icon("cross"));
}
