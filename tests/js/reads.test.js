import assert from "node:assert/strict";
import { test } from "node:test";
import { oneAtATime } from "#page/service/reads.js";

/** A reader whose `responses` the test gives. */
function reader() {
  const responses = [];
  const read = oneAtATime(() => new Promise((resolve, reject) => responses.push({ resolve, reject })));
  return { read, responses };
}

test("calls during a read share one further read", async () => {
  const { read, responses } = reader();
  const [first, second, third] = [read(), read(), read()];
  assert.equal(responses.length, 1);
  responses[0].resolve("old");
  assert.equal(await first, "old");
  assert.equal(responses.length, 2);
  responses[1].resolve("new");
  assert.deepEqual(await Promise.all([second, third]), ["new", "new"]);
  assert.equal(responses.length, 2);
});

test("a failed read does not stop the next one", async () => {
  const { read, responses } = reader();
  const [first, second] = [read(), read()];
  responses[0].reject(new Error("offline"));
  await assert.rejects(first, /offline/);
  responses[1].resolve("new");
  assert.equal(await second, "new");
});
