// Recent searches, stored in this browser only.

import { remember, remembered } from "../../parts/storage.js";
import { ownName } from "../../service/session.js";

const STORED = "searches";
const MAX_SEARCHES = 5;

const stored = () => remembered(ownName(STORED), []);

/** The recent searches as URL queries, the latest first. */
export const lastSearches = () => stored().map((text) => new URLSearchParams(text));

/** Store a search; it replaces one that it narrows. */
export function rememberSearch(filters) {
  const parts = filters.filter(({ kind }) => kind !== "order").map(({ kind, value }) => [kind, value]);
  const own = new URLSearchParams(parts).toString();
  if (!own) return;
  const others = stored().filter((text) => !`${own}&`.startsWith(`${text}&`));
  remember(ownName(STORED), [own, ...others].slice(0, MAX_SEARCHES));
}

export const forgetSearches = () => remember(ownName(STORED), []);
