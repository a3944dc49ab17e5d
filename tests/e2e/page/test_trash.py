"""The trash in the web UI: undo, the Trash view, and the view of a deleted photo."""

import json
import time
from datetime import timedelta

from playwright.async_api import Page, expect

from photo_pipeline.client import Client
from support.browser import DEADLINE_MS, Seen, drop, violations
from support.owners import KEYS, OPERATOR
from support.paths import SAMPLES
from support.servers.processes import Fleet

CAT = SAMPLES / "cat-small.jpg"
ROLES = "api,resize,watermark,detect,reconcile"
TILES = ".tile.ready .caption"
ROWS = ".trash .tile .caption"
MARKUP = "<img src=x onerror=alert(1)>.jpg"


async def _upload(client: Client, *names: str) -> list[str]:
    ids = [(await client.upload(CAT, name=name)).id for name in names]
    for photo_id in ids:
        await client.wait(photo_id)
    return ids


async def _delete_six(page: Page, client: Client) -> None:
    await page.get_by_role("checkbox", name="Select Today").check()
    await page.keyboard.press("Delete")
    question = page.get_by_role("dialog", name="Delete 6 photos?")
    await expect(question).to_contain_text("go to the trash, and can be restored until")
    await question.get_by_role("button", name="Delete").click()
    await expect(page.get_by_text("6 photos deleted.")).to_be_visible()
    assert (await client.search(restorable=True, count=True)).total == 6


def _unexpected(seen: Seen) -> list[str]:
    """Leave out the 401 before signing in, and the 410 when a deletion overtakes a request."""
    expected = ("status of 401", "status of 410")
    return [text for text in seen.complaints if not any(each in text for each in expected)]


