"""The facts of a held photo, reasons for rejecting it, and the log of decisions."""

from collections.abc import AsyncIterator

import pytest
from playwright.async_api import Browser, Page, Route, expect

from support.browser import Seen, intercept, violations
from support.page_service import PageService, page_service
from support.waiting import until

UPLOAD_FACTS = {
    "uploaded_by": "shop",
    "same_uploader": {"waiting": 4, "rejected": 12},
    "folder": "Summer/day 1",
    "metadata": {"order": 7, "customer": {"name": "<b>Ada</b>"}},
    "labels": ["drum"],
}


@pytest.fixture
async def held() -> AsyncIterator[PageService]:
    async with page_service(4) as service:
        service.extra_fields = UPLOAD_FACTS
        yield service


async def _shown(page: Page, photo: str) -> None:
    """Wait until a photo can be judged."""
    await expect(page.get_by_alt_text(f"{photo}.jpg")).to_be_in_viewport(ratio=1)
    approve = page.get_by_role("button", name="Approve", exact=True)
    await expect(approve).to_have_attribute("aria-disabled", "false")


async def _open(page: Page, held: PageService) -> None:
    """Open Review, and unveil the first photo."""
    await page.goto(f"{held.url}/#/review")
    await page.get_by_role("button", name="Show the picture").click()


async def _decided(held: PageService, number: int) -> None:
    def sent() -> bool:
        return len(held.verdicts) == number

    await until(sent)


@pytest.mark.parametrize(
    ("language", "sentences"),
    [
        ("en", ("It matches the rule “weapon”. The match score is 0.87", "It contains a QR code")),
        (
            "es",
            ("Coincide con la regla «weapon». La coincidencia es de 0,87", "Contiene un código QR"),
        ),
    ],
)
async def test_held_photo_shows_its_rules_and_codes(
    held: PageService, page: Page, seen: Seen, language: str, sentences: tuple[str, ...]
) -> None:
    text = 'https://example.org/<a href="/">win</a>'
    flags = [("rule", "weapon"), ("code", "qr_code")]
    held.extra_fields = {
        "moderation": {
            "verdict": "review",
            "score": 0.01,
            "band": "ok",
            "reason": "rule met: weapon; code found: qr_code",
            "by": None,
            "flags": [{"kind": kind, "name": name, "checked": True} for kind, name in flags],
        },
        "rules": [{"name": "weapon", "score": 0.87}],
        "codes": [{"format": "qr_code", "text": text}],
    }
    await page.add_init_script(
        f"Object.defineProperty(navigator, 'languages', {{value: ['{language}']}})"
    )
    await page.goto(f"{held.url}/#/review")
    await expect(page.locator(".why p")).to_contain_text([*sentences, text])
    await expect(page.locator(".why p")).to_have_count(3)
    await expect(page.locator(".why a")).to_have_count(0)
    assert seen.complaints == []


async def test_phone_shows_every_text_of_the_user(held: PageService, page: Page) -> None:
    names = ("title", "headline", "caption", "alt_text", "creator", "copyright")
    texts = {name: f"<b>my {name}</b>" for name in names}
    details = {"credit": "my credit", "usage_terms": "x" * 90, "city": "my city"}
    held.extra_fields = {
        **texts,
        "keywords": ["my keyword"],
        "details": details,
        "camera": {"model": "my camera"},
    }
    await page.set_viewport_size({"width": 375, "height": 740})
    for route in ("review", "review/several"):
        await page.goto(f"{held.url}/#/{route}")
        place = ".grid" if route.endswith("several") else ".desk"
        written = page.locator(f"{place} .user-texts").first
        for text in (*texts.values(), *details.values(), "my keyword", "my camera"):
            await expect(written.get_by_text(text, exact=True)).to_be_visible()
        assert await page.evaluate("document.documentElement.scrollWidth <= innerWidth")


