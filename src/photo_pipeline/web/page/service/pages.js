// Read the beginning of a list that the API returns in pages.

import { fetchJson } from "./api.js";

const MAX_PAGE = 200; // the API's limit

/** Read the first *limit* `items` of a list, in as many pages as it takes, and whether it `hasMore`. */
export async function readItems(path, terms, limit) {
  const items = [];
  let cursor = null;
  do {
    const size = Math.min(MAX_PAGE, limit - items.length);
    const page = await fetchJson(
      `${path}?${new URLSearchParams({ ...terms, limit: size, ...(cursor && { cursor }) })}`,
    );
    items.push(...page.items);
    cursor = page.next_cursor;
  } while (cursor && items.length < limit);
  return { items, hasMore: Boolean(cursor) };
}
