// The tables of stages and subscribers.

import { stageName } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, count, duration, icon, toast } from "../../parts/ui.js";
import { post } from "../../service/api.js";
import { isLate, isStopped } from "./headline.js";

const REMEMBERED = 60; // responses, for the sparklines

let history = []; // of /queues; it outlives the view

export function remember(queues) {
  history = [...history, queues].slice(-REMEMBERED);
}

const header = (columns) =>
  h(
    "thead",
    {},
    h(
      "tr",
      {},
      columns.map((name) => (name ? h("th", { scope: "col" }, t(`operations.${name}`)) : h("td", {}))),
    ),
  );
const cell = (name, value, alarm) =>
  h(
    "td",
    { "data-name": t(`operations.${name}`), class: alarm ? "alarm" : value === "0" || value === "–" ? "none" : null },
    value,
  );

export const stageTable = ({ stages }, read) =>
  h(
    "table",
    {},
    header(["stages", "working", "waiting", "retrying", "oldest", "perMinute"]),
    h(
      "tbody",
      {},
      stages.map((stage) => stageRow(stage, read)),
    ),
  );

/** A switch that pauses a stage, if the API can: uploads are accepted meanwhile. */
function pauseSwitch({ stage, paused }, read) {
  if (paused === undefined) return null;
  const change = async () => {
    try {
      await post(`/queues/${stage}`, { paused: !paused });
    } catch (error) {
      toast(t("operations.stageNotChanged", { stage: stageName(stage), reason: error.message }));
    }
    read();
  };
  const name = t(paused ? "operations.resumeStage" : "operations.pauseStage", {
    stage: stageName(stage).toLowerCase(),
  });
  return button(t(paused ? "operations.resume" : "operations.pause"), {
    kind: "plain",
    "aria-label": name,
    onClick: change,
  });
}

/** Short attempts do not record their start. But if a stage finishes photos and has more, its workers are busy. */
export function busyWorkers({ running, consumers, ready, rate }) {
  const worksOffBacklog = ready > 0 && rate > 0;
  return worksOffBacklog ? Math.max(running, consumers) : running;
}

/** @param {Api.StageQueue} stage */
function stageRow(stage, read) {
  const [late, stopped] = [isLate(stage), isStopped(stage)];
  // A worker may have several photos in progress at once, so the number of workers is no limit.
  const workers = Math.max(stage.consumers, stage.running);
  const running = busyWorkers(stage);
  const gauge = h(
    "span",
    { class: "gauge", "aria-hidden": "true" },
    Array.from({ length: Math.min(8, workers) }, (_, n) => h("i", { class: n < running ? "on" : null })),
  );
  const past = history.map(({ stages }) => (stages.find((one) => one.stage === stage.stage)?.rate ?? 0) * 60);
  const working = workers ? [gauge, t("operations.ofWorkers", { running, n: workers })] : t("operations.withoutWorker");
  return h(
    "tr",
    { key: stage.stage },
    h(
      "th",
      { scope: "row" },
      stageName(stage.stage),
      pauseSwitch(stage, read),
      (late || stopped) && h("small", {}, icon("alert"), t(stopped ? "operations.isStopped" : "operations.isLate")),
    ),
    h(
      "td",
      { "data-name": t("operations.working"), class: stopped ? "alarm" : workers ? null : "none" },
      stage.paused ? t("operations.isPaused") : working,
    ),
    cell("waiting", stage.ready ? h("a", { href: `#/photos?stage=${stage.stage}` }, count(stage.ready)) : "0"),
    cell("retrying", count(stage.retrying)),
    cell("oldest", stage.oldest_s ? duration(stage.oldest_s * 1000) : "–", late),
    h(
      "td",
      { "data-name": t("operations.perMinute"), "data-unit": t("operations.aMinute"), class: "rate" },
      line(past),
      h("b", {}, count(Math.round(stage.rate * 60))),
    ),
  );
}

/** The count of notify includes the purges that a cache refuses, but its row is about webhooks. */
const retryingEvents = ({ subscriber, retrying }, purges) =>
  subscriber === "notify" && purges.error ? retrying - purges.owed : retrying;

export const subscriberTable = ({ subscribers, purges }) =>
  h(
    "table",
    {},
    header(["subscribers", "listening", "waiting", "retrying", "failed", ""]),
    h(
      "tbody",
      {},
      subscribers.map((one) =>
        h(
          "tr",
          {},
          h("th", { scope: "row" }, stageName(one.subscriber)),
          cell("listening", count(one.consumers), isStopped(one)),
          cell("waiting", count(one.ready)),
          cell("retrying", count(retryingEvents(one, purges)), retryingEvents(one, purges) > 0),
          cell("failed", count(one.dead)),
          h("td", {}),
        ),
      ),
    ),
  );

/** A sparkline of the rate, scaled to its maximum. */
function line(values) {
  const [width, height] = [72, 20];
  const top = Math.max(1, ...values);
  const x = (n) => ((n / Math.max(1, values.length - 1)) * width).toFixed(1);
  const y = (value) => (height - 1.5 - (value / top) * (height - 3)).toFixed(1);
  return h(
    "svg",
    { class: "line", viewBox: `0 0 ${width} ${height}`, width, height, "aria-hidden": "true" },
    h("polyline", { points: values.map((value, n) => `${x(n)},${y(value)}`).join(" ") }),
  );
}
