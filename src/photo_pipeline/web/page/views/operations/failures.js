// Failures by cause: first those that need an operator, and among them the largest.

import { DAMAGED_UPLOAD_CODES } from "../../parts/messages.js";
import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { icon } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { alarmCount, counts, recount } from "../../service/counts.js";
import { Cause } from "./cause.js";

/**
 * Read the groups of open dead letters as `causes`, as `alarms` how many dead letters need an operator, and as
 * `manyDamaged` whether so many uploads are damaged that the fault may be in the service.
 */
export async function readFailures() {
  const [{ groups }, latest] = await Promise.all([fetchJson("/dead?limit=1"), fetchJson("/counts")]);
  if (alarmCount(latest) !== alarmCount(counts())) recount(0); // so that the badge agrees
  const causes = groups.map((group) => {
    const isDamaged = DAMAGED_UPLOAD_CODES.includes(group.error.code);
    return { ...group, isDamaged, isAlarm: !isDamaged && alarmCount(latest) > 0 };
  });
  causes.sort((a, b) => b.isAlarm - a.isAlarm || b.count - a.count);
  // The API caches the counts, so they may still include what has just been discarded.
  const listed = causes.reduce((total, cause) => total + (cause.isAlarm ? cause.count : 0), 0);
  return { causes, alarms: Math.min(alarmCount(latest), listed), manyDamaged: latest.many_damaged };
}

/** Subscribers get events, and may fail although the photo itself is fine. */
export const isEvent = (cause) => cause.stage.includes(".");

/** The section with all causes; *changed* is called after a replay or a discard. */
export function Failures({ causes, changed }) {
  const [first] = useState(causes[0]); // of the first response
  // A cause keeps its place while its count changes, so that no button moves under the pointer.
  const [order] = useState(new Set());
  const byFingerprint = new Map(causes.map((cause) => [cause.fingerprint, cause]));
  for (const fingerprint of order) if (!byFingerprint.has(fingerprint)) order.delete(fingerprint);
  for (const fingerprint of byFingerprint.keys()) order.add(fingerprint);
  const ordered = [...order].map((fingerprint) => byFingerprint.get(fingerprint));
  const item = (cause) =>
    h(Cause, { key: cause.fingerprint, cause, isEvent: isEvent(cause), startsOpen: cause === first, changed });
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
