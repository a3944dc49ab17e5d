// Failures by cause, the largest first.

import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { icon } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { Cause } from "./cause.js";

/** The groups of open dead letters, largest first. */
export async function readCauses() {
  const { groups } = await fetchJson("/dead?limit=1");
  return groups.sort((a, b) => b.count - a.count);
}

/** Subscribers get events, and may fail although the photo itself is fine. */
export const isEvent = (cause) => cause.stage.includes(".");

/** The section with all causes; *changed* is called after a replay or a discard. */
export function Failures({ causes, changed }) {
  const [largest] = useState(causes[0]); // of the first response
  // A cause keeps its place while its count changes, so that no button moves under the pointer.
  const [order] = useState(new Set());
  const byFingerprint = new Map(causes.map((cause) => [cause.fingerprint, cause]));
  for (const fingerprint of order) if (!byFingerprint.has(fingerprint)) order.delete(fingerprint);
  for (const fingerprint of byFingerprint.keys()) order.add(fingerprint);
  const ordered = [...order].map((fingerprint) => byFingerprint.get(fingerprint));
  const item = (cause) =>
    h(Cause, { key: cause.fingerprint, cause, isEvent: isEvent(cause), startsOpen: cause === largest, changed });
  return h(
    "section",
    { class: "failures", "aria-labelledby": "failures" },
    h("h2", { id: "failures" }, t("operations.causes")),
    causes.length ? h("ul", {}, ordered.map(item)) : noFailures(),
  );
}

const noFailures = () =>
  h(
    "div",
    { class: "fine-day" },
    icon("check"),
    h("p", {}, t("operations.nothingFailed")),
    h("small", {}, t("operations.nothingFailedHelp")),
  );
