"""The archive subscriber on real files."""

import asyncio
import json
import os
import resource
import tracemalloc
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path

import pytest

from photo_pipeline.errors import BlobUnavailableError
from photo_pipeline.pipeline.subscribers import load
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.storage.local.files import FileBlobs
from support.archived import ORIGINAL, RENDITIONS, Service, folder, stored
from support.subscribers import make_tools

MIB = 1024 * 1024


@pytest.fixture
def root(tmp_path: Path) -> Path:
    return tmp_path / "archive"


@pytest.fixture
def service(tmp_path: Path, root: Path) -> Service:
    return Service(archive=FileBlobs(root), blobs=FileBlobs(tmp_path / "photos"))


async def test_the_setting_names_the_folder(tmp_path: Path, root: Path) -> None:
    service = Service(blobs=FileBlobs(tmp_path / "photos"))
    photo, event = await service.finish()
    tools = make_tools(
        read_settings({"PHOTO_ARCHIVE_URL": root.as_uri()}),
        photos=service.photos,
        blobs=service.blobs,
    )
    async with load("archive").open(tools) as handle:
        await handle(event)
    entry = root / folder(photo)
    assert (entry / "original" / "photo.jpg").read_bytes() == ORIGINAL
    assert (entry / "outcome-0002" / "renditions" / "320.jpg").read_bytes() == RENDITIONS["320"]
    document = json.loads((entry / "outcome-0002" / "status.json").read_bytes())
    assert document == json.loads(event.photo.model_dump_json())


async def test_repeated_event_touches_no_file(service: Service, root: Path) -> None:
    _, event = await service.finish()
    await service.subscriber()(event)
    before = stored(root)
    assert len(before) == 4
    await service.subscriber()(event)
    assert stored(root) == before


async def test_concurrent_writers_produce_the_same_archive(service: Service, root: Path) -> None:
    events = [(await service.finish())[1] for _ in range(5)]
    await asyncio.gather(*(service.subscriber()(event) for event in events * 4))
    files = stored(root)
    assert len(files) == 5 * 4
    expected = {sha256(data).hexdigest() for data in (ORIGINAL, *RENDITIONS.values())}
    assert {d for path, (_, _, d) in files.items() if "status" not in path} == expected


@contextmanager
def _no_file_larger_than(limit: int) -> Iterator[None]:
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (limit, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)


async def test_interrupted_copy_leaves_nothing_and_succeeds_later(
    service: Service, root: Path
) -> None:
    """The kernel refuses further writes in the middle of a file, as on a full disk."""
    photo, event = await service.finish(original=os.urandom(3 * MIB))
    with _no_file_larger_than(2 * MIB), pytest.raises(BlobUnavailableError, match="file too large"):
        await service.subscriber()(event)
    assert stored(root) == {}
    await service.subscriber()(event)
    assert len(stored(root)) == 4
    assert (root / folder(photo) / "original" / "photo.jpg").stat().st_size == 3 * MIB


async def test_archive_path_that_is_no_folder_is_retried(service: Service, root: Path) -> None:
    _, event = await service.finish()
    root.write_text("a file where a folder must be")
    with pytest.raises(BlobUnavailableError, match=r"archiving .*photo\.jpg: .*not a directory"):
        await service.subscriber()(event)
    root.unlink()
    await service.subscriber()(event)
    assert len(stored(root)) == 4


async def test_memory_stays_flat(service: Service, root: Path) -> None:
    _, event = await service.finish(original=os.urandom(64 * MIB))
    tracemalloc.start()
    try:
        await service.subscriber()(event)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 8 * MIB
    assert len(stored(root)) == 4
