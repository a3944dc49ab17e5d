import assert from "node:assert/strict";
import { test } from "node:test";

import { ApiError } from "#page/service/api.js";
import { changeSeenPicture } from "#page/service/seen-picture.js";

const SEEN = { id: "01a2b0bc-77c1-7671-907b-f8829532bcd1", revision: 5, picture_version: "seen" };

/** Change a photo that has meanwhile got revision 6 and this picture *version*. Resolve to the accepted revision. */
function change(context, version) {
  globalThis.requestAnimationFrame ??= () => 1;
  const current = { ...SEEN, revision: 6, picture_version: version, status: "done", renditions: [], stages: [] };
  context.mock.method(globalThis, "fetch", async () => Response.json(current));
  return changeSeenPicture(SEEN, async (revision) => {
    if (revision !== current.revision) throw new ApiError(412, { code: "precondition_failed" });
    return revision;
  });
}

test("a change is repeated if the photo still has the seen picture", async (context) => {
  assert.equal(await change(context, "seen"), 6);
});

test("a change is refused if the photo has another picture", async (context) => {
  await assert.rejects(change(context, "other"), { status: 412 });
});
