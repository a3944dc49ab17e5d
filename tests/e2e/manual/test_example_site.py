"""The example application, started as ``make example`` does, in a real browser."""

import asyncio
import os
import re
import sys
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple
from uuid import uuid4

import pytest
from playwright.async_api import Browser, Page, Route, expect

from photo_pipeline.client import Client, RefusedError
from photo_pipeline.embedded.launch import die_with_parent
from photo_pipeline.embedded.ports import is_free
from support.browser import intercept, watch
from support.paths import ROOT, SAMPLES
from support.servers.ports import own_ports
from support.waiting import until

EXAMPLE = ROOT / "docs" / "example"
PASSWORD = "correct horse"  # noqa: S105
MARKUP = "<b>Zoë</b> & Co"
ADAS_PHOTOS = ("mountains-orientation-3.jpg", "rocket-adobe-rgb.jpg", "coffee-gps.jpg")
OF_MODERATION = ("reports.py", "verdict.js", "photo.html")
OF_PRIVACY = ("portfolio.py", "privacy.js", "portfolio.html")
OF_AVATARS = ("avatar.js",)
OF_COVERS = ("cover.js",)
OF_THE_SERVICE = re.compile(
    r'photo_pipeline|PHOTO_|photos?\.|[Ww]ebhook|event\b|token|call\(|response\.json|cursor|"file"'
)


class Site(NamedTuple):
    url: str
    service: str
    data: Path
    moderator: Client


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[Site]:
    port, service_port = next(own_ports()), next(own_ports())
    command = [sys.executable, EXAMPLE / "run.py", tmp_path / "data", "--port", port]
    environment = os.environ | {"PHOTO_HTTP_PORT": str(service_port)}
    with (tmp_path / "printed").open("wb") as output:
        arguments = die_with_parent([*map(str, command)])
        process = await asyncio.create_subprocess_exec(*arguments, env=environment, stdout=output)

    def listening() -> bool:
        assert process.returncode is None
        return not is_free(port)

    try:
        await until(listening, within_s=120)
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
    await page.goto("/")
    form = page.locator("[action='/sign-up']")
    for label, text in {"Name": name, "Email": email, "Password": PASSWORD}.items():
        await form.get_by_label(label).fill(text)
    await form.get_by_role("button").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text(f"Photos by {name}")


async def add_photos(page: Page, site: Site, *names: str) -> Client:
    """Upload samples, wait until the gallery shows them, and return a client with its token."""
    await page.get_by_label("Add photos").set_input_files([SAMPLES / name for name in names])
    await expect(page.locator("#gallery img")).to_have_count(len(names))
    await page.locator("#gallery img").evaluate_all("all => Promise.all(all.map(i => i.decode()))")
    return Client(site.service, (await (await page.request.post("/token")).json())["token"])


async def leave(page: Page, password: str) -> None:
    await page.goto("/")
    await page.get_by_label("Password").fill(password)
    await page.get_by_role("button", name="Delete my account").click()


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
    portfolio = await owner.get_by_role("link", name="My public page").get_attribute("href")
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
        await visitor.goto(portfolio)
        await expect(visitor.locator("img")).to_have_count(2 if is_private else 3)
        await visitor.locator("img").first.evaluate("image => image.decode()")
        assert "sig=" not in await visitor.content()
    assert (await visitor.request.get(f"{portfolio}?cursor=nonsense")).status == 400
    await visitor.goto("/")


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
        await expect(page.locator("#gallery img")).to_have_count(len(ADAS_PHOTOS))
        await expect(page.locator("#avatar")).to_be_visible()
        await page.locator("#avatar").evaluate("image => image.decode()")
        assert avatar.id in await page.locator("#avatar").evaluate("image => image.currentSrc")
    assert (await owner.request.post("/token", form={"preset": "default"})).status == 422
    await visitor.goto("/")


async def until_notice(page: Page, text: str) -> str:
    """Return the HTML of the user's gallery once it has the notice *text*."""

    async def gallery() -> str | None:
        html = await (await page.request.get("/")).text()
        return html if text in html else None

    return await until(gallery, interval_s=0.2)


async def report_twice(site: Site, visitor: Page, photo_id: str) -> None:
    await visitor.goto(f"/photos/{photo_id}")
    await expect(visitor.get_by_role("heading")).to_have_text(f"Photo by {MARKUP}")
    await visitor.locator("img").evaluate("image => image.decode()")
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
    await owner.goto("/")
    await expect(owner.locator("figure:has(img) p")).to_have_text(MARKUP)
    await leave(owner, PASSWORD)
    await expect(owner.get_by_role("button", name="Sign up")).to_be_visible()

    async def is_hidden() -> bool:
        return (await owner.request.get(f"/photos/{photo_id}")).status == 404

    await until(is_hidden, interval_s=0.2)
    form = {"reason": "Too late", "form_id": str(uuid4())}
    assert (await owner.request.post(f"/photos/{photo_id}/report", form=form)).status == 404
    assert (await owner.request.get(f"/photos/{uuid4()}")).status == 404
    original = await site.moderator.reviewed_picture(photo_id)
    assert original == (SAMPLES / "cat-small.jpg").read_bytes()


async def test_users_publish_report_appeal_and_leave(site: Site, pages: tuple[Page, Page]) -> None:
    ada, zoe = pages
    await sign_up(ada, "Ada Lovelace", "ada@example.org")
    await sign_up(zoe, MARKUP, "zoe@example.org")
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
        year = re.match(r"\d{4}", photo.taken_at or f"{datetime.now(UTC)}")[0]
        assert photo.facts["watermark"]["text"] == f"© {year} {name}"
    srcset = await ada.locator("#gallery img").last.get_attribute("srcset")
    photos = (await clients["Ada Lovelace"].search()).items
    assert f"/{photos[-1].id}/w640-4x3?v={photos[-1].picture_version} 640w" in srcset
    await expect(zoe.locator("figcaption span")).to_have_text(f"Photo: {MARKUP}")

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
    await expect(ada.get_by_role("button", name="Sign up")).to_be_visible()
    assert b"ada@example.org" not in (site.data / "site.db").read_bytes()
    with pytest.raises(RefusedError, match="check PHOTO_API_KEY"):
        await clients["Ada Lovelace"].search()

    def only_one_original_is_left() -> bool:
        files = (site.data / "photos" / "originals").rglob("*")
        return sum(path.is_file() for path in files) == 1

    await until(only_one_original_is_left, interval_s=0.2)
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
    """Reports, appeals, private photos, avatars and covers are optional, so they do not count."""

    def statements(*patterns: str) -> list[str]:
        lines = [
            line.strip()
            for pattern in patterns
            for path in EXAMPLE.glob(pattern)
            if path.name not in OF_MODERATION + OF_PRIVACY + OF_AVATARS + OF_COVERS
            for line in path.read_text().splitlines()
        ]
        return [line for line in lines if line and not line.startswith(("#", "//", '"""'))]

    code = statements("app.py", "accounts.py", "common.py", "static/*.js", "templates/*")
    own = [line for line in code if OF_THE_SERVICE.search(line) and "secrets." not in line]
    presets = statements("presets.toml")
    own += presets[: presets.index("[avatar]")]
    assert 20 < len(own) <= 45, "\n".join(own)
