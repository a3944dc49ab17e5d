"""``PATCH /photos/{id}`` edits the picture: its runs, its files and its moderation."""

import io
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from hashlib import sha256
from types import SimpleNamespace

import numpy as np
import pytest
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image

from photo_pipeline.api.services import SERVICES
from photo_pipeline.backup.recovery.files import replace_files
from photo_pipeline.backup.verify.photo_check import PhotoCheck
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.removal.blocklist import listed_picture
from photo_pipeline.domain.values.moderation import awaiting
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.pipeline.worker.sandbox.inputs import step_inputs
from photo_pipeline.storage.inventory import recorded_files
from support.api import Client, api_over
from support.certificates import make_certificate
from support.pictures import gaussian_noise, save
from support.pipeline import World, make_photo
from support.recovery import record_recovery, recreate_documents

pytestmark = pytest.mark.slow

REAL = load_all()
LEFT, RIGHT = {"crop": [0, 0, 0.5, 1]}, {"crop": [0.5, 0, 0.5, 1]}
SQUARE = {"name": "square", "width": 40, "height": 40, "fit": "fill", "gravity": "centre"}
PRESET = {
    "resize": {"sizes": [240], "renditions": [SQUARE]},
    "watermark": {"renditions": ["240", "original"]},
    "detect": {"rendition": "240", "detectors": ["unsafe"]},
}


def _upload():
    """Return a photo of 240 x 160 pixels, whose left half is blue and whose right half is red."""
    clouds = gaussian_noise((12, 8), 50).resize((240, 160))
    red = Image.new("L", clouds.size)
    red.paste(255, (120, 0, 240, 160))
    return save(Image.merge("RGB", (red, clouds, red.point(lambda value: 255 - value))))


def _red(data):
    """Return the share of red pixels."""
    with Image.open(io.BytesIO(data)) as image:
        pixels = np.asarray(image.convert("RGB"), int)
    return (pixels[..., 0] - pixels[..., 2] > 100).mean()


def _detect(inputs, parameters):
    """Detect without models; a picture is unsafe if nearly all of it is red."""
    output = REAL["detect"].transform(inputs, parameters.model_copy(update={"detectors": ()}))
    band = "review" if _red(inputs[parameters.rendition]) > 0.9 else "ok"
    report = {"status": "run", "thresholds": {"review": 0.2, "block": 0.8}}
    judged = {"unsafe": {"score": 0.5, "band": band}, "detectors": {"unsafe": report}}
    return replace(output, facts={**output.facts, **judged})


STAGES = REAL | {"detect": replace(REAL["detect"], transform=_detect, missing=dict)}


@dataclass
class Service:
    world: World
    client: Client
    id: str

    async def photo(self):
        return await self.world.photos.get(self.id)

    async def status(self):
        return await (await self.client.get(f"/status/{self.id}")).json()

    async def patch(self, body, **more):
        response = await self.client.patch(f"/photos/{self.id}", json=body, **more)
        await self.client.app[SERVICES].background.drain(10)
        return response.status, await response.json()

    async def edit(self, edit, **more):
        """Edit the photo, and return its status document after the run."""
        status, document = await self.patch({"edit": edit, **more})
        assert (status, document["status"]) == (200, "queued"), document
        await self.world.run()
        return await self.status()

    async def review(self, verdict, **more):
        body = {"verdict": verdict, "by": "ada", **more}
        return (await self.client.post(f"/review/{self.id}", json=body)).status

    async def fetch(self, name):
        response = await self.client.get(f"/photos/{self.id}/{name}")
        return await response.read() if response.ok else response.status


@pytest.fixture
async def start():
    """Return a function that uploads and processes the photo, with changes to the preset."""
    async with AsyncExitStack() as stack:

        async def start_(**table):
            world, data = World(stages=STAGES, fused=True, mongodb=True), _upload()
            plans = Plans(make_presets({"default": PRESET | table}, STAGES), STAGES)
            preset = plans.presets.named(None)
            photo = make_photo(
                tuple(STAGES),
                preset=preset,
                moderation=awaiting(preset.gate),
                format="png",
                width=240,
                height=160,
                bytes=len(data),
                sha256=sha256(data).hexdigest(),
            )
            await world.accept(photo)
            await world.blobs.write(photo.original, data)
            await world.run()
            server = TestServer(api_over(world, plans=plans))
            return Service(world, await stack.enter_async_context(TestClient(server)), photo.id)

        yield start_


def _urls(document):
    return {each["url"] for each in document["renditions"]}


