// The timeline of a photo: all stages on one axis; waiting is thin and light, working thick and dark.

import { stageName } from "../../parts/messages.js";
import { t } from "../../parts/text.js";
import { duration, el, exactClock } from "../../parts/ui.js";
import { inProgress } from "../../service/photos.js";

const ENDS = ["stage.done", "stage.retrying", "stage.failed"];

/**
 * The spans of each stage in the latest run; the days between two runs do not count.
 * @param {Api.StatusDocument} photo
 */
function spansOf(photo) {
  const run = photo.timeline.slice(photo.timeline.findLastIndex((entry) => entry.type === "photo.queued"));
  const from = Date.parse(run[0].at);
  const stages = Object.fromEntries(photo.stages.map((slot) => [slot.name, []]));
  let idle = from; // since when the photo has been idle
  for (const { type, at, stage } of run) {
    const to = Date.parse(at);
    if (type === "stage.started" && to > idle) stages[stage]?.push({ kind: "wait", from: idle, to });
    if (ENDS.includes(type)) stages[stage]?.push({ kind: type === "stage.done" ? "work" : "fault", from: idle, to });
    if (stage) idle = to;
  }
  const last = run.findLast((entry) => stages[entry.stage] || entry.type.startsWith("photo.done")) ?? run.at(-1);
  return { from, to: Date.parse(last.at), stages };
}

const sum = (spans, ...kinds) =>
  spans.filter((span) => kinds.includes(span.kind)).reduce((ms, span) => ms + span.to - span.from, 0);

/** @param {Api.StatusDocument} photo */
export function timeline(photo) {
  const { from, to, stages } = spansOf(photo);
  const whole = Math.max(1, to - from);
  const share = (ms) => `${(ms / whole) * 100}%`;
  const title = ["done", "failed"].includes(photo.status) ? photo.status : "inWork";
  const row = (slot) => {
    const spans = stages[slot.name];
    const worked = slot.status === "running" ? t("photo.time.working") : duration(sum(spans, "work", "fault"));
    return el(
      "tr",
      {},
      el(
        "th",
        { scope: "row" },
        stageName(slot.name),
        slot.attempts > 1 && el("small", {}, t("photo.time.tries", { n: slot.attempts })),
      ),
      el(
        "td",
        { class: "track" },
        el(
          "div",
          {},
          spans.map((span) =>
            el("i", {
              class: span.kind,
              size: { insetInlineStart: share(span.from - from), width: share(span.to - span.from) },
            }),
          ),
        ),
      ),
      el("td", {}, spans.length ? duration(sum(spans, "wait")) : "–"),
      el("td", {}, spans.length ? worked : "–"),
    );
  };
  return el(
    "details",
    { class: "collapsible time", "data-fold": "time" },
    el("summary", { "data-name": "time" }, el("h2", {}, t(`photo.time.${title}`, { time: duration(whole) }))),
    el(
      "table",
      {},
      el(
        "thead",
        {},
        el(
          "tr",
          {},
          el("th", { scope: "col" }, el("span", { class: "unseen" }, t("photo.facts.stage"))),
          el(
            "td",
            { class: "axis" },
            el("span", {}, exactClock(from)),
            !inProgress(photo) && el("span", {}, exactClock(to)),
          ),
          el("th", { scope: "col" }, el("i", { class: "key wait" }), t("photo.time.waited")),
          el("th", { scope: "col" }, el("i", { class: "key work" }), t("photo.time.worked")),
        ),
      ),
      el("tbody", {}, photo.stages.map(row)),
    ),
  );
}
