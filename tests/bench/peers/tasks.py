"""Do one step of a photo for Celery's tasks.

BENCH_WORK selects the pictures: those of a tutorial (``plain``) or none (``nothing``). A step is a
stage, or all stages together (``fused``). Files and status documents are as durable as ours.
"""

import os
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any, Final

from PIL import Image
from pymongo import MongoClient
from pymongo.collection import Collection

from bench import rivals
from photo_pipeline.domain.values.pipeline import PIPELINE

LOGO: Final = Image.new("RGBA", (400, 80), (255, 255, 255, 150))

SPACE: Final = os.environ["BENCH_SPACE"]  # prefix of the queue names
AMQP_URL: Final = os.environ["BENCH_AMQP_URL"]
WORK: Final = os.environ["BENCH_WORK"]
STEPS: Final = os.environ["BENCH_STEPS"].split(",")  # each has its own queue


def advance(step: str, photo_id: str, original: str) -> None:
    """Process a photo in one of STEPS."""
    make(step, photo_id, original)
    _photos().update_one({"_id": photo_id}, done(step))


def make(step: str, photo_id: str, original: str) -> None:
    """Make the pictures of one of STEPS."""
    folder = Path(os.environ["BENCH_FOLDER"], photo_id)
    new_names = [folder] if folder.exists() else [folder, folder.parent]
    folder.mkdir(exist_ok=True)
    before = set(folder.iterdir())
    WORKS[WORK][step](Path(original), folder)
    if made := set(folder.iterdir()) - before:
        _sync([*made, *new_names])


def _sync(paths: Iterable[Path]) -> None:
    """Wait until these files and folders are on disk."""
    for path in paths:
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


def _write(pictures: Mapping[str, bytes], folder: Path) -> None:
    for name, data in pictures.items():
        (folder / name).write_bytes(data)


def _nothing(original: Path, _: Path) -> None:
    original.read_bytes()


def _resize(original: Path, folder: Path) -> None:
    _write(rivals.plain_resize(original.read_bytes()), folder)


def _watermark(_: Path, folder: Path) -> None:
    inputs = {name: (folder / name).read_bytes() for name in rivals.WATERMARKED}
    watermarked = rivals.plain_watermark(inputs, LOGO)
    _write({f"{name}-watermarked": data for name, data in watermarked.items()}, folder)


def _detect(_: Path, folder: Path) -> None:
    rivals.plain_detect((folder / "640").read_bytes())


WORKS: Final[Mapping[str, Mapping[str, Callable[[Path, Path], None]]]] = {
    "plain": {"resize": _resize, "watermark": _watermark, "detect": _detect},
    "nothing": dict.fromkeys([*PIPELINE, "fused"], _nothing),
}


def queue(step: str) -> str:
    """Return the name of the queue of *step*."""
    return f"{SPACE}.{step}"


def done(step: str) -> Mapping[str, Any]:
    """Return the status write for the end of *step*; with the last one the photo is done."""
    if step != STEPS[-1]:
        return _update(f"{step}.done", {"status": "processing"})
    return _update("photo.done", {"status": "done", "finished_at": datetime.now(UTC)})


def _update(event: str, changed: Mapping[str, Any]) -> Mapping[str, Any]:
    return {"$set": changed, "$push": {"timeline": {"type": event, "at": datetime.now(UTC)}}}


@cache  # connect in the process that uses it, because a client does not survive a fork
def _photos() -> Collection[dict[str, Any]]:
    client: MongoClient[dict[str, Any]] = MongoClient(
        os.environ["BENCH_MONGO_URL"], w="majority", journal=True
    )
    return client.get_default_database()["photos"]
