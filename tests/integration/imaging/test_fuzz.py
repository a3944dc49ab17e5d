"""Fuzz the real sandbox with thousands of damaged files: each is done or refused with a code."""

import asyncio
import random
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from pathlib import Path

import psutil

from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.errors import BadInputError, MemoryLimitError, PhotoPipelineError
from photo_pipeline.pipeline.stages.resize import ResizeParameters
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step, sandbox
from photo_pipeline.runtime.settings import MIB, WorkSettings
from support.fakes.executor import run_one
from support.paths import ROOT, SAMPLES
from support.pictures import gaussian_noise, save

GOLDEN = ROOT / "tests" / "golden"
CASES = 2_100
SEED = 20_261_124  # seed and case number reproduce a failure
CHILDREN = 2
LIMIT_S = 10.0
SETTINGS = WorkSettings(
    concurrency=CHILDREN,
    stage_timeout_s=LIMIT_S,
    stage_memory_bytes=1024 * MIB,
    max_pixels=20_000_000,
)
PARAMETERS = ResizeParameters.model_validate(
    {
        "sizes": [200],
        "renditions": [
            {"name": "card", "width": 64, "height": 64, "fit": "fill"},
            {"name": "all", "longest_side": 100, "format": "webp", "animation": "all"},
        ],
    }
).model_dump(mode="json")
FEW_PAGES = 500  # of the thousands that a photo takes
SPECIAL = (
    b"\x00\x00\x00\x00",
    b"\xff\xff\xff\xff",
    b"\x7f\xff\xff\xff",
    b"\x00\x00\x00\x01",
    b"\xff\xd9",
)


def seeds() -> dict[str, bytes]:
    """Return the files that are damaged, by name."""
    paths = sorted(GOLDEN.iterdir())
    kept = [path for path in paths if path.suffix not in {".py", ".md", ".json"}]
    return {path.name: path.read_bytes() for path in kept}


def damaged(data: bytes, other: bytes, chance: random.Random) -> bytes:
    """Return *data* truncated, or with flipped bits, wrong lengths, missing or foreign parts."""
    body = bytearray(data)
    for _ in range(chance.choice((1, 1, 2, 4, 16))):
        # Headers are where parsers decide: half of the damage is done there.
        reach = len(body) if chance.random() < 0.5 else min(len(body), 600)
        at = chance.randrange(reach) if reach else 0
        match chance.randrange(6):
            case 0:
                body[at : at + 1] = bytes([chance.randrange(256)])
            case 1:
                body[at : at + 4] = chance.choice(SPECIAL)
            case 2:
                del body[at : at + chance.randrange(1, 400)]
            case 3:
                start = chance.randrange(len(other))
                body[at:at] = other[start : start + chance.randrange(1, 400)]
            case 4:
                body[at : at + 64] = chance.randbytes(min(64, len(body) - at))
            case _:
                del body[chance.randrange(len(body) + 1) :]
    return bytes(body)


def cases() -> Iterator[tuple[str, bytes]]:
    """Yield CASES damaged files with names from which they can be reproduced."""
    files = seeds()
    names = list(files)
    for number in range(CASES):
        chance = random.Random(f"{SEED} {number}")  # noqa: S311  # reproducible
        name = names[number % len(names)]
        yield f"{name} #{number}", damaged(files[name], files[chance.choice(names)], chance)


async def one(pool: Sandbox, name: str, data: bytes) -> str:
    """Return the result of a file, ``done`` or the error code; fail on anything else."""
    try:
        await run_one(pool, {ORIGINAL: data}, Step("resize", PARAMETERS))
        ended = "done"
    except (BadInputError, MemoryLimitError) as error:
        ended = error.code
    except PhotoPipelineError as error:
        raise AssertionError(f"{name}: {error.code}: {error.message}") from error
    return ended


async def test_damaged_files_are_done_or_refused_and_no_worker_dies() -> None:
    found: Counter[str] = Counter()
    waiting = cases()
    async with sandbox(["resize"], SETTINGS) as pool:
        before = children()

        async def worker() -> None:
            for name, data in waiting:
                found[await one(pool, name, data)] += 1

        await asyncio.gather(*(worker() for _ in range(CHILDREN)))
        after = children()
    assert sum(found.values()) == CASES
    assert found["memory_limit_exceeded"] > 0 or before == after, "the same children to the end"
    assert found["done"] > CASES / 20, found
    assert found["unreadable_image"] > CASES / 5, found


async def test_memory_does_not_grow_with_the_photos() -> None:
    # Each decoder has done its first photo before the first measurement.
    photos = [data for name, data in seeds().items() if "turn" not in name][::2]
    photos += [(SAMPLES / name).read_bytes() for name in ("astronaut.jpg", "galaxies.webp")]
    parameters = ResizeParameters().model_dump(mode="json")
    used: dict[int, int] = {}
    async with sandbox(["resize"], SETTINGS.model_copy(update={"concurrency": 1})) as pool:
        (child,) = children()
        for number in range(500):
            await run_one(
                pool, {ORIGINAL: photos[number % len(photos)]}, Step("resize", parameters)
            )
            if number in (49, 499):
                used[number] = child.memory_full_info().pss
        assert children() == [child]
    assert used[499] <= 1.2 * used[49], used


async def test_photo_reuses_the_memory_of_the_previous_one() -> None:
    grain = gaussian_noise((1200, 800), 50).convert("RGB")
    photo = save(grain.resize((6000, 4000)), "JPEG")
    settings = SETTINGS.model_copy(update={"concurrency": 1, "max_pixels": 24_000_000})
    parameters, faults = ResizeParameters().model_dump(mode="json"), []
    async with sandbox(["resize"], settings) as pool:
        (child,) = children()
        for _ in range(4):
            with tempfile.TemporaryFile(buffering=0) as file:
                file.write(photo)
                file.seek(0)
                await run_one(pool, {ORIGINAL: file}, Step("resize", parameters))
            stat = Path(f"/proc/{child.pid}/stat").read_text(encoding="ascii")
            faults.append(int(stat.rpartition(")")[2].split()[7]))  # proc(5): minflt
    # Without reuse, every photo fetches new pages. With it, one still may, if the heap has to grow.
    fetched = [after - before for before, after in pairwise(faults)]
    assert sum(pages >= FEW_PAGES for pages in fetched) <= 1, fetched


def children() -> list[psutil.Process]:
    """Return the living sandboxes of this process."""
    found = []
    for child in psutil.Process().children():
        # The servers of earlier tests are children too, and any child may end at this moment.
        with suppress(psutil.NoSuchProcess):
            if "photo_pipeline.pipeline.worker.sandbox.child" in child.cmdline():
                found.append(child)
    return sorted(found, key=lambda child: child.pid)
