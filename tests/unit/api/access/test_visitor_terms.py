"""What each kind of caller learns of a photo's owner, preset, colours, orientation and tags."""

import json
from collections.abc import AsyncIterator, Mapping
from dataclasses import replace
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import recent
from photo_pipeline.cli import commands
from photo_pipeline.client import Client, RefusedError, UnexpectedAnswerError
from photo_pipeline.domain.photo import RESIZE, Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.removal.trash import new_trash, photo_trashed
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.errors import SettingsError
from photo_pipeline.storage.mongo.queries import photo_counts
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World, make_photo
from support.renditions import slot_with

pytestmark = pytest.mark.mongodb

OWNER = "ada@example.com"
FOLDER = "shoot"
LICENCE = "https://creativecommons.org/licenses/by/4.0/"
RIGHTS = {"licence": LICENCE, "usage_terms": "Name the author", "credit": "Ada's archive"}
PLAIN_KEY = "photo_plain"
KEY_WITH_OWNERS = "photo_with_owners"
LINES = [
    KEYS,
    key_line("plain", [Scope.READ], PLAIN_KEY, KeyLimits(view="visitor")),
    key_line("site", [Scope.READ], KEY_WITH_OWNERS, KeyLimits(view="visitor", owners="shown")),
]
PUBLIC = {"public", "covered", "blurred", "stripped"}
FOUND = {
    "orientation=landscape": PUBLIC,
    "preset=web": PUBLIC,
    "color=red": PUBLIC - {"blurred"},  # the colours are those before the blur
    "color=red&match=all": PUBLIC - {"blurred"},
    f"licence={LICENCE}": PUBLIC - {"stripped"},
    "q=archives": PUBLIC - {"stripped"},  # in the credit
}
"""The photos that each query finds for a visitor."""


def photo_with(tag: str, stages: Mapping[str, Any] | None = None, **fields: Any) -> Photo:
    """Return a public photo that each query in FOUND finds, unless the arguments change that."""
    layers = TextLayers(embedded=RIGHTS | {"city": "Kiel"})
    photo = make_photo([RESIZE], stages={RESIZE: slot_with(RESIZE, ["640"], edited=True)})
    defaults = {
        "status": PhotoStatus.DONE,
        "owner": OWNER,
        "folder": FOLDER,
        "published_at": photo.created_at,
        "width": 640,
        "height": 480,
        "preset": Preset(name="web", stages={RESIZE: {}, **(stages or {})}),
        "found": IndexedFacts(tags=("cat", tag), colours=("red",)),
        "embedded": layers.embedded,
    }
    return Photo.model_validate(dict(photo) | layers.shown | defaults | fields)


def judged(verdict: Verdict) -> Moderation:
    return Moderation(gate=Gate.HOLD, verdict=verdict)


@pytest.fixture
async def names(world: World) -> dict[str, str]:
    """Store a photo in each state, whose name is also its own tag; return the names by id."""
    photos = {
        "public": photo_with("public"),
        "covered": photo_with("covered", edit=PhotoEdit(cover=((0, 0, 0.5, 0.5),))),
        "blurred": photo_with("blurred", {"detect": {"blur_faces": ["640"]}}),
        "stripped": photo_with("stripped", {RESIZE: {"metadata": {"keep": []}}}),
        "private": photo_with("private", private=True),
        "pending": photo_with("pending", moderation=judged(Verdict.PENDING)),
        "held": photo_with("held", moderation=judged(Verdict.REVIEW)),
        "rejected": photo_with("rejected", moderation=judged(Verdict.REJECTED)),
        "trashed": photo_with("trashed"),
    }
    for photo in photos.values():
        await world.photos.insert(photo)
    trashed = photos["trashed"]
    deletion = photo_trashed(trashed, new_trash(3600), at=utc_now())
    assert (await world.photos.apply(trashed.id, trashed.run, deletion)).applied
    return {photo.id: name for name, photo in photos.items()}


