"""Who gets which picture: every rule with every caller."""

import hmac
import time

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World, make_photo

SECRET = "a secret of this test"  # noqa: S105
READER, UPLOADER = make_key(), make_key()
KEYS = f"{key_line('reader', [Scope.READ], READER)}\n{key_line('up', [Scope.UPLOAD], UPLOADER)}"

STAGES = {name: {} for name in ("first", "second", "third")}
CLEAN, WATERMARKED = "one", "two"  # made by the first and the second stage
"""As presets with ``unmarked`` have them: the second stage watermarks what the first one makes."""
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
    ("public", WATERMARKED): SERVED,
    ("public", WIDTH): SERVED,
    ("public", HEIGHT): BY_SIGNATURE,
    ("members", "original"): ORIGINAL,
    ("members", CLEAN): BY_SIGNATURE,
    ("members", WATERMARKED): BY_SIGNATURE,
    ("members", WIDTH): BY_SIGNATURE,
    ("members", HEIGHT): BY_SIGNATURE,
    ("marked", "original"): NEVER,
    ("marked", CLEAN): WITHHELD,
    ("marked", WATERMARKED): SERVED,
    ("marked", WIDTH): SERVED,
    ("marked", HEIGHT): BY_SIGNATURE,
    ("sold", "original"): ORIGINAL,
    ("sold", CLEAN): BY_SIGNATURE,
    ("sold", WATERMARKED): SERVED,
    ("sold", WIDTH): SERVED,
    ("sold", HEIGHT): BY_SIGNATURE,
    ("sold to members", "original"): ORIGINAL,
    ("sold to members", CLEAN): BY_SIGNATURE,
    ("sold to members", WATERMARKED): BY_SIGNATURE,
    ("sold to members", WIDTH): BY_SIGNATURE,
    ("sold to members", HEIGHT): BY_SIGNATURE,
}


def signed(path: str, seconds: int) -> str:
    """Sign a URL as docs/reference/access.md describes it for other programs."""
    url = f"{path}?exp={int(time.time()) + seconds}"
    return f"{url}&sig={hmac.new(SECRET.encode(), url.encode(), 'sha256').hexdigest()}"


async def finished(world: World, preset: str) -> Photo:
    photo = make_photo(preset=Preset(name="p", stages=STAGES, **PRESETS[preset]))
    await world.accept(photo)
    await world.run()
    photo = await world.photos.get(photo.id)
    stages = {}
    for name, slot in photo.stages.items():  # as for renditions that show the whole photo
        shown = tuple(r.model_copy(update={"in_srcset": True}) for r in slot.renditions)
        stages[name] = slot.model_copy(update={"renditions": shown})
    photo = photo.model_copy(update={"stages": stages})
    await world.photos.become(photo)
    return photo


async def results(world: World, photo: Photo, picture: str) -> dict[str, str]:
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
        for caller, (target, key) in requests.items():
            headers = {"X-API-Key": key} if key else {}
            async with client.get(target, headers=headers) as response:
                is_served = response.status == 200
                found[caller] = "served" if is_served else (await response.json())["code"]
    return found


@pytest.mark.slow
@pytest.mark.parametrize(("preset", "picture"), RULES)
async def test_who_gets_a_picture(preset: str, picture: str) -> None:
    world = World()
    photo = await finished(world, preset)
    assert await results(world, photo, picture) == RULES[preset, picture]


async def test_a_zip_has_what_single_requests_return() -> None:
    world = World()
    photos = {preset: await finished(world, preset) for preset in PRESETS}
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        for (preset, picture), rules in RULES.items():
            body = {"photos": {"ids": [photos[preset].id]}, "picture": picture}
            for caller, key in ((READ, READER), (UPLOAD, UPLOADER), (ANYONE, "")):
                headers = {"X-API-Key": key} if key else {}
                async with client.post("/photos/download", json=body, headers=headers) as response:
                    is_served = response.status == 200
                    found = "served" if is_served else (await response.json())["code"]
                    assert found == (rules if caller == READ else ORIGINAL)[caller]


@pytest.mark.parametrize("picture", ["original", CLEAN, WATERMARKED, WIDTH, HEIGHT])
@pytest.mark.parametrize("preset", PRESETS)
async def test_held_photo_is_never_served(preset: str, picture: str) -> None:
    world = World()
    photo = await finished(world, preset)
    held = Moderation(gate=Gate.HOLD, verdict=Verdict.REJECTED)
    await world.photos.become(photo.model_copy(update={"moderation": held}))
    found = await results(world, photo, picture)
    assert "served" not in found.values()
    assert found[SIGNED] == found[READ] == "held"


async def test_reserved_picture_needs_a_signed_url_without_keys_too() -> None:
    world = World()
    photo = await finished(world, "sold")
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    async with TestClient(TestServer(api_over(world, public_url=url))) as client:
        for picture in ("original", CLEAN):
            target = f"/photos/{photo.id}/{picture}"
            valid = signed(target, 3600)
            for path, status in ((target, 403), (valid, 200), (valid.replace("?", "/?"), 200)):
                async with client.get(path, allow_redirects=False) as response:
                    assert response.status == status


async def test_picture_fetched_with_a_key_is_private_in_caches() -> None:
    world = World()
    photo = await finished(world, "sold")
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with TestClient(TestServer(api_over(world, access=access))) as client:
        for picture in ("original", CLEAN):
            target = f"/photos/{photo.id}/{picture}"
            async with client.get(target, headers={"X-API-Key": READER}) as response:
                assert response.headers["Cache-Control"] == "private, no-cache"


@pytest.mark.parametrize("preset", ["marked", "sold", "sold to members"])
async def test_on_demand_size_has_the_watermark(preset: str) -> None:
    world = World()
    photo = await finished(world, preset)
    watermarked = photo.rendition("three")
    assert watermarked
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    async with TestClient(TestServer(api_over(world, public_url=url))) as client:
        for picture in (WIDTH, HEIGHT):
            async with client.get(signed(f"/photos/{photo.id}/{picture}", 3600)) as response:
                assert response.headers["ETag"] == f'"{watermarked.sha256}"'


async def test_only_watermarked_renditions_have_unsigned_urls() -> None:
    world = World()
    photo = await finished(world, "sold")
    url = PublicUrl(signer=Signer(secrets=(SECRET.encode(),)))
    document = status_document(photo, url)
    assert {each.name: "sig=" in each.url for each in document.renditions} == {
        CLEAN: True,
        WATERMARKED: False,
        "three": False,
    }
    assert document.links.original == f"/photos/{photo.id}/original"


async def test_invalid_key_does_not_replace_a_signature() -> None:
    world = World()
    photo = await finished(world, "members")
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with (
        TestClient(TestServer(api_over(world, access=access))) as client,
        client.get(f"/photos/{photo.id}/{CLEAN}", headers={"X-API-Key": make_key()}) as response,
    ):
        assert (response.status, (await response.json())["code"]) == (403, "invalid_signature")


@pytest.mark.parametrize("picture", ["original", CLEAN, WIDTH])
async def test_deleted_photo_is_not_served_before_its_files_are_erased(picture: str) -> None:
    world = World()
    photo = await finished(world, "public")
    world.entomb(photo.id)
    found = await results(world, photo, picture)
    assert "served" not in found.values()
    assert found[SIGNED] == found[READ] == "photo_deleted"
