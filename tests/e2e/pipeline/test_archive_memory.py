"""A backlog of large originals in S3 fits the memory limit of ``archive``."""

import re
from pathlib import Path
from uuid import uuid4

import obstore
import pytest

from photo_pipeline.runtime.settings import MIB
from support.paths import SAMPLES
from support.servers.processes import Fleet
from support.servers.quick_presets import space_with_quick_presets  # noqa: F401
from support.servers.s3 import S3Server
from support.waiting import until

LIMIT_MIB = 256  # in Compose and Kubernetes
ORIGINALS_MIB = (*[100] * 4, *[10] * 8, *[3] * 8)


@pytest.mark.long
@pytest.mark.timeout(900)
async def test_large_originals_fit_the_memory_limit(
    s3_fleet: Fleet, s3: S3Server, tmp_path: Path
) -> None:
    api = await s3_fleet.start_api(
        "api,workers", environment={"PHOTO_MAX_UPLOAD_BYTES": str(101 * MIB)}
    )
    photo = tmp_path / "photo.jpg"
    for mib in ORIGINALS_MIB:
        photo.write_bytes((SAMPLES / "cat-small.jpg").read_bytes().ljust(mib * MIB, b"\0"))
        await s3_fleet.outcome(api, await s3_fleet.upload(api, photo))
    folder = uuid4().hex
    archive = await s3_fleet.start(
        "archive", environment={"PHOTO_ARCHIVE_URL": s3.url(folder)}, forked=False
    )

    async def all_are_archived() -> bool:
        files = await obstore.list(s3.store(folder)).collect_async()
        return sum(each["path"].endswith("status.json") for each in files) == len(ORIGINALS_MIB)

    await until(all_are_archived, within_s=300, interval_s=1)
    (peak_kib,) = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{archive.pid}/status").read_text())
    assert int(peak_kib) < LIMIT_MIB * 1024
