"""The soak test: it passes, it can fail, and it leaves nothing behind."""

import asyncio
import json
import os
import signal
import sys
from asyncio.subprocess import DEVNULL, PIPE, Process
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import psutil
import pytest

from support.paths import ROOT
from support.waiting import DEADLINE_S, until

BROKEN: Final = ROOT / "tests" / "broken"
QUICK: Final = Path(__file__).with_name("quick_soak")
WITHIN_S: Final = 1500  # a very busy machine; at rest it takes a minute

pytestmark = pytest.mark.timeout(WITHIN_S + 300)


@dataclass(frozen=True, slots=True)
class Soak:
    """A soak that has ended."""

    status: int | None
    stderr: str
    report: dict[str, Any]


async def _start(folder: Path, *arguments: str, changes: Path | None = None) -> Process:
    """Run ``photo-pipeline soak`` with its temporary folder in *folder*.

    *changes* is a folder with a ``sitecustomize.py`` for all its processes.
    """
    folder.mkdir()
    sources = [ROOT / "src", *([changes] if changes else [])]
    return await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline", "soak", "--json", *arguments),
        env={
            **os.environ,
            "PYTHONPATH": os.pathsep.join(map(str, sources)),
            "TMPDIR": str(folder),
        },
        stdin=DEVNULL,
        stdout=PIPE,
        stderr=PIPE,
    )


async def _soak(folder: Path, *arguments: str, changes: Path | None = None) -> Soak:
    process = await _start(folder, *arguments, changes=changes)
    try:
        async with asyncio.timeout(WITHIN_S):
            out, stderr = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
    print(stderr.decode())  # noqa: T201  # pytest shows it with a failure
    assert out, f"the soak has ended with status {process.returncode}, and without a report"
    return Soak(process.returncode, stderr.decode(), json.loads(out))


def _left_behind(folder: Path) -> list[str]:
    """Return the processes of the soak in *folder*, which all have its path."""
    found = []
    for process in psutil.process_iter():
        try:
            words = [*process.cmdline(), *process.environ().values(), process.cwd()]
        except psutil.Error:
            continue
        if process.pid != os.getpid() and any(str(folder) in word for word in words):
            found.append(" ".join(process.cmdline()))
    return found


async def test_short_soak_loses_no_photo_when_roles_and_servers_are_killed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEST_SOAK_REPLICAS", "1")  # starting the roles takes most of the CPU time
    # This seed kills the API, each stage and both servers once, while photos come in.
    options = ("--photos", "20", "--seed", "12233", "--patience", "300")

    soak = await _soak(tmp_path / "soak", *options, changes=QUICK)

    assert soak.report["proof"] == "20 in = 20 terminal, 0 lost, 0 stuck, 0 duplicate outcomes"
    assert soak.status == 0
    targets = [fault["target"] for fault in soak.report["faults"] if fault["action"] == "kill"]
    killed = {target.partition("-")[0] for target in targets}
    assert killed == {"api", "resize", "watermark", "detect", "broker", "mongo"}
    assert list((tmp_path / "soak").iterdir()) == []
    assert _left_behind(tmp_path / "soak") == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("mode", "servers", "changes"),
    [
        pytest.param((), {"broker", "mongo"}, None, id="separate"),
        pytest.param(
            ("--fused", "--s3", "--reprocess"), {"broker", "mongo", "s3"}, QUICK, id="fused-s3"
        ),
    ],
)
async def test_60_photos_survive_killed_workers_and_servers(
    tmp_path: Path, mode: tuple[str, ...], servers: set[str], changes: Path | None
) -> None:
    soak = await _soak(tmp_path / "soak", "--photos", "60", "--seed", "1", *mode, changes=changes)
    proof = "60 in = 60 terminal, 0 lost, 0 stuck, 0 duplicate outcomes"
    assert soak.report["proof"] == proof
    assert soak.status == 0
    assert bool(soak.report["runs_of_jobs"]) is ("--reprocess" in mode)
    assert proof in soak.stderr
    assert (soak.report["accepted"], soak.report["terminal"]) == (60, 60)
    killed = {fault["target"] for fault in soak.report["faults"] if fault["action"] == "kill"}
    assert servers < killed
    assert list((tmp_path / "soak").iterdir()) == []
    assert _left_behind(tmp_path / "soak") == []


@pytest.mark.long
async def test_a_pipeline_with_one_broken_line_fails_the_proof(tmp_path: Path) -> None:
    """Both run concurrently, because the soak waits a while before it reports a stuck photo."""
    # This seed kills the API three times while photos come in.
    options = ("--photos", "30", "--kill", "workers", "--patience", "20", "--seed", "72")
    soaks = await asyncio.gather(
        _soak(tmp_path / "ack", *options, changes=BROKEN / "ack_before_publish"),
        _soak(tmp_path / "outbox", *options, changes=BROKEN / "no_outbox"),
    )
    for soak in soaks:
        assert soak.status == 1
        assert not soak.report["proven"]
        assert soak.report["stuck"]
        assert soak.report["accepted"] == 30
        assert soak.report["terminal"] < 30
        assert "kept in" in soak.stderr
    acknowledged_first, without_outbox = (_message_locations(soak) for soak in soaks)
    assert acknowledged_first == {"in no queue"}
    assert without_outbox == {"first message still in the outbox"}


def _message_locations(soak: Soak) -> set[str]:
    return {photo["where"].rpartition(", ")[2] for photo in soak.report["stuck"]}


@pytest.mark.long
async def test_an_interrupted_soak_leaves_neither_process_nor_file(tmp_path: Path) -> None:
    folder = tmp_path / "soak"
    process = await _start(folder, "--photos", "500", "--seed", "1")
    try:

        def fleet_runs() -> bool:
            return sum("--role" in line for line in _left_behind(folder)) > 3

        await until(fleet_runs, within_s=WITHIN_S)
        process.send_signal(signal.SIGINT)
        async with asyncio.timeout(DEADLINE_S):
            _, stderr = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
    assert process.returncode == 1, stderr.decode()
    assert "interrupted" in stderr.decode()
    assert _left_behind(folder) == []
    assert list(folder.iterdir()) == []
