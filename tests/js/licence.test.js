import assert from "node:assert/strict";
import { test } from "node:test";
import { licenceLink, licenceName } from "#page/parts/licence.js";

for (const [url, name] of [
  ["https://creativecommons.org/licenses/by-sa/4.0/", "CC BY-SA 4.0"],
  ["http://creativecommons.org/licenses/by/4.0/deed.es", "CC BY 4.0"],
  ["https://creativecommons.org/licenses/by/3.0/de/", "CC BY 3.0 DE"],
  ["https://creativecommons.org/publicdomain/zero/1.0", "CC0 1.0"],
  ["https://creativecommons.org.example/licenses/by/4.0/", "https://creativecommons.org.example/licenses/by/4.0/"],
])
  test(`the licence ${url} is called ${name}`, () => assert.equal(licenceName(url), name));

test("only http and https become links", () => {
  assert.equal(licenceLink("https://example.com/terms").props.href, "https://example.com/terms");
  for (const text of ["javascript:alert(1)//https://example.com", "data:text/html,a", "//example.com"])
    assert.equal(licenceLink(text), text);
});
