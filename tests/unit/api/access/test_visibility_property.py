"""No caller gets pixels whose source they may not get, with any preset and by any route.

The real stages process a portrait with seeded random presets. The test judges each response by its
pixels and by the presets file alone, not by the names or lists that the service works with.
"""

import io
from base64 import b64encode
from dataclasses import dataclass, replace
from functools import cache
from hashlib import sha256
from random import Random
from types import SimpleNamespace
from zipfile import ZipFile

import numpy as np
import pytest
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, make_key, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.endpoints.pictures import sizing
from photo_pipeline.api.services import SERVICES
from photo_pipeline.detectors import faces_to_blur
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.moderation import awaiting
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.pipeline.transforms import detect
from photo_pipeline.pipeline.worker.on_demand import Sizes
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.api import api_over
from support.fakes.stores import FakeSessions, FakeSizeUses
from support.hdr_photos import hidden_in_gain_map, stored_gain_map, with_gain_map
from support.paths import SAMPLES
from support.pictures import raw_png, save
from support.pipeline import World, make_photo

SEEDS = range(16)
SIGNER = Signer(secrets=(b"a secret of this test",))
READER, UPLOADER, OPERATOR = make_key(), make_key(), make_key()
SCOPES = {READER: Scope.READ, UPLOADER: Scope.UPLOAD, OPERATOR: Scope.OPERATE}
KEYS = "\n".join(key_line(scope.value, [scope], key) for key, scope in SCOPES.items())

SIDE = 640  # the smallest rendition that has a gain map
FACE = (0.37, 0.15, 0.51, 0.31)
MAGENTA, GREEN = (255, 0, 255), (0, 255, 0)
LOGO = b64encode(save(Image.new("RGB", (64, 32), MAGENTA), "PNG")).decode()
SOURCES = ("640", "320", "640-watermarked", "320-watermarked")
PICTURES = (
    *("original", *SOURCES, *(f"{name}-blurred" for name in SOURCES)),
    *("w240", "w640", "w300.webp", "w240-16x9", "h200", "200x200"),
)


@cache
def portrait():
    with Image.open(SAMPLES / "astronaut.jpg") as image:
        return image.convert("RGB").resize((SIDE, SIDE))


@cache
def upload(hdr):
    """Return the portrait; its gain map shows the face too."""
    return with_gain_map(portrait(), portrait().convert("L")) if hdr else save(portrait(), "JPEG")


def random_table(random):
    """Return one preset as a presets file has it."""
    watermarked = random.choice((["640"], ["640", "320"]))
    sources = ["640", "320", *(f"{name}-watermarked" for name in watermarked)]
    blurred = random.choice(([], ["320"], ["640-watermarked"], ["640", sources[-1]]))
    return {
        "gate": random.choice(("off", "off", "hold", "block")),
        "serve": random.choice(("public", "public", "signed")),
        "resize": {"sizes": [640, 320]},
        "watermark": {
            "renditions": watermarked,
            "image": LOGO,
            "opacity": 1,
            "contrast": 1,
            "unmarked": random.choice(("served", "signed", "withheld")),
        },
        "detect": {
            "detectors": ["faces", "unsafe"],
            "blur_faces": blurred,
            "unblurred": random.choice(("signed", "withheld")),
        },
    }


_outputs = {}


def _memoized(name, stage):
    """Return *stage* with a cache, because many presets have the same steps."""

    def transform(inputs, parameters):
        key = name, *inputs.items(), parameters.model_dump_json(exclude={"unblurred"})
        if key not in _outputs:
            _outputs[key] = stage.transform(inputs, parameters)
        return _outputs[key]

    return replace(stage, transform=transform)


STAGES = {name: _memoized(name, stage) for name, stage in load_all().items()}

_faces = {}


def _memoized_faces_to_hide(picture, score):
    """Search the same pixels once, because different presets blur the same renditions."""
    key = picture.size, sha256(picture.tobytes()).digest(), score
    if key not in _faces:
        _faces[key] = faces_to_blur.faces_to_hide(picture, score)
    return _faces[key]


def _share_of(colour, image):
    """Return the share of the pixels of an RGB *image* that are close to *colour*."""
    bands = zip(image.split(), colour, strict=True)
    red, green, blue = (np.abs(np.asarray(band, np.int16) - value) < 40 for band, value in bands)
    return (red & green & blue).mean()


def _face_detail(image):
    box = [side * share for side, share in zip(image.size * 2, FACE, strict=True)]
    face = np.asarray(image.convert("L").resize((16, 16), box=box), float)
    return np.diff(face, 2, axis=0).ravel()


@dataclass(frozen=True)
class Pixels:
    watermarked: bool
    shows_face: bool


