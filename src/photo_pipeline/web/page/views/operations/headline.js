// The texts at the top of Operations: what is wrong, and why.

import { stageName } from "../../parts/messages.js";
import { t } from "../../parts/text.js";
import { duration, listed } from "../../parts/ui.js";

const LATE_S = 60;

/** Messages are waiting and there is no consumer. Without messages, a missing consumer is no alarm. */
export const isStopped = ({ consumers, ready, paused }) => !consumers && ready > 0 && !paused;
export const isLate = (stage) => stage.oldest_s > LATE_S && !stage.paused;
/** A cache refuses purges, or nobody sends them. It may still serve photos that were taken down. */
export const arePurgesLate = ({ error, oldest_s: oldest }) => Boolean(error) || oldest > LATE_S;

/** The health checks with a text of their own, the most urgent first. A check is left out if its `cause` fails too. */
const CHECKS = [
  { check: "storage", text: "storage" },
  { check: "uploads", text: "full", cause: "storage" },
  { check: "rabbitmq", text: "broker" },
  { check: "status feed", text: "broker", cause: "rabbitmq" },
  { check: "postgresql", text: "postgresql" },
  { check: "indexes", text: "indexes" },
  { check: "models", text: "models" },
  { check: "fallback model", text: "fallbackModel" },
  { check: "text model", text: "textModel" },
  { check: "search index", text: "searchIndex", cause: "postgresql" },
  { check: "search capacity", text: "searchFull" },
  { check: "search start-up", text: "starting" },
  { check: "start-up", text: "starting" },
];

const sum = (some, value) => some.reduce((total, one) => total + value(one), 0);
const roleOf = (queue) => queue.stage ?? queue.subscriber;
const names = (queues) => ({ stages: listed(queues.map(roleOf).map(stageName)), n: queues.length });
const failureOf = (queues, name) => queues.failed_checks.find(({ check }) => check === name);

/** The failed checks that are worth showing, each with a `sentence` for the headline. */
function failures(queues) {
  const known = CHECKS.filter(({ check, cause }) => failureOf(queues, check) && !failureOf(queues, cause));
  const shown = known.map(({ check, text }) => ({
    ...failureOf(queues, check),
    sentence: t(`operations.checks.${text}`),
  }));
  // Every consumer fails without the storage or RabbitMQ, and pauses on a full disk.
  if (["storage", "uploads", "rabbitmq"].some((name) => failureOf(queues, name))) return shown;
  for (const failure of queues.failed_checks) {
    if (failure.check === "subscribers") continue; // the counts of the queues are more recent
    if (CHECKS.some(({ check }) => check === failure.check)) continue;
    shown.push({ ...failure, sentence: otherSentence(failure.check, queues.stages) });
  }
  return shown;
}

/** The sentence for a check that is not in CHECKS. A stage of another package has a check for its service. */
function otherSentence(check, stages) {
  const caller = stages.find(({ stage }) => check === `${stage} service`);
  if (caller) return t("operations.checks.service", { stage: stageName(caller.stage) });
  return t("operations.checks.other", { check });
}

/** Whether a process of *role* runs, but may take no messages because of a fault or the download of a model. */
function isWaiting(role, queues) {
  if (role === "detect" && failureOf(queues, "models")) return true;
  return Boolean(failureOf(queues, `${role} consumer`));
}

const withoutProcess = (rows, queues) => rows.filter((row) => isStopped(row) && !isWaiting(roleOf(row), queues));

/** The stages without a worker, even if no photo waits: the next upload would. */
const withoutWorker = (queues) =>
  queues.stages.filter(({ stage, consumers, paused }) => !consumers && !paused && !isWaiting(stage, queues));

const countWaiting = (queues) =>
  sum(queues.stages, ({ ready, retrying }) => ready + retrying) + queues.background.photos;

