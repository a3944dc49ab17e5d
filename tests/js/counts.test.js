import assert from "node:assert/strict";
import { after, before, describe, mock, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { counts, recount } from "#page/service/counts.js";
import { NOW } from "./environment.js";

async function pass(seconds) {
  for (let second = 0; second < seconds; second += 1) {
    mock.timers.tick(1000);
    await setImmediate();
  }
}

describe("counts", () => {
  before(() => {
    globalThis.document = { hidden: false };
    mock.timers.reset();
    mock.timers.enable({ apis: ["setTimeout"] });
  });

  // All test files share one process.
  after(() => {
    delete globalThis.document;
    mock.timers.reset();
    mock.timers.enable({ apis: ["Date"], now: NOW });
  });

  test("a change is counted although the first response comes from the API's cache", async (context) => {
    let review = 0;
    context.mock.method(globalThis, "fetch", async () => Response.json({ review }));
    recount();
    await pass(2);
    assert.equal(counts().review, 0);
    review = 1;
    await pass(3);
    assert.equal(counts().review, 1);
  });

  test("a change during a request is counted", async (context) => {
    const slow = Promise.withResolvers();
    const fetch = context.mock.method(globalThis, "fetch", async () => Response.json({ review: 3 }));
    fetch.mock.mockImplementationOnce(() => slow.promise);
    recount();
    await pass(2);
    recount();
    slow.resolve(Response.json({ review: 2 }));
    await pass(3);
    assert.equal(counts().review, 3);
  });

  test("without changes, the counts are read twice a minute", async (context) => {
    const fetch = context.mock.method(globalThis, "fetch", async () => Response.json({ review: 0 }));
    recount();
    await pass(40);
    fetch.mock.resetCalls();
    await pass(60);
    assert.equal(fetch.mock.callCount(), 2);
  });
});
