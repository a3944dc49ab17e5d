"""The example application, started as ``make example`` does, in a real browser."""

import asyncio
import json
import os
import re
import sys
from collections.abc import AsyncIterator
from itertools import groupby
from pathlib import Path
from typing import NamedTuple
from uuid import uuid4

import pytest
from PIL import Image
from playwright.async_api import Browser, Page, Route, expect

from photo_pipeline.client import Client, RefusedError
from photo_pipeline.embedded.launch import die_with_parent
from photo_pipeline.embedded.ports import is_free
from support.browser import DEADLINE_MS, intercept, violations, watch
from support.paths import ROOT, SAMPLES
from support.servers.ports import own_ports
from support.waiting import until

EXAMPLE = ROOT / "docs" / "example"
PASSWORD = "correct horse"  # noqa: S105
CC_BY = "https://creativecommons.org/licenses/by/4.0/"
MARKUP = "<b>Zoë</b> & Co"
ADAS_PHOTOS = ("mountains-orientation-3.jpg", "rocket-adobe-rgb.jpg", "coffee-gps.jpg")
OF_MODERATION = ("reports.py", "verdict.js")
OF_PRIVACY = ("privacy.js",)
OF_PUBLIC_PAGES = ("photo.html", "picture.html", "list.html", "photographer.html", "rows.js")
OF_AVATARS = ("avatar.js",)
OF_COVERS = ("cover.js",)
OPTIONAL = OF_MODERATION + OF_PRIVACY + OF_PUBLIC_PAGES + OF_AVATARS + OF_COVERS
OF_THE_SERVICE = re.compile(
    r'photo_pipeline|PHOTO_|photos?\.|[Ww]ebhook|event\b|token|call\(|response\.json|cursor|"file"'
)


class Site(NamedTuple):
    url: str
    service: str
    data: Path
    moderator: Client


@pytest.fixture(scope="module")
async def site(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Site]:
    tmp_path = tmp_path_factory.mktemp("example")
    port, service_port = next(own_ports()), next(own_ports())
    command = [sys.executable, EXAMPLE / "run.py", tmp_path / "data", "--port", port]
    environment = os.environ | {"PHOTO_HTTP_PORT": str(service_port)}
    with (tmp_path / "printed").open("wb") as output:
        arguments = die_with_parent([*map(str, command)])
        process = await asyncio.create_subprocess_exec(*arguments, env=environment, stdout=output)

    def is_announced() -> bool:
        assert process.returncode is None
        return f"the site is on http://localhost:{port}" in (tmp_path / "printed").read_text()

    try:
        await until(is_announced, within_s=300)
        printed = (tmp_path / "printed").read_text()
        ((service, key),) = re.findall(r"moderators sign in on (\S+) with the key (\S+)", printed)
        assert service == f"http://127.0.0.1:{service_port}"
        yield Site(f"http://localhost:{port}", service, tmp_path / "data", Client(service, key))
    finally:
        process.terminate()
        await process.wait()
    assert is_free(service_port)


@pytest.fixture
async def pages(browser: Browser, site: Site) -> AsyncIterator[tuple[Page, Page]]:
    """Open a tab for each of two users."""
    async with (
        await browser.new_page(base_url=site.url) as first,
        await browser.new_page(base_url=site.url) as second,
    ):
        yield first, second


async def sign_up(page: Page, name: str, email: str) -> None:
    await page.goto("/account")
    form = page.locator("[action='/sign-up']")
    for label, text in {"Name": name, "Email": email, "Password": PASSWORD}.items():
        await form.get_by_label(label).fill(text)
    await form.get_by_role("button").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text(f"Photos by {name}")


async def add_photos(page: Page, site: Site, *names: str) -> Client:
    """Upload samples, wait until the gallery shows them, and return a client with its token."""
    await page.get_by_label("Add photos").set_input_files([SAMPLES / name for name in names])
    await expect(page.locator("#gallery img")).to_have_count(len(names), timeout=DEADLINE_MS)
    await page.locator("#gallery img").evaluate_all("all => Promise.all(all.map(i => i.decode()))")
    return Client(site.service, (await (await page.request.post("/token")).json())["token"])


