// Search filters. Kinds and values are those of the API, except that days are local.

import { COMMON_LICENCES, licenceName } from "../../parts/licence.js";
import { failure, stageName } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { format, labelName, t } from "../../parts/text.js";
import { button, openDialog } from "../../parts/ui.js";
import { now } from "../../service/clock.js";
import { ownerText } from "../../service/owners.js";
import { presets } from "../../service/presets.js";

const COLOURS = {
  black: "#1d1d1d",
  white: "#f4f4f4",
  grey: "#8d8d8d",
  red: "#c22d1f",
  orange: "#e07a1f",
  yellow: "#e8c32b",
  green: "#4d8b3a",
  turquoise: "#33b5ac",
  blue: "#2d62b8",
  purple: "#7d4aa8",
  pink: "#e07da5",
  brown: "#7d4f2c",
  beige: "#d9b48c",
};
export const swatch = ({ kind, value }) =>
  kind === "color" ? h("i", { class: "swatch", style: { background: COLOURS[value] ?? value } }) : null;

const KINDS = [
  ...["q", "folder", "from", "to", "preset", "outdated", "status", "stage", "faces", "color", "label", "source"],
  ...["alt_text", "batch", "error", "fingerprint", "id", "order", "cursor"],
  ...["owner", "creator", "taken_from", "taken_to", "public", "hidden_by_job", "licence", "orientation"],
];
const METADATA = "metadata.";
const FACES = 3; // more are rare
const ORIENTATIONS = ["landscape", "portrait", "square"];

const stages = () => [...new Set(presets().flatMap((preset) => Object.keys(preset.stages)))];

/** Format a date as 2026-12-24, after adding *later* days. */
export function dayValue(date, later = 0) {
  const at = new Date(date.getFullYear(), date.getMonth(), date.getDate() + later);
  return [at.getFullYear(), at.getMonth() + 1, at.getDate()].map((part) => String(part).padStart(2, "0")).join("-");
}

/** The local day of a photo's *dateField*, such as 2026-12-24; "" if it has no date taken. */
export const dayOfPhoto = (photo, dateField) =>
  dateField === "taken_at" ? (photo.taken_at?.slice(0, 10) ?? "") : dayValue(new Date(photo[dateField]));

const today = () => dayValue(new Date(now()));
const daysAgo = (days) => dayValue(new Date(now()), -days);

const UPLOADED = { name: "uploaded", kinds: ["from", "to"] };
const TAKEN = { name: "taken", kinds: ["taken_from", "taken_to"] };

/** The date by which the gallery with *filters* groups its photos, and so searches for days: its `name` and `kinds`. */
export const shownDate = (filters) =>
  filters.some(({ kind, value }) => kind === "order" && value === "taken") ? TAKEN : UPLOADED;

/** *filters* without their range of the date that is shown. */
export const withoutDays = (filters) => filters.filter(({ kind }) => !shownDate(filters).kinds.includes(kind));

/** The filters of one day, or of all days from one to another, for the gallery with *filters*. */
export function daysAsFilters(filters, from, to = from) {
  const [fromKind, toKind] = shownDate(filters).kinds;
  return [
    { kind: fromKind, value: from },
    { kind: toKind, value: to },
  ];
}

/** The latest days, each with its `filters`. All but yesterday reach until now. */
function latestDays(filters) {
  const [kind] = shownDate(filters).kinds;
  const since = (value, text) => ({ kind, value, text, filters: [{ kind, value }] });
  return [
    since(today(), t("common.today")),
    { kind: "day", value: daysAgo(1), text: t("common.yesterday"), filters: daysAsFilters(filters, daysAgo(1)) },
    ...[7, 30].map((n) => since(daysAgo(n - 1), t("search.lastDays", { n }))),
  ];
}

/** Every filter that needs no typing in the gallery with *filters*, by the name of its group. */
export const commonFilters = (filters) => ({
  state: [
    { kind: "status", value: "work", text: t("search.work") },
    { kind: "status", value: "failed", text: t("search.failed") },
    { kind: "status", value: "done", text: t("search.done") },
    ...stages().map((value) => ({ kind: "stage", value, text: textOf("stage", value) })),
  ],
  visibility: [
    { kind: "public", value: "true", text: t("visibility.public") },
    { kind: "public", value: "false", text: t("visibility.notPublic") },
  ],
  [shownDate(filters).name]: [...latestDays(filters), { kind: "days", text: t("search.otherDays") }],
  preset: [
    ...presets().map(({ name }) => ({ kind: "preset", value: name, text: textOf("preset", name) })),
    { kind: "outdated", value: "true", text: t("search.outdated") },
  ],
  faces: Array.from({ length: FACES + 1 }, (_, n) => ({ kind: "faces", value: `${n}`, text: textOf("faces", `${n}`) })),
  metadata: [
    { kind: "source", value: "ai", text: t("photo.ai") },
    { kind: "alt_text", value: "missing", text: t("search.noAltText") },
  ],
  licence: COMMON_LICENCES.map((value) => ({ kind: "licence", value, text: textOf("licence", value) })),
  orientation: ORIENTATIONS.map((value) => ({ kind: "orientation", value, text: textOf("orientation", value) })),
  colours: Object.keys(COLOURS).map((value) => ({ kind: "color", value, text: textOf("color", value) })),
});

const midnight = (day) => new Date(day.length > 10 ? day : `${day}T00:00`);

