"""Who gets which picture: every rule with every caller."""

import hmac
import time

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.domain.document import status_document
from photo_pipeline.domain.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.urls.public_url import PublicUrl
from photo_pipeline.urls.signed_urls import Signer
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World, make_photo

SECRET = "a secret of this test"  # noqa: S105
READER, UPLOADER = make_key(), make_key()
KEYS = f"{key_line('reader', [Scope.READ], READER)}\n{key_line('up', [Scope.UPLOAD], UPLOADER)}"

STAGES = {name: {} for name in ("first", "second", "third")}
CLEAN, MARKED = "one", "two"  # made by the first and the second stage
"""As presets with ``unmarked`` have them: the second stage marks what the first one makes."""
WIDTH, HEIGHT = "w160", "h200"
HIDDEN = {"withheld": ("original", CLEAN), "withheld_stages": ("first",)}
RESERVED = HIDDEN | {"reserved": ("original", CLEAN), "reserved_stages": ("first",)}
PRESETS = {
    "public": {},
    "members": {"serve": Serve.SIGNED},
    "marked": HIDDEN,
    "sold": RESERVED,
    "sold to members": RESERVED | {"serve": Serve.SIGNED},
}

ANYONE, EXPIRED, SIGNED, UPLOAD, READ = "anyone", "expired", "signed", "upload", "read"
CALLERS = (ANYONE, EXPIRED, SIGNED, UPLOAD, READ)

SERVED = dict.fromkeys(CALLERS, "served")
WITHHELD = dict.fromkeys(CALLERS, "withheld")
BY_SIGNATURE = {
    ANYONE: "invalid_signature",
    EXPIRED: "signature_expired",
    SIGNED: "served",
    UPLOAD: "invalid_signature",
    READ: "served",
}
ORIGINAL = BY_SIGNATURE | {ANYONE: "not_authenticated", UPLOAD: "missing_scope"}
NEVER = ORIGINAL | {SIGNED: "withheld", READ: "withheld"}

RULES = {
    ("public", "original"): ORIGINAL,
    ("public", CLEAN): SERVED,
    ("public", MARKED): SERVED,
    ("public", WIDTH): SERVED,
    ("public", HEIGHT): BY_SIGNATURE,
    ("members", "original"): ORIGINAL,
    ("members", CLEAN): BY_SIGNATURE,
    ("members", MARKED): BY_SIGNATURE,
    ("members", WIDTH): BY_SIGNATURE,
    ("members", HEIGHT): BY_SIGNATURE,
    ("marked", "original"): NEVER,
    ("marked", CLEAN): WITHHELD,
    ("marked", MARKED): SERVED,
    ("marked", WIDTH): SERVED,
    ("marked", HEIGHT): BY_SIGNATURE,
    ("sold", "original"): ORIGINAL,
    ("sold", CLEAN): BY_SIGNATURE,
    ("sold", MARKED): SERVED,
    ("sold", WIDTH): SERVED,
    ("sold", HEIGHT): BY_SIGNATURE,
    ("sold to members", "original"): ORIGINAL,
    ("sold to members", CLEAN): BY_SIGNATURE,
    ("sold to members", MARKED): BY_SIGNATURE,
    ("sold to members", WIDTH): BY_SIGNATURE,
    ("sold to members", HEIGHT): BY_SIGNATURE,
}


def signed(path: str, seconds: int) -> str:
    """Sign an address as docs/access.md tells other programs to."""
    address = f"{path}?exp={int(time.time()) + seconds}"
    return f"{address}&sig={hmac.new(SECRET.encode(), address.encode(), 'sha256').hexdigest()}"


async def finished(world: World, preset: str) -> Photo:
    photo = make_photo(preset=Preset(name="p", stages=STAGES, **PRESETS[preset]))
    await world.accept(photo)
    await world.run()
    photo = await world.photos.get(photo.id)
    stages = {}
    for name, slot in photo.stages.items():  # as stages say that show the whole photo
        shown = tuple(r.model_copy(update={"in_srcset": True}) for r in slot.renditions)
        stages[name] = slot.model_copy(update={"renditions": shown})
    photo = photo.model_copy(update={"stages": stages})
    await world.photos.become(photo)
    return photo


