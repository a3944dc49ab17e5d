"""Imports with a journal never create a photo twice."""

import asyncio
import json
import os
from functools import partial
from pathlib import Path

import pytest

from photo_pipeline.cli.submit import command, records, upload
from photo_pipeline.cli.submit.already_uploaded import stored_name
from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.journal import JournalError
from photo_pipeline.errors import SettingsError
from support.fake_service import DELETED, Fake, files_in, problem, serving


def lines_of(journal: Path) -> list[dict[str, object]]:
    return [json.loads(line) for line in journal.read_text().splitlines()]


async def test_import_resumes_after_its_keys_expire(tmp_path: Path) -> None:
    library, journal = tmp_path / "library", tmp_path / "import.jsonl"
    files = files_in(library, *(f"{n % 3}/{n}.jpg" for n in range(30)))
    async with serving(Fake()) as fake:
        for part in (files[:12], [library], [library]):
            assert await submit(part, url=fake.url, journal=journal, background=True) == 0
            fake.photos.clear()  # forgets the idempotency keys
        lines = lines_of(journal)
        assert {line["source"]: fake.names[str(line["id"])] for line in lines} == {
            str(file): file.name for file in files
        }
        assert len(lines) == len(fake.names) == len(fake.keys) == 30
        assert all(each["background"] == "true" for each in fake.fields.values())
        assert fake.waits == [0] * (12 + 30)  # one check of each known photo, and no waiting


@pytest.mark.parametrize("cut", [1, 40, None])
async def test_a_photo_whose_line_is_missing_is_found_again(
    tmp_path: Path, cut: int | None
) -> None:
    """A process was killed, or the disk was full, between the response and the line."""
    library, journal = tmp_path / "library", tmp_path / "import.jsonl"
    # Equal names and bytes, so that only the journal maps the photos to their files.
    files_in(library, *(f"{n}/a.jpg" for n in range(3)))
    async with serving(Fake()) as fake:
        assert await submit([*library.iterdir()], url=fake.url, journal=journal) == 0
        *lines, last = journal.read_text().splitlines(keepends=True)
        journal.write_text("".join(lines) + last[: -cut if cut else 0])
        fake.photos.clear()
        assert await submit([*library.iterdir()], url=fake.url, journal=journal) == 0
        assert len(fake.names) == 3
    assert len({line["id"] for line in lines_of(journal)}) == len(lines_of(journal)) == 3


async def test_another_file_under_the_same_name_is_another_photo(tmp_path: Path) -> None:
    file, journal = files_in(tmp_path, "a.jpg")[0], tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        assert await submit([file], url=fake.url, journal=journal) == 0
        os.utime(file, (1, 1))
        assert await submit([file], url=fake.url, journal=journal) == 0
        assert len(fake.names) == 1
        file.write_bytes(b"xyz")
        assert await submit([file], url=fake.url, journal=journal) == 0
        assert await submit([file], url=fake.url, journal=journal) == 0
        assert [line["id"] for line in lines_of(journal)] == [*fake.names]
        assert len(fake.names) == 2


async def test_failures_are_journalled_and_retried(tmp_path: Path) -> None:
    journal = tmp_path / "import.jsonl"
    good, text = files_in(tmp_path, "good.jpg", "text.jpg")
    paths = [good, text, tmp_path / "missing.jpg"]
    refusals = {"text.jpg": [problem(415, "unsupported_format") for _ in range(2)]}
    async with serving(Fake(refusals=refusals)) as fake:
        for _ in range(2):
            assert await submit(paths, url=fake.url, journal=journal) == 1
        assert {line["source"]: line.get("error") for line in lines_of(journal)} == {
            str(good): None,
            str(text): {
                "code": "unsupported_format",
                "message": "Because of unsupported_format.",
            },
            str(paths[2]): {"code": "unreadable_file", "message": "No such file or directory"},
        }
        assert len(lines_of(journal)) == 3
        assert await submit(paths[:2], url=fake.url, journal=journal) == 0


async def test_busy_service_is_not_journalled_as_a_failure(tmp_path: Path) -> None:
    (file,), journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    full = problem(429, "daily_limit", **{"Retry-After": "40000"})
    async with serving(Fake(refusals={"a.jpg": [full]})) as fake:
        assert await submit([file], url=fake.url, journal=journal) == 1
    assert journal.read_text() == ""