/** The roles that an operator should start. */
export const rolesToStart = (queues) => [
  ...withoutWorker(queues).map(roleOf),
  ...withoutProcess(queues.subscribers, queues).map(roleOf),
  ...queues.missing_roles,
];

/** One line for each failed check, with its reason and the processes that report it. */
export const reasons = (queues) =>
  failures(queues).map(({ reason, processes }) =>
    t("operations.checks.reason", { reason, process: processes[0], n: processes.length }),
  );

/** The most urgent reason why photos or purges are waiting, or null. */
function delay(queues) {
  const { stages, purges } = queues;
  if (arePurgesLate(purges)) return t("operations.purgesOwed", { n: purges.owed });
  const stopped = withoutProcess(stages, queues);
  if (stopped.length) return t("operations.noWorker", names(stopped));
  const paused = stages.filter((stage) => stage.paused);
  if (paused.length) return t("operations.paused", names(paused));
  // With fused stages, photos wait in the first queue whichever stage is slow, so that queue blames no stage.
  const late = stages.slice(1).filter(isLate);
  if (late.length) return t("operations.late", names(late));
  return stages.some(isLate) ? t("operations.backlog") : null;
}

/** The sentence about photos that wait for another attempt, or null. */
function retries(stages) {
  const retrying = stages.filter((stage) => stage.retrying > 0);
  const n = sum(retrying, (stage) => stage.retrying);
  return n > 0 ? t("operations.photosRetrying", { ...names(retrying), n }) : null;
}

/** The sentence about the *n* dead letters that need an operator, or null. */
function deadLetters({ n, hasPhotos, hasEvents }) {
  if (!n) return null;
  if (hasPhotos && hasEvents) return t("operations.photosAndEventsFailed", { n });
  return t(hasPhotos ? "operations.photosFailed" : "operations.eventsFailed", { n });
}

/** The headline for a response of /queues, and for what has *failed* and needs an operator. */
export function headline(queues, failed) {
  const { stages, subscribers } = queues;
  const missing = withoutProcess(subscribers, queues);
  const delayed = delay(queues);
  const urgent = [
    ...new Set(failures(queues).map(({ sentence }) => sentence)),
    delayed,
    missing.length > 0 && t("operations.noSubscriber", names(missing)),
    ...queues.missing_roles.map((role) => t("operations.noRole", { role })),
    failed.manyDamaged && t("operations.manyDamaged"),
  ].filter(Boolean);
  if (delayed) return [...urgent, deadLetters(failed), retries(stages)].filter(Boolean).join(" ");
  const retrying = sum(subscribers, (subscriber) => subscriber.retrying);
  const problems = [
    deadLetters(failed),
    retries(stages),
    retrying > 0 && t("operations.eventsRetrying", { n: retrying }),
  ].filter(Boolean);
  const idle = withoutWorker(queues);
  if (idle.length) return [...urgent, ...problems, t("operations.noWorker", names(idle))].join(" ");
  if (urgent.length) return [...urgent, ...problems].join(" ");
  const moves = countWaiting(queues) + sum(stages, ({ running }) => running) > 0;
  if (!problems.length) return t(moves ? "operations.moving" : "operations.well");
  return [...problems, t(moves ? "operations.restMoves" : "operations.restIsWell")].join(" ");
}

/** The sentences below the headline: how many photos wait in a queue, for a retry, or for their turn. */
export function waiting(queues) {
  if (arePurgesLate(queues.purges)) return null;
  const n = countWaiting(queues);
  if (!n) return t("operations.noneWaits");
  const unqueued = queues.background;
  const oldest = Math.max(...[...queues.stages, unqueued].map((each) => each.oldest_s ?? 0));
  const since = oldest ? t("operations.oldestWaits", { time: duration(oldest * 1000) }) : "";
  const total = t("operations.waits", { n, oldest: since });
  return unqueued.photos ? `${total} ${t("operations.notQueued", { n: unqueued.photos })}` : total;
}