async def answers(world: World, photo: Photo, picture: str) -> dict[str, str]:
    """Return what each caller gets: ``served``, or the code of the refusal."""
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    path = f"/photos/{photo.id}/{picture}"
    requests = {
        ANYONE: (path, None),
        EXPIRED: (signed(path, -5), None),
        SIGNED: (signed(path, 3600), None),
        UPLOAD: (path, UPLOADER),
        READ: (path, READER),
    }
    found = {}
    async with TestClient(TestServer(api_over(world, access=access, public_url=url))) as client:
        for caller, (address, key) in requests.items():
            headers = {"X-API-Key": key} if key else {}
            async with client.get(address, headers=headers) as answer:
                is_served = answer.status == 200
                found[caller] = "served" if is_served else (await answer.json())["code"]
    return found


@pytest.mark.parametrize(("preset", "picture"), RULES)
async def test_who_gets_a_picture(preset: str, picture: str) -> None:
    world = World()
    photo = await finished(world, preset)
    assert await answers(world, photo, picture) == RULES[preset, picture]


async def test_a_zip_has_what_single_requests_return() -> None:
    world = World()
    photos = {preset: await finished(world, preset) for preset in PRESETS}
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        for (preset, picture), rules in RULES.items():
            body = {"photos": {"ids": [photos[preset].id]}, "picture": picture}
            for caller, key in ((READ, READER), (UPLOAD, UPLOADER), (ANYONE, "")):
                headers = {"X-API-Key": key} if key else {}
                async with client.post("/photos/download", json=body, headers=headers) as answer:
                    is_served = answer.status == 200
                    found = "served" if is_served else (await answer.json())["code"]
                    assert found == (rules if caller == READ else ORIGINAL)[caller]


@pytest.mark.parametrize("picture", ["original", CLEAN, MARKED, WIDTH, HEIGHT])
@pytest.mark.parametrize("preset", PRESETS)
async def test_nobody_gets_a_held_photo(preset: str, picture: str) -> None:
    world = World()
    photo = await finished(world, preset)
    held = Moderation(gate=Gate.HOLD, verdict=Verdict.REJECTED)
    await world.photos.become(photo.model_copy(update={"moderation": held}))
    found = await answers(world, photo, picture)
    assert "served" not in found.values()
    assert found[SIGNED] == found[READ] == "held"


async def test_what_is_sold_needs_a_signed_address_even_where_nobody_needs_a_key() -> None:
    world = World()
    photo = await finished(world, "sold")
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    async with TestClient(TestServer(api_over(world, public_url=url))) as client:
        for picture in ("original", CLEAN):
            address = f"/photos/{photo.id}/{picture}"
            for path, status in ((address, 403), (signed(address, 3600), 200)):
                async with client.get(path) as answer:
                    assert answer.status == status


async def test_caches_keep_no_picture_that_a_key_has_opened() -> None:
    world = World()
    photo = await finished(world, "sold")
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        for picture in ("original", CLEAN):
            address = f"/photos/{photo.id}/{picture}"
            async with client.get(address, headers={"X-API-Key": READER}) as answer:
                assert answer.headers["Cache-Control"] == "private, no-cache"


@pytest.mark.parametrize("preset", ["marked", "sold", "sold to members"])
async def test_a_size_shows_the_mark(preset: str) -> None:
    world = World()
    photo = await finished(world, preset)
    marked = photo.rendition("three")
    assert marked
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    async with TestClient(TestServer(api_over(world, public_url=url))) as client:
        for picture in (WIDTH, HEIGHT):
            async with client.get(signed(f"/photos/{photo.id}/{picture}", 3600)) as answer:
                assert answer.headers["ETag"] == f'"{marked.sha256}"'


async def test_only_marked_pictures_are_for_pages() -> None:
    world = World()
    photo = await finished(world, "sold")
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    document = status_document(photo, url)
    assert {each.name: "sig=" in each.url for each in document.renditions} == {
        CLEAN: True,
        MARKED: False,
        "three": False,
    }
    assert document.links.original == f"/photos/{photo.id}/original"
