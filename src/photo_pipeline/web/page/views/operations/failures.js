// Failures by cause, the largest first.

import { t } from "../../parts/text.js";
import { el, icon } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { causeItem } from "./cause.js";

/** The groups of open dead letters, largest first. */
export async function readCauses() {
  const { groups } = await fetchJson("/dead?limit=1");
  return groups.sort((a, b) => b.count - a.count);
}

/** Subscribers get events, and may fail although the photo itself is fine. */
export const isEvent = (cause) => cause.stage.includes(".");

/** A node for all causes, and how to draw it anew; *changed* is called after a replay or a discard. */
export function failuresNode(changed) {
  const list = el("ul");
  const node = el(
    "section",
    { class: "failures", "aria-labelledby": "failures" },
    el("h2", { id: "failures" }, t("operations.causes")),
    list,
  );
  const shown = new Map(); // fingerprint: its item
  let begun = false;

  function draw(causes) {
    for (const [fingerprint, item] of shown) {
      if (causes.some((cause) => cause.fingerprint === fingerprint)) continue;
      item.node.remove();
      shown.delete(fingerprint);
    }
    for (const cause of causes) {
      if (!shown.has(cause.fingerprint)) {
        shown.set(cause.fingerprint, causeItem(cause, isEvent(cause), changed));
        list.append(shown.get(cause.fingerprint).node);
      }
      shown.get(cause.fingerprint).update(cause);
    }
    // Open the largest group at first.
    if (!begun && causes.length) shown.get(causes[0].fingerprint).open();
    begun = true;
    node.querySelector(".fine-day")?.remove();
    list.hidden = !causes.length;
    if (!causes.length) node.append(noFailures());
  }
  return { node, draw };
}

const noFailures = () =>
  el(
    "div",
    { class: "fine-day" },
    icon("check"),
    el("p", {}, t("operations.nothingFailed")),
    el("small", {}, t("operations.nothingFailedHelp")),
  );
