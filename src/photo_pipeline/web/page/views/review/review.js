// Review: one held photo at a time, several harmless ones at once, or what was decided.

import { decisionsView } from "./decisions.js";
import { severalView } from "./several/several.js";
import { singleView } from "./single/single.js";

const VIEWS = { several: severalView, decisions: decisionsView };

export function reviewView(query, id) {
  const view = (VIEWS[id] ?? singleView)(query, id);
  return { ...view, shown: () => window.scrollTo(0, 0) };
}
