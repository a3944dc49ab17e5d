"""A preset that names no gate has one, except in a trial that lacks the NSFW model."""

import io
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.detectors.inference.problems import ModelProblem
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Stage
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles import presets_file, presets_reload
from photo_pipeline.runtime.settings import Settings, read_settings
from support.api import PHOTO, Client, api_over
from support.pipeline import World, tiny_stage

KEYS = {"PHOTO_API_KEYS": f"site upload {'0' * 64}"}


def settings_with(folder: Path, presets: str, **variables: str) -> Settings:
    file = folder / "presets.toml"
    file.write_text(presets)
    return read_settings({"PHOTO_PRESETS_FILE": str(file), **variables})


@pytest.mark.parametrize(
    ("presets", "gates"),
    [
        ("[shop]", "hold hold hold"),
        ('shop.gate = "off"', "hold off hold"),
        ('default.gate = "off"\n[shop]', "off off off"),
        ('default.Gate = "Block"\n[shop]', "block block block"),
        ('"*".gate = "off"\nshop.gate = "block"', "off block off"),
        ("default.detect = false\n[shop]", "off hold hold"),
        ('default.gate = "block"\nshop.detect = false', "block off block"),
        ('shop.detect.detectors = ["faces"]', "hold hold hold"),
        ('default.gate = "block"\nshop.detect.detectors = []', "block block block"),
    ],
)
def test_preset_has_the_gate_that_default_names_or_else_hold(tmp_path, presets, gates) -> None:
    found = presets_file.read_plans(settings_with(tmp_path, presets)).presets

    assert [found.named(name).gate for name in ("default", "shop", "web")] == gates.split()


@pytest.mark.parametrize(
    ("lines", "detectors"),
    [
        ('detect.detectors = ["faces"]', {"faces", "unsafe"}),
        ('detect.detectors = []\ngate = "hold"', {"unsafe"}),
        ('detect.detectors = "labels, faces, objects"', {"labels", "faces", "objects", "unsafe"}),
        ('detect.detectors = ["faces"]\ngate = "off"', {"faces"}),
    ],
)
def test_gate_adds_the_detector_unsafe(tmp_path: Path, lines: str, detectors: set[str]) -> None:
    presets = presets_file.read_plans(settings_with(tmp_path, f"[shop]\n{lines}")).presets

    parameters = DetectParameters.model_validate(presets.named("shop").stages["detect"])

    assert parameters.wanted.keys() == detectors


def test_stored_preset_without_a_gate_keeps_none_and_is_outdated(tmp_path: Path) -> None:
    presets = presets_file.read_plans(settings_with(tmp_path, "")).presets
    document = presets.named(None).model_dump(exclude={"gate"})

    stored = Preset.model_validate(document)

    assert stored.gate is Gate.OFF
    assert stored.version != presets.named(None).version


@dataclass
class Machine:
    """A machine whose NSFW model gives every photo this *band*, or is missing with None."""

    band: str | None

    def detect(self, _pictures: object, _parameters: object) -> Output:
        if self.band is None:
            report = {"status": "not_run", "reason": "the NSFW model is not downloaded"}
            return Output(facts={"detectors": {"unsafe": report}})
        unsafe = {"score": 0.5, "band": self.band}
        return Output(facts={"detectors": {"unsafe": {"status": "run"}}, "unsafe": unsafe})

    def model_problem(self) -> ModelProblem | None:
        return None if self.band else ModelProblem.NOT_DOWNLOADED


@dataclass
class Site:
    """An API and its workers."""

    world: World
    client: Client

    async def upload(self, **fields: str) -> str:
        form = aiohttp.FormData(fields)
        form.add_field("file", io.BytesIO(PHOTO), filename="cat.jpg")
        response = await self.client.post("/upload/", data=form)
        assert response.status == 202, await response.text()
        return str((await response.json())["id"])

    async def outcome(self, photo_id: str) -> dict[str, Any]:
        await self.world.run()
        document: dict[str, Any] = await (await self.client.get(f"/status/{photo_id}")).json()
        assert document["status"] == "done"
        return document

    async def is_served(self, photo_id: str) -> bool:
        return (await self.client.get(f"/photos/{photo_id}/small")).ok


