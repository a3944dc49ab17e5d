// An owner by name, with the id beside it.

import { onOwnerNames, ownerName } from "../service/owners.js";
import { useMount, useRedraw } from "./hooks.js";
import { h } from "./preact.js";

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
