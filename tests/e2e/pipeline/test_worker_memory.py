"""Real workers return their memory after a photo of 108 megapixels."""

import struct
import zlib
from pathlib import Path
from typing import Final

import numpy as np
import psutil
import pytest

from photo_pipeline.domain.values.pipeline import PIPELINE
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

WIDTH, HEIGHT = 12_000, 9_000
MAX_GROWTH: Final = 1.3
ENVIRONMENT: Final = {"PHOTO_UNDERSTANDING": "search", "PHOTO_STAGE_TIMEOUT_S": "240"}


def transparent_png(bits: int) -> bytes:
    """Return an RGBA gradient. Pillow cannot write 16 bits, and would hold all rows in memory."""
    ramp = np.arange(WIDTH) * 2**bits // WIDTH
    row = np.stack([ramp, ramp[::-1], ramp // 2, ramp], axis=1).astype(f">u{bits // 8}").tobytes()
    repeated_row = b"\2" + bytes(len(row))  # the filter "up"
    stream = zlib.compressobj(1)
    pixels = b"".join(map(stream.compress, [b"\0" + row, *[repeated_row] * (HEIGHT - 1)]))
    header = struct.pack(">IIBB3x", WIDTH, HEIGHT, bits, 6)
    chunks = (b"IHDR" + header, b"IDAT" + pixels + stream.flush(), b"IEND")
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk))
        for chunk in chunks
    )


def resident_bytes(worker: RoleProcess) -> int:
    parent = psutil.Process(worker.pid)
    return sum(process.memory_info().rss for process in (parent, *parent.children()))


@pytest.mark.long
@pytest.mark.timeout(900)
async def test_workers_return_their_memory_after_a_huge_photo(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api(environment=ENVIRONMENT)
    workers = {
        stage: await fleet.start(stage, environment=ENVIRONMENT, forked=False) for stage in PIPELINE
    }

    async def process(photo: Path) -> None:
        document = await fleet.outcome(api, await fleet.upload(api, photo), within_s=300)
        assert document["status"] == "done"

    await process(SAMPLES / "cat-small.jpg")
    before = {stage: resident_bytes(worker) for stage, worker in workers.items()}

    def memory_is_returned() -> bool:
        return all(resident_bytes(workers[s]) <= MAX_GROWTH * before[s] for s in PIPELINE)

    for bits, small_photo in ((16, "astronaut.jpg"), (8, "coffee-gps.jpg")):
        (huge := tmp_path / f"{bits}.png").write_bytes(transparent_png(bits))
        for photo in (huge, SAMPLES / small_photo):
            await process(photo)
            await until(memory_is_returned)
