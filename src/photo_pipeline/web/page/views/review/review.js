// Review: one held photo at a time, several harmless ones at once, what was decided, or the blocklist.

import { useMount } from "../../parts/hooks.js";
import { h } from "../../parts/preact.js";
import { BlocklistView } from "./blocklist.js";
import { DecisionsView } from "./decisions.js";
import { SeveralView } from "./several/several.js";
import { SingleView } from "./single/single.js";

const VIEWS = { several: SeveralView, decisions: DecisionsView, blocklist: BlocklistView };

/** @param {Route} route */
export function ReviewView({ query, id }) {
  useMount(() => window.scrollTo(0, 0));
  return h(VIEWS[id] ?? SingleView, { query, id });
}