/** A day, with its year unless that is the current one. */
export function dayText(value) {
  const at = midnight(value);
  if (Number.isNaN(at.getTime())) return value;
  const year = at.getFullYear() === new Date(now()).getFullYear() ? undefined : "numeric";
  return format("DateTimeFormat", { day: "numeric", month: "long", year }).format(at);
}

export const monthText = (value) =>
  format("DateTimeFormat", { month: "long", year: "numeric" }).format(midnight(value));

/** A year, a month or a day, always with its year. */
export function periodText(value) {
  if (!/^\d{4}-\d\d(-\d\d)?$/.test(value) || Number.isNaN(midnight(value).getTime())) return value;
  return value.length < 10 ? monthText(value) : format("DateTimeFormat", { dateStyle: "long" }).format(midnight(value));
}

const isMonth = (from, to) =>
  from.slice(0, 7) === to.slice(0, 7) && [from, dayValue(midnight(to), 1)].every((first) => first.endsWith("-01"));

const TEXTS = {
  stage: (stage) => t("search.stage", { stage: stageName(stage).toLowerCase() }),
  faces: (n) => (n === "0" ? t("search.noFace") : t("photo.faces", { n: Number(n) })),
  from: (value) => t("search.since", { day: dayText(value) }),
  to: (value) => t("search.until", { day: dayText(value) }),
  folder: (folder) => t("search.folder", { folder }),
  owner: (id) => t("search.owner", { owner: ownerText(id) }),
  creator: (name) => t("search.creator", { name }),
  taken_from: (value) => t("search.takenSince", { day: periodText(value) }),
  taken_to: (value) => t("search.takenUntil", { day: periodText(value) }),
  preset: (name) => t("search.withPreset", { name }),
  color: (name) => (name in COLOURS ? t(`search.colours.${name}`) : name),
  label: labelName,
  licence: licenceName,
  orientation: (name) => (ORIENTATIONS.includes(name) ? t(`search.orientations.${name}`) : name),
  batch: (batch) => t("search.batch", { batch }),
  hidden_by_job: (id) => t("search.hiddenByJob", { id }),
  error: (code) => failure(code).title,
  fingerprint: () => t("operations.sameCause"),
  id: (ids) => t("common.photos", { n: ids.split(",").length }),
};
const textOf = (kind, value) =>
  TEXTS[kind]?.(value) ?? (kind.startsWith(METADATA) ? `${kind.slice(METADATA.length)}: ${value}` : value);

/** The `text` is a getter, because the name of an owner arrives later. */
const filterOf = (kind, value) => ({
  kind,
  value,
  get text() {
    return textOf(kind, value);
  },
});

/** Parse the filters of a URL query, in their order; words, folders, days and metadata may have any value. */
export function readFilters(query) {
  const known = Object.values(commonFilters([])).flat();
  return [...query]
    .filter(([kind, value]) => value && (KINDS.includes(kind) || kind.startsWith(METADATA)))
    .map(([kind, value]) => known.find((one) => one.kind === kind && one.value === value) ?? filterOf(kind, value));
}

function spanText(from, to) {
  if (from === to) return dayText(from);
  return isMonth(from, to) ? monthText(from) : `${dayText(from)} – ${dayText(to)}`;
}

/** The chips for *filters*: one for each, but one for both ends of a date range. */
export function chipsOf(filters) {
  const chips = filters.filter(({ kind }) => kind !== "order").map((filter) => ({ ...filter, filters: [filter] }));
  for (const { name, kinds } of [UPLOADED, TAKEN]) {
    const [from, to] = kinds.map((kind) => chips.find((chip) => chip.kind === kind));
    if (from?.value.length !== 10 || to?.value.length !== 10) continue;
    from.filters.push(...to.filters);
    from.text = t(`search.range.${name}`, { days: spanText(from.value, to.value) });
    chips.splice(chips.indexOf(to), 1);
  }
  return chips;
}

/** Open the dialog for a date range; *choose* gets it as filters. */
export function openDateRange(filters, choose) {
  const field = (kind, text) => {
    const value = filters.find((filter) => filter.kind === kind)?.value.slice(0, 10);
    return h("label", {}, text, h("input", { type: "date", name: kind, value, max: today() }));
  };
  const done = (event) => {
    event.preventDefault();
    const days = [...new FormData(event.target)].filter(([, value]) => value);
    // A reversed range means the same days.
    if (days.length === 2 && days[0][1] > days[1][1]) [days[0][1], days[1][1]] = [days[1][1], days[0][1]];
    dialog.close();
    choose(days.map(([kind, value]) => ({ kind, value })));
  };
  const { name, kinds } = shownDate(filters);
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "days" },
    h("h2", { id: "days" }, t(`search.groups.${name}`)),
    h(
      "p",
      { class: "quick" },
      [{ text: t("search.anyDay"), filters: [] }, ...latestDays(filters)].map((one) =>
        button(one.text, {
          kind: "chip",
          onClick: () => {
            dialog.close();
            choose(one.filters);
          },
        }),
      ),
    ),
    h(
      "form",
      { onSubmit: done },
      h("p", { class: "days" }, field(kinds[0], t("search.firstDay")), field(kinds[1], t("search.lastDay"))),
      h("p", { class: "row" }, button(t("search.show"), { kind: "main", type: "submit" })),
    ),
  );
}