async def test_edit_replaces_every_picture_and_null_restores_them(start):
    service = await start()
    before = await service.status()
    edit = {"rotate": 90, "crop": [0, 0, 1, 0.5]}
    _, queued = await service.patch({"edit": edit})
    assert (queued["edit"], queued["original_size"]) == (edit, [240, 160])
    assert (queued["width"], queued["height"]) == (160, 120)
    assert (queued["renditions"], queued["placeholder"], queued["detection"]) == ([], None, None)
    assert [await service.fetch(name) for name in ("240", "w160")] == [409, 409]
    await service.world.run()
    after = await service.status()
    assert _urls(after).isdisjoint(_urls(before))
    assert [_red(await service.fetch(each["name"])) for each in after["renditions"]] == [0] * 4
    assert await service.fetch("original") == _upload()
    assert service.world.blobs.of_photos() == set(recorded_files(await service.photo()))
    outcome = service.world.publisher.outcomes[-1]
    assert outcome.type == "photo.done"
    assert {each.url for each in outcome.photo.renditions} == _urls(after)

    await service.world.reprocess(service.id)
    await service.world.run()
    assert _urls(await service.status()) == _urls(after)

    restored = await service.edit(None)
    assert (restored["edit"], restored["width"], _urls(restored)) == (None, 240, _urls(before))
    assert service.world.blobs.of_photos() == set(recorded_files(await service.photo()))


async def test_texts_and_edit_change_together_or_not_at_all(start):
    service = await start()
    body, revision = {"edit": LEFT, "caption": "Blue"}, (await service.photo()).revision
    assert (await service.patch(body, headers={"If-Match": f'"{revision - 1}"'}))[0] == 412
    _, document = await service.patch(body, headers={"If-Match": f'"{revision}"'})
    assert (document["edit"], document["caption"]) == (LEFT, "Blue")
    status, problem = await service.patch({"edit": RIGHT, "caption": "Red"})
    assert (status, problem["code"]) == (409, "not_finished")
    assert await service.status() == document
    assert await service.patch({"edit": LEFT}) == (200, document)  # a repeated request
    await service.world.run()
    assert (await service.status())["caption"] == "Blue"


@pytest.mark.parametrize(
    ("body", "cause"),
    [
        ({"edit": {"rotate": 45}}, "rotate"),
        ({"edit": {"rotat": 90}}, "edit.rotat: is unknown; known: flip, rotate, crop"),
        ({"edit": {"cover": []}}, "POST or DELETE /photos/{id}/cover"),
        ({"rotate": 90}, "rotate: is unknown; known: edit, focal_point"),
        ({"edit": {"crop": [0.5, 0, 0.6, 1]}}, "left + width"),
        ({"edit": {"crop": [0, 0, 0, 1]}}, "above 0"),
        ({"edit": {"crop": [10, 10, 200, 100]}}, "crop"),
        ({"focal_point": [0.5, 2]}, "focal_point"),
    ],
)
async def test_invalid_edit_is_refused_with_its_cause(client, world, body, cause):
    photo = make_photo()
    await world.photos.insert(photo)
    response = await client.patch(f"/photos/{photo.id}", json=body)
    assert response.status == 400
    assert cause in (await response.json())["detail"]


@pytest.mark.parametrize(
    ("edit", "stored"),
    [
        ({"rotate": -90}, {"rotate": 270}),
        ({"rotate": 450.00000001}, {"rotate": 90}),
        ({"rotate": 360, "crop": [-1e-9, 0, 1.0000000002, 1]}, None),
        ({"crop": [0, -1e-9, 0.5, 1.0000000002]}, {"crop": [0, 0, 0.5, 1]}),
    ],
)
async def test_angles_and_rounded_edges_are_normalized(start, edit, stored):
    service = await start()
    _, document = await service.patch({"edit": edit, "focal_point": [-1e-9, 1.0000000002]})
    assert (document["edit"], document["focal_point"]) == (stored, [0, 1])


async def test_edit_that_changes_nothing_starts_no_run(start):
    service = await start()
    before = await service.status()
    for edit in (None, {}, {"flip": False, "rotate": 0, "crop": [0, 0, 1, 1]}):
        assert await service.patch({"edit": edit, "focal_point": None}) == (200, before)


async def test_failed_edit_serves_nothing_and_can_be_edited_again(start):
    service = await start(gate="off")
    service.world.failures["resize"].append(UnreadableImageError("damaged"))
    assert (await service.edit(LEFT))["status"] == "failed"
    assert await service.fetch("240") == 404
    assert (await service.edit(RIGHT))["status"] == "done"
    assert service.world.blobs.of_photos() == set(recorded_files(await service.photo()))
    service.world.entomb(service.id)
    assert (await service.patch({"edit": None}))[0] == 410


async def test_focal_point_moves_crops_and_follows_its_subject(start):
    service = await start(gate="hold")
    await service.review("approve")
    _, queued = await service.patch({"focal_point": [0.9, 0.25]})
    assert (queued["moderation"]["verdict"], len(queued["renditions"])) == ("approved", 4)
    await service.world.run()
    assert _red(await service.fetch("square")) == pytest.approx(0.75, abs=0.05)
    assert (await service.edit({"rotate": 90}))["focal_point"] == [0.75, 0.9]
    assert (await service.edit(RIGHT))["focal_point"] == [0.8, 0.25]
    assert (await service.edit(LEFT))["focal_point"] is None


