"""The web UI as an owner's gallery, and the operator's filter by owner."""

import re

from playwright.async_api import Page, expect

from support.browser import DEADLINE_MS, Seen, drop, sign_in, violations
from support.gallery import gallery
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import NO_TRASH, Fleet

CAT = SAMPLES / "cat-small.jpg"
TILES = ".tile.ready .caption"
WITH_KEYS = {"PHOTO_API_KEYS": KEYS}


async def _check_rejected_photo(page: Page, owner: Caller, operator: Caller) -> None:
    _, rejected = await owner.upload(CAT.read_bytes(), filename="rejected.jpg")
    await expect(page.locator(TILES)).to_have_text(["rejected.jpg"])
    await operator.json(f"/review/{rejected['id']}", "POST", json={"verdict": "reject"})
    await page.locator(".tile.held").click()
    await expect(page.locator(".notice p")).to_have_text("Its pictures are not served.")
    async with page.expect_file_chooser() as chooser:
        await page.get_by_role("button", name="Replace").click()
    await (await chooser.value).set_files(CAT)
    await expect(page.get_by_role("dialog")).to_contain_text("it stays rejected")
    await page.get_by_role("button", name="Cancel").click()


async def _check_filter_by_owner(page: Page) -> None:
    await page.locator("#search").click()
    await expect(page.get_by_role("group", name="Uploaded")).to_be_visible()
    await expect(page.get_by_role("group", name="Recent searches")).to_have_count(0)
    await page.locator("#search").fill("grace")
    await page.get_by_role("group", name="Owner").get_by_role("option").click()
    await expect(page.get_by_role("button", name="Remove filter: Owner grace")).to_be_visible()
    await expect(page.locator(TILES)).to_have_text(["grace.jpg"])
    await page.get_by_role("link", name="grace.jpg").click()
    await expect(page.get_by_role("link", name="grace", exact=True)).to_be_visible()


async def test_token_opens_its_owners_gallery(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api(
        "api,workers,reconcile", environment=light_preset | WITH_KEYS | NO_TRASH
    )
    tiles = page.locator(TILES)
    async with http_session() as http:
        operator = Caller(http, api.url, OPERATOR)
        ada = await operator.token("ada", creator="Ada", batch="")
        grace = await operator.token("grace")
        await grace.upload(CAT.read_bytes(), filename="grace.jpg")
        urls: list[str] = []
        page.on("request", lambda request: urls.append(request.url))
        await sign_in(page, ada.url, ada.secret)
        await expect(page.get_by_role("heading", name="Drop photos anywhere")).to_be_visible()
        await drop(page, [CAT])
        await expect(tiles).to_have_text([CAT.name], timeout=DEADLINE_MS)
        await expect(page.get_by_role("region", name="Uploads")).to_contain_text("1 photo ready")
        for name in ("one.jpg", "two.jpg"):
            await ada.upload(CAT.read_bytes(), filename=name)
        await expect(tiles).to_have_text(["two.jpg", "one.jpg", CAT.name])
        await expect(
            page.get_by_role("navigation", name="Screens").get_by_role("link")
        ).to_have_count(1)
        await page.locator("#search").fill("two")
        await page.keyboard.press("Enter")

        await page.get_by_role("link", name="two.jpg").click()
        await page.get_by_role("button", name="Edit texts").click()
        await page.get_by_label("Caption").fill("Asleep")
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("Saved", exact=True)).to_be_visible()
        await expect(page.get_by_label("Creator")).not_to_be_editable()  # the token fixes it
        await expect(page.locator(".toolbar div > :visible")).to_have_text(
            ["Edit", "Replace", "Copy as HTML", "Cover", "Original", "Delete"]
        )
        await page.get_by_role("button", name="Delete").click()
        assert await violations(page) == []
        await (
            page.get_by_role("dialog", name="Delete 1 photo?")
            .get_by_text("Delete", exact=True)
            .click()
        )
        await expect(page.get_by_text("1 photo deleted.")).to_be_visible()

        await page.goto(f"{api.url}/#/operations")
        await expect(page.get_by_role("heading", name="Page not found")).to_be_visible()
        await page.goto(f"{api.url}/#/photos")
        await expect(tiles).to_have_text(["one.jpg", CAT.name])  # a day selects its loaded photos
        await page.get_by_role("checkbox", name="Select Today").check()
        await expect(page.get_by_role("button", name="Reprocess")).to_have_count(0)
        question = page.get_by_role("dialog", name="Delete 2 photos?")
        for choice in ("Cancel", "Delete"):
            assert len((await ada.json("/photos"))["items"]) == 2
            await page.get_by_role("button", name="Delete").click()
            await question.get_by_role("button", name=choice).click()
        await expect(page.get_by_text("2 photos deleted.")).to_be_visible()
        assert (await ada.json("/photos"))["items"] == []
        # 401 before signing in; 410 if a deletion overtakes a request about that photo.
        assert [
            text for text in seen.complaints if not re.search("status of (401|410)", text)
        ] == []

        await _check_rejected_photo(page, ada, operator)
        await ada.upload(CAT.read_bytes(), filename="ada.jpg")
        assert [url for url in urls if "/owners" in url] == []
        await sign_in(page, operator.url, operator.secret)
        await expect(tiles).to_have_text(["ada.jpg", "grace.jpg"])
        await _check_filter_by_owner(page)


