"""``reprocess`` says when it will not apply the presets file."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.cli.remote.jobs import run_job
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.roles import presets_reload
from photo_pipeline.runtime.settings import read_settings
from support.api import api_over
from support.pipeline import World, make_photo
from support.waiting import until

pytestmark = pytest.mark.mongodb

Reprocess = Callable[..., Awaitable[list[str]]]


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "presets.toml"
    path.write_text('["*"]\nwatermark = false\n[shop]\n')
    return path


@pytest.fixture
async def plans(file: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Plans]:
    monkeypatch.setattr(presets_reload, "CHECK_INTERVAL_S", 0.005)
    settings = read_settings({"PHOTO_PRESETS_FILE": str(file)})
    async with presets_reload.following_presets_file(settings) as plans:
        yield plans


@pytest.fixture
async def reprocess(
    world: World, plans: Plans, capsys: pytest.CaptureFixture[str]
) -> AsyncIterator[Reprocess]:
    """Return a function that runs a job that selects no photo, and returns its warnings."""

    async def run(*terms: str, to: str | None = None) -> list[str]:
        capsys.readouterr()
        url = str(server.make_url("/"))
        assert await asyncio.to_thread(run_job, "reprocess", terms, url=url, to=to) == 0
        *warnings, start = capsys.readouterr().err.splitlines()
        assert start.endswith(": 0 photos")
        return warnings

    async with TestServer(api_over(world, plans=plans)) as server:
        yield run


async def store(world: World, preset: Preset, status: PhotoStatus = PhotoStatus.DONE) -> None:
    await world.photos.become(make_photo(preset=preset, status=status))


def replace(file: Path, text: str) -> None:
    file.with_name("new").write_text(text)
    file.with_name("new").replace(file)


async def test_warns_while_the_file_is_not_loaded(
    reprocess: Reprocess, plans: Plans, file: Path
) -> None:
    replace(file, '[shop]\ndetect.blur_face = ["640"]')
    await until(lambda: plans.load_error)

    (warning,) = await reprocess("--outdated")
    assert warning.startswith("warning: the presets file is not loaded")
    assert "shop.detect.blur_face: unknown key" in warning
    assert await reprocess("--owner", "nobody", to="shop") == [warning]

    replace(file, '[shop]\ndetect.blur_faces = ["640"]')
    await until(lambda: not plans.load_error)
    assert await reprocess("--outdated") == []


async def test_names_the_stored_presets_that_the_file_lacks(
    reprocess: Reprocess, world: World, plans: Plans
) -> None:
    for name in ("default", "shop", "web", "web"):
        await store(world, plans.presets.named(name))
    await store(world, Preset(name="shop-old", stages={}))
    await store(world, Preset(name="erased", stages={}), PhotoStatus.DELETED)

    (renamed,) = await reprocess("--outdated")
    assert "lacks the preset 'shop-old' of 1 photo, so no change" in renamed
    assert await reprocess("--outdated", "--preset", "WEB") == []
    assert await reprocess("--outdated", to="shop") == []
