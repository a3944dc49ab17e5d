// Operations: a one-line summary, then the last hours, jobs, stages, and failures by cause.

import { useReader } from "../../parts/hooks.js";
import { useOwnerNames } from "../../parts/owner.js";
import { h, useLayoutEffect, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { parts, t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { duration } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { Failures, isEvent, readFailures } from "./failures.js";
import { arePurgesLate, headline, reasons, rolesToStart, waiting } from "./headline.js";
import { hoursSection, readHours } from "./hours.js";
import { JOBS_PAGE, jobsSection, readJobs } from "./jobs.js";
import { remember, stageTable, subscriberTable } from "./stages.js";

const POLL_INTERVAL_MS = 2000;
const HOURS_INTERVAL_MS = 30_000;

export function OperationsView() {
  const [jobLimit, setJobLimit] = useState(JOBS_PAGE);
  const { status, error, read } = usePolledStatus(jobLimit);
  const showMoreJobs = () => setJobLimit(jobLimit + JOBS_PAGE);
  useTitle(t("frame.operations"));
  useOwnerNames(); // a job may select the photos of an owner
  const skeleton = h("div", { class: "skeleton lines", role: "status", "aria-label": t("operations.reading") });
  return h(
    "div",
    { class: "operations" },
    error && problemNode("queues", error, read),
    !error && (status ? summary(status) : skeleton),
    // An error only hides the columns, so that causes stay open and keep the results of their dry runs.
    status &&
      h("div", { key: "columns", class: "columns", hidden: Boolean(error) }, columns(status, read, showMoreJobs)),
  );
}

function summary({ queues, causes, alarms, manyDamaged, hours }) {
  const urgent = causes.filter((cause) => cause.isAlarm);
  const damaged = causes.reduce((total, cause) => total + (cause.isDamaged ? cause.count : 0), 0);
  const failed = {
    n: alarms,
    hasPhotos: !urgent.every(isEvent),
    hasEvents: urgent.some(isEvent),
    manyDamaged,
  };
  // Damaged uploads are named apart from the headline's problems, because they usually need no operator.
  const damagedUploads = damaged > 0 && ` ${t("operations.damaged", { n: damaged })}`;
  return [
    h(
      "header",
      {},
      h("h1", {}, headline(queues, failed)),
      reasons(queues).map((reason) => h("p", {}, reason)),
      h("p", {}, remedy(queues), waiting(queues), purgeStatus(queues), damagedUploads),
    ),
    hours && hoursSection(hours, urgent),
  ];
}

const columns = ({ queues, causes, jobs }, read, showMoreJobs) => [
  h(Failures, { causes, changed: read }),
  h(
    "div",
    { class: "side" },
    jobsSection(jobs, read, showMoreJobs),
    h("section", { class: "stages", "aria-label": t("operations.stages") }, stageTable(queues, read)),
    h("section", { class: "stages subscribers", "aria-label": t("operations.subscribers") }, subscriberTable(queues)),
  ),
];

/** Return the latest `status`, the `error` of the latest poll, and a function `read` that polls at once. */
function usePolledStatus(jobLimit) {
  const [cached] = useState({ hours: null, at: -Infinity }); // hours are read less often

  async function readStatus() {
    if (now() - cached.at > HOURS_INTERVAL_MS) Object.assign(cached, { hours: readHours(), at: now() });
    try {
      const [queues, failures, jobs, hours] = await Promise.all([
        fetchJson("/queues"),
        readFailures(),
        readJobs(jobLimit),
        cached.hours,
      ]);
      remember(queues);
      return { status: { queues, ...failures, jobs, hours } };
    } catch (error) {
      cached.at = -Infinity;
      return { status: result?.status, error };
    }
  }

  const [result, read] = useReader(readStatus, [jobLimit]);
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

/** What to do when a role has no process. */
function remedy(queues) {
  const roles = rolesToStart(queues);
  const command = h("code", {}, `photo-pipeline --role ${roles.join(",")}`);
  return roles.length > 0 && [parts("operations.startOne", { command }), " "];
}

/** Why purges are late, or how many are on their way. */
function purgeStatus({ purges }) {
  if (purges.error) return ` ${t("operations.purgeError", { reason: purges.error })}`;
  if (arePurgesLate(purges)) return ` ${t("operations.oldestPurge", { time: duration(purges.oldest_s * 1000) })}`;
  return purges.owed > 0 && ` ${t("operations.purging", { n: purges.owed })}`;
}