async def test_an_import_waits_longer_for_the_service(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(upload, "with_jitter_s", lambda _: 0)
    (file,), journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    busy = [problem(503, "store_unavailable") for _ in range(2 * upload.UPLOAD_TRIES + 5)]
    async with serving(Fake(refusals={"a.jpg": busy})) as fake:
        assert await submit([file], url=fake.url, journal=journal) == 1
        assert len(busy) == upload.UPLOAD_TRIES + 5
        assert await submit([file], url=fake.url, journal=journal, background=True) == 0
    expected = "waiting for the service: Because of store_unavailable.\n"
    assert capsys.readouterr().err == expected


@pytest.mark.parametrize("background", [False, True])
async def test_a_photo_that_was_deleted_after_its_import_stays_deleted(
    tmp_path: Path, background: bool
) -> None:
    (file,), journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        assert await submit([file], url=fake.url, journal=journal) == 0
        fake.lives["a.jpg"] = DELETED
        assert await submit([file], url=fake.url, journal=journal, background=background) == 0
        assert len(fake.keys) == 1


@pytest.mark.parametrize("mode", ["waiting", "background", "saving"])
async def test_photos_of_another_installation_are_uploaded(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], mode: str
) -> None:
    files, journal = files_in(tmp_path, "a.jpg", "b.jpg", "c.jpg"), tmp_path / "import.jsonl"
    save = tmp_path / "out" if mode == "saving" else None
    run = partial(submit, journal=journal, background=mode == "background", save=save)
    async with serving(Fake()) as staging, serving(Fake(first_number=100)) as real:
        for file, fake in zip(files, (real, staging, real), strict=True):
            assert await run([file], url=fake.url) == 0
        for _ in range(2):
            assert await run(files, url=real.url) == 0
            real.photos.clear()
    latest = {line["source"]: line["id"] for line in lines_of(journal)}
    assert [real.names.get(str(latest[str(file)])) for file in files] == ["a.jpg", "b.jpg", "c.jpg"]
    assert len(real.keys) == 3
    assert capsys.readouterr().err.count("uploading them again") == 1


