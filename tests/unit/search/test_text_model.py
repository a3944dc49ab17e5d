"""The text model in its child process."""

import asyncio
from contextlib import suppress
from pathlib import Path

import pytest

from photo_pipeline.detectors.models import TEXT_MODELS
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.pipeline.model_download.download import OnChange
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.search.text_model import TextModelProcess
from photo_pipeline.search.vector_math import as_array
from support.waiting import DEADLINE_S, until

pytestmark = pytest.mark.slow


async def _until_embedded(model: TextModelProcess, text: str) -> bytes | None:
    async def embedded() -> bytes | None:
        with suppress(SearchUnavailableError):
            return await model.embed(text)
        return None

    return await until(embedded)


async def test_serves_after_the_download_and_after_a_crash(tmp_path: Path) -> None:
    model, downloading, may_end = TextModelProcess(tmp_path), asyncio.Event(), asyncio.Event()
    may_fail = asyncio.Event()

    async def download(on_change: OnChange) -> None:
        downloading.set()
        await may_fail.wait()
        on_change(TEXT_MODELS)
        await may_end.wait()
        for path in (each.path() for each in TEXT_MODELS):
            (tmp_path / path.name).symlink_to(path)

    with pytest.raises(SearchUnavailableError, match="set PHOTO_UNDERSTANDING=search"):
        await model.embed("a cat")
    async with run_in_background(model.keep_running(download)):
        await asyncio.wait_for(downloading.wait(), DEADLINE_S)
        with pytest.raises(SearchUnavailableError, match="still downloading"):
            await model.embed("a cat")
        may_fail.set()
        await asyncio.sleep(0)
        with pytest.raises(SearchUnavailableError, match="could not be downloaded"):
            await model.embed("a cat")
        assert model.settled.is_set(), "a missing model does not keep the replica from other work"
        may_end.set()
        before = await _until_embedded(model, "a cat")
        cat, gato, bus = map(
            as_array, await asyncio.gather(*map(model.embed, ("a cat", "un\ngato", "a bus")))
        )
        assert cat @ gato > cat @ bus

        model._process.kill()
        with pytest.raises(SearchUnavailableError, match="still loading"):
            await model.embed("a dog")
        assert model.loading.is_set()
        assert await _until_embedded(model, "a cat") == before
    assert model._process.returncode is not None
