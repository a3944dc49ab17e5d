"""A random walk through the web UI finds no stale screen.

A user searches, goes back, selects, acts and signs in again, while a second client changes photos
and responses are delayed. Once all has settled, tiles, selection and counts equal those of the API.
The user also types sentences, and each message about a photo must agree with what a visitor gets.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from random import Random
from typing import Any
from urllib.parse import parse_qsl, urlencode

import pytest
from PIL import Image
from playwright.async_api import Page, Route, expect

from support.browser import intercept, sign_in
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.page_service import picture
from support.servers.processes import Fleet
from support.waiting import until

PRESETS = """\
[default]
gate = "off"
resize.sizes = [320, 640]
watermark = { renditions = ["640"], position = "centre" }
detect.detectors = ["tags"]
"""
PLAIN = picture((640, 400))  # it has one colour, so any other is the watermark
MIN_WATERMARK_CONTRAST = 30
SENTENCES = ("a plain teal surface", "something green and blue")
OWNERS = ("ada", "grace")
LICENCE = "https://example.com/terms"
SEARCHES = (
    "",
    "public=false&order=oldest",
    "q=portfolio",
    "q=portfolio&order=oldest",
    "q=-portfolio",
    "creator=Ana",
    "public=true",
    "public=false",
    "creator=Ana&public=true",
    "order=published",
    "creator=Ana&order=published",
    f"licence={LICENCE}&orientation=landscape",
)
CHANGES: dict[str, list[Any]] = {
    "keywords": [["portfolio"], []],
    "creator": ["Ana", "Bob"],
    "licence": [LICENCE, None],
    "private": [True, False],
}
MAX_PHOTOS = 16  # the gallery has tiles only near the viewport
PAGE_SIZE = 4  # so that lists have several pages
STEPS_PER_ROUND = 10
SETTLE_S = 30
SCREEN = """() => {
  const ids = (selector) => [...document.querySelectorAll(selector)].map(({hash}) => hash.slice(9));
  const number = (selector) => parseInt(document.querySelector(selector)?.textContent ?? "0");
  return {
    tiles: ids(".gallery a.tile"),
    locked: ids(".gallery a.tile:has(.badge)"),
    selected: number(".selection:not([hidden]) [role=status]"),
    checked: ids(".gallery li.selected a.tile").length,
    count: location.hash.endsWith("?order=published") ? ids(".gallery a.tile").length
      : number(location.hash.includes("=") ? ".day h2" : ".summary .total"),
  };
}"""


class Walk:
    """The steps of the user and of the second client."""

    def __init__(self, page: Page, operator: Caller, users: list[Caller], seed: int) -> None:
        self.page = page
        self.operator = operator
        self.users = users
        self.user = operator
        self.random = Random(seed)  # noqa: S311  # not for secrets
        self.ids: list[str] = []
        self.trash: list[str] = []
        self.searches: list[str] = [""]  # the browser's history since the sign-in
        self.log: list[str] = []
        self.best_matches = 0  # how many the walk has seen
        self.is_slow = False
        self.delayed: list[asyncio.Event] = []

    async def respond(self, route: Route) -> None:
        """Read the API at once, but let the response wait for a later step."""
        url = route.request.url.replace("limit=200", f"limit={PAGE_SIZE}")
        response = await route.fetch(url=url)
        if self.is_slow:
            self.delayed.append(delivered := asyncio.Event())
            await delivered.wait()
        await route.fulfill(response=response)

    async def round(self) -> None:
        steps: dict[Callable[[], Awaitable[None]], float] = {
            self.search: 2,
            self.go_back: 1,
            self.visit_photo: 1,
            self.select_all: 2,
            self.select_one: 1,
            self.deliver_response: 3,
            self.change: 6,
            self.upload: 1,
            self.delete: 1,
            self.restore: 1,
        }
        self.is_slow = True
        for step in self.random.choices(list(steps), list(steps.values()), k=STEPS_PER_ROUND):
            self.log.append(step.__name__)
            await step()
        await self.settle()

    async def _navigate(self, script: str) -> None:
        await self.page.evaluate(
            f"""() => new Promise((done) => {{
              addEventListener("hashchange", () => done(), {{once: true}});
              {script};
            }})"""
        )

    async def search(self) -> None:
        search = self.random.choice([each for each in SEARCHES if each != self.searches[-1]])
        self.log.append(search)
        self.searches.append(search)
        await self._navigate(f"location.hash = '#/photos?{search}'")

    async def go_back(self) -> None:
        if len(self.searches) > 1:
            self.searches.pop()
            await self._navigate("history.back()")

    async def visit_photo(self) -> None:
        await self._navigate(f"location.hash = '#/photos/{self.random.choice(self.ids)}'")
        await self.change()
        await self._navigate("history.back()")

    async def select_all(self) -> None:
        await self.page.locator("#content").focus()
        await self.page.keyboard.press("Control+a")

    async def select_one(self) -> None:
        await self.page.locator(".gallery a.tile").evaluate_all(
            "(tiles, share) => tiles[Math.floor(share * tiles.length)]?.focus()",
            self.random.random(),
        )
        await self.page.keyboard.press("x")

    async def deliver_response(self) -> None:
        share = self.random.random()  # always drawn, so that timing does not change later steps
        if self.delayed:
            self.delayed.pop(int(share * len(self.delayed))).set()

    async def change(self) -> None:
        change = {name: self.random.choice(values) for name, values in CHANGES.items()}
        await self.operator.json(f"/photos/{self.random.choice(self.ids)}", "PATCH", json=change)

    async def upload(self) -> None:
        if len(self.ids) + len(self.trash) < MAX_PHOTOS:
            owner, creator = self.random.choice(OWNERS), self.random.choice(CHANGES["creator"])
            _, photo = await self.operator.upload(PLAIN, owner=owner, creator=creator)
            self.ids.append(photo["id"])

    async def delete(self) -> None:
        if len(self.ids) > PAGE_SIZE:
            photo_id = self.ids.pop(self.random.randrange(len(self.ids)))
            await self.operator.json(f"/photos/{photo_id}", "DELETE", 202)
            self.trash.append(photo_id)

    async def restore(self) -> None:
        if self.trash:
            self.ids.append(self.trash.pop())
            assert await self.operator.status(f"/photos/{self.ids[-1]}/restore", "POST") < 300

    async def hide_all(self) -> None:
        """Make all photos of the settled screen private: the search then has no public one."""
        self.log.append("hide_all")
        if not await self._found():
            return
        await self.select_all()
        await self.page.keyboard.press("v")
        await self.page.get_by_role("dialog").get_by_role("button", name="Make private").click()

        async def all_private() -> bool:
            return all(photo["private"] for photo in await self._found())

        await until(all_private)
        await self.settle()

    async def type_sentences(self) -> None:
        """Type sentences, at least one of them twice. The last one gets the API's best matches."""
        for sentence in self.random.choices(SENTENCES, k=len(SENTENCES) + 1):
            self.log.append(sentence)
            await self.page.locator("#search").fill(sentence)
            await self.page.keyboard.press("Enter")
            await expect(self.page.locator("#search")).to_be_empty()
            await expect(self.page.locator(".search [aria-busy]")).to_have_count(0)
            search = self.page.url.partition("?")[2]
            if search != self.searches[-1]:
                self.searches.append(search)
        terms = parse_qsl(search)
        assert [value for _, value in terms if value in SENTENCES] == [sentence]
        others = [(name, value) for name, value in terms if name != "order" and value != sentence]
        await self.upload()  # the open results must gain it
        await self.settle()
        found = await self.user.json(f"/photos?{urlencode([*others, ('about', sentence)])}")
        await expect(self.page.locator(".matches .tile")).to_have_count(len(found["items"]))
        self.best_matches += len(found["items"])

    async def check_messages(self) -> None:
        """Hide or publish a photo and embed it. A visitor gets what the messages say."""
        self.log.append("check_messages")
        photos = (await self.user.json("/photos"))["items"]
        if not photos:
            return
        photo = self.random.choice(photos)
        await self._navigate(f"location.hash = '#/photos/{photo['id']}'")
        await expect(self.page.locator(".visibility")).to_be_visible()
        for switch in await self.page.locator(".visibility > button").all():
            await switch.click()
            result = "is public" if photo["private"] else "is private"
            await expect(self.page.locator("#toast")).to_contain_text(result)
        heading = self.page.locator(".visibility h2")
        is_public = await self._visit(f"{self.user.url}/photos/{photo['id']}/320") is not None
        await expect(heading).to_have_text("Public" if is_public else "Private")
        await self._check_embedding()
        await self._navigate("history.back()")
        await self.settle()

    async def _check_embedding(self) -> None:
        await self.page.get_by_role("button", name="Copy as HTML").click()
        dialog = self.page.get_by_role("dialog")
        ratios = await dialog.get_by_role("radio").all()
        if ratios:
            await self.random.choice(ratios).check()
        for index in range(await dialog.locator("option").count()):
            await dialog.get_by_label("Width on your page").select_option(index=index)
            url = (await dialog.locator("pre").inner_text()).split('"')[1].replace("&#38;", "&")
            notes = await dialog.locator(".notes").inner_text()
            shown = await self._visit(url)
            assert ("does not work for visitors" in notes) == (shown is None), (url, notes)
            is_open = shown is not None and "sig=" not in url
            assert ("for as long as the photo is public" in notes) == is_open, (url, notes)
            if shown is not None:
                darkest, lightest = Image.open(BytesIO(shown)).convert("L").getextrema()
                has_watermark = lightest - darkest > MIN_WATERMARK_CONTRAST
                assert ("with a watermark" in notes) == has_watermark, (url, notes)
                assert ("without a watermark" in notes) != has_watermark, (url, notes)
        await self.page.keyboard.press("Escape")

    async def _visit(self, url: str) -> bytes | None:
        """Return the picture that a visitor gets at *url*, if there is one."""
        async with self.operator.http.get(url) as response:
            return await response.read() if response.ok else None

    async def sign_in_again(self) -> None:
        """Let somebody else sign in, in another tab."""
        self.log.append("sign_in_again")
        self.user = self.random.choice([each for each in self.users if each is not self.user])
        async with await self.page.context.new_page() as tab, self.page.expect_event("load"):
            await sign_in(tab, self.user.url, self.user.secret)
        await expect(self.page.locator("#search")).to_be_visible()
        await self.settle()

    async def _found(self) -> list[Any]:
        items: list[Any] = (await self.user.json(f"/photos?{self.searches[-1]}"))["items"]
        return items

    async def settle(self) -> None:
        """Deliver all responses, and wait until the screen shows what the API has."""
        self.is_slow = False
        while self.delayed:
            self.delayed.pop().set()
        screen: dict[str, Any] = {}
        expected: dict[str, Any] = {}

        async def is_processed() -> bool:
            return not (await self.operator.json("/photos?status=queued,processing"))["items"]

        async def is_current() -> bool:
            found = await self._found()
            screen.update(await self.page.evaluate(SCREEN))
            expected.update(
                tiles=[photo["id"] for photo in found],
                locked=[photo["id"] for photo in found if not photo["public"]],
                selected=screen["checked"],
                checked=screen["checked"],
                count=len(found),
            )
            return screen == expected

        await until(is_processed, interval_s=0.1)
        with suppress(AssertionError):  # the next line shows the difference
            await until(is_current, within_s=SETTLE_S, interval_s=0.1)
        assert screen == expected, " ".join(self.log)