async def test_upload_only_key_trusts_the_journal_only_at_its_url(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files, journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    run = partial(submit, files, journal=journal, background=True)
    async with serving(Fake(may_read=False)) as staging, serving(Fake(may_read=False)) as real:
        assert await run(url=staging.url) == 0
        assert await run(url=real.url) == 1
        assert f"was imported into {staging.url}" in capsys.readouterr().out
        assert await run(url=staging.url) == 0
        assert "not checked" in capsys.readouterr().err
        (line,) = lines_of(journal)
        del line["service"]  # as earlier releases wrote it
        journal.write_text(f"{json.dumps(line)}\n")
        assert await run(url=staging.url) == 0
    assert (len(staging.keys), real.keys) == (1, [])


async def test_failed_check_is_reported_and_keeps_the_journal(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(command, "BACKGROUND_TRIES", 2)
    files, journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    async with serving(Fake(down=True)) as fake:
        assert await submit(files, url=fake.url, journal=journal, background=True) == 0
        before = journal.read_text()
        assert await submit(files, url=fake.url, journal=journal, background=True) == 1
    assert (journal.read_text(), len(fake.keys)) == (before, 1)


async def test_a_journal_that_cannot_be_used_is_refused_unchanged(tmp_path: Path) -> None:
    photo, other = files_in(tmp_path, "a.jpg", "b.jpg")
    journal = tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        with pytest.raises(SettingsError, match="is not a journal"):
            await submit([photo], url=fake.url, journal=other)
        with pytest.raises(SettingsError, match=r"cannot write to .*: Is a directory"):
            await submit([photo], url=fake.url, journal=tmp_path)

        async def at_the_same_time() -> int:
            return await submit([photo], url=fake.url, journal=journal)

        results = await asyncio.gather(
            at_the_same_time(), at_the_same_time(), return_exceptions=True
        )
        assert sum(isinstance(result, SettingsError) for result in results) == 1
    assert other.read_bytes() == b"abc"


@pytest.mark.slow
async def test_nothing_more_is_uploaded_when_the_journal_is_full(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    files = files_in(tmp_path, *(f"{n}.jpg" for n in range(30)))
    journal = tmp_path / "import.jsonl"
    write, written = os.write, 0

    def write_half(file: int, line: bytes) -> int:
        nonlocal written
        written += 1
        return write(file, line if written < 3 else line[:9])

    async with serving(Fake()) as fake:
        with monkeypatch.context() as patched:
            patched.setattr(records.os, "write", write_half)
            with pytest.raises(JournalError, match="No space left on device"):
                await submit(files, url=fake.url, journal=journal)
        assert len(lines_of(journal)) == 2
        assert len(fake.names) < 30
        assert await submit(files, url=fake.url, journal=journal) == 0
        assert len(fake.names) == len(lines_of(journal)) == 30


async def test_the_same_folder_without_a_journal_makes_no_second_photo(tmp_path: Path) -> None:
    library = tmp_path / "library"
    files = files_in(library, "1890/001.jpg", "1891/001.jpg", "a.jpg", 'Grüße "1".jpg')
    metadata = {"metadata": json.dumps({"order": 7})}
    async with serving(Fake()) as fake:
        for paths in ([library], [library], [library / "1890"], files):
            assert await submit(paths, url=fake.url) == 0
            fake.photos.clear()
        assert sorted(fake.names.values()) == ["001.jpg", "001.jpg", 'Grüße "1".jpg', "a.jpg"]
        assert {each.get("folder") for each in fake.fields.values()} == {
            *("library", "library/1890", "library/1891")
        }
        # Other fields create another photo.
        for fields in (metadata, metadata, {"preset": "web"}, {"preset": "Web"}):
            assert await submit([files[2]], url=fake.url, fields=fields) == 0
            fake.photos.clear()
        assert len(fake.names) == 6
        assert await submit([files[2]], url=fake.url, again=True) == 0
        assert len(fake.names) == 7


async def test_joiners_are_sent_and_match_the_names_of_an_earlier_release(tmp_path: Path) -> None:
    name = "👩\u200d👧"
    files_in(tmp_path, f"{name}/{name}.jpg")
    async with serving(Fake()) as fake:
        assert await submit([tmp_path / name], url=fake.url) == 0
        ((photo_id, fields),) = fake.fields.items()
        assert fields["folder"] == name
        assert stored_name(fake.names[photo_id]) == f"{name}.jpg"
        fake.names[photo_id], fields["folder"] = "👩\ufffd👧.jpg", "👩\ufffd👧"
        fake.photos.clear()
        assert await submit([tmp_path / name], url=fake.url) == 0
        assert len(fake.names) == 1


async def test_existing_photo_is_reprocessed_when_its_preset_changed(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg")
    async with serving(Fake()) as fake:
        assert await submit(files, url=fake.url) == 0
        fake.versions["default"] = "2"
        assert await submit(files, url=fake.url) == 0
    assert (len(fake.names), fake.reprocessed) == (1, ["a.jpg"])


@pytest.mark.parametrize("whole_lines", [0, 1])
@pytest.mark.parametrize("rest", [b"{", b'{"sou', b'{"source": "/a', bytes(20)])
async def test_truncated_line_is_removed(tmp_path: Path, whole_lines: int, rest: bytes) -> None:
    files, journal = files_in(tmp_path, "a.jpg", "b.jpg"), tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        if whole_lines:
            assert await submit(files[:1], url=fake.url, journal=journal) == 0
        with journal.open("ab") as file:
            file.write(rest)
        assert await submit(files, url=fake.url, journal=journal) == 0
    assert sorted(str(line["id"]) for line in lines_of(journal)) == [*fake.names]


@pytest.mark.parametrize("again", [False, True])
async def test_refusal_replaces_only_the_id_of_a_changed_file(tmp_path: Path, again: bool) -> None:
    (file,), journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        assert await submit([file], url=fake.url, journal=journal) == 0
        (photo_id,) = fake.names
        if not again:
            file.write_bytes(b"changed")
        fake.refusals["a.jpg"] = [problem(415, "unsupported_format")]
        assert await submit([file], url=fake.url, journal=journal, again=again) == 1
    assert lines_of(journal)[-1]["id"] == (photo_id if again else None)


@pytest.mark.parametrize("again", [False, True])
async def test_temporarily_missing_file_keeps_its_photo(tmp_path: Path, again: bool) -> None:
    (file,), journal = files_in(tmp_path, "a.jpg"), tmp_path / "import.jsonl"
    async with serving(Fake()) as fake:
        assert await submit([file], url=fake.url, journal=journal) == 0
        (photo_id,) = fake.names
        moved = file.rename(tmp_path / "moved")
        await submit(
            [file, *files_in(tmp_path, "b.jpg")], url=fake.url, journal=journal, again=again
        )
        latest = {line["source"]: line["id"] for line in lines_of(journal)}
        assert latest[str(file)] == photo_id
        moved.rename(file)
        fake.lives["a.jpg"] = DELETED
        fake.photos.clear()
        assert await submit([file], url=fake.url, journal=journal) == 0
        assert [*fake.names.values()].count("a.jpg") == 1