async def test_held_photo_shows_its_uploader_and_can_be_zoomed(
    held: PageService, page: Page, seen: Seen
) -> None:
    await page.goto(f"{held.url}/#/review")
    await expect(page.get_by_alt_text("Hidden picture")).to_be_visible()
    facts = page.locator(".known")
    for text in ("shop", "4 to review · 12 rejected", "Summer/day 1", "drum", "<b>Ada</b>"):
        await expect(facts.get_by_text(text, exact=True)).to_be_visible()
    await page.keyboard.press("+")
    await expect(page.get_by_alt_text("Hidden picture")).to_be_visible()
    await page.keyboard.press("Space")
    await _shown(page, "photo-0")

    picture, image = page.locator(".picture"), page.get_by_alt_text("photo-0.jpg")
    box = await picture.bounding_box()
    assert box is not None
    for enlarge, back in (("+", "-"), ("click", "Escape")):
        await (image.click() if enlarge == "click" else page.keyboard.press(enlarge))
        await expect(page.get_by_role("button", name="Zoom out")).to_be_visible()
        assert await picture.bounding_box() == box
        assert (await image.bounding_box() or {})["width"] > 2 * box["width"]
        await page.keyboard.press(back)
        await expect(image).to_be_in_viewport(ratio=1)
    await page.keyboard.press("+")
    await page.keyboard.press("ArrowRight")  # to another part, not to the next photo
    await page.keyboard.press("a")
    await _shown(page, "photo-1")  # all of it
    await _decided(held, 1)
    assert held.verdicts == [("photo-0", "approve")]
    assert seen.complaints == []


async def test_point_of_a_rule_is_marked_and_follows_the_zoom(
    held: PageService, page: Page
) -> None:
    point = {"x": 0.4, "y": 0.6}
    rules = {"knife": point, "fork": point, "casino": None}
    held.extra_fields["rules"] = [
        {"name": name, "score": 0.9, "point": at} for name, at in rules.items()
    ]
    await page.goto(f"{held.url}/#/review")
    await expect(page.get_by_alt_text("Hidden picture")).to_be_visible()
    await expect(page.locator(".rule-point")).to_have_count(0)
    await page.keyboard.press("Space")
    await _shown(page, "photo-0")
    await expect(page.locator(".rule-point")).to_have_text(["knife, fork"])
    mark = page.get_by_role("img", name="knife, fork match 40 % from the left and 60 % from")
    assert await violations(page) == []
    for key, button in (("-", "Zoom in"), ("+", "Zoom out")):
        await page.keyboard.press(key)
        await expect(page.get_by_role("button", name=button)).to_be_visible()
        box = await mark.bounding_box()
        image = await page.get_by_alt_text("photo-0.jpg").bounding_box()
        x = (box["x"] + box["width"] / 2 - image["x"]) / image["width"]
        y = (box["y"] + box["height"] / 2 - image["y"]) / image["height"]
        assert {"x": x, "y": y} == pytest.approx(point, abs=0.005)


async def test_review_reason_is_shown(held: PageService, page: Page) -> None:
    because = {
        "similar to known picture: ad": "It looks like a picture on the blocklist: ad.",
        "known picture: spam": "It looks like a picture on the blocklist: spam.",
        "detection did not run: no model": "It has not been checked: no model.",
        None: "It has not been checked.",
    }
    for reason, text in because.items():
        moderation = {"verdict": "review", "score": None, "reason": reason, "by": None}
        held.extra_fields = {"moderation": moderation, "thresholds": None}
        await page.goto(f"{held.url}/#/review")
        await page.reload()
        await expect(page.get_by_text(text, exact=True)).to_be_visible()
    for band, reason, text in (
        ("ok", "detection did not check: sensor", "could not check parts of the file"),
        ("ok", "edited after its approval", "It was edited after it was approved."),
        (
            "review",
            "flagged for review by detection (view: hdr)",
            "one such appearance (hdr) at 0.50",
        ),
    ):
        rated = {"verdict": "review", "score": 0.5, "band": band, "reason": reason, "by": None}
        held.extra_fields = {"moderation": rated}
        await page.reload()
        await expect(page.get_by_text(text)).to_be_visible()


