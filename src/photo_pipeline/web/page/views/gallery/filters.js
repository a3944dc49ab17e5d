// The filters of the gallery: one field for everything that the API can search. They are part of the URL.

import { useMount, useRedraw } from "../../parts/hooks.js";
import { useOwnerNames } from "../../parts/owner.js";
import { h, useLayoutEffect, useMemo, useRef, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, count, go, icon, keyHint } from "../../parts/ui.js";
import { galleryUrl } from "../../service/lists.js";
import { hasDescriptionSearch } from "../../service/session.js";
import { partsOf } from "../../service/words.js";
import { forgetSearches, rememberSearch } from "./last-searches.js";
import { afterEntries } from "./next-search.js";
import { pastedPhoto, Search } from "./searching.js";
import { suggestionGroup, suggestionsFor } from "./suggestions.js";
import { chipsOf, openDateRange, swatch, withoutDays } from "./terms.js";

const open = (filters) => go(galleryUrl(filters));
const hint = () => t(hasDescriptionSearch() ? "search.hint" : "search.hintWords");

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
  return h(
    "button",
    {
      key: value,
      type: "button",
      class: "toggle",
      "aria-pressed": on,
      onClick: () => open(on ? others : [...others, { kind: "status", value }]),
    },
    value === "failed" && icon("alert"),
    text,
    " ",
    h("b", {}, n ? count(n) : ""),
  );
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

let typedAhead = ""; // since Enter; the field of the next view continues with it
let closed = false; // whether the field gets the focus without opening its suggestions

/** Keep the focus in the field, although other filters are another route, with a new view. */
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
  h(SearchField, { filters }),
  h("div", { class: "sorting" }, order(filters), days(filters)),
];

function order(filters) {
  const others = filters.filter(({ kind }) => kind !== "order");
  const current = filters.find(({ kind }) => kind === "order")?.value;
  const option = (value) => h("option", { value, selected: value === current }, t(`search.${value}`));
  return h(
    "select",
    {
      "aria-label": t("search.order"),
      onChange: ({ target: { value } }) => open(value === "newest" ? others : [...others, { kind: "order", value }]),
    },
    ["newest", "oldest", "taken", "published"].map(option),
  );
}

const askForDays = (filters) => openDateRange(filters, (chosen) => show([...withoutDays(filters), ...chosen]));

function days(filters) {
  const some = withoutDays(filters).length < filters.length;
  return button(
    t(some ? "search.chosenDays" : "search.anyDay"),
    { "aria-haspopup": "dialog", name: "days", onClick: () => askForDays(filters) },
    "down",
  );
}

function filterChip(chip, filters) {
  const onClick = () => open(filters.filter((filter) => !chip.filters.includes(filter)));
  return h(
    "button",
    { type: "button", class: "chip", "aria-label": t("search.without", { text: chip.text }), onClick },
    swatch(chip),
    h("span", {}, chip.text),
    icon("cross"),
  );
}

const waitingEntry = ({ text }) => text && h("span", { class: "entered", "aria-busy": true }, icon("wait"), text);

/** The field keeps the focus, and a touch that scrolls the suggestions chooses none. */
const ignorePress = (event) => event.preventDefault();

