// An owner by name, with the id beside it.

import { onOwnerNames, ownerName, ownersNamed, ownerText, readOwner } from "../service/owners.js";
import { useMount, useRedraw } from "./hooks.js";
import { h } from "./preact.js";
import { t } from "./text.js";
import { listed, toast } from "./ui.js";

const SHOWN_NAMESAKES = 5;

/** Render the component again when the names of owners arrive. */
export function useOwnerNames() {
  const redraw = useRedraw();
  useMount(() => onOwnerNames(redraw));
}

/** An owner whose *name* is known, or who has none. */
export const ownerLabel = (id, name) => [h("bdi", {}, name || id), name && [" ", h("small", {}, h("bdi", {}, id))]];

/** An owner whose name is read. */
export function Owner({ id }) {
  useOwnerNames();
  return ownerLabel(id, ownerName(id));
}

/** Resolve to the id for a *typed* id or name. If several owners have the name, list them, and resolve to null. */
export async function typedOwner(typed) {
  if (!typed || (await readOwner(typed))) return typed; // an id takes precedence, because anybody can choose any name
  const ids = await ownersNamed(typed);
  if (ids.length <= 1) return ids[0] ?? typed;
  toast(t("search.namesakes", { owners: listed(ids.slice(0, SHOWN_NAMESAKES).map((id) => ownerText(id))) }));
  return null;
}
