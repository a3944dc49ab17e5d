// The filters of the gallery: one field for everything that the API can search. They are part of the URL.

import { t } from "../../parts/text.js";
import { button, count, el, go, icon } from "../../parts/ui.js";
import { galleryUrl } from "../../service/lists.js";
import { partsOf } from "../../service/words.js";
import { forgetSearches, rememberSearch } from "./last-searches.js";
import { pastedPhoto, Search } from "./searching.js";
import { suggestionsFor } from "./suggestions.js";
import { chipsOf, openDateRange, swatch } from "./terms.js";

const open = (filters) => go(galleryUrl(filters));

/** Show the photos that match *filters*, and remember this search. */
export function show(filters) {
  rememberSearch(filters);
  open(filters);
}

/** A button that shows only photos with one status, with their number. */
export function toggle(text, n, value, filters) {
  const on = filters.some((filter) => filter.kind === "status" && filter.value === value);
  if (!n && !on) return null;
  const others = filters.filter((filter) => filter.kind !== "status");
  return el(
    "button",
    {
      type: "button",
      class: "toggle",
      "aria-pressed": String(on),
      onclick: () => open(on ? others : [...others, { kind: "status", value }]),
    },
    value === "failed" && icon("alert"),
    text,
    " ",
    el("b", {}, n ? count(n) : ""),
  );
}

const SEVERAL = ["q", "label", "color", "folder"]; // each further one narrows the search; other kinds replace
const DAYS = ["from", "to"];

/** *filters* with another one. */
function withFilter(filters, one) {
  const [kinds, more] = one.filters ? [DAYS, one.filters] : [[one.kind], [one]];
  const words = one.before ? [{ kind: "q", value: one.before }] : [];
  const stay = filters.filter(({ kind }) => SEVERAL.includes(kind) || !kinds.includes(kind));
  // "Today" and "last 7 days" reach until now.
  return [...stay.filter(({ kind }) => one.kind !== "from" || kind !== "to"), ...words, ...more];
}

/** *filters* without the last one; of several words, without the last word. */
function withoutLast(filters) {
  const last = chipsOf(filters).at(-1);
  if (!last) return filters;
  const words = last.kind === "q" ? partsOf(last.value).slice(0, -1).join(" ") : "";
  return filters.flatMap((filter) => {
    if (!last.filters.includes(filter)) return [filter];
    return words ? [{ kind: "q", value: words }] : [];
  });
}

let closed = false; // whether the field gets the focus without opening its suggestions

/** Keep the focus in the field, although it is rendered again with other filters. */
function keepTyping() {
  if (matchMedia("(hover: none)").matches) return; // the keyboard of a phone covers the photos
  const focus = () => {
    closed = true;
    document.getElementById("search")?.focus();
    closed = false;
  };
  addEventListener("hashchange", focus, { once: true });
}

/** The field with its suggestions, and beside it the sort order and the date range. */
export const filterField = (filters) => [
  searchField(filters),
  el("div", { class: "sorting" }, order(filters), days(filters)),
];

function order(filters) {
  const others = filters.filter(({ kind }) => kind !== "order");
  const current = filters.find(({ kind }) => kind === "order")?.value;
  const option = (value) => el("option", { value, selected: value === current }, t(`search.${value}`));
  return el(
    "select",
    {
      "aria-label": t("search.order"),
      onchange: ({ target: { value } }) => open(value === "newest" ? others : [...others, { kind: "order", value }]),
    },
    ["newest", "oldest", "taken"].map(option),
  );
}

function days(filters) {
  const others = filters.filter(({ kind }) => !DAYS.includes(kind));
  const some = others.length < filters.length;
  const choose = () => openDateRange(filters, (chosen) => show([...others, ...chosen]));
  return button(
    t(some ? "search.chosenDays" : "search.anyDay"),
    { "aria-haspopup": "dialog", onclick: choose },
    "down",
  );
}

