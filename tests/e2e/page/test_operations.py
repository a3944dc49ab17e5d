"""Failures are understood and replayed in the web UI."""

import asyncio
import json
import re
from datetime import timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from PIL import Image
from playwright.async_api import Browser, Page, expect

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.moderation import Gate, Moderation
from support.broken_resize import break_resize
from support.browser import DEADLINE_MS, Seen, noon_zone, watch
from support.operations import operations
from support.owners import Caller, http_session
from support.paths import SAMPLES
from support.purge_api import purge_api
from support.servers.commands import run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until

FAST_RETRIES = {"PHOTO_RETRY_DELAYS_S": "0.1"}
NO_WORKERS = "No worker is running for Resize, Watermark and Detect."


async def test_failure_group_gets_a_dry_run_and_a_replay(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen, tmp_path: Path
) -> None:
    api = await fleet.start_api(
        "api,reconcile,watermark,detect,subscribers", environment=FAST_RETRIES | light_preset
    )
    broken = await fleet.start(
        "resize", environment=FAST_RETRIES | break_resize(tmp_path / "broken")
    )
    ids = []
    for number in range(3):
        path = tmp_path / f"{number}.png"
        Image.new("RGB", (60 + 3 * number, 40), (80 * number, 90, 120)).save(path)
        ids.append(await fleet.upload(api, path))
    await fleet.outcomes(api, ids)

    await page.goto(f"{api.url}/#/operations")
    await expect(page.locator(".operations > header")).to_contain_text(
        "3 uploads were damaged or too large", timeout=DEADLINE_MS
    )
    failures = page.get_by_role("region", name="Failures by cause")
    await expect(failures.get_by_role("button", name="The file is damaged")).to_be_visible()
    await expect(failures.get_by_role("link", name="2.png")).to_be_visible()
    await failures.get_by_role("button", name="Test one").click()
    await expect(failures).to_contain_text(
        "The oldest photo still fails with the same error.", timeout=DEADLINE_MS
    )

    assert await broken.terminate() == 0
    await fleet.start("resize", environment=FAST_RETRIES)
    await failures.get_by_role("button", name="Test one").click()
    await expect(failures).to_contain_text("It works now", timeout=DEADLINE_MS)
    await failures.get_by_role("button", name="Replay all 3").click()
    await expect(failures).not_to_contain_text("It works now")
    await expect(failures).to_contain_text("Nothing has failed.", timeout=DEADLINE_MS)
    assert {d["status"] for d in await fleet.outcomes(api, ids)} == {"done"}
    await page.get_by_role("link", name="Photos", exact=True).click()
    await expect(page.locator(".tile.ready")).to_have_count(3, timeout=DEADLINE_MS)
    assert seen.complaints == []


async def test_failure_group_is_discarded_after_confirmation(
    fleet: Fleet, api: RoleProcess, page: Page, tmp_path: Path
) -> None:
    damaged = tmp_path / "damaged.jpg"
    damaged.write_bytes((SAMPLES / "coffee-gps.jpg").read_bytes()[:30_000])
    await fleet.outcome(api, await fleet.upload(api, damaged))
    await page.goto(f"{api.url}/#/operations")
    failures = page.get_by_role("region", name="Failures by cause")
    await failures.get_by_role("button", name="Discard").click(timeout=DEADLINE_MS)
    await expect(failures).to_contain_text("Remove it from this list?")
    await failures.get_by_role("button", name="Discard 1").click()
    await expect(failures).to_contain_text("Nothing has failed.")
    await page.get_by_role("link", name="Photos", exact=True).click()
    await expect(page.locator(".tile.failed")).to_contain_text("damaged.jpg")


async def test_only_failures_that_need_an_operator_raise_an_alarm(page: Page) -> None:
    async with operations() as service:
        for name in ("cut.jpg", "torn.jpg"):
            await service.fail(name)
        await page.goto(f"{service.url}/#/operations")
        headline, badge = page.get_by_role("heading", level=1), page.locator("[data-count=dead]")
        await expect(headline).to_have_text("All is well.")
        await expect(page.locator(".operations > header")).to_contain_text("2 uploads were damaged")
        await expect(badge).to_be_hidden()
        await expect(page.locator(".operations .alarm, .open-failures")).to_have_count(0)

        await service.fail("lost.jpg", "missing_blob")
        await expect(headline).to_have_text(
            "1 photo failed. Everything else is fine.", timeout=DEADLINE_MS
        )
        await expect(badge).to_have_text("1 failed", timeout=DEADLINE_MS)
        await expect(page.locator(".cause .alarm")).to_have_text(["1"])

        for number in range(20):
            await service.fail(f"{number}.jpg")
        await expect(headline).to_contain_text("Over a fifth", timeout=DEADLINE_MS)


