// The timeline of a photo: all stages on one axis; waiting is thin and light, working thick and dark.

import { Fold } from "../../parts/fold.js";
import { stageName } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { duration, exactClock } from "../../parts/ui.js";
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
    return h(
      "tr",
      {},
      h(
        "th",
        { scope: "row" },
        stageName(slot.name),
        slot.attempts > 1 && h("small", {}, t("photo.time.tries", { n: slot.attempts })),
      ),
      h(
        "td",
        { class: "track" },
        h(
          "div",
          {},
          spans.map((span) =>
            h("i", {
              class: span.kind,
              style: { insetInlineStart: share(span.from - from), width: share(span.to - span.from) },
            }),
          ),
        ),
      ),
      h("td", {}, spans.length ? duration(sum(spans, "wait")) : "–"),
      h("td", {}, spans.length ? worked : "–"),
    );
  };
  return h(
    Fold,
    { name: "time", class: "collapsible time" },
    h("summary", {}, h("h2", {}, t(`photo.time.${title}`, { time: duration(whole) }))),
    h(
      "table",
      {},
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          h("th", { scope: "col" }, h("span", { class: "unseen" }, t("photo.facts.stage"))),
          h(
            "td",
            { class: "axis" },
            h("span", {}, exactClock(from)),
            !inProgress(photo) && h("span", {}, exactClock(to)),
          ),
          h("th", { scope: "col" }, h("i", { class: "key wait" }), t("photo.time.waited")),
          h("th", { scope: "col" }, h("i", { class: "key work" }), t("photo.time.worked")),
        ),
      ),
      h("tbody", {}, photo.stages.map(row)),
    ),
  );
}
