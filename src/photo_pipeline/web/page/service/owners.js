// The names, quotas and usage of owners. An owner's token may read none of them, and never asks.

import { fetchJson } from "./api.js";
import { may, tokenOwner } from "./session.js";

const KEPT_MS = 60_000; // a name is read again after this time, because it can change or be erased
const IDS_AT_ONCE = 20; // the URL must stay short
const MAX_COMPARED = 200; // owners with the words of a name: one page of the API
const MAX_QUERY_LENGTH = 100; // characters: the API's limit

const names = new Map(); // id: a name, or null
const askedAt = new Map(); // id: a time
const wanted = []; // the ids for the next request
const listeners = new Set();

export const mayReadOwners = () => may("read") && !tokenOwner();

/** Call *listener* whenever names have arrived; return a function that unsubscribes. */
export function onOwnerNames(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** @returns {Promise<Api.OwnerDocument[]>} No owners after an error, because their ids can stand in. */
async function readOwners(parameters) {
  if (!mayReadOwners()) return [];
  const page = await fetchJson(`/owners?${new URLSearchParams(parameters)}`).catch(() => ({ items: [] }));
  for (const { owner, name } of page.items) {
    names.set(owner, name);
    askedAt.set(owner, Date.now());
  }
  for (const listener of listeners) listener();
  return page.items;
}

export const readOwner = async (id) => (await readOwners({ id }))[0];

/** At most *limit* owners whose names have the *typed* words. */
export const findOwners = async (typed, limit) =>
  typed.length > MAX_QUERY_LENGTH ? [] : readOwners({ q: typed, limit });

/** Whether the whole *name* was *typed*, in any case and with any accents. */
export const hasName = (name, typed) => name?.localeCompare(typed, "en", { sensitivity: "base" }) === 0;

/** The ids of the owners whose whole name was *typed*. */
export async function ownersNamed(typed) {
  const found = await findOwners(typed, MAX_COMPARED);
  return found.filter(({ name }) => hasName(name, typed)).map(({ owner }) => owner);
}

/** The name of an owner, as far as it is known. The missing names of one rendering are read together. */
export function ownerName(id) {
  const isFresh = Date.now() - askedAt.get(id) < KEPT_MS;
  if (!isFresh && mayReadOwners()) {
    askedAt.set(id, Date.now());
    if (!wanted.length) setTimeout(readWanted);
    wanted.push(id);
  }
  return names.get(id);
}

async function readWanted() {
  const ids = wanted.splice(0, IDS_AT_ONCE);
  if (wanted.length) readWanted();
  const found = await readOwners(ids.map((id) => ["id", id]));
  for (const id of ids) if (!found.some(({ owner }) => owner === id)) names.delete(id);
}

/** "Ada Lovelace (u-1107)", or only the id. Anybody can choose any name, so the id is always beside it. */
export const ownerText = (id, name = ownerName(id)) => (name ? `${name} (${id})` : id);
