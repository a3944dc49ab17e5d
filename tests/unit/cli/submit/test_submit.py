"""Submit photos to a service that plays prepared histories."""

import json
import os
import tracemalloc
from pathlib import Path

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.progress import Progress
from photo_pipeline.cli.submit.result import Ending
from support.fake_service import (
    BAD,
    DELETED,
    RETRIED,
    Fake,
    files_in,
    problem,
    run,
    serving,
    submit_files,
)


async def test_json_has_every_result(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    files_in(tmp_path, "b.jpg", "a.png", "sub/c.webp")
    async with serving(Fake(lives={"b.jpg": RETRIED})) as fake:
        assert await run([tmp_path], fake.url, as_json=True) == 0
    results = json.loads(capsys.readouterr().out)
    assert [Path(r["file"]).name for r in results] == ["a.png", "b.jpg", "c.webp"]
    retried = results[1]
    assert fake.names[retried["id"]] == "b.jpg"
    assert retried["status"] == "done"
    assert retried["error"] is None
    assert retried["stages"][0] == {
        "name": "resize",
        "status": "done",
        "attempts": 2,
        "wait_ms": 300,
        "work_ms": 100,
    }
    assert retried["rendition_bytes"] == 1000
    url = retried["renditions"][0]["url"]
    assert url.startswith(f"{fake.url}/photos/{retried['id']}/resize-40?v=")
    assert 700 <= retried["total_ms"] < 5000


async def test_each_command_is_a_batch(tmp_path: Path) -> None:
    files_in(tmp_path, "a.jpg", "b.jpg")
    async with serving(Fake()) as fake:
        await run([tmp_path], fake.url)
        files_in(tmp_path, "c.jpg")
        await run([tmp_path], fake.url)
    first, second, third = fake.batches
    assert first == second != third


async def test_undecodable_file_name_is_uploaded(tmp_path: Path) -> None:
    files_in(tmp_path, "good.jpg", os.fsdecode(b"\xff\xfe.jpg"))
    async with serving(Fake()) as fake:
        assert await run([tmp_path], fake.url) == 0
    assert len(fake.names) == 2


async def test_a_failed_photo_is_reported_with_its_error(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files_in(tmp_path, "good.jpg", "bad.jpg")
    async with serving(Fake(lives={"bad.jpg": BAD})) as fake:
        assert await run([tmp_path], fake.url) == 1
    out = capsys.readouterr().out
    assert "failed  bad.jpg: decoder_crashed: The process [died]. (in resize)" in out
    assert "2 photos: 1 done, 1 failed; 2 renditions, 1.0 kB" in out
    assert "failed (2 attempts)" in out
    assert "\x1b" not in out


async def test_a_refused_file_is_listed_with_its_code(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files_in(tmp_path, "good.jpg", "text.jpg")
    refusals = {"text.jpg": [problem(415, "unsupported_format")]}
    async with serving(Fake(refusals=refusals)) as fake:
        assert await run([tmp_path], fake.url) == 1
    out = capsys.readouterr().out
    assert "refused  text.jpg: unsupported_format: Because of unsupported_format." in out
    assert "1 done, 1 refused" in out


@pytest.mark.parametrize("gone", [True, False])
async def test_a_photo_deleted_during_its_run_is_reported_as_deleted(
    tmp_path: Path, *, gone: bool
) -> None:
    files = files_in(tmp_path, "a.jpg")
    async with serving(Fake(lives={"a.jpg": DELETED})) as fake:

        def watch(_: int, progress: Progress) -> None:
            if progress.finished and gone:
                fake.names.clear()

        results = await submit_files(files, fake.url, watch=watch)
    assert results[0].status is Ending.DELETED


async def test_the_upload_has_file_name_and_preset(tmp_path: Path) -> None:
    name = 'Grüße "1" 100%.jpg'
    files_in(tmp_path, name)
    async with serving(Fake()) as fake:
        assert (
            await submit([tmp_path], url=fake.url + "/", fields={"preset": "web"}, as_json=True)
            == 0
        )
    assert fake.bytes == {name: 3}
    assert [each["preset"] for each in fake.fields.values()] == ["web"]


@pytest.mark.slow
async def test_a_large_file_is_not_read_into_memory(tmp_path: Path) -> None:
    file = tmp_path / "large.tif"
    with file.open("wb") as handle:
        handle.truncate(48_000_000)
    async with serving(Fake()) as fake:
        tracemalloc.start()
        try:
            assert await run([file], fake.url, as_json=True) == 0
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert fake.bytes == {"large.tif": 48_000_000}
    assert peak < 8_000_000


async def test_a_refusal_during_the_upload_is_reported(tmp_path: Path) -> None:
    file = tmp_path / "film.jpg"
    with file.open("wb") as handle:
        handle.truncate(48_000_000)
    async with serving(Fake(hasty=True)) as fake:
        results = await submit_files([file], fake.url)
    assert results[0].status is Ending.REFUSED
    assert results[0].error
    assert results[0].error.code == "unsupported_format"
    assert len(fake.keys) == 1
