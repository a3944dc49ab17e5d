// Texts about batches: titles, file names, problems and the time left.

import { failure, reason } from "../parts/messages.js";
import { h } from "../parts/preact.js";
import { format, parts, t } from "../parts/text.js";
import { clock, day, duration, shortDay } from "../parts/ui.js";
import { now } from "../service/clock.js";
import { isRejected } from "../service/photos.js";
import { ranges } from "./names.js";

const LISTED = 100; // names, after which the others are counted

export const timeLeft = (ms) => (ms ? t("uploads.left", { time: duration(roundEstimate(ms)) }) : "");

/** Round to steps: an estimate that changes all the time is read as a clock. */
function roundEstimate(ms) {
  const step = ms < 60_000 ? 10_000 : 60_000;
  return Math.max(1, Math.round(ms / step)) * step;
}

/** "60 photos, today 14:05" */
export function title(n, at) {
  if (!at) return t("common.photos", { n });
  const { days } = day(at, now());
  const date = days < 2 ? format("RelativeTimeFormat", { numeric: "auto" }).format(-days, "day") : shortDay(at);
  return t("uploads.title", { n, date, time: clock(at) });
}

/** "1 failed" and "2 not uploaded". Only a failed file has become a photo, which the gallery counts too. */
export const problemCounts = (failed, refused) => [
  failed > 0 && t("uploads.bad", { n: failed }),
  refused > 0 && t("uploads.refused", { n: refused }),
];

/** "2 awaiting review" and "1 rejected", for photos that are *held*. */
export function heldCounts(held) {
  const rejected = held.filter(isRejected).length;
  return [
    held.length > rejected && t("uploads.held", { n: held.length - rejected }),
    rejected > 0 && t("review.facts.rejected", { n: rejected }),
  ];
}

/** Names in bold, consecutive ones as "IMG_2077 to 2079"; *whole* keeps the extensions. */
export function namesNode(names, whole) {
  const found = ranges(names, whole);
  const bold = (text) => h("b", { dir: "auto" }, text);
  const nodes = found
    .slice(0, LISTED)
    .map(([first, last]) => (last ? parts("uploads.range", { first: bold(first), last: bold(last) }) : [bold(first)]));
  return [
    ...nodes.flatMap((node, n) => (n ? [", ", ...node] : node)),
    ...(found.length > LISTED ? [" ", t("uploads.andMore", { n: found.length - LISTED })] : []),
  ];
}

const order = new Intl.Collator("en", { numeric: true });

/** Photos in the order of their names, which is that of the camera. */
export const byName = (photos) => [...photos].sort((a, b) => order.compare(a.filename, b.filename));

/** The unusable files by reason: [{reason, files: [{name, id}]}]. */
export function problems({ refused }, { failed }) {
  const all = [
    ...refused.map(({ name, code, detail }) => ({ name, reason: reason(code, detail) })),
    ...failed.map(({ filename, id, error }) => ({ name: filename, id, reason: failure(error?.code).title })),
  ];
  return [...Map.groupBy(all, ({ reason }) => reason)].map(([reason, files]) => ({ reason, files }));
}
