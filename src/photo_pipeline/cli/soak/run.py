"""Run a soak test, from its plan to the result."""

import asyncio
import shutil
import tempfile
import time
from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any, Final, Never

from photo_pipeline.cli.soak.faults import disturb
from photo_pipeline.cli.soak.fleet import replicas
from photo_pipeline.cli.soak.load import Load, reprocess_all, upload_all
from photo_pipeline.cli.soak.observer import read_evidence, stop_in_order, wait_until_finished
from photo_pipeline.cli.soak.pipeline import ReceivedEvents, running_pipeline
from photo_pipeline.cli.soak.plan import Plan, make_plan
from photo_pipeline.cli.soak.verdict import SoakResult, judge
from photo_pipeline.runtime import lifecycle
from photo_pipeline.runtime.console import (
    print_json,
    print_message,
    standard_error,
    standard_output,
)

REPORT_INTERVAL_S: Final = 5.0
PHASES: Final = ("start", "load", "rest", "verdict")
FAILED: Final = 1


async def soak(
    *,
    photos: int,
    kinds: Collection[str],
    seed: int,
    patience_s: float,
    fused: bool,
    s3: bool,
    reprocess: bool = False,
    as_json: bool,
) -> int:
    """Run the soak test, print the result and return the exit status.

    *fused* runs all stages in one process, which passes photos on without messages; *s3* stores
    photos in an S3 server; *reprocess* also processes half of them again. All files are in a
    temporary folder, which remains when the test fails. SIGINT and SIGTERM end the test.
    """
    roles_by_name = replicas(fused=fused)
    plan = make_plan(photos=photos, kinds=kinds, seed=seed, workers=list(roles_by_name))
    err = standard_error()
    for line in plan.lines():
        print_message(err, line)
    folder = Path(tempfile.mkdtemp(prefix="photo-pipeline-soak-"))
    for name in ("logs", "photos", "storage"):
        (folder / name).mkdir()
    status = FAILED
    with lifecycle.stop_on_signals() as stop:
        try:
            with lifecycle.only_first_error():  # several uploads and faults may fail
                testing = _test(plan, roles_by_name, folder, patience_s, s3=s3, reprocess=reprocess)
                finished = await lifecycle.run_until(stop, testing)
            if finished is None:
                print_message(err, "interrupted: no result")
                return FAILED
            result, report = finished
            for line in result.details():
                print_message(err, line)
            if as_json:
                print_json(standard_output(), report)
            print_message(err if as_json else standard_output(), result.line)
            status = 0 if result.proven else FAILED
        finally:
            if status == FAILED and not stop.is_set():
                print_message(err, f"logs, photos and the servers' data are kept in {folder}")
            else:
                await asyncio.to_thread(shutil.rmtree, folder, ignore_errors=True)
    return status


async def _test(
    plan: Plan,
    roles_by_name: Mapping[str, str],
    folder: Path,
    patience_s: float,
    *,
    s3: bool,
    reprocess: bool,
) -> tuple[SoakResult, dict[str, Any]]:
    """Start the pipeline and run *plan*; return the result and the JSON report."""
    load = Load()
    err = standard_error()
    phase_starts = [time.monotonic()]  # the start of each of PHASES, then the end of the last
    print_message(err, "starting the servers and the pipeline")
    async with (
        running_pipeline(roles_by_name, folder, s3=s3) as pipeline,
        lifecycle.run_in_background(_report_progress(phase_starts, plan, load, pipeline.received)),
    ):
        phase_starts.append(time.monotonic())
        async with asyncio.TaskGroup() as group:
            group.create_task(upload_all(plan, folder / "photos", pipeline.services, load))
            if reprocess:
                group.create_task(reprocess_all(plan, pipeline.services))
            faults = await disturb(pipeline, plan.faults)
        phase_starts.append(time.monotonic())
        if await wait_until_finished(pipeline, load, patience_s):
            await stop_in_order(pipeline, load, patience_s)
        else:
            print_message(err, f"no progress for {patience_s:g} s")
        phase_starts.append(time.monotonic())
        await asyncio.gather(*(process.stop() for process in pipeline.fleet.values()))
        result = judge(await read_evidence(pipeline, load, plan.photos))
        phase_starts.append(time.monotonic())
        durations_s = (round(end - start, 1) for start, end in pairwise(phase_starts))
        return result, {
            **result.as_json(),
            "seed": plan.seed,
            "kill": plan.kinds,
            "faults": faults,
            "unanswered_tries": load.without_response,
            "refused_tries": load.refused,
            "never_accepted": load.given_up,
            "crashes": {name: p.crashes for name, p in pipeline.fleet.items() if p.crashes},
            "durations_s": dict(zip(PHASES, durations_s, strict=True)),
        }


async def _report_progress(
    phase_starts: Sequence[float], plan: Plan, load: Load, received: ReceivedEvents
) -> Never:
    while True:
        await asyncio.sleep(REPORT_INTERVAL_S)
        accepted = f"{len(load.accepted)} of {plan.photos} accepted"
        elapsed_s = time.monotonic() - phase_starts[-1]
        line = f"{elapsed_s:7.1f} s  {accepted}, {len(received.events)} finished"
        print_message(standard_error(), line)