@pytest.fixture
async def key(world: World, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Caller]:
    monkeypatch.setattr(recent, "MIN_TTL_S", 3600)  # each caller meets what others have cached
    keyring = Keyring(parse_keys("\n".join(LINES)))
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=keyring))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        yield Caller(http, str(server.make_url("")), OPERATOR)


@pytest.fixture
async def visitors(key: Caller) -> dict[str, tuple[Caller, str]]:
    """Return each caller that gets the view for visitors, and the query that it needs for that."""
    _, share = await key.share(OWNER, FOLDER)
    _, guest = await key.share(OWNER, FOLDER, view="guest")
    return {
        "key with owners": (replace(key, secret=KEY_WITH_OWNERS), ""),
        "plain key": (replace(key, secret=PLAIN_KEY), ""),
        "strong key": (key, "view=visitor"),
        "owner's token": (await key.token(OWNER), "view=visitor"),
        "share": (share, ""),
        "guest": (guest, ""),
    }


@pytest.mark.parametrize("term", [*FOUND, "order=published"])
async def test_term_finds_and_counts_only_what_the_caller_sees(visitors, names, term) -> None:
    for kind, (caller, view) in visitors.items():
        path = f"/photos?{view}&{term}&count=true"
        if term.startswith("preset") and kind in ("share", "guest"):
            problem = await caller.json(path, status=400)
            assert "preset: not with a share's token" in problem["detail"]
            continue
        expected = FOUND.get(term, PUBLIC) | ({"private"} if kind == "guest" else set())

        page = await caller.json(path)
        assert {names[item["id"]] for item in page["items"]} == expected, kind
        assert (await caller.json(f"{path}&limit=1"))["total"] == len(expected), kind


@pytest.mark.parametrize("term", ["", *FOUND])
async def test_topics_and_days_count_only_public_photos(key, visitors, names, term) -> None:
    expected = FOUND.get(term, PUBLIC)
    own_topics = await key.json(f"/labels?{term}")
    assert "held" in {each["name"] for each in own_topics["labels"]}

    for kind, (caller, view) in visitors.items():
        if kind in ("share", "guest"):
            assert await caller.status(f"/labels?{term}") == 403
            continue
        topics = await caller.json(f"/labels?{view}&{term}")
        rare_topics = [{"name": name, "photos": 1} for name in sorted(expected)]
        assert topics == {"labels": [{"name": "cat", "photos": len(expected)}, *rare_topics]}, kind
        days = await caller.json(f"/days?{view}&{term}")
        assert sum(day["photos"] for day in days["items"]) == len(expected), kind


async def test_private_photos_do_not_displace_topics(key: Caller, world: World) -> None:
    hidden_tags = IndexedFacts(tags=[f"a{number}" for number in range(600)])
    for _ in range(2):
        await world.photos.insert(photo_with("", private=True, found=hidden_tags))
    await world.photos.insert(photo_with("", found=IndexedFacts(tags=["zebra"])))

    topics = await replace(key, secret=PLAIN_KEY).json("/labels?limit=1")

    assert topics == {"labels": [{"name": "zebra", "photos": 1}]}


async def test_many_photos_get_estimated_topics(key: Caller, names, monkeypatch) -> None:
    monkeypatch.setattr(photo_counts, "MAX_TAGGED", 2)

    async with Client(key.url, PLAIN_KEY) as client:
        (topic,) = (await client.labels(language="es", limit=1)).labels

    assert (topic.name, topic.text, topic.estimated) == ("cat", "gato", True)


@pytest.mark.parametrize(
    ("words", "expected"),
    [("arch", PUBLIC - {"stripped"}), ("-arch", {"stripped"}), ("kiel", set()), ("-kiel", PUBLIC)],
)
async def test_visitors_search_the_credit_but_no_other_detail(key, names, words, expected) -> None:
    page = await replace(key, secret=PLAIN_KEY).json(f"/photos?q={words}")

    assert {names[item["id"]] for item in page["items"]} == expected


