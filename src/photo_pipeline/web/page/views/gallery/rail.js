// The date rail beside a long gallery: each day at its scroll position, as far as there is room.

import { format } from "../../parts/text.js";
import { day as dayOf, el, shortDay } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { timeOf } from "../../service/ids.js";

export const LONG = 200; // photos: a shorter gallery needs no rail
const MAX_TAKEN_PAGES = 10; // of 200 days
const APART = 26; // pixels
const OLD = 300; // days: from there on, the year matters more than the day

function label(noon) {
  if (dayOf(noon, now()).days < OLD) return shortDay(noon);
  return format("DateTimeFormat", { month: "short", year: "numeric" }).format(new Date(noon));
}

/** The last moment before a cursor, which is an id and begins with its time. */
export const timeBefore = (cursor) => (timeOf(cursor) || 1) - 1;

/** Highlight the current day: the last one in *rail* that is not older than the day *seen*. */
export function markDay(rail, seen) {
  const here = [...rail.children].findLast(({ dataset }) => dataset.day >= seen) ?? rail.firstChild;
  for (const link of rail.children) {
    if (link === here) link.setAttribute("aria-current", "date");
    else link.removeAttribute("aria-current");
  }
}

const readDays = (query) =>
  fetchJson(`/days?${new URLSearchParams({ ...query, limit: "200", partial: "true" })}`).catch(() => ({ items: [] }));

/** Fill *rail*. *reach* (time, cursor) scrolls to a day; so does the URL of its link. */
export async function fillRail(rail, reach) {
  const { items } = await readDays({ zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
  drawRail(rail, items, ({ day, cursor }) => ({
    href: `#/photos?cursor=${cursor}`,
    onclick(event) {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return; // another tab
      event.preventDefault();
      reach(`${day}T12:00`, cursor);
    },
  }));
}

/** Fill *rail* with the days taken. That order cannot be read backwards, so a link lets the gallery begin at its day. */
export async function fillTakenRail(rail) {
  const days = [];
  for (let [n, cursor] = [0, ""]; n < MAX_TAKEN_PAGES && (cursor || !n); n += 1) {
    const page = await readDays({ by: "taken", ...(cursor && { cursor }) });
    days.push(...page.items);
    drawRail(rail, days, ({ day }) => ({
      href: `#/photos?order=taken${day === days[0].day ? "" : `&taken_to=${day}`}`,
      onclick: () => window.scrollTo(0, 0),
    }));
    cursor = rail.isConnected && page.next_cursor;
  }
}

/** Place links to *days*; *linkOf* returns the attributes of each. */
function drawRail(rail, days, linkOf) {
  const all = days.reduce((sum, day) => sum + day.photos, 0);
  const room = window.innerHeight - 130;
  let [before, last] = [0, -Infinity];
  const links = [];
  for (const one of days) {
    const share = before / all;
    before += one.photos;
    if (share * room < last + APART) continue;
    last = share * room;
    links.push(
      el("a", { ...linkOf(one), "data-day": one.day, size: { top: `${share * 100}%` } }, label(`${one.day}T12:00`)),
    );
  }
  rail.replaceChildren(...links);
  rail.hidden = all < LONG || links.length < 2;
}
