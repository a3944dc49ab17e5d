// Operations: a one-line summary, then the last hours, jobs, stages, and failures by cause.

import { useLoaded } from "../../parts/hooks.js";
import { stageName } from "../../parts/messages.js";
import { h, useLayoutEffect, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { parts, t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { duration, listed } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { Failures, isEvent, readCauses } from "./failures.js";
import { hoursSection, readHours } from "./hours.js";
import { jobsSection, readJobs } from "./jobs.js";
import { arePurgesLate, isLate, isStopped, remember, stageTable, subscriberTable } from "./stages.js";

const POLL_INTERVAL_MS = 2000;
const HOURS_INTERVAL_MS = 30_000;

export function OperationsView() {
  const { status, error, read } = usePolledStatus();
  useTitle(t("frame.operations"));

  function content() {
    if (error) return problemNode("queues", error, read);
    if (!status)
      return h("div", {
        key: "skeleton",
        class: "skeleton lines",
        role: "status",
        "aria-label": t("operations.reading"),
      });
    const { queues, causes, jobs, hours } = status;
    return [
      h(
        "header",
        {},
        h("h1", {}, summary(queues, causes)),
        h("p", {}, waiting(queues), remedy(queues), purgeStatus(queues)),
      ),
      hours && hoursSection(hours, causes),
      h(
        "div",
        { class: "columns" },
        h(Failures, { causes, changed: read }),
        h(
          "div",
          { class: "side" },
          jobsSection(jobs, read),
          h("section", { class: "stages", "aria-label": t("operations.stages") }, stageTable(queues, read)),
          h(
            "section",
            { class: "stages subscribers", "aria-label": t("operations.subscribers") },
            subscriberTable(queues),
          ),
        ),
      ),
    ];
  }

  return h("div", { class: "operations" }, content());
}

/** Return the latest `status` or `error`, and a function `read` that does not wait for the next poll. */
function usePolledStatus() {
  const [reads, setReads] = useState(0);
  const read = () => setReads((count) => count + 1);
  const [cached] = useState({ hours: null, at: -Infinity }); // hours are read less often

  async function readStatus() {
    if (now() - cached.at > HOURS_INTERVAL_MS) Object.assign(cached, { hours: readHours(), at: now() });
    try {
      const [queues, causes, jobs, hours] = await Promise.all([
        fetchJson("/queues"),
        readCauses(),
        readJobs(),
        cached.hours,
      ]);
      remember(queues);
      return { status: { queues, causes, jobs, hours } };
    } catch (error) {
      cached.at = -Infinity;
      return { error };
    }
  }

  const result = useLoaded(readStatus, [reads]);
  useLayoutEffect(() => {
    if (!result) return;
    const timer = setInterval(() => {
      if (document.hidden) return;
      clearInterval(timer); // the response starts the next one
      read();
    }, POLL_INTERVAL_MS);
    return () => clearInterval(timer);
  }, [result]);
  return { ...result, read };
}

const names = (stages) => ({ stages: listed(stages.map((stage) => stageName(stage.stage))), n: stages.length });
const sum = (some, value) => some.reduce((total, one) => total + value(one), 0);

/** The one-line summary; what needs an operator comes first. */
function summary({ stages, subscribers, purges }, causes) {
  const some = (test) => stages.filter(test);
  if (arePurgesLate(purges)) return t("operations.purgesOwed", { n: purges.owed });
  if (some(isStopped).length) return t("operations.noWorker", names(some(isStopped)));
  if (some(({ paused }) => paused).length) return t("operations.paused", names(some(({ paused }) => paused)));
  if (some(isLate).length) return t("operations.late", names(some(isLate)));
  const moves = sum(stages, ({ ready, running, retrying }) => ready + running + retrying) > 0;
  const photos = sum(causes, (cause) => (isEvent(cause) ? 0 : cause.count));
  const failed = photos || sum(causes, ({ count }) => count);
  const retrying = sum(subscribers, (subscriber) => subscriber.retrying);
  const problems = [
    failed > 0 && t(photos ? "operations.photosFailed" : "operations.eventsFailed", { n: failed }),
    retrying > 0 && t("operations.eventsRetrying", { n: retrying }),
  ].filter(Boolean);
  if (!problems.length) return t(moves ? "operations.moving" : "operations.well");
  return [...problems, t(moves ? "operations.restMoves" : "operations.restIsWell")].join(" ");
}

function waiting({ stages, purges }) {
  if (arePurgesLate(purges)) return null;
  const n = sum(stages, ({ ready }) => ready);
  const oldest = Math.max(0, ...stages.map((stage) => stage.oldest_s ?? 0));
  if (!n) return t("operations.noneWaits");
  const since = oldest ? t("operations.oldestWaits", { time: duration(oldest * 1000) }) : "";
  return t("operations.waits", { n, oldest: since });
}

/** What to do when a stage has no worker. */
function remedy({ stages }) {
  const roles = stages.filter(isStopped).map(({ stage }) => stage);
  const command = h("code", {}, `photo-pipeline --role ${roles.join(",")}`);
  return roles.length > 0 && [" ", parts("operations.startOne", { command })];
}

/** Why purges are late, or how many are on their way. */
function purgeStatus({ purges }) {
  if (purges.error) return ` ${t("operations.purgeError", { reason: purges.error })}`;
  if (arePurgesLate(purges)) return ` ${t("operations.oldestPurge", { time: duration(purges.oldest_s * 1000) })}`;
  return purges.owed > 0 && ` ${t("operations.purging", { n: purges.owed })}`;
}
