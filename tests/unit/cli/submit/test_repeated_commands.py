"""Repeat a command that was interrupted, or whose photos failed."""

import asyncio
from pathlib import Path

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.progress import Phase, Progress
from photo_pipeline.cli.submit.result import Ending
from photo_pipeline.cli.submit.upload import SubmitOptions
from support.fake_service import BAD, Fake, files_in, serving, submit_files


@pytest.mark.slow
async def test_an_interrupted_command_continues_without_a_second_photo(tmp_path: Path) -> None:
    files = files_in(tmp_path, *(f"{n % 7}/{n}.jpg" for n in range(60)))
    stop = asyncio.Event()

    def watch(index: int, progress: Progress) -> None:
        if index == 20 and progress.phase is Phase.ACCEPTED:
            stop.set()

    async with serving(Fake()) as fake:
        await submit_files(files, fake.url, watch=watch, stop=stop)
        assert 20 <= len(fake.photos) < 60
        results = await submit_files(files, fake.url)
        assert len({result.photo_id for result in results}) == len(fake.photos) == 60
        await submit(files, url=fake.url, fields={"preset": "web"})
        assert len(fake.photos) == 120
        await submit(files[:1], url=fake.url, again=True)
        files[0].write_bytes(b"other bytes")
        await submit(files[:1], url=fake.url)
        assert len(fake.photos) == 122


async def test_preset_spelling_does_not_create_a_second_photo(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg")
    async with serving(Fake()) as fake:
        for names in (("", "default", "Default"), ("print-proof", "Print Proof")):
            photos = set()
            for name in names:
                (result,) = await submit_files(files, fake.url, SubmitOptions({"preset": name}))
                photos.add(result.photo_id)
            assert len(photos) == 1
        assert len(fake.photos) == 2


async def test_a_photo_that_the_service_has_lost_is_uploaded_again(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg")
    async with serving(Fake()) as fake:
        (first,) = await submit_files(files, fake.url)
        assert first.photo_id
        del fake.names[first.photo_id]
        (second,) = await submit_files(files, fake.url)
        assert second.status is Ending.DONE


async def test_transient_failure_is_reprocessed(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg")
    async with serving(Fake(lives={"a.jpg": BAD})) as fake:
        assert (await submit_files(files, fake.url))[0].status is Ending.FAILED
        assert fake.reprocessed == []
        assert (await submit_files(files, fake.url))[0].status is Ending.DONE
    assert fake.reprocessed == ["a.jpg"]


async def test_a_key_that_may_only_upload_gets_the_failure(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg")
    async with serving(Fake(lives={"a.jpg": BAD}, may_reprocess=False)) as fake:
        for _ in range(2):
            (result,) = await submit_files(files, fake.url)
            assert result.status is Ending.FAILED
            assert result.error is not None
            assert result.error.code == "decoder_crashed"
