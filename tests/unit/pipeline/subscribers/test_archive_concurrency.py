"""The archive copies files side by side, but keeps its order and its limits."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from photo_pipeline.domain.messages.bodies import event_of_revision
from photo_pipeline.errors import MissingBlobError
from photo_pipeline.pipeline.subscribers import archive
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from support.archived import RENDITIONS, Service
from support.fakes.blobs import FakeBlobs


class SlowBlobs(FakeBlobs):
    """Counts the files that are read at a time."""

    reading = 0
    most = 0

    async def stream(self, key: str) -> AsyncIterator[bytes]:
        data = await self.read(key)
        self.reading += 1
        self.most = max(self.most, self.reading)
        for _ in range(20):
            await asyncio.sleep(0)
        self.reading -= 1
        yield data


async def test_renditions_are_copied_at_once() -> None:
    service = Service(blobs=SlowBlobs())
    _, event = await service.finish()
    await service.subscriber()(event)
    assert service.blobs.most == len(RENDITIONS)


@pytest.mark.parametrize(("mib", "most"), [(0, 3), (1, 2), (3, 1)])
async def test_large_files_share_a_budget(
    monkeypatch: pytest.MonkeyPatch, mib: int, most: int
) -> None:
    monkeypatch.setattr(archive, "MAX_COPYING_MIB", 2)
    service = Service(blobs=SlowBlobs())
    original = bytes(mib * MIB + 1)
    events = [(await service.finish(original=original, renditions={}))[1] for _ in range(3)]
    await asyncio.gather(*map(service.subscriber(), events))
    assert service.blobs.most == most


async def test_error_waits_for_the_other_copies_and_leaves_the_entry_incomplete() -> None:
    service = Service(blobs=SlowBlobs())
    photo, event = await service.finish()
    await service.blobs.delete(next(each.key for each in photo.renditions if each.name == "640"))
    with pytest.raises(MissingBlobError):
        await service.subscriber()(event)
    assert [key.rpartition("/")[2] for key in service.archive.data] == ["photo.jpg", "320.jpg"]


async def test_late_repeat_leaves_the_entry_as_it_is() -> None:
    service = Service()
    photo, event = await service.finish()
    await service.subscriber()(event)
    before = dict(service.archive.data)
    reprocessed, _ = await service.finish(photo, renditions={"640": b"new"})
    await service.subscriber()(event_of_revision(reprocessed, event.revision, UNKNOWN))
    assert service.archive.data == before