@pytest.mark.parametrize(
    ("seed", "rounds"),
    [(1, 8), *(pytest.param(seed, 30, marks=pytest.mark.long) for seed in (2, 3, 4))],
)
async def test_random_walk_finds_no_stale_screen(
    fleet: Fleet, tmp_path: Path, page: Page, seed: int, rounds: int
) -> None:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    settings = {
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_UNDERSTANDING": "search",
    }
    api = await fleet.start_api("api,workers,search,reconcile", environment=settings)
    await fleet.until_connected(api)
    errors: list[str] = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    async with http_session() as http:
        operator = Caller(http, api.url, OPERATOR)
        users = [operator, *[await operator.token(owner) for owner in OWNERS]]
        walk = Walk(page, operator, users, seed)
        for _ in range(MAX_PHOTOS // 2):
            await walk.upload()
        await intercept(page, re.compile(r"/(photos\?|status/|counts)"), walk.respond)
        await sign_in(page, api.url, OPERATOR)
        await walk.settle()
        for number in range(1, rounds + 1):
            await walk.round()
            await (walk.check_messages() if number % 2 else walk.type_sentences())
            if number % 3 == 0:
                await walk.hide_all()
            if number % 4 == 0:
                await walk.sign_in_again()
    assert errors == []
    assert walk.best_matches > 0