function searchField(filters) {
  const shown = chipsOf(filters);
  const input = el("input", {
    id: "search",
    type: "text",
    role: "combobox",
    autocomplete: "off",
    spellcheck: "false",
    autocapitalize: "none",
    enterkeyhint: "search",
    "aria-expanded": "false",
    "aria-controls": "suggestions",
    "aria-autocomplete": "list",
    "aria-label": t("search.field"),
    placeholder: shown.length ? null : t("search.hint"),
  });
  const list = el("ul", { id: "suggestions", role: "listbox", "aria-label": t("search.offers"), hidden: true });
  const chips = shown.map((chip) =>
    el(
      "button",
      {
        type: "button",
        class: "chip",
        "aria-label": t("search.without", { text: chip.text }),
        onclick: () => open(filters.filter((filter) => !chip.filters.includes(filter))),
      },
      swatch(chip),
      el("span", {}, chip.text),
      icon("cross"),
    ),
  );
  const typed = () => input.value.trim();
  const search = new Search(filters, () => list.hidden || suggest());
  let options = []; // {node, choose, first}, as they are shown
  let highlighted = null; // an option
  let byHand = false; // whether the user has highlighted it

  const choose = (one) => {
    if (one.photo) go(`#/photos/${one.photo.id}`);
    else if (one.kind === "days")
      openDateRange(filters, (chosen) => show([...filters.filter(({ kind }) => !DAYS.includes(kind)), ...chosen]));
    else if (one.kind === "search") show(one.filters);
    else if (one.kind === "forget") {
      forgetSearches();
      suggest();
    } else show(withFilter(filters, one));
  };

  function suggest() {
    const before = highlighted?.one.key;
    options = [];
    const option = (one, props, ...inside) => {
      const node = el(
        "li",
        { id: `suggestion-${options.length}`, role: "option", ...props, onclick: () => choose(one) },
        ...inside,
      );
      options.push({ node, one });
      return node;
    };
    list.replaceChildren(...suggestionsFor(filters, typed(), search, option));
    list.hidden = false;
    input.setAttribute("aria-expanded", "true");
    const same = byHand && options.find(({ one }) => one.key === before);
    byHand = Boolean(same);
    highlight(same || options.find(({ one }) => one.first));
  }
  function highlight(option) {
    highlighted = option ?? null;
    for (const each of options) each.node.setAttribute("aria-selected", String(each === option));
    if (!option) return input.removeAttribute("aria-activedescendant");
    input.setAttribute("aria-activedescendant", option.node.id);
    if (byHand) option.node.scrollIntoView({ block: "nearest" });
  }
  function close() {
    list.hidden = true;
    input.setAttribute("aria-expanded", "false");
    input.removeAttribute("aria-activedescendant");
  }
  const step = (by) => {
    if (list.hidden) return suggest();
    const from = options.indexOf(highlighted);
    byHand = true;
    highlight(options.at((from < 0 && by < 0 ? by : from + by) % options.length));
  };
  const words = () => ({ kind: "q", value: typed() });
  const enter = async ({ ctrlKey, metaKey }) => {
    const all = ctrlKey || metaKey;
    if (!typed() && (all || !byHand)) return;
    keepTyping();
    if (all) return choose(words());
    if (byHand || highlighted?.one.kind !== "q") return choose(highlighted?.one ?? words());
    const found = words();
    const id = await search.named(found.value);
    if (id) go(`#/photos/${id}`);
    else if (input.isConnected) choose(found);
  };
  const keys = {
    ArrowDown: () => step(1),
    ArrowUp: () => step(-1),
    Enter: enter,
    Escape: () => {
      if (!input.value) return input.blur();
      input.value = "";
      suggest();
    },
  };
  input.addEventListener("focus", () => closed || suggest());
  input.addEventListener("click", () => list.hidden && suggest());
  input.addEventListener("input", async () => {
    byHand = false;
    suggest();
    search.update(typed());
    const id = await pastedPhoto(typed());
    if (id && input.isConnected) go(`#/photos/${id}`);
  });
  input.addEventListener("blur", close);
  input.addEventListener("keydown", (event) => {
    if (event.isComposing) return; // Enter confirms IME input
    // Holding Backspace to empty the field must not remove filters.
    if (event.key === "Backspace" && !event.repeat && !input.value && shown.length) {
      keepTyping();
      open(withoutLast(filters));
    }
    if (!keys[event.key]) return;
    event.preventDefault();
    keys[event.key](event);
  });
  // The field keeps the focus, and a touch that scrolls the suggestions chooses none.
  list.addEventListener("pointerdown", (event) => event.preventDefault());
  list.addEventListener("mousedown", (event) => event.preventDefault());
  return el("div", { class: "search" }, icon("search"), chips, input, el("kbd", { "aria-hidden": "true" }, "/"), list);
}