async def test_operator_restores_by_undo_row_selection_and_period(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api(ROLES, environment=light_preset)
    client = Client(api.url)
    names = [MARKUP, *(f"{number}.jpg" for number in range(1, 6))]
    ids = await _upload(client, *names)
    tiles, rows, toast = page.locator(TILES), page.locator(ROWS), page.locator("#toast")
    await page.goto(api.url)
    await expect(tiles).to_have_text(names[::-1])
    await expect(page.get_by_placeholder("Name, caption, label")).to_be_visible()

    await _delete_six(page, client)
    await page.get_by_role("button", name="Undo").click()
    await expect(toast).to_have_text("6 photos restored.")
    await expect(tiles).to_have_text(names[::-1])

    await _delete_six(page, client)
    await page.get_by_role("link", name="Trash").click()
    await expect(rows).to_have_text(names[::-1])
    await page.get_by_role("button", name="Restore 5.jpg").click()
    await expect(rows).to_have_count(5)
    await page.get_by_label("Select 4.jpg").check()
    await page.get_by_label("Select 3.jpg").check()
    assert await violations(page) == []
    await page.get_by_role("button", name="Restore 2 selected").click()
    await expect(rows).to_have_text(["2.jpg", "1.jpg", MARKUP])
    await client.restore(ids[0])
    await expect(rows).to_have_text(["2.jpg", "1.jpg"])

    await page.get_by_label("Deleted until").fill("2001-02-03T04:05")
    await page.get_by_role("button", name="Show", exact=True).click()
    await expect(page.get_by_text("no photos that were deleted in this period")).to_be_visible()
    await expect(page.get_by_label("Deleted until")).to_have_value("2001-02-03T04:05")

    await client.delete(ids[4])
    await client.delete(ids[5])
    first = (await client.status(ids[4])).finished_at
    assert first is not None
    since = (first - timedelta(milliseconds=1)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    await page.goto(f"{api.url}/#/trash?deleted_from={since}")
    await expect(rows).to_have_text(["5.jpg", "4.jpg"])
    await page.get_by_role("button", name="Restore all 2").click()
    question = page.get_by_role("dialog", name="Restore 2 photos?")
    await expect(question).to_be_visible()
    await client.delete(ids[3])  # too late for the question
    await question.get_by_role("button", name="Restore").click()
    await expect(rows).to_have_text(["3.jpg"])
    await page.get_by_role("link", name="Photos", exact=True).click()
    await expect(tiles).to_have_text(["5.jpg", "4.jpg", MARKUP])
    await page.get_by_role("link", name="Operations").click()
    await expect(page.locator(".jobs li")).to_contain_text("Restore: 2 photos, deleted since")
    assert _unexpected(seen) == []


async def test_owner_restores_only_own_deletions(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api(ROLES, environment=light_preset | {"PHOTO_API_KEYS": KEYS})
    operator = Client(api.url, OPERATOR)
    token = (await operator.create_token("ada")).token
    ada = Client(api.url, token)
    own, removed = await _upload(ada, "own.jpg", "removed.jpg")
    await operator.delete(removed)
    await page.goto(f"{api.url}/#/sign-in")
    await page.get_by_label("API key or token").fill(token)
    await page.keyboard.press("Enter")

    await page.get_by_role("link", name="own.jpg").focus()
    await page.keyboard.press("Delete")  # one photo needs no question
    await expect(page.get_by_text("1 photo deleted.")).to_be_visible()
    await page.get_by_role("link", name="Trash").click()
    await expect(page.locator(ROWS)).to_have_text(["own.jpg"])
    await page.get_by_role("link", name="own.jpg").click()
    await expect(page.get_by_text("It stays in the trash until")).to_be_visible()
    assert await violations(page) == []
    await page.get_by_role("button", name="Restore").click()
    await expect(page.locator(".picture img")).to_be_visible()
    await expect(page.get_by_role("heading", name="own.jpg")).to_be_focused()
    undo_toast = page.get_by_text("1 photo deleted.")
    await expect(undo_toast).to_be_hidden()  # before it expires by itself after 30 s

    await ada.delete(own)
    await expect(page.get_by_role("button", name="Restore")).to_be_visible()
    await operator.restore(own)
    await expect(page.locator(".picture img")).to_be_visible()

    await page.goto(f"{api.url}/#/photos/{removed}")
    await expect(page.get_by_role("heading", name="Photo not found")).to_be_visible()

    await page.get_by_role("link", name="Trash").click()
    await expect(page.get_by_text("The trash is empty.")).to_be_visible()
    await ada.delete(own)
    await operator.set_owner("ada", max_photos=0)
    await page.get_by_role("button", name="Restore 1 photo").click()
    await page.get_by_role("dialog").get_by_role("button", name="Restore").click()
    await expect(page.locator("#toast")).to_have_text(
        "1 photo could not be restored: it would exceed the quota of 0 photos."
    )
    assert [text for text in _unexpected(seen) if "status of 403" not in text] == []


async def test_owner_empties_a_full_trash_to_upload(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api(ROLES, environment=light_preset | {"PHOTO_API_KEYS": KEYS})
    operator = Client(api.url, OPERATOR)
    token = (await operator.create_token("ada")).token
    ada = Client(api.url, token)
    ids = await _upload(ada, "1.jpg", "2.jpg", "restored.jpg", "removed.jpg")
    for photo_id in ids:
        await ada.delete(photo_id)
    await operator.set_owner("ada", max_photos=2)
    await page.goto(f"{api.url}/#/sign-in")
    await page.get_by_label("API key or token").fill(token)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("link", name="Trash")).to_be_visible()
    await drop(page, [CAT])
    await page.get_by_role("link", name="1 not uploaded").click(timeout=DEADLINE_MS)
    await expect(page.get_by_text("the trash is full")).to_be_visible()

    await page.get_by_role("link", name="Trash").click()
    await page.get_by_label("Select 1.jpg").check()
    await page.get_by_role("button", name="Delete 1 for good").click()
    await page.get_by_role("dialog").get_by_role("button", name="Delete for good").click()
    await expect(page.locator(ROWS)).to_have_text(["removed.jpg", "restored.jpg", "2.jpg"])
    await _upload(ada, "new.jpg")

    await page.get_by_label("Select all shown").check()
    await page.get_by_role("button", name="Delete 3 for good").click()
    await ada.restore(ids[2])  # both are too late for the question
    await operator.delete(ids[3])
    await page.get_by_role("dialog").get_by_role("button", name="Delete for good").click()
    await expect(page.get_by_text("The trash is empty.")).to_be_visible()
    assert (await ada.status(ids[2])).status == "done"
    assert [each.id for each in (await operator.search(restorable=True)).items] == [ids[3]]

    await ada.delete(ids[2])
    await page.get_by_role("button", name="Empty the trash").click()
    await page.get_by_role("dialog").get_by_role("button", name="Delete for good").click()
    await expect(page.get_by_text("The trash is empty.")).to_be_visible()
    assert (await ada.status(ids[2])).restorable_until is None
    assert [text for text in _unexpected(seen) if "status of 403" not in text] == []


async def test_trash_that_is_off_is_shown_until_it_is_empty(
    fleet: Fleet, light_preset: dict[str, str], page: Page
) -> None:
    before = await fleet.start_api(ROLES, environment=light_preset)
    client = Client(before.url)
    (photo_id,) = await _upload(client, "cat.jpg")
    await client.delete(photo_id)
    api = await fleet.start_api(environment=light_preset | {"PHOTO_TRASH_S": "0"})
    await page.goto(api.url)
    await page.get_by_role("link", name="Trash").click()
    await expect(page.get_by_text("new deletions are final")).to_be_visible()
    await page.get_by_role("button", name="Restore cat.jpg").click()
    await expect(page.get_by_text("The trash is empty.")).to_be_visible()
    async with page.expect_response("**/photos?restorable=true&limit=1&*"):
        await page.goto(api.url)
    await expect(page.locator(TILES)).to_have_text(["cat.jpg"])
    await expect(page.get_by_role("link", name="Trash")).to_be_hidden()


async def test_trash_shows_pictures_and_is_emptied_by_owner(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api(ROLES, environment=light_preset)
    client = Client(api.url)
    names = ["evidence.jpg", "plain.jpg", "late.jpg"]
    await client.set_owner("ada", name="Ada Lovelace")
    evidence, plain, late = [(await client.upload(CAT, name=n, owner="ada")).id for n in names]
    others = await _upload(client, "one.jpg", "two.jpg")
    for photo_id in (evidence, plain, late):
        await client.wait(photo_id)
    for photo_id in (evidence, plain, *others):
        await client.delete(photo_id)
    rows, toast = page.locator(ROWS), page.locator("#toast")
    await page.goto(f"{api.url}/#/trash")
    await expect(page.locator(".trash img")).to_have_count(4)
    await expect(page.locator(".trash img").first).to_have_js_property("naturalWidth", 320)
    verdict = {"verdict": "reject", "by": "bo", "preserve_until": "2099-01-31"}
    assert (await page.request.post(f"{api.url}/review/{evidence}", data=verdict)).ok
    await expect(page.locator(".trash .tile.held")).to_contain_text("Hidden: it is rejected")
    await expect(page.locator(".trash img")).to_have_count(3)
    for scheme in ("dark", "light"):
        await page.emulate_media(color_scheme=scheme)
        assert await violations(page) == []

    await expect(page.get_by_role("link", name="Owner Ada Lovelace ada").first).to_be_visible()
    await page.get_by_label("Owner").fill("ada")
    await page.keyboard.press("Enter")
    await expect(rows).to_have_text(["plain.jpg", "evidence.jpg"])
    await page.get_by_role("button", name="Delete these for good").click()
    question = page.get_by_role("dialog", name="Delete 2 photos for good?")
    await expect(question).to_contain_text("preserved as evidence stay")
    assert await violations(page) == []
    await client.delete(late)  # too late for the question
    await question.get_by_role("button", name="Delete for good").click()
    await expect(toast).to_have_text("1 photo deleted for good. 1 preserved photo keeps its files.")
    await expect(rows).to_have_text(["late.jpg"])

    await page.get_by_role("link", name="Trash").click()
    await page.get_by_label("Select one.jpg").check()
    await page.get_by_role("button", name="Delete 1 for good").click()
    await page.get_by_role("dialog").get_by_role("button", name="Delete for good").click()
    await expect(rows).to_have_text(["two.jpg", "late.jpg"])
    await page.get_by_role("button", name="Empty the trash").click()
    await question.get_by_role("button", name="Delete for good").click()
    await expect(page.get_by_text("The trash is empty.")).to_be_visible()
    assert _unexpected(seen) == []


async def test_undo_of_a_job_leaves_what_others_have_deleted(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api(ROLES, environment=light_preset)
    client = Client(api.url)
    before, mistake, again = await _upload(client, "before.jpg", "mistake.jpg", "again.jpg")

    async def run_job(action: str, *ids: str) -> str:
        body = {"action": action, "photos": {"ids": ids}}
        job = await (await page.request.post(f"{api.url}/jobs", data=body)).json()
        await client.wait_for_job(job["id"])
        return str(job["id"])

    await client.delete(before)
    await run_job("hide", before)
    job_id = await run_job("delete", before, mistake, again)
    await client.delete(again)
    await page.goto(f"{api.url}/#/operations")
    jobs = page.locator(".jobs li")
    await expect(jobs.locator("b")).to_have_text(
        ["Delete: 2 photos and 1 photo in the trash", "Make private: 1 photo in the trash"]
    )
    await jobs.get_by_role("link", name="Open the trash").click()
    await expect(page.locator(ROWS)).to_have_text(["mistake.jpg"])
    await page.get_by_role("link", name=f"Deleted by job {job_id}").click()
    await expect(page.locator(ROWS)).to_have_count(3)

    await page.get_by_role("link", name="Operations").click()
    await jobs.get_by_role("button", name="Undo").first.click()
    question = page.get_by_role("dialog", name="Restore 1 photo?")
    await question.get_by_role("button", name="Restore").click()
    await expect(page.locator("#toast")).to_have_text(
        "1 photo restored. 2 photos stay deleted, because they were also deleted by an API key."
    )
    await expect(jobs.first).to_contain_text(f"Restore: 3 photos, deleted by job {job_id}")
    await page.get_by_role("link", name="Trash", exact=True).click()
    await expect(page.locator(ROWS)).to_have_text(["again.jpg", "before.jpg"])
    assert _unexpected(seen) == []


async def test_undo_that_arrives_after_its_job_restores_the_photos(
    fleet: Fleet, light_preset: dict[str, str], page: Page
) -> None:
    api = await fleet.start_api(ROLES, environment=light_preset)
    client = Client(api.url)
    mistake, again = ids = await _upload(client, "mistake.jpg", "again.jpg")
    body = {"action": "delete", "photos": {"ids": ids}}
    job = await (await page.request.post(f"{api.url}/jobs", data=body)).json()
    await client.wait_for_job(job["id"])
    await client.delete(again)
    # The browser still believes that the job has not begun.
    pending = {"job": job["id"], "ids": ids, "n": 2, "until": (time.time() + 600) * 1000}
    await page.add_init_script(f"localStorage.deletions = JSON.stringify([{json.dumps(pending)}])")
    await page.goto(api.url)
    await page.get_by_role("button", name="Undo").click()
    await expect(page.locator("#toast")).to_contain_text("1 photo restored. 1 photo stays deleted")
    await expect(page.locator(TILES)).to_have_text(["mistake.jpg"])
    assert (await client.status(mistake)).status == "done"
