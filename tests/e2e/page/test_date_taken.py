"""The gallery by date taken, and a photo's title, creator, date and camera."""

from datetime import date, timedelta
from pathlib import Path

from PIL import ExifTags, Image
from playwright.async_api import Page, expect

from support.browser import Seen, intercept, violations
from support.gallery import gallery
from support.servers.processes import Fleet


def _shot(path: Path, time: str = "") -> Path:
    exif = Image.Exif()
    exif.update({ExifTags.Base.Make: "NIKON CORPORATION", ExifTags.Base.Model: "NIKON D750"})
    if time:
        exif[ExifTags.IFD.Exif] = {ExifTags.Base.DateTimeOriginal: time}
    Image.new("RGB", (300, 200), "teal").save(path, exif=exif)
    return path


async def test_photos_are_grouped_by_local_day_with_undated_ones_last(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen, tmp_path: Path
) -> None:
    api = await fleet.start_api("api,workers", environment=light_preset)
    texts = {"title": "<i>Dawn</i>", "creator": "Ada", "taken_at": "2019-07-14T00:30:00+13:00"}
    ids = [
        await fleet.upload(api, _shot(tmp_path / "dawn.jpg"), **texts),
        await fleet.upload(api, _shot(tmp_path / "old.jpg", "1998:03:01 23:59:00")),
        await fleet.upload(api, _shot(tmp_path / "undated.jpg")),
    ]
    await fleet.outcomes(api, ids)
    await page.goto(api.url)
    await page.get_by_role("combobox", name="Order").select_option("By date taken")
    days = page.locator(".day h2")
    await expect(days).to_have_text(["14 July 2019", "1 March 1998", "No date"])
    await fleet.upload(api, _shot(tmp_path / "new.jpg", "2005:05:05 12:00:00"))
    await expect(days).to_have_text(["14 July 2019", "5 May 2005", "1 March 1998", "No date"])

    await page.get_by_role("link", name="dawn.jpg").click()
    creator = page.get_by_role("link", name="Ada")
    await expect(creator).to_have_attribute("href", "#/photos?creator=Ada")
    await page.get_by_role("button", name="Edit texts").click()
    await expect(page.get_by_label("Date taken")).to_have_value("2019-07-14 00:30:00+13:00")
    reader = {"name": "reader", "scopes": ["read"]}
    await intercept(page, "**/session", lambda route: route.fulfill(json=reader))
    await page.goto(f"{api.url}/?reader#/photos?order=taken")
    await page.get_by_role("link", name="dawn.jpg").click()
    shown = ["<i>Dawn</i>", "Ada", "14 July 2019 at 00:30"]
    await expect(page.locator(".credits dd")).to_have_text(shown)
    await expect(page.locator(".camera")).to_have_text("NIKON D750")
    await expect(page.get_by_role("button", name="Edit texts")).to_have_count(0)
    assert await violations(page) == []
    await page.keyboard.press("ArrowRight")
    await expect(page.get_by_role("heading", name="new.jpg")).to_be_visible()
    assert seen.complaints == []


async def test_long_gallery_by_date_taken_is_paged_and_has_a_rail(page: Page, seen: Seen) -> None:
    days = [date(2001, 1, 1) + timedelta(days=400 * n) for n in range(3)]
    changes = {n: {"taken_at": f"{days[n % 3]}T10:00:00+02:00"} for n in range(450)}
    async with gallery(460, changes=changes) as served:
        await page.goto(f"{served.url}/#/photos?order=taken")
        await expect(page.locator(".day h2").first).to_have_text("12 March 2003")
        await page.get_by_role("link", name="Feb 2002").click()
        await expect(page.locator(".day h2").first).to_have_text("5 February 2002")
        await page.get_by_role("checkbox", name="Select 5 February 2002").check()
        await expect(page.get_by_text("150 selected")).to_be_visible()
        await page.get_by_role("link", name="Mar 2003").click()
        await page.wait_for_function(
            """() => {
              scrollTo(0, document.body.scrollHeight);
              return document.querySelector(".gallery").textContent.includes("No date");
            }"""
        )
        await expect(page.locator(".tile").last).to_have_text("IMG_0459.jpg")
        assert seen.complaints == []


async def test_day_without_uploads_offers_the_photos_taken_on_it(page: Page) -> None:
    async with gallery(2, changes={0: {"taken_at": "2019-07-14T12:00:00"}}) as served:
        for search in ("q=14+July+2019", "from=2019-07-14&to=2019-07-14"):
            await page.goto(f"{served.url}/#/photos?{search}")
            await expect(page.get_by_text("No matching photo was uploaded on")).to_be_visible()
            await page.get_by_role("button", name="Show 1 photo taken on that day").click()
            await expect(page.locator(".search .chip")).to_have_text(["Date taken: 14 July 2019"])
            await expect(page.locator(".tile")).to_have_count(1)


async def test_search_for_a_day_follows_the_order(page: Page, seen: Seen) -> None:
    days = ["2019-07-14", "2019-07-14", "2019-08-01"]
    changes = {n: {"taken_at": f"{day}T23:30:00-11:00"} for n, day in enumerate(days)}
    async with gallery(4, changes=changes) as served:
        await page.goto(f"{served.url}/#/photos?order=taken")
        await page.locator("#search").fill("14 July 2019")
        await expect(page.get_by_role("group", name="Date").locator("small")).to_have_text("2")
        await page.keyboard.press("Enter")
        chips = page.locator(".search .chip")
        await expect(chips).to_have_text(["Date taken: 14 July 2019"])
        await expect(page.locator(".tile")).to_have_count(2)

        await page.get_by_role("button", name="Dates").click()
        dialog = page.get_by_role("dialog", name="Date taken")
        await dialog.get_by_label("To").fill("2019-08-01")
        await dialog.get_by_role("button", name="Show").click()
        await expect(chips).to_have_text(["Date taken: 14 July 2019 \u2013 1 August 2019"])
        await expect(page.locator(".tile")).to_have_count(3)
        assert seen.complaints == []
