"""The job commands: search terms, confirmation, output and exit status."""

import asyncio
import builtins
import sys
from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.services import SERVICES
from photo_pipeline.cli.jobs import archive
from photo_pipeline.cli.remote import jobs as commands
from photo_pipeline.cli.remote.jobs import parse_terms
from photo_pipeline.cli.remote.kept_photos import describe_kept
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.job import ActivePhoto, PhotoResult, Result, StoredJob
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import PhotoPipelineError, SettingsError
from photo_pipeline.storage.mongo.jobs import MongoJobs
from support.api import api_over
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


@pytest.mark.parametrize(
    ("words", "terms"),
    [
        ("", {}),
        ("--preset web --label=dog label=cat", {"preset": ["web"], "label": ["dog", "cat"]}),
        ("--alt-text missing --outdated", {"alt_text": ["missing"], "outdated": ["true"]}),
        ("--outdated --metadata.order 7", {"outdated": ["true"], "metadata.order": ["7"]}),
        ("to=2026-12-24 q=a=b", {"to": ["2026-12-24"], "q": ["a=b"]}),
    ],
)
def test_terms(words: str, terms: dict[str, list[str]]) -> None:
    assert parse_terms(words.split()) == terms


@pytest.mark.parametrize(
    ("words", "error"),
    [
        (["dog"], "unexpected argument 'dog'"),
        (["--label"], "--label: requires a value"),
        (["--label", "--folder", "x"], "--label: requires a value"),
        (["--label", ""], "--label: an empty value"),
        (["--label= "], "--label= : an empty value"),
        (["=x"], "unexpected argument '=x'"),
    ],
)
def test_malformed_term_is_refused(words: list[str], error: str) -> None:
    with pytest.raises(SettingsError, match=error):
        parse_terms(words)


