// The date rail beside a long gallery: each day at its scroll position, as far as there is room.

import { format } from "../../parts/text.js";
import { day as dayOf, el, shortDay } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { timeOf } from "../../service/ids.js";
import { dayValue } from "./terms.js";

export const LONG = 200; // photos: a shorter gallery needs no rail
const APART = 26; // pixels
const OLD = 300; // days: from there on, the year matters more than the day

function label(noon) {
  if (dayOf(noon, now()).days < OLD) return shortDay(noon);
  return format("DateTimeFormat", { month: "short", year: "numeric" }).format(new Date(noon));
}

/** The last moment before a cursor, which is an id and begins with its time. */
export const timeBefore = (cursor) => (timeOf(cursor) || 1) - 1;

/** Highlight the current day: the last one in *rail* that is not older than the visible photo. */
export function markDay(rail, seen) {
  const here = [...rail.children].findLast(({ dataset }) => dataset.day >= dayValue(seen)) ?? rail.firstChild;
  for (const link of rail.children) {
    if (link === here) link.setAttribute("aria-current", "date");
    else link.removeAttribute("aria-current");
  }
}

/** Fill *rail*. *reach* (time, cursor) scrolls to a day; so does the URL of its link. */
export async function fillRail(rail, reach) {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const { items } = await fetchJson(`/days?${new URLSearchParams({ zone, limit: "200" })}`).catch(() => ({
    items: [],
  }));
  const all = items.reduce((sum, day) => sum + day.photos, 0);
  const room = window.innerHeight - 130;
  let [before, last] = [0, -Infinity];
  const links = [];
  for (const { day, photos, cursor } of items) {
    const share = before / all;
    before += photos;
    if (share * room < last + APART) continue;
    last = share * room;
    const noon = `${day}T12:00`;
    const onclick = (event) => {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return; // another tab
      event.preventDefault();
      reach(noon, cursor);
    };
    links.push(
      el(
        "a",
        { href: `#/photos?cursor=${cursor}`, "data-day": day, size: { top: `${share * 100}%` }, onclick },
        label(noon),
      ),
    );
  }
  rail.replaceChildren(...links);
  rail.hidden = all < LONG || links.length < 2;
}