async def test_rejection_with_a_configured_reason_adds_to_the_blocklist(
    held: PageService, page: Page
) -> None:
    held.reject_reasons = ["Not our product", "Spam"]
    await _open(page, held)
    for photo, keys in (("photo-0", "r2"), ("photo-1", "rk2"), ("photo-2", "rk")):
        await _shown(page, photo)
        await expect(page.get_by_role("button", name="Violence")).to_have_count(0)
        for key in keys:
            await page.keyboard.press(key)
    await page.keyboard.press("9")  # there is none
    await page.get_by_label("Other reason").fill("A rival")
    await page.get_by_role("button", name="Reject and block").click()
    await _decided(held, 3)
    sent = [(body["reason"], body.get("known")) for body in held.decided.values()]
    assert sent == [("Spam", None), ("Spam", "Spam"), ("A rival", "A rival")]


async def test_decisions_can_be_undone_after_a_reload(
    held: PageService, page: Page, browser: Browser, seen: Seen
) -> None:
    await _open(page, held)
    await _shown(page, "photo-0")
    await page.keyboard.press("a")
    await _shown(page, "photo-1")
    await page.keyboard.press("r")
    await page.keyboard.press("1")
    await _decided(held, 2)
    held.decided["photo-3"] = {"verdict": "approve", "by": "web page"}  # by somebody else
    held.waiting.remove("photo-3")

    await page.reload()
    await page.get_by_role("button", name="Undo decision on photo-1.jpg").click()
    await expect(page.get_by_role("button", name="Undo decision on photo-0.jpg")).to_be_visible()
    await _decided(held, 3)
    assert held.verdicts[-1] == ("photo-1", "undecided")

    await page.get_by_role("link", name="Decisions").click()
    rows = page.locator(".log li")
    await expect(rows).to_have_count(2)
    await expect(page.locator(".log img")).to_have_count(0)
    await page.get_by_role("button", name="Show photo-0.jpg").click()
    await expect(page.get_by_alt_text("photo-0.jpg")).to_be_visible()
    await page.get_by_role("button", name="Undo the decision on photo-3.jpg").click()
    await expect(rows.filter(has_text="photo-3.jpg")).to_contain_text("back in review")
    await _decided(held, 4)
    assert held.verdicts[-1] == ("photo-3", "undecided")
    await page.get_by_role("link", name="Rejected").click()
    await expect(page.get_by_role("heading", name="No decisions yet")).to_be_visible()
    assert seen.complaints == []


async def test_link_opens_a_photo_beyond_the_first_page(held: PageService, page: Page) -> None:
    held.waiting = [f"01a2a833-0000-7000-8000-{number:012}" for number in range(70)]
    first, far = held.waiting[0], held.waiting[60]
    await page.goto(f"{held.url}/#/review/{far}")
    await page.get_by_role("button", name="Show the picture").click()
    await _shown(page, far)
    await page.evaluate("dispatchEvent(new Event('hashchange'))")  # read once more
    await _shown(page, far)
    await page.keyboard.press("a")
    await _shown(page, first)
    await page.keyboard.press("z")
    await _shown(page, far)


async def test_review_scope_alone_sees_other_decisions(held: PageService, page: Page) -> None:
    async def allow_reviews(route: Route) -> None:
        await route.fulfill(json={"name": "ada", "scopes": ["review"]})

    await intercept(page, "**/session", allow_reviews)
    await _open(page, held)
    await _shown(page, "photo-0")
    held.waiting.remove("photo-0")
    await page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    await _shown(page, "photo-1")
    await expect(page.get_by_role("heading", name="3 photos to review")).to_be_visible()


async def test_review_views_are_accessible(held: PageService, browser: Browser) -> None:
    held.decided["photo-9"] = {"verdict": "reject", "by": "ada", "reason": "Spam"}
    async with await browser.new_context(reduced_motion="reduce") as context:
        page = await context.new_page()
        for path, keys in (("", " r"), ("/several", " "), ("/decisions", "")):
            await page.set_viewport_size({"width": 1280, "height": 720})
            await page.goto(f"{held.url}/#/review{path}")
            await page.reload()
            await expect(page.get_by_role("heading", level=1)).to_be_visible()
            for key in keys:
                await page.keyboard.press(key)
                await expect(page.locator(".veiled, .closed")).to_have_count(0)
            if path == "/several":
                await expect(page.locator(".seen")).to_have_count(4)
            assert await violations(page) == [], path
            for width in (1280, 320):
                await page.set_viewport_size({"width": width, "height": 640})
                wide = await page.evaluate("document.documentElement.scrollWidth")
                assert wide <= width, path