async def test_owner_is_found_and_shown_by_name_with_the_quota(page: Page, seen: Seen) -> None:
    changes = {0: {"owner": "u-1107", "bytes": 2_000_000}, 1: {"owner": "u-1108"}}
    async with gallery(2, changes=changes) as service:
        owners = service.services.stores.owners
        await owners.put("u-1107", {"name": "<b>Zoë</b>", "max_photos": 1, "max_bytes": 5 * 10**9})
        await owners.put("u-1108", {"name": "Grace"})
        await page.goto(service.url)
        await page.locator("#search").fill("zoe")
        offered = page.get_by_role("group", name="Owner").get_by_role("option")
        await expect(offered).to_contain_text(["<b>Zoë</b> (u-1107)"])
        await offered.click()
        await expect(page.locator(TILES)).to_have_text(["IMG_0000.jpg"])
        await page.reload()  # the name is not known yet
        await expect(page.locator(".search .chip")).to_have_text("Owner <b>Zoë</b> (u-1107)")
        usage = page.get_by_role("region", name="Usage and quota")
        await expect(usage.get_by_role("heading")).to_have_text("<b>Zoë</b> u-1107")
        await expect(usage.locator("p")).to_have_text(["1 of 1 photo · full", "2.0 MB of 5.0 GB"])
        assert await violations(page) == []

        await page.goto(f"{service.url}/#/photos?q=grace")
        await page.get_by_role("button", name="1 photo of the owner Grace (u-1108)").click()
        await expect(usage.locator("p").first).to_have_text("1 photo · no quota")
        assert seen.complaints == []


async def test_owner_is_changed_and_search_offers_owner_and_batch(page: Page, seen: Seen) -> None:
    async with gallery(2, changes={0: {"batch": "order-7"}}) as service:
        await page.goto(f"{service.url}/#/photos/{service.ids[1]}")
        await page.get_by_role("button", name="Change the owner").click()
        await page.get_by_label("Owner ID").fill("user-7")
        assert await violations(page) == []
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("It would become the ID of a new owner.")).to_be_visible()
        await page.get_by_role("button", name="Transfer").click()
        await expect(page.get_by_role("link", name="user-7")).to_be_visible()

        await page.goto(f"{service.url}/#/photos?q=user-7")
        await page.get_by_role("button", name="Show 1 photo of the owner user-7").click()
        await expect(page.locator(".tile .caption")).to_have_text(["IMG_0001.jpg"])

        await page.goto(f"{service.url}/#/photos?q=order-7")
        await page.get_by_role("button", name="Show 1 photo of the batch order-7").click()
        await page.get_by_role("link", name="IMG_0000.jpg").click()
        await page.locator(".back").click()  # to the gallery, not to the view of the upload
        await page.get_by_role("button", name="Remove filter: Batch order-7").click()
        await expect(page.locator(".tile")).to_have_count(2)
        await page.locator("#search").fill("order-7")
        await page.get_by_role("group", name="Batch").get_by_role("option").click()
        await expect(page.locator(".tile .caption")).to_have_text(["IMG_0000.jpg"])
        assert seen.complaints == []


async def test_new_owner_is_offered_and_found_by_name(page: Page) -> None:
    async with gallery(1) as service:
        await service.services.stores.owners.put("ada", {"name": "Ada Lovelace"})
        await page.goto(f"{service.url}/#/photos/{service.ids[0]}")
        await page.get_by_role("button", name="Change the owner").click()
        await page.get_by_label("Owner ID").fill("Ada Lovelace")
        await expect(page.get_by_role("button", name="Ada Lovelace (ada)")).to_be_visible()
        await page.keyboard.press("Enter")
        await page.get_by_role("button", name="Transfer").click()
        await expect(page.locator(".owner a")).to_have_text("Ada Lovelace ada")
        assert (await service.world.photos.get(service.ids[0])).owner == "ada"