async def test_focal_point_is_judged_if_detection_sees_only_a_crop(start):
    service = await start(gate="hold", detect=PRESET["detect"] | {"rendition": "square"})
    _, queued = await service.patch({"focal_point": [1, 0]})
    assert queued["moderation"]["verdict"] == "pending"


async def test_detection_judges_every_edit(start):
    service = await start(gate="hold")
    _, queued = await service.patch({"edit": RIGHT})
    assert queued["moderation"]["verdict"] == "pending"
    await service.world.run()
    assert (await service.status())["moderation"]["verdict"] == "review"
    assert (await service.edit(LEFT))["moderation"]["verdict"] == "review"
    assert await service.fetch("240") == 403


async def test_rejection_holds_and_approval_covers_only_the_crop(start):
    service = await start()
    await service.review("reject")
    await service.patch({"edit": LEFT})
    assert await service.review("approve") == 409  # nobody has seen the edit yet
    await service.world.run()
    assert (await service.status())["moderation"]["verdict"] == "rejected"
    assert await service.review("approve") == 200
    assert _red(await service.fetch("240")) == 0
    assert await service.fetch("original") == 403
    assert (await service.edit(None))["moderation"]["verdict"] == "review"
    assert await service.fetch("240") == 403
    await service.review("approve")
    await service.edit(LEFT)
    await service.review("approve")
    assert await service.fetch("original") == _upload()


async def test_blocklist_recognizes_the_original_behind_an_edit(start):
    service = await start()
    hash_ = (await service.photo()).found.hash
    await service.edit({"flip": True})
    await service.world.blocklist.put(
        [listed_picture(None, hash_, label="spam", by=None, at=utc_now())]
    )
    for edit in (LEFT, {"rotate": 180, "crop": None}):
        assert (await service.edit(edit))["moderation"]["reason"] == "known picture: spam"
        await service.review("approve")


async def test_renditions_of_a_worker_without_edits_are_withheld(start):
    service = await start()
    old = replace(REAL["resize"], for_photo=lambda parameters, _: parameters)
    service.world.stages = service.world.executor.stages = STAGES | {"resize": old}
    document = await service.edit(LEFT)
    assert (document["renditions"], document["placeholder"]) == ([], None)
    assert await service.fetch("240") == 403


async def test_credentials_name_the_edit_and_verify_accepts_it(start, tmp_path):
    service = await start(gate="off", watermark=PRESET["watermark"] | {"unmarked": "served"})
    files = make_certificate(tmp_path)
    service.world.signer = read_certificate(files.chain, files.key)
    await service.edit({"rotate": 180, **LEFT})
    manifest = await service.fetch("240.c2pa")
    assert b"c2pa.orientation" in manifest
    assert b"c2pa.cropped" in manifest
    assert b"c2pa.resized" not in manifest

    async def check(step, inputs, outputs):
        stage = STAGES[step.stage]
        parameters = stage.typed(step.parameters)
        with step_inputs(step._asdict(), stage.reads(parameters), inputs) as prepared:
            return stage.check(prepared, outputs, parameters)

    verify = PhotoCheck(
        blobs=service.world.blobs, stages=STAGES, sandbox=SimpleNamespace(check=check)
    )
    checked = await verify(await service.photo())
    assert (checked.renditions, checked.older, checked.violations) == (4, 0, [])


async def test_recover_keeps_an_edit_that_the_database_has_lost(start):
    service = await start()
    world, photo = service.world, await service.photo()
    edited = await service.edit(LEFT)
    await world.photos.become(photo)  # the backup
    assert (await replace_files(world.photos, world.blobs, None)).runs == 1
    world._send(await service.photo())
    await world.run()
    assert _urls(await service.status()) == _urls(edited)

    await world.photos.remove(photo.id)
    await recreate_documents(record_recovery(service.client.app[SERVICES]), from_backup=True)
    created = await world.photos.get(photo.id)
    assert (created.edit.crop, created.width) == ((0, 0, 0.5, 1), 120)


async def test_new_owner_starts_a_run_only_if_the_watermark_may_name_one(start):
    plain = await start(watermark={"renditions": ["240"], "text": "Proof"})
    assert (await plain.patch({"owner": "ada"}))[1]["status"] == "done"

    service = await start(watermark={"renditions": ["240"], "text": "© {owner}"})
    status, document = await service.patch({"owner": "ada"})
    assert (status, document["status"], document["owner"]) == (200, "queued", "ada")
    await service.world.run()
    assert (await service.patch({"owner": "ada"}))[1]["status"] == "done"