async def leave(page: Page, password: str) -> None:
    await page.goto("/account")
    await page.get_by_label("Password").fill(password)
    await page.get_by_role("button", name="Delete my account").click()


async def expect_signed_out(page: Page) -> None:
    await page.wait_for_url("/")
    await page.get_by_role("link", name="Upload", exact=True).click()
    await expect(page.get_by_role("button", name="Sign up")).to_be_visible()


def count_originals(site: Site) -> int:
    return sum(path.is_file() for path in (site.data / "photos" / "originals").rglob("*"))


async def retry_renew_and_delete(page: Page, client: Client) -> None:
    """Add a second photo with an old token on a bad connection, and delete it."""
    attempts = []

    async def lose_first_attempt(route: Route) -> None:
        attempts.append(route.request.headers["idempotency-key"])
        await (route.abort() if len(attempts) == 1 else route.continue_())

    await intercept(page, "**/upload/", lose_first_attempt)
    await page.evaluate("() => { const later = Date.now() + 31 * 60_000; Date.now = () => later }")
    async with page.expect_request("**/token"):
        await page.get_by_label("Add photos").set_input_files(SAMPLES / "cat-small.jpg")
    await expect(page.locator("#gallery img")).to_have_count(2)
    assert attempts == [attempts[0]] * 2

    page.on("dialog", lambda dialog: dialog.accept())
    await page.get_by_role("button", name="Delete", exact=True).first.click()
    await expect(page.locator("#gallery img")).to_have_count(1)
    assert len((await client.search()).items) == 1


async def cover_a_region(page: Page, client: Client) -> None:
    """Cover the lower right quarter of the first photo, with a drag that leaves the picture."""
    card = page.locator("#gallery img").first
    before = await card.get_attribute("srcset")
    await page.get_by_role("button", name="Cover").first.click()
    picture = page.get_by_alt_text("The whole picture")
    await picture.evaluate("image => image.decode()")
    await picture.hover()
    await page.mouse.down()
    await page.mouse.move(page.viewport_size["width"] - 1, page.viewport_size["height"] - 1)
    await page.mouse.up()
    await page.get_by_role("dialog").get_by_role("button", name="Cover").click()
    await expect(card).not_to_have_attribute("srcset", before)
    await card.evaluate("image => image.decode()")
    photo = await client.status((await client.search()).items[0].id)
    (region,) = photo.cover
    assert region == pytest.approx([0.5, 0.5, 0.5, 0.5], abs=0.01)


async def hide_and_publish(owner: Page, visitor: Page) -> None:
    """Make the first of three photos private, and public again."""
    profile = await owner.get_by_role("link", name="My public page").get_attribute("href")
    figure = owner.locator("#gallery figure").first
    photo_page = await figure.locator("a").get_attribute("href")
    picture = (await figure.locator("img").get_attribute("srcset")).split()[0]
    for is_private in (True, False):
        await figure.get_by_label("Private").click()
        await expect(owner.locator("#gallery a[href]")).to_have_count(2 if is_private else 3)
        await owner.reload()
        await expect(figure.get_by_label("Private")).to_be_checked(checked=is_private)
        await figure.locator("img").evaluate("image => image.decode()")
        assert (await visitor.request.get(picture)).status == (403 if is_private else 200)
        assert (await visitor.request.get(photo_page)).status == (404 if is_private else 200)
        await visitor.goto(profile)
        await expect(visitor.locator("figure img")).to_have_count(2 if is_private else 3)
        await visitor.locator("figure img").first.evaluate("image => image.decode()")
        assert "sig=" not in await visitor.content()
    assert (await visitor.request.get(f"{profile}?cursor=nonsense")).status == 400
    await visitor.goto("/account")


async def change_avatar_twice(owner: Page, visitor: Page, client: Client) -> None:
    """The second avatar replaces the first, and neither is among the user's three photos."""
    for name in ("astronaut.jpg", "cat-small.jpg"):
        await owner.get_by_label("Change your avatar").set_input_files(SAMPLES / name)
        await expect(owner.get_by_label("Change your avatar")).to_have_value("")
        await expect(owner.get_by_role("status")).to_be_empty()
    (avatar,) = (await client.search(preset="avatar")).items
    assert avatar.filename == "cat-small.jpg"
    await owner.reload()
    await visitor.goto(await owner.get_by_role("link", name="My public page").get_attribute("href"))
    for page in (owner, visitor):
        await expect(page.locator("figure img")).to_have_count(len(ADAS_PHOTOS))
        await expect(page.locator(".avatar")).to_have_js_property("naturalWidth", 256)
        shown = await page.request.get(await page.locator(".avatar").get_attribute("src"))
        assert avatar.id in shown.url
    assert avatar.id not in await (await visitor.request.get("/")).text()
    assert (await owner.request.post("/token", form={"preset": "default"})).status == 422
    await visitor.goto("/account")