async def test_visitors_cannot_confirm_a_version(key: Caller, visitors, names) -> None:
    version = (await key.json(f"/photos/{next(iter(names))}"))["preset_version"]
    term = f"preset=web:{version}"
    assert (await key.json(f"/photos?{term}"))["items"]

    for kind, (caller, view) in visitors.items():
        for path in ("/photos", "/days", "/labels"):
            assert await caller.status(f"{path}?{view}&{term}") in (400, 403), kind


@pytest.mark.parametrize("secret", [PLAIN_KEY, OPERATOR])
async def test_client_reads_the_view_with_any_key(key: Caller, names, secret: str) -> None:
    ids = {name: photo_id for photo_id, name in names.items()}

    async with Client(key.url, secret) as client:
        assert {names[photo.id] async for photo in client.photos_as_visitor()} == PUBLIC
        assert (await client.status_as_visitor(ids["public"])).licence == LICENCE
        with pytest.raises(RefusedError, match="no photo"):
            await client.status_as_visitor(ids["private"])


async def test_client_names_the_methods_for_a_visitors_key(key: Caller, names) -> None:
    public_id = next(iter(names))

    async with Client(key.url, PLAIN_KEY) as client:
        calls = client.status(public_id), client.wait(public_id), client.search()
        for call in (*calls, anext(client.photos())):
            with pytest.raises(UnexpectedAnswerError, match="_as_visitor"):
                await call


async def test_visitors_get_the_time_of_publication(visitors, names) -> None:
    for kind, (caller, view) in visitors.items():
        page = await caller.json(f"/photos?{view}")
        assert all(item["published_at"] for item in page["items"]), kind


async def test_token_gets_only_its_owners_topics(key: Caller, names) -> None:
    assert await (await key.token("bob")).json("/labels") == {"labels": []}


async def test_rights_are_shown_only_if_the_pictures_have_them(visitors, names) -> None:
    for kind, (caller, view) in visitors.items():
        for item in (await caller.json(f"/photos?{view}"))["items"]:
            shown = {name: item[name] for name in RIGHTS if name in item}
            assert shown == ({} if names[item["id"]] == "stripped" else RIGHTS), kind


@pytest.mark.parametrize("path", ["/photos?", "/photos?order=taken&", "/photos/{}?", "/status/{}?"])
async def test_only_its_own_key_gets_the_owner(visitors, names, path: str) -> None:
    public_id = next(iter(names))
    for _ in range(2):  # in the second round, each caller follows all others
        for kind, (caller, view) in visitors.items():
            if "{}" in path and kind in ("share", "guest"):
                continue
            for query in (view, "view=visitor"):
                body = await caller.json(path.format(public_id) + query)
                owners = {item.get("owner") for item in body.get("items", [body])}
                assert owners == {OWNER if kind == "key with owners" else None}, kind


@pytest.mark.parametrize("query", ["view=visitor with owners", "owners=shown", "shows_owners=true"])
async def test_no_query_asks_for_owners(key: Caller, query: str) -> None:
    assert await replace(key, secret=PLAIN_KEY).status(f"/photos?{query}") == 400


def test_command_writes_a_line_that_shows_owners(capsys: pytest.CaptureFixture[str]) -> None:
    commands.key("site", scope=["read"], view="visitor", show_owners=True, json=True)

    line = json.loads(capsys.readouterr().out)["line"]
    assert line.startswith("site read view=visitor owners=shown ")
    assert parse_keys(line)[0].caller.shows_owners


def test_owners_need_the_view_for_visitors() -> None:
    with pytest.raises(SettingsError, match="owners=shown needs view=visitor"):
        commands.key("site", scope=["read"], show_owners=True)
    with pytest.raises(ValueError, match="owners=shown needs view=visitor"):
        KeyLimits.parse(["owners=shown"])
    with pytest.raises(ValueError, match="owners must be"):
        KeyLimits.parse(["view=visitor", "owners=hidden"])