async def test_photo_says_that_the_nsfw_check_has_not_run(
    fleet: Fleet, api: RoleProcess, page: Page
) -> None:
    photo_id = await fleet.upload(api, SAMPLES / "cat-small.jpg")
    await fleet.outcome(api, photo_id)
    await page.goto(f"{api.url}/#/photos/{photo_id}")
    row = page.locator(".results li", has_text="Detect")
    await expect(row).to_contain_text("NSFW not checked", timeout=DEADLINE_MS)
    await expect(row.locator("use")).to_have_attribute("href", "#i-alert")


async def test_job_resumes_and_shows_its_progress(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen
) -> None:
    api = await fleet.start_api("all", environment=light_preset)
    photo_id = await fleet.upload(api, SAMPLES / "cat-small.jpg")
    await fleet.outcome(api, photo_id)
    for photos in ({"q": "cat", "id": photo_id}, {"q": "small"}):
        job = {"action": "reprocess", "photos": photos, "state": "paused"}
        async with fleet.http.post(f"{api.url}/jobs", json=job) as response:
            assert response.ok
    await page.goto(f"{api.url}/#/operations")
    jobs = page.get_by_role("region", name="Jobs").get_by_role("listitem")
    first, second = jobs.filter(has_text="small"), jobs.filter(has_text="cat")
    await expect(second.locator("b")).to_have_text("Reprocess: 1 photo, cat")
    await expect(first).to_contain_text("Paused · 0 of 1")
    await first.get_by_role("button", name="Resume").click()
    await expect(first).to_contain_text("Done · 1 of 1", timeout=DEADLINE_MS)
    await second.get_by_role("button", name="Stop").click()
    await expect(second).to_contain_text("Stopped · 0 of 1")
    await expect(jobs.get_by_role("button")).to_have_count(0)

    await page.get_by_role("button", name="Pause watermark").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text(
        "Watermark is paused.", timeout=DEADLINE_MS
    )
    again = page.get_by_role("button", name="Resume watermark")
    await expect(again).to_be_focused()
    await again.click()
    await expect(page.get_by_role("heading", level=1)).to_have_text(
        "All is well.", timeout=DEADLINE_MS
    )
    assert seen.complaints == []


async def test_files_of_a_cause_are_listed_by_uploader(browser: Browser) -> None:
    """All seven are one click away, and a list for whoever sent them can be copied."""
    context = await browser.new_context(permissions=["clipboard-read", "clipboard-write"])
    page = await context.new_page()
    seen = watch(page)
    async with operations() as service:
        times = (utc_now() - timedelta(seconds=n) for n in range(10, 0, -1))
        for number in range(5):
            sent = {"uploaded_by": "ada", "folder": "Iceland"}
            await service.fail(f"IMG_{number}.jpg", at=next(times), **sent)
        for number in range(2):
            sent = {"uploaded_by": "shop", "metadata": {"order": 70 + number}}
            last = await service.fail("001.jpg", at=next(times), **sent)
        await service.fail("slow.jpg", "stage_timeout")
        await service.add(filename="fine.jpg")
        await page.goto(f"{service.url}/#/operations")
        failures = page.get_by_role("region", name="Failures by cause")
        await page.get_by_role("button", name="Processing timed out", expanded=True).click()
        await page.get_by_role("button", name="The file is damaged").click()
        await expect(failures).to_contain_text("5 files from ada and 2 files from shop.")
        names = failures.locator(".open .photos-of a")
        await expect(names).to_have_count(7)
        await expect(names.first).to_have_attribute("href", f"#/photos/{last}")
        await failures.get_by_role("button", name="Copy the list").click()
        await expect(page.locator("#toast")).to_contain_text("a list of 7 files")
        assert await page.evaluate("navigator.clipboard.readText()") == (
            "2 files from shop:\n001.jpg  order: 71\n001.jpg  order: 70\n\n5 files from ada:\n"
            + "\n".join(f"Iceland/IMG_{number}.jpg" for number in (4, 3, 2, 1, 0))
        )
        await failures.get_by_role("link", name="All 7 in Photos").click()
        await expect(page.locator(".tile.failed")).to_have_count(7)
        await expect(page.get_by_text("The file is damaged").first).to_be_visible()
        assert seen.complaints == []
    await context.close()