@pytest.fixture
async def url(world: World, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[str]:
    """Serve three photos, and end each running job at once: the first photo fails."""
    monkeypatch.setattr(commands, "POLL_INTERVAL_S", 0.01)
    for _ in range(3):
        await world.photos.become(make_photo(status=PhotoStatus.DONE))
    app = api_over(world)
    async with TestServer(app) as server:
        working = asyncio.create_task(_work(app[SERVICES].stores.jobs))
        yield str(server.make_url("/"))
        working.cancel()


async def _work(jobs: MongoJobs) -> None:
    while True:
        for job in await jobs.to_do():
            await jobs.save(_ended(job, await jobs.next_photos(job, 3)))
        await asyncio.sleep(0.01)


def _ended(job: StoredJob, ids: list[str]) -> StoredJob:
    begun = job.begin(tuple(ActivePhoto(id=photo_id, run=1) for photo_id in ids))
    ends = {photo_id: PhotoResult(Result.DONE) for photo_id in ids}
    return begun.end({**ends, ids[0]: PhotoResult(Result.FAILED, "too large")}, utc_now())


async def _run(url: str, *words: str, **more: Any) -> int:
    # As from a shell: the command has an event loop of its own.
    return await asyncio.to_thread(commands.run_job, "delete", words, url=url, **more)


async def test_the_result_has_the_numbers_and_the_last_error(
    url: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await _run(url) == 1
    out, err = capsys.readouterr()
    assert out == "2 done, 1 failed, 0 skipped, 0 left; last failure: too large\n"
    start, hint = err.splitlines()
    assert start == "job 1: 3 photos; deleted photos go to the trash"
    assert hint.endswith("to undo this job: photo-pipeline restore --deleted-by-job 1")
    assert await _run(url, "--status", "failed") == 0
    assert capsys.readouterr().out == "0 done, 0 failed, 0 skipped, 0 left\n"


async def test_word_that_was_not_excluded_gets_a_warning(
    url: str, capsys: pytest.CaptureFixture[str]
) -> None:
    await asyncio.to_thread(commands.run_job, "reprocess", ["--q", "photo -4k"], url=url)
    warning, start = capsys.readouterr().err.splitlines()
    assert warning.startswith("warning: --q searches for '-4k' instead of excluding it")
    assert start == "job 1: 0 photos"


@pytest.mark.parametrize("answer", ["y", "Yes ", "", "n"])
async def test_a_deletion_asks_with_the_number(
    url: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    answer: str,
) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr(builtins, "input", lambda: answer)
    assert await _run(url, ask=True) == 1
    out, err = capsys.readouterr()
    assert err.startswith("delete 3 photos? The trash keeps deleted photos for 7 days. [y/N]\n")
    assert ("2 done" in out) is answer.casefold().startswith("y")


def test_question_with_a_trash_is_no_warning() -> None:
    job = {"action": "delete", "photos": {}, "total": 3}
    question = "delete 3 photos? The trash keeps deleted photos for 7 days."
    assert commands._question(job, trash_s=7 * 86_400) == question


def test_plain_restore_warns_of_intended_deletions() -> None:
    job = {"action": "restore", "photos": {}, "total": 3}
    question = "restore 3 photos? This also restores what owners, bans and other jobs have deleted."
    assert commands._question(job, trash_s=7 * 86_400) == question


def test_only_a_plain_unhide_warns_of_drafts() -> None:
    job = {"action": "unhide", "photos": {"hidden_by_job": ["7"]}, "total": 3}
    question = "unhide 3 photos? This undoes job 7, and no other request."
    assert commands._question(job, trash_s=0) == question
    assert "owners have hidden" in commands._question(job | {"photos": {}}, trash_s=0)


async def test_hide_prints_its_undo(url: str, capsys: pytest.CaptureFixture[str]) -> None:
    await asyncio.to_thread(commands.run_job, "hide", ["status=done"], url=url)
    undo = "to undo this job: photo-pipeline unhide --hidden-by-job 1\n"
    assert capsys.readouterr().err.endswith(undo)


async def test_undo_of_a_wrong_id_gets_a_warning(url: str, capsys) -> None:
    await asyncio.to_thread(commands.run_job, "unhide", ["--hidden-by-job", "99"], url=url)
    assert "warning: job 99 has left nothing that unhide can undo" in capsys.readouterr().err


def test_undo_says_why_photos_stay() -> None:
    job = {"id": "9", "action": "restore", "kept": 4, "kept_by": {"key": 1, "8": 3, "owner": 2}}
    assert list(describe_kept(job)) == [
        "4 photos stay deleted:",
        "  3 deleted by job 8; to undo that job: photo-pipeline restore --deleted-by-job 8",
        "  2 deleted by the owner",
        "  1 deleted with an API key",
    ]


async def test_a_misspelt_preset_gets_a_warning(
    url: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await _run(url, "--preset", "defualt") == 0
    warning = "warning: there is no preset 'defualt'; did you mean default?\n"
    assert capsys.readouterr().err == f"{warning}job 1: 0 photos\n"
    await _run(url, "--preset", "Default,default")
    assert "warning" not in capsys.readouterr().err


async def test_confirmation_requires_a_terminal(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    with pytest.raises(SettingsError, match="--yes is required"):
        await _run(url, ask=True)


@pytest.mark.parametrize(
    ("words", "fields", "error"),
    [
        (["--lable", "dog"], {}, "--lable: is unknown; known: "),
        (["--faces", "many"], {}, "--faces: must be a whole number"),
        ([], {"to": "wbe"}, "unknown_preset: unknown preset 'wbe'"),
        ([], {"from_stage": "frist"}, "unknown_stage: unknown stage 'frist'"),
    ],
)
async def test_a_refusal_names_the_option(
    url: str, words: list[str], fields: dict[str, str], error: str
) -> None:
    with pytest.raises(SettingsError, match=error):  # exit status 2
        await asyncio.to_thread(commands.run_job, "reprocess", words, url=url, **fields)


async def test_an_interrupt_ends_only_the_display(
    url: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    async def interrupted(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(commands, "with_retries", interrupted)
    assert await _run(url) == 130
    assert "job 1 continues" in capsys.readouterr().err


async def test_unconfigured_archive_is_reported(url: str) -> None:
    with pytest.raises(SettingsError, match="--missing"):
        archive(url=url)
    with pytest.raises(PhotoPipelineError, match="PHOTO_ARCHIVE_URL"):
        await asyncio.to_thread(archive, missing=True, url=url)


@pytest.mark.parametrize(("terms", "is_explained"), [((), True), (("--owner", "nobody"), False)])
async def test_preset_that_selects_nothing_is_explained(
    url: str, capsys: pytest.CaptureFixture[str], terms: tuple[str, ...], is_explained: bool
) -> None:
    words = ("--preset", "private", *terms)
    assert await asyncio.to_thread(commands.run_job, "reprocess", words, url=url) == 0
    assert ("write --to private" in capsys.readouterr().err) is is_explained