function SearchField({ filters }) {
  const redraw = useRedraw();
  const input = useRef(null);
  const search = useMemo(() => new Search(filters, redraw), []);
  const entries = useMemo(() => [], []); // they wait for the API, which decides what they mean
  const [text, setText] = useState(typedAhead);
  const [isOpen, setOpen] = useState(false);
  const [pickedKey, setPickedKey] = useState(null); // of the suggestion that the user has highlighted
  useOwnerNames();

  const chips = chipsOf(filters);
  const typed = text.trim();
  const groups = isOpen ? suggestionsFor(filters, typed, search) : [];
  const suggestions = groups.flatMap((group) => group.suggestions);
  const picked = suggestions.find(({ key }) => key === pickedKey);
  const highlighted = picked ?? suggestions.find(({ first }) => first);
  const idOf = (one) => `suggestion-${suggestions.indexOf(one)}`;

  useLayoutEffect(() => {
    if (picked) document.getElementById(idOf(picked)).scrollIntoView({ block: "nearest" });
  }, [picked?.key]);

  useMount(() => {
    typedAhead = "";
    if (typed) search.update(typed);
  });

  function type(value) {
    if (entries.length) typedAhead = value;
    setText(value);
    setPickedKey(null);
    search.update(value.trim());
  }

  /** Search for the *chosen* suggestion, or else for what the typed text means. The field is free at once. */
  async function add(chosen = undefined) {
    entries.push({ text: typed, chosen });
    type("");
    setOpen(false);
    if (entries.length > 1) return; // the first entry's search takes this one too
    const next = await afterEntries(filters, entries);
    if (!input.current) return;
    if (next.photo) go(`#/photos/${next.photo.id}`);
    else show(next.filters);
  }

  function choose(one) {
    if (one.photo) go(`#/photos/${one.photo.id}`);
    else if (one.kind === "days") askForDays(filters);
    else if (one.kind === "search") show(one.filters);
    else if (one.kind === "forget") {
      forgetSearches();
      redraw();
    } else add(one);
  }

  function step(by) {
    if (!isOpen) return setOpen(true);
    const from = suggestions.indexOf(highlighted);
    const to = from < 0 && by < 0 ? by : from + by;
    setPickedKey(suggestions.at(to % suggestions.length).key);
  }

  /** Only a suggestion that the user has picked counts. The others depend on which responses have arrived. */
  function enter({ ctrlKey, metaKey }) {
    const onlyWords = ctrlKey || metaKey;
    if (!typed && (onlyWords || !picked)) return;
    keepTyping();
    if (onlyWords) add({ kind: "q", value: typed });
    else if (picked) choose(picked);
    else add();
  }

  async function onInput() {
    const { value } = input.current;
    type(value);
    setOpen(true);
    const id = await pastedPhoto(value);
    if (id && input.current) go(`#/photos/${id}`);
  }

  const keys = {
    ArrowDown: () => step(1),
    ArrowUp: () => step(-1),
    Enter: enter,
    Escape: () => (text ? type("") : input.current.blur()),
  };
  function onKeyDown(event) {
    if (event.isComposing) return; // Enter confirms IME input
    // Holding Backspace to empty the field must not remove filters.
    if (event.key === "Backspace" && !event.repeat && !text && !entries.length && chips.length) {
      keepTyping();
      open(withoutLast(filters));
    }
    if (!keys[event.key]) return;
    event.preventDefault();
    keys[event.key](event);
  }

  const option = (one) =>
    h(
      "li",
      {
        key: one.key,
        id: idOf(one),
        role: "option",
        class: one.isWide ? "wide" : null,
        "aria-selected": one === highlighted,
        onClick: () => choose(one),
      },
      one.content,
    );
  return h(
    "div",
    { class: "search" },
    icon("search"),
    chips.map((chip) => filterChip(chip, filters)),
    entries.map(waitingEntry),
    h("input", {
      ref: input,
      id: "search",
      type: "text",
      value: text,
      role: "combobox",
      autocomplete: "off",
      spellcheck: false,
      autocapitalize: "none",
      enterkeyhint: "search",
      "aria-expanded": isOpen,
      "aria-controls": "suggestions",
      "aria-activedescendant": highlighted && idOf(highlighted),
      "aria-autocomplete": "list",
      "aria-label": t("search.field"),
      placeholder: chips.length || entries.length ? undefined : hint(),
      onFocus: () => setOpen(!closed),
      onClick: () => setOpen(true),
      onBlur: () => setOpen(false),
      onInput,
      onKeyDown,
    }),
    keyHint("/"),
    h(
      "ul",
      {
        id: "suggestions",
        role: "listbox",
        "aria-label": t("search.offers"),
        hidden: !isOpen,
        tabindex: -1, // Tab would enter a list that scrolls, which then closes
        onPointerDown: ignorePress,
        onMouseDown: ignorePress,
      },
      groups.map((group) => suggestionGroup(group, option)),
    ),
  );
}
