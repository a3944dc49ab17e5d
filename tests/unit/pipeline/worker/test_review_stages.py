"""The flags of a stage hold a photo, and no other run gets round that check."""

import io
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestClient, TestServer
from PIL import Image

from photo_pipeline.api.services import SERVICES
from photo_pipeline.detectors.flags import add_flags
from photo_pipeline.detectors.registry import Detections
from photo_pipeline.domain.messages.dead_letters.replay import decide
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.stage import (
    ORIGINAL,
    STAGE_FLAGS,
    Output,
    Parameters,
    Stage,
    Subject,
)
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.errors import PermanentError
from photo_pipeline.imaging.views import Views
from photo_pipeline.pipeline.stages import detect
from photo_pipeline.pipeline.worker.sandbox.responses import decode_output, encode_output
from support.api import SETTINGS, Client, api_over
from support.fakes.dead_letters import make_dead_letter
from support.pictures import save
from support.pipeline import FUSED, World, tiny_stage

pytestmark = pytest.mark.slow_variants


def _picture(*, red_corner: tuple[int, int] | None = None) -> bytes:
    picture = Image.new("RGB", (32, 32), "blue")
    if red_corner:
        left, top = red_corner
        picture.paste("red", (left, top, left + 16, top + 16))
    return save(picture, "PNG")


HARMLESS = _picture()
FLAGGED = _picture(red_corner=(0, 0))
UPSIDE_DOWN = _picture(red_corner=(16, 16))


class VisionParameters(Parameters):
    flags_all: bool = False


def _vision(inputs: Mapping[str, bytes], parameters: VisionParameters) -> Output:
    """Flag a picture whose top left corner is red."""
    with Image.open(io.BytesIO(inputs[ORIGINAL])) as picture:
        red, _, blue = picture.convert("RGB").getpixel((0, 0))
    flags = ("violence",) if red > blue or parameters.flags_all else ()
    return Output(flags=flags, facts={"flags": ["a fact with another meaning"]})


def _detect(_: Mapping[str, bytes], parameters: DetectParameters) -> Output:
    found = Detections()
    add_flags(Views(), found, parameters, ())
    reports = {"unsafe": {"status": "run"}}
    return Output(facts={**found.facts, "detectors": reports, "unsafe": {"score": 0, "band": "ok"}})


STAGES: Mapping[str, Stage[Any]] = {
    "first": tiny_stage(ORIGINAL, "one"),
    "vision": Stage(
        version=1, parameters=VisionParameters, transform=_vision, reads=lambda _: (ORIGINAL,)
    ),
    "detect": replace(
        detect.STAGE,
        transform=_detect,
        complete=lambda _: True,
        ingredients=lambda _: {},
        missing=dict,
    ),
}
CHECKED = {"gate": "hold", "vision": True, "detect": {"review_stages": ["vision"]}}
PRESETS = {
    "default": CHECKED,
    "blocking": CHECKED | {"gate": "block"},
    "stricter": CHECKED | {"vision": {"flags_all": True}},
    "ungated": CHECKED | {"gate": "off"},
    "unlisted": {"gate": "hold", "vision": True},
    "unchecked": {"gate": "hold"},
    "signed": {"serve": "signed"},
}


@dataclass
class Site:
    """An API, its workers, and one photo."""

    world: World
    client: Client
    id: str = ""

    @property
    def photo(self) -> Photo:
        return self.world.photos._stored(self.id)

    async def call(self, method: str, path: str, status: int, **more: Any) -> Any:
        async with self.client.request(method, path.format(id=self.id), **more) as response:
            assert response.status == status, await response.text()
            body = await response.json(content_type=None)
        await self.client.app[SERVICES].background.drain(60)
        return body

    async def upload(self, data: bytes, preset: str = "default") -> None:
        accepted = await self.call("POST", "/upload/", 202, data=_form(data, preset=preset))
        self.id = accepted["id"]

    async def process(self, data: bytes, preset: str = "default") -> None:
        await self.upload(data, preset)
        await self.world.run()

    async def reprocess(self, status: int = 202, **body: str) -> None:
        await self.call("POST", "/photos/{id}/reprocess", status, json=body)

    async def rotate(self) -> None:
        await self.call("PATCH", "/photos/{id}", 200, json={"edit": {"rotate": 180}})

    async def replace(self, data: bytes) -> None:
        await self.call("PUT", "/photos/{id}/original", 202, data=_form(data))

    def break_check(self) -> None:
        self.world.failures["vision"].append(PermanentError("wrong key"))

    async def assert_run_holds(self) -> None:
        """Check that the photo is not served now, and waits for review after its run."""
        assert not self.photo.public
        await self.world.run()
        self.assert_flagged()

    def assert_flagged(self) -> None:
        moderation = self.photo.moderation
        assert (moderation.verdict, self.photo.public) == (Verdict.REVIEW, False)
        assert [(flag.kind, flag.name) for flag in moderation.flags] == [
            ("rule", "vision/violence")
        ]


