// Review: one held photo at a time, several harmless ones at once, or what was decided.

import { useMount } from "../../parts/hooks.js";
import { h } from "../../parts/preact.js";
import { DecisionsView } from "./decisions.js";
import { SeveralView } from "./several/several.js";
import { SingleView } from "./single/single.js";

const VIEWS = { several: SeveralView, decisions: DecisionsView };

/** @param {Route} route */
export function ReviewView({ query, id }) {
  useMount(() => window.scrollTo(0, 0));
  return h(VIEWS[id] ?? SingleView, { query, id });
}
