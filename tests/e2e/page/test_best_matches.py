"""Best matches, tags, codes and similar photos in the web UI."""

from pathlib import Path

from playwright.async_api import Page, expect

from support.browser import Seen, intercept, violations
from support.codes import photo_with_code
from support.gallery import gallery
from support.paths import SAMPLES
from support.servers.processes import NO_TRASH, Fleet

SENTENCE = "a delicious cup of coffee"
CODE = "https://example.com/<b>menu</b>"


async def test_sentence_finds_best_matches_after_exact_ones(
    fleet: Fleet, page: Page, seen: Seen, tmp_path: Path
) -> None:
    environment = {"PHOTO_UNDERSTANDING": "search"}
    api = await fleet.start_api("api,workers,search,reconcile", environment=environment | NO_TRASH)
    await fleet.until_connected(api)
    photo_with_code(CODE).save(coded := tmp_path / "coded.jpg")
    exact = await fleet.upload(api, SAMPLES / "cat-small.jpg", caption=SENTENCE)
    coffee = await fleet.upload(api, SAMPLES / "coffee-gps.jpg")
    with_code = await fleet.upload(api, coded)
    await fleet.outcomes(api, [exact, coffee, with_code])

    await page.goto(api.url)
    await page.locator("#search").fill(SENTENCE)
    await page.keyboard.press("Enter")
    matches = page.get_by_role("region", name="Best matches")
    await expect(matches.get_by_role("link")).to_have_count(2)
    await expect(page.locator(".gallery .tile")).to_have_text(["cat-small.jpg"])
    await page.get_by_role("checkbox", name="Select 1 photo").check()
    await expect(page.get_by_text("1 selected")).to_be_visible()
    assert await violations(page) == []
    async with page.expect_request("**/jobs") as job:
        await page.get_by_role("button", name="Delete").click()
    assert (await job.value).post_data_json["photos"] == {"ids": [exact]}
    await expect(page.get_by_text("No name, text or tag has all these words.")).to_be_visible()

    await matches.get_by_role("link", name="coffee-gps.jpg").click()
    await expect(page.locator('.shows a[href="#/photos?label=coffee"]')).to_be_visible()
    similar = page.get_by_role("region", name="Similar photos")
    await similar.get_by_role("link", name="coded.jpg").click()
    await expect(page.locator(".codes li")).to_have_text(f"QR CODE {CODE}")
    await expect(page.locator(".codes a")).to_have_count(0)
    await expect(similar.get_by_role("link", name="coffee-gps.jpg")).to_be_visible()
    assert await violations(page) == []
    assert seen.complaints == []

    too_long = "a cup of coffee with a spoon on a red saucer that stands on a wooden table in "
    await page.goto(f"{api.url}/#/photos?q={too_long}one small cafe early each morning before work")
    await expect(matches.get_by_role("link", name="coffee-gps.jpg")).to_be_visible()
    await fleet.outcome(api, await fleet.upload(api, SAMPLES / "coffee-gps.jpg"))
    await expect(matches.get_by_role("link", name="coffee-gps.jpg")).to_have_count(2)


async def test_only_exact_matches_without_the_search_role(page: Page, seen: Seen) -> None:
    async with gallery(3) as served:
        async with page.expect_response(lambda response: "about=" in response.url) as refused:
            await page.goto(f"{served.url}/#/photos?q=0001")
        assert (await refused.value).status == 503
        await expect(page.locator(".tile")).to_have_text(["IMG_0001.jpg"])
        await page.goto(f"{served.url}/#/photos?q=zebra")
        await expect(page.get_by_role("heading", name="No matching photos")).to_be_visible()
        await expect(page.get_by_text("Best matches")).to_be_hidden()
        await expect(page.get_by_text("Search by description is off")).to_be_visible()
        assert seen.complaints == []


async def test_incomplete_search_says_that_matches_may_be_missing(page: Page) -> None:
    incomplete = {"items": [], "next_cursor": None, "incomplete": True}
    await intercept(page, lambda url: "about=" in url, lambda route: route.fulfill(json=incomplete))
    async with gallery(1) as served:
        await page.goto(f"{served.url}/#/photos?q=zebra")
        await expect(page.get_by_text("some matches may be missing")).to_be_visible()


async def test_best_matches_for_a_date_offer_the_photos_taken_on_it(page: Page) -> None:
    incomplete = {"items": [], "next_cursor": None, "incomplete": True}
    await intercept(page, lambda url: "about=" in url, lambda route: route.fulfill(json=incomplete))
    async with gallery(2, changes={0: {"taken_at": "2019-07-14T12:00:00"}}) as served:
        await page.goto(f"{served.url}/#/photos?q=14+July+2019")
        await expect(page.get_by_text("Best matches")).to_be_visible()
        await expect(page.get_by_role("button", name="1 photo taken on that day")).to_be_visible()