async def test_discard_is_the_first_button_for_permanent_failures(page: Page) -> None:
    async with operations() as service:
        for number in range(2):
            await service.fail(f"damaged-{number}.jpg")
        await service.fail("slow.jpg", "stage_timeout")
        await page.goto(f"{service.url}/#/operations")
        buttons = page.locator(".actions").get_by_role("button")
        # The cause that needs an operator comes first, although it is the smaller one.
        await expect(buttons).to_have_text(["Test one", "Replay it", "Discard"])
        await page.get_by_role("button", name="Processing timed out").click()
        await page.get_by_role("button", name="The file is damaged").click()
        await expect(buttons).to_have_text(["Discard", "Test one"])
        await buttons.first.click()
        await expect(buttons).to_have_text(["Discard 2", "Keep"])
        await service.fail("damaged-2.jpg")  # changes neither the question nor the focus
        await expect(page.locator(".open .cause strong")).to_have_text("3")
        await expect(buttons).to_have_text(["Discard 2", "Keep"])
        await expect(buttons.last).to_be_focused()
        await buttons.last.click()
        await expect(buttons.first).to_be_focused()


async def test_discard_spares_a_failure_after_the_question(page: Page) -> None:
    async with operations() as service:
        for number in range(2):
            await service.fail(f"counted-{number}.jpg")
        await page.goto(f"{service.url}/#/operations")
        await page.get_by_role("button", name="Discard").click()
        await service.fail("later.jpg")
        await page.get_by_role("button", name="Discard 2").click()
        await expect(page.locator("#toast")).to_contain_text("2 ")
        await expect(page.locator(".photos-of a")).to_have_text(["later.jpg"])


async def test_hourly_chart_is_the_same_in_every_browser(
    browser: Browser,
) -> None:
    zone = noon_zone()
    hour, now = timedelta(hours=1), utc_now()
    first = (now - 7 * hour).astimezone(ZoneInfo(zone))
    async with operations() as service:
        for ago in (0.1, 0.2, 5, 5):
            end = now - ago * hour
            await service.add(created_at=end - timedelta(seconds=12), finished_at=end)
        await service.fail("first.jpg", "missing_blob", at=now - 7 * hour)
        for _ in range(2):  # viewers
            async with await browser.new_context(timezone_id=zone) as context:
                page = await context.new_page()
                await page.goto(f"{service.url}/#/operations")
                for _ in range(2):
                    hours = page.get_by_role("region", name="Last 24 hours")
                    latest = "2 photos in the last hour, typically ready in 12 s"
                    text = f"{latest}; the first failure was at {first:%H:%M}"
                    await expect(hours.locator("p")).to_contain_text(text)
                    listed = hours.get_by_role("listitem")
                    await expect(listed).to_have_count(25)
                    at = f"{first:%H}:00: 1 photo, 1 failed"
                    await expect(listed.filter(has_text=at)).to_have_count(1)
                    await page.reload()


async def test_number_in_the_chart_stays_on_one_line_on_a_phone(page: Page) -> None:
    async with operations() as service:
        now = utc_now()  # the same for all, or a full hour could fall between them
        for _ in range(13):
            await service.add(created_at=now, finished_at=now)
        await page.set_viewport_size({"width": 390, "height": 800})
        await page.goto(f"{service.url}/#/operations")
        tower = page.locator(".tower[data-most='13']")
        assert await tower.evaluate("node => getComputedStyle(node, '::before').height") == "20px"


async def test_delayed_job_can_be_undone(page: Page, seen: Seen) -> None:
    async with operations() as service:
        ids = [await service.add(filename=f"{number}.jpg") for number in range(3)]
        body = {"action": "delete", "photos": {"ids": ids[:2]}, "begins_in_s": 600}
        async with page.expect_response("**/jobs*"):
            await page.goto(f"{service.url}/#/operations")
        assert (await page.request.post(f"{service.url}/jobs", data=body)).ok
        job = page.get_by_role("region", name="Jobs").get_by_role("listitem")
        await expect(job).to_contain_text("Delete: 2 photos")
        await expect(job).to_contain_text("Starts in")
        await job.get_by_role("button", name="Undo").click()
        await expect(job).to_contain_text("Stopped · 0 of 2")
        await job.get_by_role("link", name="Show the photos").click()
        await expect(page.locator(".tile")).to_have_count(2)
        assert seen.complaints == []


