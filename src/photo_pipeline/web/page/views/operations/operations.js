// Operations: a one-line summary, then the last hours, jobs, stages, and failures by cause.

import { problemNode } from "../../parts/problem.js";
import { parts, t } from "../../parts/text.js";
import { duration, el, renew, update } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { failuresNode, isEvent, readCauses } from "./failures.js";
import { arePurgesLate, headline, reasons, rolesToStart } from "./headline.js";
import { hoursNode, readHours } from "./hours.js";
import { jobsNode, readJobs } from "./jobs.js";
import { remember, stageTable, subscriberTable } from "./stages.js";

const POLL_INTERVAL_MS = 2000;
const HOURS_INTERVAL_MS = 30_000;

/** @returns {View} */
export function operationsView() {
  const node = el("div", { class: "operations" });
  const head = el("header");
  const tables = [
    el("section", { class: "stages", "aria-label": t("operations.stages") }),
    el("section", { class: "stages subscribers", "aria-label": t("operations.subscribers") }),
  ];
  const failures = failuresNode(() => read());
  const jobs = jobsNode(() => read());
  const hours = hoursNode();
  let counted = null;
  let countedAt = -Infinity;
  let timer = 0;
  let drawn = false;
  let ended = false;

  async function read() {
    clearTimeout(timer);
    if (!document.hidden || !drawn) {
      try {
        const due = now() - countedAt > HOURS_INTERVAL_MS;
        if (due) countedAt = now();
        const [queues, causes, begun, latest] = await Promise.all([
          fetchJson("/queues"),
          readCauses(),
          readJobs(),
          due ? readHours() : counted,
        ]);
        counted = latest;
        draw(queues, causes, begun);
      } catch (error) {
        countedAt = -Infinity;
        if (!ended) node.replaceChildren(problemNode("queues", error, read));
      }
    }
    if (!ended) timer = setTimeout(read, POLL_INTERVAL_MS);
  }

  function draw(queues, causes, begun) {
    drawn = true;
    remember(queues);
    if (!head.isConnected) {
      const side = el("div", { class: "side" }, jobs.node, tables);
      node.replaceChildren(head, hours.node, el("div", { class: "columns" }, failures.node, side));
    }
    const failed = { photos: causes.filter((cause) => !isEvent(cause)), events: causes.filter(isEvent) };
    update(
      head,
      el("h1", {}, headline(queues, failed)),
      ...reasons(queues).map((reason) => el("p", {}, reason)),
      el("p", {}, remedy(queues), waiting(queues), purgeStatus(queues)),
    );
    hours.draw(counted, causes);
    jobs.draw(begun);
    renew(tables[0], stageTable(queues, read));
    update(tables[1], subscriberTable(queues));
    failures.draw(causes);
  }

  node.append(el("div", { class: "skeleton lines", role: "status", "aria-label": t("operations.reading") }));
  read();
  return {
    title: t("frame.operations"),
    node,
    left: () => {
      ended = true;
      clearTimeout(timer);
    },
  };
}

const sum = (some, value) => some.reduce((total, one) => total + value(one), 0);

function waiting({ stages, purges }) {
  if (arePurgesLate(purges)) return null;
  const n = sum(stages, ({ ready }) => ready);
  const oldest = Math.max(0, ...stages.map((stage) => stage.oldest_s ?? 0));
  if (!n) return t("operations.noneWaits");
  const since = oldest ? t("operations.oldestWaits", { time: duration(oldest * 1000) }) : "";
  return t("operations.waits", { n, oldest: since });
}

/** What to do when a stage or a subscriber has no process. */
function remedy(queues) {
  const roles = rolesToStart(queues);
  const command = el("code", {}, `photo-pipeline --role ${roles.join(",")}`);
  return roles.length > 0 && [parts("operations.startOne", { command }), " "];
}

/** Why purges are late, or how many are on their way. */
function purgeStatus({ purges }) {
  if (purges.error) return ` ${t("operations.purgeError", { reason: purges.error })}`;
  if (arePurgesLate(purges)) return ` ${t("operations.oldestPurge", { time: duration(purges.oldest_s * 1000) })}`;
  return purges.owed > 0 && ` ${t("operations.purging", { n: purges.owed })}`;
}