async def until_notice(page: Page, text: str) -> str:
    """Return the HTML of the user's gallery once it has the notice *text*."""

    async def gallery() -> str | None:
        html = await (await page.request.get("/account")).text()
        return html if text in html else None

    return await until(gallery, interval_s=0.2)


async def report_twice(site: Site, visitor: Page, photo_id: str) -> None:
    await visitor.goto(f"/photos/{photo_id}")
    await expect(visitor.get_by_role("heading", level=1)).to_have_text(f"Photo by {MARKUP}")
    await visitor.locator(".stage img").evaluate("image => image.decode()")
    await visitor.get_by_text("Report this photo").click()
    await visitor.get_by_label("What is wrong").fill("This is my cat")
    await visitor.get_by_role("button", name="Send report").click()
    await expect(visitor.get_by_role("alert")).to_contain_text("Thank you")
    await visitor.reload()  # sends the form again
    await expect(visitor.get_by_role("alert")).to_contain_text("Thank you")
    photo = await site.moderator.status(photo_id)
    assert [report.reason for report in photo.reports] == ["This is my cat"]
    assert photo.renditions
    await site.moderator.decide(photo_id, "dismiss")


async def hold_and_reject(site: Site, owner: Page, visitor: Page, photo_id: str) -> None:
    await site.moderator.report(photo_id, hold=True)
    await until_notice(owner, "cat-small.jpg: held for review")
    await owner.reload()
    await expect(owner.locator("figure")).to_contain_text("waits for a moderator")
    await expect(owner.get_by_role("button", name="Appeal")).to_be_hidden()
    assert (await visitor.request.get(f"/photos/{photo_id}")).status == 404
    too_early = await owner.request.post(f"/photos/{photo_id}/appeal", form={"reason": "Why?"})
    assert too_early.status == 409

    await site.moderator.decide(photo_id, "reject", reason="quokka", statement=MARKUP)
    html = await until_notice(owner, "cat-small.jpg: rejected")
    assert html.count("held for review") == 1
    assert not re.search("quokka|reported|dismissed|review ended|my cat", html)
    await owner.reload()
    await expect(owner.locator("figure p")).to_have_text(MARKUP)
    await expect(owner.locator("#gallery img")).to_have_count(0)


async def appeal(site: Site, owner: Page, stranger: Page, photo_id: str) -> None:
    path, form = f"/photos/{photo_id}/appeal", {"reason": "Another text"}
    assert (await stranger.request.post(path, form=form)).status == 404
    await sign_up(stranger, "Grace", "grace@example.org")
    assert (await stranger.request.post(path, form=form)).status == 404
    await owner.get_by_label("Why is this decision wrong?").fill("I have the RAW file")
    await owner.get_by_role("button", name="Appeal").click()
    await expect(owner.get_by_role("alert")).to_contain_text("look at your photo again")
    assert (await owner.request.post(path, form=form)).ok
    (report,) = (await site.moderator.status(photo_id)).reports
    assert (report.kind, report.reason) == ("appeal", "I have the RAW file")

    await site.moderator.decide(photo_id, "reject", statement="Your appeal was refused.")
    assert (await owner.request.post(path, form=form)).ok
    assert (await site.moderator.status(photo_id)).report_count == 1

    await site.moderator.decide(photo_id, "dismiss")
    await until_notice(owner, "cat-small.jpg: appeal dismissed")
    assert (await owner.request.post(path, form=form)).status == 409


