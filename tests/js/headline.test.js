import assert from "node:assert/strict";
import { test } from "node:test";
import { headline, rolesToStart, waiting as waitingText } from "#page/views/operations/headline.js";
import { busyWorkers } from "#page/views/operations/stages.js";

const IDLE = { ready: 0, running: 0, retrying: 0, consumers: 1 };

/** A response of /queues in which the roles *waiting* have messages, but no consumer. */
function queues(checks, waiting) {
  const row = (role) => (waiting.includes(role) ? { ...IDLE, ready: 1, consumers: 0 } : IDLE);
  return {
    stages: ["resize", "detect"].map((stage) => ({ stage, ...row(stage) })),
    subscribers: [{ subscriber: "archive", ...row("archive") }],
    background: { photos: 0, oldest_s: null },
    missing_roles: [],
    purges: { owed: 0 },
    failed_checks: checks.map((check) => ({ check, reason: "why", processes: ["host-1"] })),
  };
}

for (const [checks, waiting, expected] of [
  [[], [], "All is well."],
  [[], ["archive"], "No subscriber is running for Archive."],
  [["archive consumer", "subscribers"], ["archive"], "The check “archive consumer” is failing."],
  [["uploads", "storage", "resize consumer"], ["resize"], "The storage is unavailable."],
  [["detect service"], [], "Detect is waiting for its service."],
  [["indexes"], [], "MongoDB refuses an index."],
  [["search index"], [], "The search index is incomplete."],
  [["search index", "postgresql"], [], "Search cannot use PostgreSQL."],
  [["models"], ["detect"], "A detection model is missing."],
  [["fallback model"], ["detect"], "Detection uses a fallback model. No worker is running for Detect."],
  [["models"], ["resize"], "A detection model is missing. No worker is running for Resize."],
]) {
  test(`headline with the failed checks [${checks}] and messages for [${waiting}]`, () => {
    assert.equal(headline(queues(checks, waiting), { n: 0 }), expected);
  });
}

for (const [late, expected] of [
  [["resize"], "Processing is falling behind."], // with fused stages, any of them may be the slow one
  [["detect"], "Detect is falling behind."],
  [["resize", "detect"], "Detect is falling behind."],
]) {
  test(`headline with old messages for [${late}]`, () => {
    const response = queues([], late);
    for (const stage of response.stages) Object.assign(stage, { consumers: 1, oldest_s: stage.ready * 90 });
    assert.equal(headline(response, { n: 0 }), expected);
  });
}

test("missing roles are named beside a missing worker", () => {
  const response = { ...queues([], ["resize"]), missing_roles: ["reconcile"] };
  const expected = "No worker is running for Resize. No “reconcile” process is ready.";
  assert.equal(headline(response, { n: 0 }), expected);
  assert.deepEqual(rolesToStart(response), ["resize", "reconcile"]);
});

test("all is not well while an idle stage has no worker", () => {
  const response = queues([], []);
  response.stages[1].consumers = 0;
  assert.equal(headline(response, { n: 0 }), "No worker is running for Detect.");
  assert.equal(headline(response, { n: 1, hasPhotos: true }), "1 photo failed. No worker is running for Detect.");
  assert.deepEqual(rolesToStart(response), ["detect"]);
});

test("a stage that is retrying is named, and its photos count as waiting", () => {
  const response = queues([], []);
  response.stages.push({ ...IDLE, stage: "caption", consumers: 1, retrying: 12 });
  const retries = "12 photos are waiting for a retry at Caption.";
  assert.equal(headline(response, { n: 0 }), `${retries} Everything else is running.`);
  assert.equal(waitingText(response), "12 photos are waiting.");
  response.stages[0].paused = true;
  assert.equal(headline(response, { n: 0 }), `Resize is paused. ${retries}`);
});

test("background uploads count as waiting", () => {
  const response = { ...queues([], []), background: { photos: 11, oldest_s: 30 } };
  assert.equal(headline(response, { n: 0 }), "Everything is running.");
  response.stages[0].ready = 2;
  assert.match(
    waitingText(response),
    /^13 photos are waiting, the oldest for 30.*\. Of these, 11 are not in a queue yet/,
  );
});

for (const [stage, expected] of [
  [{ consumers: 2, ready: 162, rate: 3 }, 2],
  [{ consumers: 2, ready: 162, rate: 0 }, 0],
  [{ consumers: 2, ready: 0, rate: 3 }, 0],
  [{ consumers: 1, ready: 162, rate: 3, running: 4 }, 4],
]) {
  test(`${expected} workers are busy at ${JSON.stringify(stage)}`, () => {
    assert.equal(busyWorkers({ ...IDLE, ...stage }), expected);
  });
}

for (const [failed, expected] of [
  [{ n: 1, hasPhotos: true }, "1 photo failed."],
  [{ n: 2, hasEvents: true }, "2 events failed."],
  [{ n: 3, hasPhotos: true, hasEvents: true }, "3 photos and events failed."],
]) {
  test(`headline says "${expected}", also beside a stopped stage`, () => {
    assert.equal(headline(queues([], []), failed), `${expected} Everything else is fine.`);
    assert.equal(headline(queues([], ["resize"]), failed), `No worker is running for Resize. ${expected}`);
  });
}
