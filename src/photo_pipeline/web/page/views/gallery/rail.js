// The date rail beside a long gallery: each day at its scroll position, as far as there is room.

import { useMount } from "../../parts/hooks.js";
import { h, useMemo, useRef, useState } from "../../parts/preact.js";
import { format, t } from "../../parts/text.js";
import { day as dayOf, shortDay } from "../../parts/ui.js";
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

const readDays = (query) =>
  fetchJson(`/days?${new URLSearchParams({ ...query, limit: "200", partial: "true" })}`).catch(() => ({ items: [] }));

/**
 * *reach* (time, cursor) scrolls to a day; so does the URL of its link.
 * @param {{state: import("./state.js").GalleryState, reach(at: string, cursor: string): void}} props
 */
export function Rail({ state: { filters, list, byDay, seenDay }, reach }) {
  const ref = useRef(null);
  const [days, setDays] = useState([]);
  const placed = useMemo(() => place(days), [days]);
  useMount(() => {
    if (!filters.length) readUploadDays();
    if (list.byTaken && byDay) readTakenDays();
  });

  async function readUploadDays() {
    const { items } = await readDays({ zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
    setDays(items);
  }

  async function readTakenDays() {
    let cursor = null;
    for (let n = 0; n < MAX_TAKEN_PAGES; n += 1) {
      const page = await readDays({ by: "taken", ...(cursor && { cursor }) });
      setDays((earlier) => [...earlier, ...page.items]);
      cursor = page.next_cursor;
      if (!cursor || !ref.current) return;
    }
  }

  const uploadLink = ({ day, cursor }) => ({
    href: `#/photos?cursor=${cursor}`,
    onClick(event) {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return; // another tab
      event.preventDefault();
      reach(`${day}T12:00`, cursor);
    },
  });
  // The order by date taken cannot be read backwards, so its links let the gallery begin at their day.
  const takenLink = ({ day }) => ({
    href: `#/photos?order=taken${day === days[0].day ? "" : `&taken_to=${day}`}`,
    onClick: () => window.scrollTo(0, 0),
  });
  const linkOf = list.byTaken ? takenLink : uploadLink;
  const current = placed.findLast(({ day }) => day >= seenDay) ?? placed[0];
  const link = (one) =>
    h(
      "a",
      { ...linkOf(one), key: one.day, style: { top: one.top }, "aria-current": one === current ? "date" : null },
      one.text,
    );
  return h("nav", { ref, class: "rail", "aria-label": t("gallery.days"), hidden: placed.length < 2 }, placed.map(link));
}

/** Those *days* for which there is room, each with its `text` and its `top`. */
function place(days) {
  const total = days.reduce((sum, day) => sum + day.photos, 0);
  if (total < LONG) return [];
  const room = window.innerHeight - 130;
  const placed = [];
  let photosAbove = 0;
  let lastTop = -Infinity;
  for (const one of days) {
    const share = photosAbove / total;
    photosAbove += one.photos;
    if (share * room < lastTop + APART) continue;
    lastTop = share * room;
    placed.push({ ...one, text: label(`${one.day}T12:00`), top: `${share * 100}%` });
  }
  return placed;
}