def _form(data: bytes, **fields: str) -> aiohttp.FormData:
    form = aiohttp.FormData(fields)
    form.add_field("file", io.BytesIO(data), filename="photo.png")
    return form


@asynccontextmanager
async def serving(*, fused: bool | str) -> AsyncIterator[Site]:
    world = World(fused=fused, stages=STAGES)
    plans = Plans(make_presets(PRESETS, STAGES), STAGES)
    with_trash = replace(SETTINGS, store=SETTINGS.store.model_copy(update={"trash_s": 3600}))
    async with TestClient(TestServer(api_over(world, plans=plans, settings=with_trash))) as client:
        yield Site(world, client)


@pytest.fixture
async def site(fused: bool | str) -> AsyncIterator[Site]:
    async with serving(fused=fused) as site:
        yield site


@FUSED
@pytest.mark.parametrize("preset", ["default", "blocking"])
async def test_flag_holds_a_new_photo_for_review(site: Site, preset: str) -> None:
    await site.upload(FLAGGED, preset)
    await site.assert_run_holds()


@FUSED
@pytest.mark.parametrize(
    ("data", "preset"),
    [(HARMLESS, "default"), (FLAGGED, "unlisted"), (FLAGGED, "ungated")],
    ids=["no flag", "not listed", "no gate"],
)
async def test_photo_is_served_unless_a_gate_gets_a_flag(
    site: Site, data: bytes, preset: str
) -> None:
    await site.process(data, preset)
    assert site.photo.public


@FUSED
async def test_facts_show_the_stages_own_key_but_not_its_flags(site: Site) -> None:
    await site.process(FLAGGED)
    expected = {"flags": ["a fact with another meaning"]}
    assert status_document(site.photo).facts["vision"] == expected
    assert site.world.publisher.outcomes[-1].photo.facts["vision"] == expected


@FUSED
async def test_failed_check_publishes_nothing_and_cannot_be_skipped(site: Site) -> None:
    site.break_check()
    await site.process(FLAGGED)
    assert (site.photo.status, site.photo.public) == (PhotoStatus.FAILED, False)

    await site.reprocess(409, from_stage="detect")
    await site.call("PATCH", "/photos/{id}", 200, json={"owner": "bob"})
    assert not site.photo.public

    (letter,) = site.world.publisher.dead["vision"]
    record = make_dead_letter(stage="vision", body=letter.body, headers=letter.headers)
    replay = decide(record, site.photo, at=utc_now())
    await site.world.photos.apply(site.id, site.photo.run, replay.change)
    site.world._send(site.photo)
    await site.assert_run_holds()


@FUSED
async def test_restored_photo_gets_the_check_that_its_deletion_interrupted(site: Site) -> None:
    await site.upload(FLAGGED)
    await site.call("DELETE", "/photos/{id}", 202)
    await site.world.run()
    await site.call("POST", "/photos/{id}/restore", 202)
    await site.assert_run_holds()


@FUSED
async def test_restored_photo_gets_the_check_that_it_got_in_the_trash(site: Site) -> None:
    await site.process(HARMLESS)
    await site.call("DELETE", "/photos/{id}", 202)
    await site.reprocess(preset="stricter")
    await site.call("POST", "/photos/{id}/restore", 202)
    await site.assert_run_holds()


@FUSED
async def test_passed_photo_stays_online_if_the_same_check_runs_again(site: Site) -> None:
    await site.process(HARMLESS)
    await site.reprocess()
    assert site.photo.public


@FUSED
async def test_check_with_new_parameters_holds_until_it_has_run(site: Site) -> None:
    await site.process(HARMLESS)
    await site.reprocess(409, preset="stricter", from_stage="detect")
    await site.reprocess(preset="stricter")
    await site.assert_run_holds()


@FUSED
async def test_new_check_cannot_be_skipped(site: Site) -> None:
    await site.process(FLAGGED, "unchecked")
    await site.reprocess(409, preset="default", from_stage="detect")
    await site.reprocess(preset="default")
    await site.assert_run_holds()


@FUSED
@pytest.mark.parametrize("before", ["unlisted", "ungated"])
@pytest.mark.parametrize("from_stage", ["first", "detect"])
async def test_reused_result_keeps_its_flags(site: Site, before: str, from_stage: str) -> None:
    await site.process(FLAGGED, before)
    await site.reprocess(preset="default", from_stage=from_stage)
    await site.assert_run_holds()
    assert site.world.executor.runs["vision"] == 1