async def test_large_screen_is_filled_and_idle_stages_are_no_alarm(
    browser: Browser,
) -> None:
    async with (
        operations() as service,
        await browser.new_context(viewport={"width": 2560, "height": 1440}) as context,
    ):
        page = await context.new_page()
        service.workers = 0  # nothing waits, so that is no alarm yet
        await page.goto(f"{service.url}/#/operations")
        heading = page.get_by_role("heading", level=1)
        await expect(heading).to_have_text("No worker is running for First.")
        alarms = page.locator(".operations .alarm, .operations [href='#i-alert']")
        await expect(alarms).to_have_count(0)
        service.waiting = 3
        await expect(alarms).not_to_have_count(0)
        service.waiting, service.workers = 0, 1
        for number in range(12):
            await service.fail(f"{number}.jpg")
        service.services.recent._entries.clear()  # a slow machine caches the hours for longer
        await page.reload()
        await expect(page.locator(".photos-of a")).to_have_count(12)
        box = await page.locator(".columns").bounding_box()
        assert box is not None
        assert box["y"] + box["height"] > 1440 / 2


async def test_headline_reports_retrying_webhooks_and_pending_purges(
    fleet: Fleet, light_preset: dict[str, str], page: Page, seen: Seen, closed_port: int
) -> None:
    async with purge_api() as cdn:
        environment = light_preset | {
            "PHOTO_PURGE_URLS": cdn.url,
            "PHOTO_WEBHOOK_URLS": f"http://127.0.0.1:{closed_port}/hook",
            "PHOTO_WEBHOOK_SECRET": "a-secret-of-this-test",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
            "PHOTO_WEBHOOK_RETRY_DELAYS_S": "0.1,0.2,600",
        }
        api = await fleet.start_api("api,workers,subscribers,reconcile", environment=environment)
        await fleet.upload(api, SAMPLES / "cat-small.jpg", owner="ada")
        await page.goto(f"{api.url}/#/operations")
        headline = page.get_by_role("heading", level=1)
        await expect(headline).to_have_text(
            "1 event is waiting for a retry. Everything else is fine.", timeout=DEADLINE_MS
        )

        cdn.down = True
        await fleet.http.delete(f"{api.url}/owners/ada", raise_for_status=True)
        await expect(headline).to_have_text(
            "1 photo has not been purged from the cache.", timeout=DEADLINE_MS
        )
        await expect(page.locator(".operations header")).to_contain_text("returned 500")
        await expect(page.get_by_role("region", name="Jobs")).to_contain_text(
            "waiting for 1 cache purge", timeout=DEADLINE_MS
        )
    assert seen.complaints == []


@pytest.mark.usefixtures("photos_in_files")
async def test_problems_of_other_processes_are_named(
    fleet: Fleet,
    space: Space,
    light_preset: dict[str, str],
    page: Page,
    tmp_path: Path,
    closed_port: int,
) -> None:
    space.environment["PHOTO_SUBSCRIBERS"] = "notify"
    no_postgres = {"PHOTO_SEARCH_URL": f"postgresql://photos:hush@127.0.0.1:{closed_port}/photos"}
    api, full, workers, search = await asyncio.gather(
        fleet.start_api("api,reconcile", environment=light_preset),
        fleet.start_api(environment={"PHOTO_STORAGE_RESERVE_BYTES": f"{2**60}"}),
        fleet.start("workers", environment={"PHOTO_OBJECT_MODEL": str(tmp_path / "absent.onnx")}),
        fleet.start("search", environment=no_postgres),
    )
    await fleet.outcome(api, await fleet.upload(api, SAMPLES / "cat-small.jpg"))
    await page.goto(f"{api.url}/#/operations")
    headline = page.get_by_role("heading", level=1)
    await expect(headline).to_have_text(
        "The storage is full, so uploads are refused; photo-pipeline empty-trash frees space. "
        "Search cannot use PostgreSQL. "
        "A detection model is missing. No subscriber is running for Webhooks.",
        timeout=DEADLINE_MS,
    )
    header = page.locator(".operations header")
    await expect(header).to_contain_text("the detector 'objects' (model file missing)")

    failing = {"subscribers": api, "uploads": full, "models": workers, "postgresql": search}

    async def all_are_reported() -> bool:
        queues = await Caller(fleet.http, api.url).json("/queues")
        return failing.keys() <= {each["check"] for each in queues["failed_checks"]}

    await until(all_are_reported, interval_s=0.5)
    ended = await run_command("check", "--role", "notify", "--json", environment=space.environment)
    assert ended.status == 0
    assert "hush" not in ended.output
    findings = json.loads(ended.output)["checks"]
    for check, role in failing.items():
        assert findings[f"running: {check}"]["verdict"] == "warning"
        await fleet.until_ready(role)
    assert "running: search index" not in findings
    with_postgres = space.environment | no_postgres | {"PHOTO_UNDERSTANDING": "tags"}
    ended = await run_command("check", "--role", "search", environment=with_postgres)
    assert ended.status == 0
    assert "search      warning  the index is not ready" in ended.output
    assert ended.output.count("which has the search index") == 1
    async with fleet.http.get(f"{full.url}/metrics") as response:
        metrics = await response.text()
    gauges = dict(re.findall(r'photo_storage_(\w+)_bytes{storage="photos"} (.+)', metrics))
    assert 0 < float(gauges["free"]) < float(gauges["reserve"]) == 2**60

    await asyncio.gather(
        fleet.start("notify"), full.terminate(), workers.terminate(), search.terminate()
    )
    await expect(headline).to_have_text(NO_WORKERS, timeout=DEADLINE_MS)


