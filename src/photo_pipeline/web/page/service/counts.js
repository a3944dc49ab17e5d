// The counts in the top bar: photos in progress, failed, and waiting for review.

import { fetchJson } from "./api.js";
import { listen } from "./photos.js";
import { onStream } from "./stream.js";

const POLL_INTERVAL_MS = 30_000;
const SOON_MS = 1000; // after a change

/** @type {Api.Counts} */
let known = { photos: null, review: null, dead_letters: null };

/** The latest numbers; null for what the caller may not see. */
export const counts = () => known;

const listeners = new Set();
export function onCounts(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

let due = 0;
let timer = 0;

/** Refresh the counts soon; many changes cause one request. */
export function recount(inMs = SOON_MS) {
  if (due) return;
  due = setTimeout(async () => {
    clearTimeout(timer);
    if (!document.hidden) known = await fetchJson("/counts", { quiet: true }).catch(() => known);
    due = 0;
    timer = setTimeout(recount, POLL_INTERVAL_MS);
    for (const listener of [...listeners]) listener();
  }, inMs);
}

export function followCounts() {
  listen(() => recount());
  onStream("reported", () => recount());
  document.addEventListener("visibilitychange", () => recount());
  recount(0);
}