async def leave_despite_preservation(site: Site, owner: Page, photo_id: str) -> None:
    await site.moderator.decide(photo_id, "approve", statement=MARKUP, preserve_until="2099-12-31")
    assert (await owner.request.get(f"/photos/{photo_id}")).ok
    await owner.goto("/account")
    await expect(owner.locator("figure:has(img) p")).to_have_text(MARKUP)
    await leave(owner, PASSWORD)
    await expect_signed_out(owner)

    async def is_hidden() -> bool:
        return (await owner.request.get(f"/photos/{photo_id}")).status == 404

    await until(is_hidden, interval_s=0.2)
    form = {"reason": "Too late", "form_id": str(uuid4())}
    assert (await owner.request.post(f"/photos/{photo_id}/report", form=form)).status == 404
    assert (await owner.request.get(f"/photos/{uuid4()}")).status == 404
    original = await site.moderator.reviewed_picture(photo_id)
    assert original == (SAMPLES / "cat-small.jpg").read_bytes()


async def test_site_opens_on_the_samples_in_justified_rows(pages: tuple[Page, Page]) -> None:
    """It comes first, because other tests add photos."""
    page, _ = pages
    seen = watch(page)
    await page.goto("/")
    samples = json.loads((SAMPLES / "MANIFEST.json").read_text())
    pictures = page.locator(".rows img")
    titles = await pictures.evaluate_all("all => all.map(image => image.alt)")
    assert titles == [sample["shows"] for sample in samples]
    await pictures.first.evaluate("image => image.decode()")
    for width in (390, 1440):
        await page.set_viewport_size({"width": width, "height": 900})
        assert await page.evaluate("document.documentElement.scrollWidth") == width
        boxes = [await picture.bounding_box() for picture in await pictures.all()]
        *full_rows, _ = (list(row) for _, row in groupby(boxes, key=lambda box: box["y"]))
        assert full_rows
        for row in full_rows:
            first, last = row[0], row[-1]
            assert last["height"] == pytest.approx(first["height"], abs=1)
            assert last["x"] + last["width"] == pytest.approx(width - first["x"], abs=1)
    assert not await violations(page)
    assert not seen.complaints


async def test_visitor_searches_browses_and_downloads(site: Site, pages: tuple[Page, Page]) -> None:
    page, _ = pages
    await page.goto("/")
    await page.get_by_role("link", name="Black and white").click()
    await expect(page.get_by_alt_text("Man with a camera on a tripod")).to_be_visible()
    await expect(page.get_by_alt_text("Paint brushes")).to_have_count(0)
    for text, count in ((MARKUP, 0), ("spaniels", 1)):
        await page.get_by_role("searchbox").fill(text)
        await page.keyboard.press("Enter")
        await expect(page.get_by_role("heading")).to_have_text(f"“{text}”")
        await expect(page.locator(".rows img")).to_have_count(count)

    await page.locator(".rows img").click()
    await expect(page.locator("dl")).to_contain_text("Test Camera 16")
    await expect(page.get_by_role("link", name="CC BY 4.0")).to_have_attribute("href", CC_BY)
    async with page.expect_download() as started:
        await page.get_by_role("link", name="Download").click()
    download = await started.value
    assert download.url.startswith(site.service)
    assert download.suggested_filename == "Two spaniels looking out of a window.jpg"
    with Image.open(await download.path()) as image:
        assert image.height == 2048
    await expect(page.locator(".rows img").first).to_be_attached()  # a similar photo
    assert not await violations(page)

    await page.locator(".byline").get_by_role("link", name="Aitzol Berasategi").click()
    await expect(page.get_by_role("heading")).to_have_text("Aitzol Berasategi")
    await expect(page.locator(".rows img")).to_have_count(2)