async def test_missing_reconcile_and_search_are_named(
    fleet: Fleet, space: Space, page: Page
) -> None:
    by_description = {"PHOTO_UNDERSTANDING": "search"}
    environment = space.environment | by_description
    api = await fleet.start_api(environment=by_description)
    await fleet.until_connected(api)
    await page.goto(api.url)
    await expect(page.get_by_placeholder("a dog on a beach")).to_be_attached()
    await page.get_by_role("link", name="Operations").click()
    headline = page.locator(".operations h1")
    await expect(headline).to_have_text(
        f"No “reconcile” process is ready. No “search” process is ready. {NO_WORKERS}",
        timeout=DEADLINE_MS,
    )
    await expect(
        page.get_by_text("--role resize,watermark,detect,reconcile,search")
    ).to_be_visible()
    before_start = await run_command("check", "--role", "monitor", environment=environment)
    assert "no process with this role" not in before_start.output

    await fleet.start("reconcile")
    await expect(headline).to_have_text(
        f"No “search” process is ready. {NO_WORKERS}", timeout=DEADLINE_MS
    )

    async def check_names_search() -> bool:  # a report of the start-up may still hide it
        ended = await run_command("check", "--role", "monitor", environment=environment)
        assert ended.status == 0
        return "running     warning  search: no process with this role is ready" in ended.output

    await until(check_names_search)


async def test_paused_job_stays_behind_ten_newer_ones(page: Page, seen: Seen) -> None:
    async with operations() as service, http_session() as http:
        api = Caller(http, service.url)
        photos = {"ids": [await service.add()]}
        jobs = [await api.start_job("reprocess", photos, state="paused") for _ in range(13)]
        for job in jobs[1:]:
            await api.json(f"/jobs/{job['id']}", "POST", json={"state": "stopped"})
        await page.goto(f"{service.url}/#/operations")
        rows = page.get_by_role("region", name="Jobs").get_by_role("listitem")
        await expect(rows).to_have_count(11)
        await expect(rows.last.get_by_role("button", name="Resume")).to_be_visible()
        await page.get_by_role("button", name="Show earlier jobs").click()
        await expect(rows).to_have_count(13)
        await expect(page.get_by_role("button", name="Show earlier jobs")).to_have_count(0)
        assert len((await api.json("/jobs?finished=true"))["items"]) == 12
        await rows.last.get_by_role("button", name="Stop").press("Enter")
        await expect(rows.last).to_be_focused()
        assert seen.complaints == []


async def test_damaged_file_neither_awaits_detection_nor_offers_a_retry(page: Page) -> None:
    async with operations() as service:
        photo_id = await service.fail("cut.jpg", moderation=Moderation(gate=Gate.HOLD))
        await page.goto(f"{service.url}/#/photos/{photo_id}")
        await expect(page.locator(".notice h2")).to_have_text(["The file is damaged"])
        await expect(page.locator(".photo")).not_to_contain_text("moderat")
        await expect(page.get_by_role("button", name="Try again")).to_have_count(0)