@FUSED
async def test_check_sees_the_edited_picture(site: Site) -> None:
    await site.process(UPSIDE_DOWN)
    assert site.photo.public
    await site.rotate()
    await site.assert_run_holds()


@FUSED
async def test_result_for_the_unedited_picture_is_not_reused(site: Site) -> None:
    await site.process(UPSIDE_DOWN, "unlisted")
    await site.rotate()
    await site.world.run()

    await site.reprocess(409, preset="default", from_stage="detect")
    await site.reprocess(preset="default")
    await site.assert_run_holds()


@FUSED
async def test_stage_without_pictures_does_not_see_what_is_covered(site: Site) -> None:
    await site.process(FLAGGED, "unlisted")
    assert site.photo.facts("vision")[STAGE_FLAGS] == ["violence"]
    await site.call("POST", "/photos/{id}/cover", 200, json={"regions": [[0, 0, 0.5, 0.5]]})
    await site.world.run()
    assert not site.photo.facts("vision").get(STAGE_FLAGS)


@FUSED
async def test_replacement_is_checked(site: Site) -> None:
    await site.process(HARMLESS)
    await site.replace(FLAGGED)
    await site.world.run()
    site.assert_flagged()


@FUSED
async def test_replacement_is_given_up_if_its_check_fails(site: Site) -> None:
    await site.process(HARMLESS)
    before = site.photo
    site.break_check()
    await site.replace(FLAGGED)
    await site.world.run()
    assert (site.photo.sha256, site.photo.public) == (before.sha256, True)


@FUSED
async def test_flagged_photo_stays_held_without_its_flag(site: Site) -> None:
    await site.process(FLAGGED)
    await site.rotate()
    await site.assert_run_holds()
    await site.replace(HARMLESS)
    await site.assert_run_holds()
    await site.reprocess(preset="unchecked")
    await site.assert_run_holds()


@FUSED
async def test_queued_photo_keeps_its_check_with_a_preset_that_has_no_gate(site: Site) -> None:
    await site.upload(FLAGGED)
    await site.reprocess(preset="signed")
    assert site.photo.pipeline == ("first", "vision", "detect")
    await site.assert_run_holds()


def test_listed_stage_without_results_holds_the_photo() -> None:
    parameters = detect.STAGE.for_photo(DetectParameters(review_stages=("vision",)), Subject())
    assert parameters.stage_flags == ("vision/did not run",)


def test_flags_change_no_recipe_of_other_presets() -> None:
    subject = Subject(stage_flags={"vision": ("violence",)})
    parameters = detect.STAGE.for_photo(DetectParameters(), subject)
    assert not {"review_stages", "stage_flags"} & parameters.model_dump().keys()
    assert STAGE_FLAGS not in Output(facts={"a": 1}).recorded


@pytest.mark.parametrize(
    ("returned", "kept"),
    [
        (("violence", "violence", "niño"), ("violence", "niño")),
        (("<b>: a;\n\0\ud800",), ("_b__ a____",)),
        (("", None), ("unnamed", "None")),
        (("x" * 10_000,), ("x" * 64,)),
        (tuple(map(str, range(99))), tuple(map(str, range(20)))),
    ],
    ids=["repeated", "unusual", "empty", "long", "many"],
)
def test_any_text_becomes_a_plain_flag(returned: tuple[Any, ...], kept: tuple[str, ...]) -> None:
    assert decode_output(encode_output(Output(flags=returned))).flags == kept


def test_one_text_is_no_tuple_of_flags() -> None:
    with pytest.raises(TypeError, match="tuple of names"):
        Output(flags="violence")


@FUSED
@pytest.mark.parametrize("meanwhile", ["nothing", "trash", "report"])
async def test_waiting_photo_keeps_its_check_under_another_gate(site: Site, meanwhile: str) -> None:
    await site.upload(FLAGGED)
    if meanwhile == "trash":
        await site.call("DELETE", "/photos/{id}", 202)
    elif meanwhile == "report":
        await site.call("POST", "/photos/{id}/reports", 200, json={"hold": True})

    await site.reprocess(preset="unchecked")

    if meanwhile == "trash":
        await site.call("POST", "/photos/{id}/restore", 202)
    elif meanwhile == "report":
        await site.call("POST", "/review/{id}", 200, json={"verdict": "dismiss", "by": "x"})
    await site.assert_run_holds()


@FUSED
async def test_flag_of_a_failed_run_holds_without_its_check(site: Site) -> None:
    site.world.failures["detect"].append(PermanentError("no model"))
    await site.process(FLAGGED)

    await site.reprocess(preset="unchecked")
    await site.world.run()

    assert (site.photo.moderation.verdict, site.photo.public) == (Verdict.REVIEW, False)
