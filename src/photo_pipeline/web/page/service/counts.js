// The counts in the top bar: photos in progress, failed, and waiting for review.

import { fetchJson } from "./api.js";
import { listen } from "./photos.js";
import { onStream } from "./stream.js";

const POLL_INTERVAL_MS = 30_000;
const SOON_MS = 1000; // after a change

/** @type {Api.Counts} */
let known = { photos: null, review: null, dead_letters: null, needs_operator: null, many_damaged: null };

/** The latest numbers; null for what the caller may not see. */
export const counts = () => known;

/**
 * The dead letters that need an operator.
 * @param {Api.Counts} some
 */
export const alarmCount = (some) => some.needs_operator ?? 0;

const listeners = new Set();
export function onCounts(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

let timer = 0;
let isDue = false; // whether a change has set the timer
let isReading = false;
let pauseMs = SOON_MS; // between a response and the next request

/**
 * Refresh the counts soon; many changes cause one request.
 *
 * The API caches the counts, and also the batches that a listener reads, so its next response may still lack the change.
 * Requests therefore continue, with pauses that grow to the usual interval.
 */
export function recount(inMs = SOON_MS) {
  pauseMs = SOON_MS;
  if (isDue || isReading) return;
  isDue = true;
  clearTimeout(timer);
  timer = setTimeout(readCounts, inMs);
}

async function readCounts() {
  isDue = false;
  isReading = true;
  pauseMs = Math.min(2 * pauseMs, POLL_INTERVAL_MS);
  if (!document.hidden) known = await fetchJson("/counts", { quiet: true }).catch(() => known);
  isReading = false;
  timer = setTimeout(readCounts, pauseMs);
  for (const listener of [...listeners]) listener();
}

export function followCounts() {
  listen(() => recount());
  onStream("reports", () => recount());
  document.addEventListener("visibilitychange", () => recount());
  recount(0);
}