@cache
def inspect_pixels(data):
    """Return what a viewer sees in a picture, on an HDR screen too."""
    with Image.open(io.BytesIO(data)) as image:
        base = image.convert("RGB")
    layers = [base, *filter(None, [stored_gain_map(data)])]
    correlations = [
        np.corrcoef(_face_detail(each), _face_detail(portrait()))[0, 1] for each in layers
    ]
    logo = _share_of(MAGENTA, base)
    return Pixels(watermarked=logo > 0.01, shows_face=any(each > 0.6 for each in correlations))


def allowed(table, pixels, *, privileged):
    """Return whether the manual lets a caller have *pixels*; *privileged*: by key or signature."""
    rules = [table["serve"]]
    if not pixels.watermarked:
        rules.append(table["watermark"]["unmarked"])
    if pixels.shows_face and table["detect"]["blur_faces"]:
        rules.append(table["detect"]["unblurred"])
    return "withheld" not in rules and (privileged or "signed" not in rules)


async def fetch_all(client, photo_id):
    """Yield route, whether the caller is privileged, and bytes, for every picture that is sent."""
    reader = {"X-API-Key": READER}
    async with client.get(f"/status/{photo_id}", headers=reader) as response:
        document = await response.json()
    async with client.get("/photos", headers=reader) as response:
        (item,) = (await response.json())["items"]
    listed = {each["url"] for each in (*document["renditions"], *item["renditions"])}
    srcset = {each.split()[0] for urls in document["srcset"].values() for each in urls.split(", ")}
    requests = [(url, {}, "sig=" in url) for url in sorted(listed | srcset)]
    assert item["srcset_auto"] == document["srcset_auto"]
    sized = (document["srcset_auto"] or "").split()[2::4]  # w320 and w640, like the renditions
    requests += [(url, {"Accept": "image/webp"}, "sig=" in url) for url in sized]
    for name in PICTURES:
        path = f"/photos/{photo_id}/{name}"
        requests += [
            (path, {"Range": "bytes=0-"}, False),
            (path, {"X-API-Key": UPLOADER, "Accept": "image/webp"}, False),
            (path, reader, True),
            (SIGNER.sign(path, "v=1"), {}, True),
        ]
    requests.append((f"/review/{photo_id}/640", reader, True))
    for url, headers, privileged in requests:
        async with client.get(url, headers=headers) as response:
            assert response.status < 500, url
            if response.ok:
                yield url, privileged, await response.read()
    for name in PICTURES:
        body = {"photos": {"ids": [photo_id]}, "picture": name}
        async with client.post("/photos/download", json=body, headers=reader) as response:
            if response.ok:
                with ZipFile(io.BytesIO(await response.read())) as files:
                    yield f"ZIP of {name}", True, files.read(files.namelist()[0])


async def check(client, world, photo_id, table):
    """Assert that nobody gets more than *table* allows; return what was served."""
    moderation = (await world.photos.get(photo_id)).moderation
    served = set()
    async for route, privileged, data in fetch_all(client, photo_id):
        assert not moderation or moderation.verdict in ("passed", "approved"), route
        assert allowed(table, inspect_pixels(data), privileged=privileged), (
            route,
            inspect_pixels(data),
            table,
        )
        served.add((privileged, inspect_pixels(data)))
    return served


def make_world(monkeypatch):
    """Return a pipeline with the real stages, which makes on-demand sizes at once."""
    world = World(stages=STAGES, mongodb=True)

    def run_all(inputs, steps, **_):
        return world.executor.run_all(inputs, steps)

    executor = SimpleNamespace(run_all=run_all)
    sizes = Sizes(world.photos, world.blobs, executor, FakeSizeUses())
    monkeypatch.setattr(world.publisher, "size", lambda request, **_: sizes.make(request))
    monkeypatch.setattr(detect, "faces_to_hide", _memoized_faces_to_hide)
    monkeypatch.setattr(faces_to_blur, "ENLARGED_TO", 320)  # the portrait has no tiny face
    monkeypatch.setattr(sizing, "_MIN_POLL_S", 0.0001)
    return world


async def accept(world, preset, data):
    """Upload the portrait *data*, and return its photo."""
    photo = make_photo(
        tuple(STAGES),
        preset=preset,
        moderation=awaiting(preset.gate),
        width=SIDE,
        height=SIDE,
        bytes=len(data),
        sha256=sha256(data).hexdigest(),
    )
    await world.accept(photo)
    world.blobs.data[photo.original] = data
    return photo


