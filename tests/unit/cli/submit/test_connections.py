"""Submit photos while the service is disconnected, busy or unavailable."""

import asyncio
import json
import os
import signal
import time
from pathlib import Path
from typing import Any

import pytest
from multidict import CIMultiDict, CIMultiDictProxy

from photo_pipeline.api.uploading.idempotency import idempotency_key
from photo_pipeline.cli.remote.connection import shown_url
from photo_pipeline.cli.submit import following, upload
from photo_pipeline.cli.submit.progress import Phase, Progress
from photo_pipeline.cli.submit.result import Ending
from photo_pipeline.cli.submit.upload import SubmitOptions
from photo_pipeline.client.transport import base_url
from photo_pipeline.domain.photo import PhotoError
from support.fake_service import (
    FIRST_ID,
    UNENDED,
    Fake,
    files_in,
    problem,
    run,
    serving,
    submit_files,
)
from support.waiting import DEADLINE_S


async def test_the_status_is_requested_until_the_outcome(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(following, "POLL_PAUSE_S", 0)
    files = files_in(tmp_path, "a.jpg")
    seen: list[Progress] = []
    async with serving(Fake(cuts=2, grows=True)) as fake:  # aiohttp repeats the first itself
        results = await submit_files(files, fake.url, watch=lambda _, p: seen.append(p))
    assert results[0].status is Ending.DONE
    assert fake.polls == 8
    assert [each.phase for each in seen[2:]] == [
        *(Phase.RECONNECTING, Phase.QUEUED, Phase.RUNNING, Phase.QUEUED, Phase.RUNNING),
        *(Phase.FINISHING, Ending.DONE),
    ]
    assert set(fake.waits) == {0.5}


async def test_polling_backs_off_without_progress(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(following, "POLL_PAUSE_S", 0)
    files, stop = files_in(tmp_path, "a.jpg"), asyncio.Event()
    async with serving(Fake(lives={"a.jpg": UNENDED})) as fake:

        def watch(_: int, progress: Progress) -> None:
            if progress.phase is Phase.RUNNING and len(fake.waits) >= 8:
                stop.set()

        await submit_files(files, fake.url, watch=watch, stop=stop)
    assert fake.waits[:8] == [0.5, 0.5, 1, 2, 4, 8, 16, 20]


async def test_the_outcome_is_unknown_if_the_service_stops_responding(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    files_in(tmp_path, "a.jpg")
    monkeypatch.setattr(following, "MAX_RETRIES", 3)
    async with serving(Fake(down=True)) as fake:
        assert await asyncio.wait_for(run([tmp_path], fake.url, as_json=True), DEADLINE_S) == 1
    result = json.loads(capsys.readouterr().out)[0]
    assert result["id"] == FIRST_ID
    assert result["status"] == "unknown"
    assert result["error"]["code"] == "store_unavailable"
    assert fake.polls == 4


async def test_only_one_file_waits_for_an_unreachable_service(tmp_path: Path) -> None:
    files = files_in(tmp_path, *(f"{n}.jpg" for n in range(9)))
    states: list[Progress] = []
    async with serving(Fake(closes=True)) as fake:
        results = await submit_files(
            files,
            fake.url,
            SubmitOptions({}, max_tries=3),
            concurrency=1,
            watch=lambda _, p: states.append(p),
        )
    assert {r.status for r in results} == {Ending.UNREACHABLE}
    assert sum(p.phase is Phase.UPLOADING for p in states) == 3
    assert len(set(fake.keys)) <= 1


@pytest.mark.parametrize("code", ["overloaded", "storage_full"])
@pytest.mark.slow
async def test_retry_after_is_respected(tmp_path: Path, code: str) -> None:
    files = files_in(tmp_path, "a.jpg")
    busy = problem(503, code, **{"Retry-After": "1"})
    phases: list[Any] = []
    async with serving(Fake(refusals={"a.jpg": [busy]})) as fake:
        began = time.monotonic()
        results = await submit_files(files, fake.url, watch=lambda _, p: phases.append(p.phase))
    assert time.monotonic() - began >= 1
    assert results[0].status is Ending.DONE
    assert phases[:4] == [Phase.UPLOADING, Phase.BUSY, Phase.UPLOADING, Phase.ACCEPTED]
    assert len(fake.keys) == 2
    assert len(set(fake.keys)) == 1  # so that the service creates one photo


async def test_hindrance_is_printed_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(upload, "with_jitter_s", lambda _: 0)
    files_in(tmp_path, "a.jpg", "b.jpg", "c.jpg")
    full = [problem(503, "storage_full", **{"Retry-After": "60"}) for _ in range(3)]
    busy = problem(503, "overloaded", **{"Retry-After": "2"})
    async with serving(Fake(refusals={"a.jpg": full[:2], "b.jpg": [full[2], busy]})) as fake:
        assert await run([tmp_path], fake.url) == 0
    assert capsys.readouterr().err == "waiting for the service: Because of storage_full.\n"


async def test_an_upload_without_a_response_is_repeated_with_its_key(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg", "b.jpg")
    async with serving(Fake(lost=3, may_search=False)) as fake:
        results = await submit_files(files, fake.url)
    assert [result.status for result in results] == [Ending.DONE] * 2
    assert (len(fake.keys), len(set(fake.keys))) == (5, 2)
    assert all(idempotency_key(CIMultiDictProxy(CIMultiDict(_named(key)))) for key in fake.keys)


def _named(key: str) -> dict[str, str]:
    return {"Idempotency-Key": key}


@pytest.mark.parametrize(("wait", "asked"), [("0", 3), ("86400", 1)])
async def test_uploads_fail_if_the_service_stays_busy(
    tmp_path: Path, wait: str, asked: int
) -> None:
    files = files_in(tmp_path, "a.jpg")
    busy = [problem(503, "overloaded", **{"Retry-After": wait}) for _ in range(9)]
    async with serving(Fake(refusals={"a.jpg": busy})) as fake:
        results = await submit_files(files, fake.url, SubmitOptions({}, max_tries=3))
    assert results[0].status is Ending.REFUSED
    assert results[0].error == PhotoError(code="overloaded", message="Because of overloaded.")
    assert len(fake.keys) == asked


async def test_an_unreachable_service_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], closed_port: int
) -> None:
    files_in(tmp_path, "a.jpg")
    url = f"http://127.0.0.1:{closed_port}"
    assert await run([tmp_path], url) == 1
    printed = capsys.readouterr()
    advice = "start the service, or set PHOTO_URL"
    assert printed.err == f"cannot reach {url}: connection refused; {advice}\n"
    assert printed.out == ""
    assert await run([tmp_path], url, as_json=True) == 1
    assert json.loads(capsys.readouterr().out)[0]["status"] == "unreachable"


async def test_invalid_url_is_reported(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    files_in(tmp_path, "a.jpg")
    assert await run([tmp_path], "ftp://here") == 1
    stderr = capsys.readouterr().err
    assert "cannot reach ftp://here: not an HTTP URL" in stderr
    assert "running?" not in stderr
    assert str(base_url("localhost:8000/")) == "http://localhost:8000"
    assert str(base_url("https://host/photos/") / "ws") == "https://host/photos/ws"
    assert shown_url("http://me:secret@host:8000/") == "http://host:8000"


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("http://me:secret@host:80x", "http://host:80x"),
        ("http://me:se/cr@et@host", "http://host"),
        ("ftp://me:secret@host", "ftp://host"),
        ("me:secret@host:80x", "host:80x"),
    ],
)
def test_invalid_url_is_shown_without_its_password(url: str, shown: str) -> None:
    assert shown_url(url) == shown


async def test_https_to_a_service_without_tls_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files_in(tmp_path, "a.jpg")
    async with serving(Fake()) as fake:
        url = fake.url.rstrip("/").replace("http:", "https:")
        assert await run([tmp_path], url) == 1
    stderr = capsys.readouterr().err
    assert stderr == f"cannot reach {url}: no TLS on this port; check --url or PHOTO_URL\n"


async def test_concurrent_uploads_are_limited(tmp_path: Path) -> None:
    files = files_in(tmp_path, *(f"{n:02}.jpg" for n in range(20)))
    phases: dict[int, Any] = {}
    peak = 0

    def watch(number: int, progress: Progress) -> None:
        nonlocal peak
        phases[number] = progress.phase
        peak = max(peak, list(phases.values()).count(Phase.UPLOADING))

    async with serving(Fake()) as fake:
        results = await submit_files(files, fake.url, concurrency=3, watch=watch)
    assert peak == 3
    assert [fake.names[r.photo_id or ""] for r in results] == [file.name for file in files]


async def test_ctrl_c_prints_what_was_accepted(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    files_in(tmp_path, "a.jpg")
    callers_own = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGINT, callers_own.set)
    async with serving(Fake(lives={"a.jpg": UNENDED})) as fake:
        running = asyncio.create_task(run([tmp_path], fake.url))
        while not fake.polls:  # bounded by the test's time limit
            await asyncio.sleep(0.01)
        os.kill(os.getpid(), signal.SIGINT)
        assert await asyncio.wait_for(running, DEADLINE_S) == 130
    printed = capsys.readouterr()
    assert "interrupted" in printed.err
    assert FIRST_ID in printed.out
    callers_own.clear()
    os.kill(os.getpid(), signal.SIGINT)
    await asyncio.wait_for(callers_own.wait(), DEADLINE_S)
    asyncio.get_running_loop().remove_signal_handler(signal.SIGINT)
