import assert from "node:assert/strict";
import { test } from "node:test";
import { bestMatches } from "#page/service/matches.js";

/** The `about` and the `q` of the request for these search chips; null without a request. */
async function requestFor(context, chips) {
  const fetched = context.mock.method(globalThis, "fetch", async () => Response.json({ items: [] }));
  await bestMatches({ q: chips }, 10);
  const [call] = fetched.mock.calls;
  if (!call) return null;
  const { searchParams } = new URL(call.arguments[0]);
  return { about: searchParams.get("about"), q: searchParams.getAll("q") };
}

test("only the last chip describes", async (context) => {
  const request = await requestFor(context, ["smith wedding", "first dance"]);
  assert.deepEqual(request, { about: "first dance", q: ["smith wedding"] });
});

test("exclusions stay exact", async (context) => {
  const request = await requestFor(context, ["smith", "dance -blurred", "-draft"]);
  assert.deepEqual(request, { about: "dance", q: ["smith", "-blurred", "-draft"] });
});

test("exclusions alone describe nothing", async (context) => {
  assert.equal(await requestFor(context, "-draft"), null);
});