def as_stored_by_0_2_0(preset):
    """Return *preset* without restrictions of blurred copies, which that version did not store."""
    fields = ("withheld", "reserved", "withheld_stages", "reserved_stages")
    return preset.model_copy(
        update={
            field: tuple(n for n in getattr(preset, field) if n != "detect" and "-blurred" not in n)
            for field in fields
        }
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
async def test_no_caller_gets_pixels_of_a_restricted_source(seed, monkeypatch):
    random = Random(seed)  # noqa: S311  # not for secrets
    tables = {"first": random_table(random), "second": random_table(random)}
    first, second = (make_presets(tables, STAGES).named(name) for name in tables)
    if random.random() < 0.5:
        first = as_stored_by_0_2_0(first)
    world = make_world(monkeypatch)
    photo = await accept(world, first, upload(hdr=random.random() < 0.5))
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access, public_url=PublicUrl(signer=SIGNER))
    async with TestClient(TestServer(app)) as client:
        for name, table in tables.items():
            if name == "second":
                await world.reprocess(photo.id, second)
                await check(client, world, photo.id, table)  # the renditions of the first run
            body = world.publisher.queues["resize"].popleft()
            await world.deliver("resize", body)
            await check(client, world, photo.id, table)  # in the middle of the run
            await world.run()
            done = await world.photos.get(photo.id)
            assert done.status == "done", done.error
            served = await check(client, world, photo.id, table)
            # The opposite holds too: every rendition that the table allows is served.
            made = {inspect_pixels(world.blobs.data[each.key]) for each in done.renditions}
            assert served >= {
                (privileged, pixels)
                for pixels in made
                for privileged in (False, True)
                if allowed(table, pixels, privileged=privileged)
            }


EDITS = (
    {"crop": [0, 0, 0.7, 1]},
    {"rotate": 90, "crop": [0, 0, 1, 0.7]},
    {"flip": True, "rotate": 180, "crop": [0, 0, 0.7, 1]},
)
"""Each keeps the face, and crops away the right edge."""


@cache
def _as_uploaded(data, rotate, flip):
    """Return the edited picture *data* with its layers where they are in the portrait."""

    def put_back(layer):
        layer = layer.convert("RGB").rotate(rotate, expand=True)
        layer = layer.transpose(Image.Transpose.FLIP_LEFT_RIGHT) if flip else layer
        whole = Image.new("RGB", (round(layer.width / 0.7), layer.height))
        whole.paste(layer)
        return whole

    with Image.open(io.BytesIO(data)) as image:
        gains = stored_gain_map(data)
        if gains:
            return with_gain_map(put_back(image), put_back(gains))
        return raw_png(put_back(image))


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS[:6])
async def test_no_caller_gets_restricted_or_cropped_pixels_of_an_edit(seed, monkeypatch):
    random = Random(seed)  # noqa: S311  # not for secrets
    table, edit = random_table(random), EDITS[seed % len(EDITS)]
    orientation = edit.get("rotate", 0), edit.get("flip", False)
    plans = Plans(make_presets({"default": table}, STAGES), STAGES)
    picture = portrait().copy()
    picture.paste(GREEN, (round(0.75 * SIDE), 0, SIDE, SIDE))
    data = with_gain_map(picture, picture.convert("L"))
    world = make_world(monkeypatch)
    photo = await accept(world, plans.presets.named(None), data)
    await world.run()
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access, plans=plans, public_url=PublicUrl(signer=SIGNER))
    async with TestClient(TestServer(app)) as client:

        async def check_edit():
            moderation = (await world.photos.get(photo.id)).moderation
            served = [each async for each in fetch_all(client, photo.id)]
            assert not (served and moderation) or moderation.verdict == "passed"
            for route, privileged, sent in served:
                assert sent == data or not _shows_green(sent), route
                if "200x200" in route:
                    continue  # cropped once more, so that face and watermark are elsewhere
                pixels = inspect_pixels(sent)
                if sent != data:
                    put_back = inspect_pixels(_as_uploaded(sent, *orientation))
                    pixels = replace(pixels, shows_face=put_back.shows_face)
                assert allowed(table, pixels, privileged=privileged), (route, pixels, table)
            return [sent for *_, sent in served if sent != data]

        headers = {"X-API-Key": OPERATOR}
        assert (await client.patch(f"/photos/{photo.id}", json={"edit": edit}, headers=headers)).ok
        await app[SERVICES].background.drain(10)
        assert not await check_edit()
        await world.deliver("resize", world.publisher.queues["resize"].popleft())
        await check_edit()
        await world.run()
        done = await world.photos.get(photo.id)
        assert done.status == "done", done.error
        assert bool(await check_edit()) == any(not done.withholds(r.name) for r in done.renditions)
        clean = world.blobs.data[done.rendition("640").key]
        assert inspect_pixels(_as_uploaded(clean, *orientation)).shows_face
        assert _shows_green(data)


@cache
def _shows_green(data):
    with Image.open(io.BytesIO(data)) as image:
        return _share_of(GREEN, image.convert("RGB")) > 0


def test_the_oracle_sees_faces_in_pictures_and_gain_maps():
    def resized(data):
        resize = STAGES["resize"]
        return resize.transform({"original": data}, resize.typed({"sizes": [640]})).pictures[0].data

    assert inspect_pixels(resized(upload(hdr=False))) == Pixels(watermarked=False, shows_face=True)
    assert stored_gain_map(resized(upload(hdr=True)))
    assert inspect_pixels(resized(hidden_in_gain_map(portrait()))).shows_face
    assert not inspect_pixels(resized(hidden_in_gain_map(portrait().rotate(180)))).shows_face
