// A collapsible section that stays open for the next photo.

import { h, useState } from "./preact.js";

const unfolded = new Set(); // names

export function Fold({ name, children = null, ...props }) {
  const [open] = useState(unfolded.has(name)); // afterwards, the element has the state
  function onToggle({ currentTarget }) {
    if (currentTarget.open) unfolded.add(name);
    else unfolded.delete(name);
  }
  return h("details", { ...props, open, onToggle }, children);
}