@pytest.fixture
def machine(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Machine:
    machine = Machine(band=None)
    detect = Stage(
        version=1,
        parameters=DetectParameters,
        transform=machine.detect,
        reads=lambda _: (ORIGINAL,),
        complete=lambda _: False,
        judge=lambda _: "unsafe",
    )
    stages = {"first": tiny_stage(ORIGINAL, "small"), "detect": detect}
    no_built_in_presets = tmp_path / "built-in.toml"  # they name stages that are not installed
    no_built_in_presets.touch()
    monkeypatch.setattr(presets_file, "_SHIPPED", no_built_in_presets)
    monkeypatch.setattr(presets_file, "load_all", lambda: stages)
    monkeypatch.setattr(presets_reload, "unsafe_model_problem", machine.model_problem)
    return machine


@asynccontextmanager
async def serving(settings: Settings) -> AsyncIterator[Site]:
    world = World(fused=True, stages=presets_file.load_all())
    async with (
        presets_reload.following_presets_file(settings) as plans,
        TestClient(TestServer(api_over(world, plans=plans))) as client,
    ):
        yield Site(world, client)


@pytest.mark.parametrize(("band", "verdict"), [("ok", "passed"), ("block", "review")])
async def test_photo_is_served_only_after_it_has_passed(machine, band, verdict) -> None:
    machine.band = band
    async with serving(read_settings({})) as site:
        photo_id = await site.upload()
        assert (await site.client.get(f"/photos/{photo_id}/original")).status == 409

        document = await site.outcome(photo_id)

        assert document["moderation"]["verdict"] == verdict
        assert await site.is_served(photo_id) is (verdict == "passed")
        assert ("POST /review/" in document.get("next_step", "")) is (verdict == "review")


@pytest.mark.usefixtures("machine")
@pytest.mark.parametrize(
    "variables",
    [
        KEYS,
        {"PHOTO_API_KEYS_FILE": __file__},
        {"PHOTO_TRUSTED_PROXIES": "127.0.0.1", "PHOTO_GROUP_SCOPES": "*=read"},
        {"PHOTO_OPEN_TO_EVERYBODY": "yes"},
        {"PHOTO_HTTP_HOST": "127.0.0.1, 192.0.2.7"},
    ],
    ids=" ".join,
)
async def test_site_without_the_model_holds_the_photo(variables: dict[str, str]) -> None:
    async with serving(read_settings(variables)) as site:
        document = await site.outcome(await site.upload())

        assert not await site.is_served(document["id"])
        assert "the NSFW model is not downloaded" in document["moderation"]["reason"]
        assert "photo-pipeline check" in document["next_step"]


@pytest.mark.parametrize("is_fixture", [False, True])
async def test_trial_has_no_default_gate_until_the_model_arrives(machine, is_fixture) -> None:
    settings = replace(read_settings(KEYS if is_fixture else {}), is_fixture=is_fixture)
    async with serving(settings) as site:
        unchecked = await site.outcome(await site.upload())
        assert (await site.client.post(f"/photos/{unchecked['id']}/reprocess")).ok
        reprocessed = await site.outcome(unchecked["id"])
        edit = {"edit": {"rotate": 90}}
        assert (await site.client.patch(f"/photos/{unchecked['id']}", json=edit)).ok
        edited = await site.outcome(unchecked["id"])
        machine.band = "review"
        later = await site.outcome(await site.upload())

        assert [each["moderation"] for each in (unchecked, reprocessed, edited)] == [None] * 3
        assert unchecked["detection"]["detectors"]["unsafe"]["status"] == "not_run"
        assert await site.is_served(unchecked["id"])
        assert not await site.is_served(later["id"])
        assert later["preset_version"] != unchecked["preset_version"]


@pytest.mark.usefixtures("machine")
@pytest.mark.parametrize("table", ["shop", "default", '"*"'])
async def test_gate_that_the_file_names_holds_in_a_trial(tmp_path: Path, table: str) -> None:
    presets = f'{table}.gate = "hold"\nshop.description = "A shop"'
    async with serving(settings_with(tmp_path, presets)) as site:
        document = await site.outcome(await site.upload(preset="shop"))

        assert document["moderation"]["verdict"] == "review"
        assert not await site.is_served(document["id"])


def test_no_variable_makes_a_site_the_fixture() -> None:
    with pytest.raises(SettingsError, match="PHOTO_IS_FIXTURE: unknown setting"):
        read_settings({"PHOTO_IS_FIXTURE": "true"})
