"""With keys and no other setting, visitors get no large clean picture, also through Varnish."""

from collections.abc import AsyncIterator
from dataclasses import dataclass, replace

import aiohttp
import pytest
from playwright.async_api import Browser, Page, expect
from yarl import URL

from photo_pipeline.embedded.servers import EmbeddedServers
from support.browser import watch, website
from support.owners import KEYS, OPERATOR, Caller
from support.servers.ports import own_ports
from support.servers.processes import Fleet, new_space
from support.servers.varnish import FASTLY_RULES, running_varnish
from support.watermarked_site import grey_photo, is_watermarked

# Without a gate, caches may keep pictures, and no model judges the grey photo.
PRESETS = """
[default]
gate = "off"
detect.detectors = []
"""
FETCH = """async url => {
  const image = new Image();
  image.src = url;
  await image.decode();
  const response = await fetch(url);
  return [image.naturalWidth, new URL(response.url).pathname.split("/").pop()];
}"""


@dataclass(frozen=True)
class Site:
    visitor: Caller
    key: Caller

    async def publish(self, **fields: str) -> dict:
        _, accepted = await self.key.upload(grey_photo((2400, 1600)), **fields)
        document = await self.key.json(f"/status/{accepted['id']}?wait=60")
        assert document["status"] == "done"
        return document


@pytest.fixture(scope="module")
async def site(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Site]:
    folder = tmp_path_factory.mktemp("clean")
    (folder / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(folder / "presets.toml")}
    async with (
        Fleet(new_space(servers, folder)) as fleet,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        api = await fleet.start_api("api,workers", environment=environment)
        visitor = Caller(http, api.url)
        yield Site(visitor, replace(visitor, secret=OPERATOR))


@pytest.mark.parametrize("rules", [None, FASTLY_RULES], ids=["shipped", "fastly"])
async def test_cache_gives_each_caller_its_own_response(site, rules, tmp_path) -> None:
    document = await site.publish(owner="ada")
    ada = await site.key.token("ada")
    path = document["renditions"][0]["url"]
    signed_path = (await ada.json(f"/status/{document['id']}"))["renditions"][0]["url"]
    port, purge_port = next(own_ports()), next(own_ports())
    requests = [
        (site.visitor, path, True),
        (site.key, path, False),
        (ada, path, False),
        (await site.key.session(), path, False),
        (site.visitor, signed_path, False),
    ]
    api_port = URL(site.key.url).port
    hits = []

    async with running_varnish(
        tmp_path / "varnish", api_port=api_port, port=port, purge_port=purge_port, rules=rules
    ):
        for caller, url, gets_copy in [*requests, *requests, *reversed(requests)]:
            through_cache = replace(caller, url=f"http://127.0.0.1:{port}")
            async with through_cache.request("GET", url) as response:
                assert response.status == 200
                assert is_watermarked(await response.read()) is gets_copy
                assert [each.headers["X-Cache"] for each in response.history] == [
                    "MISS"
                ] * gets_copy
                if response.headers["X-Cache"] == "HIT":
                    hits.append(response.url.name)

    assert hits == ["2048-watermarked"] * 2


async def test_browser_follows_the_redirect_until_it_signs_in(site, page: Page) -> None:
    document = await site.publish()
    clean = document["renditions"][0]
    url = site.key.url + clean["url"]

    async with website("") as origin:
        await page.goto(origin)
        assert await page.evaluate(FETCH, url) == [clean["width"], "2048-watermarked"]
    await page.goto(f"{site.key.url}/healthz")
    assert (await page.goto(url)).url.partition("?")[0].endswith("/2048-watermarked")
    await page.request.post(f"{site.key.url}/session", headers=site.key.headers)
    assert not is_watermarked(await (await page.goto(url)).body())
    await page.context.clear_cookies()
    await page.goto(f"{site.key.url}/healthz")
    assert is_watermarked(await (await page.goto(url)).body())


async def check_web_ui(browser: Browser, url: str, photo_id: str, headers: dict[str, str]) -> None:
    """Check that the viewer shows a clean picture, and that the code to embed has no signature."""
    async with await browser.new_context(viewport={"width": 1600, "height": 1000}) as context:
        page = await context.new_page()
        if headers:
            await page.request.post(f"{url}/session", headers=headers)
        seen = watch(page)
        redirected = []
        page.on("response", lambda each: each.status == 307 and redirected.append(each.url))
        async with page.expect_response(
            lambda each: URL(each.url).name in ("1280", "2048")
        ) as shown:
            await page.goto(f"{url}/#/photos/{photo_id}")
        assert not is_watermarked(await (await shown.value).body())
        await page.get_by_role("button", name="Copy as HTML").click()
        code = page.get_by_role("dialog").get_by_role("region")
        await expect(code).to_contain_text(f"/photos/{photo_id}/")
        await expect(code).not_to_contain_text("sig=")
        assert (redirected, seen.complaints) == ([], [])


async def test_web_ui_shows_the_clean_picture_to_a_session(site, browser: Browser) -> None:
    document = await site.publish()

    await check_web_ui(browser, site.key.url, document["id"], site.key.headers)


async def test_trial_has_working_urls_and_shows_the_clean_picture(
    fleet: Fleet, browser: Browser
) -> None:
    api = await fleet.start_api("api,workers")
    anybody = Caller(fleet.http, api.url)
    document = await Site(anybody, anybody).publish()
    srcsets = ", ".join([*document["srcset"].values(), document["srcset_auto"]])
    urls = [each["url"] for each in document["renditions"]]
    urls += [document["links"]["original"], *(each.split()[0] for each in srcsets.split(", "))]

    for url in urls:
        assert await anybody.status(url, allow_redirects=False) == 200, url
    await check_web_ui(browser, api.url, document["id"], {})
