"""The schedule of ``backup --daily``, and the heartbeat."""

import asyncio
from collections import deque
from datetime import UTC, datetime, time
from pathlib import Path

import pytest
from aiohttp import web
from yarl import URL

from photo_pipeline.backup import daily
from photo_pipeline.backup.heartbeat import read_heartbeat_url, send_heartbeat
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.lifecycle import run_in_background
from support.webhook_receiver import receiving


@pytest.mark.parametrize("text", ["", "3", "24:00", "03:60", "3:7", "03:17+02:00", "3:17pm"])
def test_invalid_time_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="such as 03:17"):
        daily.parse_time_of_day(text)


@pytest.mark.parametrize(
    ("now", "due"),
    [("2026-12-31T03:16", "2026-12-31T03:17"), ("2026-12-31T03:17", "2027-01-01T03:17")],
)
def test_next_backup_is_in_the_future(now: str, due: str) -> None:
    found = daily._next_time(daily.parse_time_of_day("3:17"), datetime.fromisoformat(f"{now}Z"))
    assert found == datetime.fromisoformat(due).replace(tzinfo=UTC)


@pytest.mark.slow
async def test_schedule_outlives_a_failed_backup(tmp_path: Path, monkeypatch, capfd) -> None:
    waiting: asyncio.Queue[asyncio.Event] = asyncio.Queue()

    async def wait_until(_due: datetime) -> None:
        is_due = asyncio.Event()
        waiting.put_nowait(is_due)
        await is_due.wait()

    monkeypatch.setattr(daily, "_wait_until", wait_until)
    environment = {"PHOTO_SETTINGS_FILE": str(tmp_path / "lost.env")}
    async with run_in_background(daily._repeat(time(3, 17), [], environment)):
        first_night = await waiting.get()
        assert capfd.readouterr().err.count("\n") == 1  # only the time of the first backup
        first_night.set()
        await waiting.get()

    errors = capfd.readouterr().err
    assert "lost.env" in errors
    assert "03:17 UTC has failed: exit status 2\nthe next backup begins at" in errors


@pytest.mark.parametrize("text", ["monitor.example/hush", "ftp://a/hush", "https://a:port/hush"])
def test_invalid_heartbeat_url_is_refused_without_its_secret(text: str) -> None:
    with pytest.raises(SettingsError, match="BACKUP_HEARTBEAT_URL: must be") as raised:
        read_heartbeat_url({"BACKUP_HEARTBEAT_URL": text})
    assert "hush" not in str(raised.value)


async def test_failed_heartbeat_is_shown_without_its_secret(capsys) -> None:
    async with receiving() as monitor:
        url = URL(f"{monitor.url}/hush?key=hush").with_user("hush")
        redirect = web.Response(status=302, headers={"Location": "ftp://127.0.0.1/hush"})
        monitor.responses["/hush"] = deque([web.Response(status=404), redirect])
        await send_heartbeat(url)
        await send_heartbeat(url)
    await send_heartbeat(url)

    errors = capsys.readouterr().err
    assert errors.count("heartbeat to 127.0.0.1 has failed") == 3
    assert "status 404" in errors
    assert "hush" not in errors
