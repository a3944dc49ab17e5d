import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "#page/service/api.js";

const TRASH = "empty the trash first: the owner has 1 photo, and 3 in the trash; the limit for both is twice the";

for (const [code, detail, expected] of [
  ["not_authenticated", "this request needs a key with the scope edit or operate", /^your sign-in has ended$/],
  ["quota_exceeded", "the owner has 3 photos, and max_photos is 2", /^it would exceed the quota of 2 photos$/],
  ["quota_exceeded", "the photo does not fit: the owner has 9 bytes, and max_bytes is 5000000", /quota of 5\.0 MB$/],
  ["quota_exceeded", `${TRASH} max_photos of 2`, /^the trash is full.* twice the quota of 2 photos$/],
  ["quota_exceeded", undefined, /quota is used up/],
  ["daily_limit", "the owner's limit of 9 uploads and edits a day is reached", /daily limit.*\(9\)/],
])
  test(`the message for ${code} is ${expected}`, () => {
    assert.match(new ApiError(403, { code, detail }).message, expected);
  });