async def test_one_stream_reports_all_files(pages: tuple[Page, Page]) -> None:
    """With the samples, these photos also fill more than one page of the feed."""
    page, _ = pages
    streams = []
    page.on("websocket", lambda stream: streams.append(stream.url))
    await sign_up(page, "Mary Anning", "mary@example.org")
    rocket = (SAMPLES / "rocket-adobe-rgb.jpg").read_bytes()
    contents = [b"no picture", rocket[: len(rocket) // 50], *[rocket] * 13]
    files = [
        {"name": f"{number}.jpg", "mimeType": "image/jpeg", "buffer": content}
        for number, content in enumerate(contents)
    ]
    await page.get_by_label("Add photos").set_input_files(files)
    await expect(page.locator("#gallery img")).to_have_count(13, timeout=DEADLINE_MS)
    await expect(page.locator("#uploads li")).to_have_text([re.compile(r"^[01]\.jpg: \w")] * 2)
    assert len(streams) == 1

    await page.goto("/")
    await page.keyboard.press("End")
    await expect(page.locator(".rows img")).to_have_count(25)
    await expect(page.get_by_role("link", name="More photos")).to_have_count(0)


async def test_users_publish_report_appeal_and_leave(site: Site, pages: tuple[Page, Page]) -> None:
    ada, zoe = pages
    earlier_originals = count_originals(site)
    await sign_up(ada, "Ada Lovelace", "ada@example.org")
    await sign_up(zoe, MARKUP, "zoe@example.org")
    await ada.wait_for_load_state("networkidle")
    seen, requested = watch(ada), []
    ada.on("request", lambda request: requested.append(request.url))
    clients = {
        "Ada Lovelace": await add_photos(ada, site, *ADAS_PHOTOS),
        MARKUP: await add_photos(zoe, site, "cat-small.jpg"),
    }
    assert not seen.complaints
    assert all(url.startswith((site.service, "data:")) for url in requested)  # nothing is proxied
    for name, client in clients.items():
        photo = await client.status((await client.search()).items[0].id)
        assert photo.facts["watermark"]["text"] == name
        assert photo.details["licence"] == CC_BY
    photo, *_ = (await clients["Ada Lovelace"].search()).items
    srcset = await ada.locator(f"#gallery [href$='{photo.id}'] img").get_attribute("srcset")
    assert f"/{photo.id}/w640-4x3?v={photo.picture_version} 640w" in srcset

    await until_notice(ada, "coffee-gps.jpg: done")
    assert (await ada.request.post("/webhook", data="{}")).status == 401
    foreign = await ada.request.post("/sign-out", headers={"Sec-Fetch-Site": "cross-site"})
    assert foreign.status == 403
    await ada.reload()
    await expect(ada.locator("#gallery img")).to_have_count(len(ADAS_PHOTOS))
    await hide_and_publish(ada, zoe)
    await cover_a_region(ada, clients["Ada Lovelace"])
    await change_avatar_twice(ada, zoe, clients["Ada Lovelace"])
    await ada.wait_for_load_state("networkidle")
    assert PASSWORD.encode() not in (site.data / "site.db").read_bytes()

    await leave(ada, "a wrong password")
    await expect(ada.get_by_role("alert")).to_contain_text("Wrong")
    await leave(ada, PASSWORD)
    await expect_signed_out(ada)
    assert b"ada@example.org" not in (site.data / "site.db").read_bytes()
    with pytest.raises(RefusedError, match="check PHOTO_API_KEY"):
        await clients["Ada Lovelace"].search()

    await until(lambda: count_originals(site) == earlier_originals + 1, interval_s=0.2)
    assert not (await ada.request.get(srcset.split()[0])).ok
    await zoe.reload()
    await expect(zoe.locator("#gallery img")).to_have_count(1)
    assert (await ada.request.post("/token")).status == 401
    await retry_renew_and_delete(zoe, clients[MARKUP])

    photo_id = (await zoe.locator("#gallery a").get_attribute("href")).removeprefix("/photos/")
    await report_twice(site, ada, photo_id)
    await hold_and_reject(site, zoe, ada, photo_id)
    await appeal(site, zoe, ada, photo_id)
    await leave_despite_preservation(site, zoe, photo_id)


def test_at_most_45_lines_concern_the_service() -> None:
    """Public pages, moderation, privacy, avatars and covers are optional, so they do not count."""

    def statements(*patterns: str) -> list[str]:
        lines = [
            line.strip()
            for pattern in patterns
            for path in EXAMPLE.glob(pattern)
            if path.name not in OPTIONAL
            for line in path.read_text().splitlines()
        ]
        return [line for line in lines if line and not line.startswith(("#", "//", '"""'))]

    code = statements("app.py", "accounts.py", "common.py", "static/*.js", "templates/*")
    own = [line for line in code if OF_THE_SERVICE.search(line) and "secrets." not in line]
    presets = statements("presets.toml")
    own += presets[: presets.index("[avatar]")]
    assert 20 < len(own) <= 45, "\n".join(own)
