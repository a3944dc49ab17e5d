"""The vector of a photo through its runs, crashes and deletion."""

from functools import partial
from typing import Any

import pytest

from photo_pipeline.backup.recovery.files import replace_vectors
from photo_pipeline.domain.messages.search import MAX_PHRASES, SearchRequest, SearchResponse
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import StoreUnavailableError, UnreadableImageError
from photo_pipeline.migrations.tombstones import remove_vectors
from photo_pipeline.pipeline.worker.execution.phrase_vectors import PhraseVectors
from support.fakes.faults import FaultInjector
from support.fakes.outbox import outbox_of
from support.pipeline import FUSED, World, make_photo
from support.vectors import STAGES, vector


def _preset(suffix: str = "", **detect: Any) -> Preset:
    return Preset(name="default", stages={"first": {"suffix": suffix}, "detect": detect})


async def _accepted(preset: Preset | None = None, **more: Any) -> tuple[World, Photo]:
    world, photo = (
        World(stages=STAGES, **more),
        make_photo(tuple(STAGES), preset=preset or _preset()),
    )
    await world.accept(photo)
    return world, photo


async def _done(preset: Preset | None = None) -> tuple[World, Photo]:
    world, photo = await _accepted(preset)
    await world.run()
    return world, photo


async def _vector(world: World, photo: Photo) -> bytes | None:
    return (await world.photos.vectors.get_all([photo.id])).get(photo.id)


async def _erase(world: World, photo: Photo) -> None:
    tombstone = await world.photos.get(photo.id)
    await outbox_of(world).publish(tombstone)


@FUSED
@pytest.mark.parametrize("after", [False, True])
async def test_done_photo_has_its_vector_after_any_crash(fused: bool | str, after: bool) -> None:
    for cut in range(1, 20):
        world, photo = await _accepted(injector=FaultInjector(cut, after=after), fused=fused)
        await world.run()
        assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE
        assert await _vector(world, photo) == vector(), cut
    assert world.cuts == 0, "every effect was tried"


async def test_photo_is_not_done_before_its_vector_is_stored(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world, photo = await _accepted(fused=True)
    put, statuses = world.photos.vectors.put, list[PhotoStatus]()

    async def put_at_second_try(*arguments: Any, **more: Any) -> None:
        statuses.append((await world.photos.get(photo.id)).status)
        if len(statuses) == 1:
            raise StoreUnavailableError
        await put(*arguments, **more)

    monkeypatch.setattr(world.photos.vectors, "put", put_at_second_try)
    await world.run()
    assert len(statuses) == 2
    assert PhotoStatus.DONE not in statuses
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE
    assert await _vector(world, photo) == vector()


async def test_detection_is_reused_only_with_its_vector() -> None:
    world, photo = await _done()
    for lost, runs in ((False, 1), (True, 2)):
        if lost:
            world.photos.vectors.entries.clear()
        world.requeue(photo.id)
        await world.run()
        assert world.executor.runs == {"first": 1, "detect": runs}
        assert await _vector(world, photo) == vector()


@pytest.mark.parametrize(
    ("detect", "expected"),
    [({"cosine": 0.5}, vector(0.5)), ({"cosine": None}, None), ({"blur_faces": ["one"]}, None)],
    ids=["another picture", "without tags", "blurred"],
)
async def test_new_run_replaces_the_vector(detect: dict[str, Any], expected: bytes | None) -> None:
    world, photo = await _done()
    for preset, wanted in ((_preset(**detect), expected), (_preset(), vector())):
        world.requeue(photo.id, preset)
        await world.run()
        assert await _vector(world, photo) == wanted


async def test_blurred_photo_never_has_a_vector() -> None:
    world, _ = await _done(_preset(blur_faces=["one"]))
    assert world.photos.vectors.entries == {}


async def test_run_that_blurs_removes_the_vector_even_if_it_fails() -> None:
    world, photo = await _done()
    world.failures["first"].append(UnreadableImageError())
    world.requeue(photo.id, _preset("changed", blur_faces=["one"]))
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.FAILED
    assert await _vector(world, photo) is None


async def test_deletion_during_detection_leaves_no_vector(monkeypatch: pytest.MonkeyPatch) -> None:
    world, photo = await _accepted()
    put = world.photos.vectors.put

    async def put_after_deletion(*arguments: Any, **more: Any) -> None:
        monkeypatch.undo()
        world.entomb(photo.id)
        await _erase(world, photo)
        await put(*arguments, **more)

    monkeypatch.setattr(world.photos.vectors, "put", put_after_deletion)
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DELETED
    assert await _vector(world, photo) is None


async def test_reconcile_removes_what_an_earlier_release_left() -> None:
    world, deleted = await _done()
    await world.accept(kept := make_photo(tuple(STAGES)))
    await world.run()
    world.entomb(deleted.id)
    sweep = partial(remove_vectors, [deleted.id], world.photos)
    assert (await sweep(), await sweep()) == (1, 0)
    assert (await _vector(world, deleted), await _vector(world, kept)) == (None, vector())


async def test_recover_reprocesses_only_photos_that_lost_their_vector() -> None:
    world, lost = await _accepted(mongodb=True)
    for detect in ({}, {"cosine": None}, {"blur_faces": ["one"]}):
        await world.accept(make_photo(tuple(STAGES), preset=_preset(**detect)))
    await world.run()
    await world.photos.database["vectors"].delete_one({"_id": lost.id})
    assert await replace_vectors(world.photos) == 1
    position = (await world.photos.get(lost.id)).position
    assert position
    assert position.stage == "detect"


async def test_each_phrase_is_requested_once() -> None:
    requested = list[str]()

    async def ask(request: SearchRequest) -> SearchResponse:
        requested.extend(request.phrases)
        return SearchResponse(request_id="", vectors=tuple(map(str.encode, request.phrases)))

    vectors, phrases = PhraseVectors(ask), [str(number) for number in range(2 * MAX_PHRASES + 1)]
    for some in (phrases[:1] * 2, phrases, phrases[::-1]):
        assert await vectors(some) == {phrase: phrase.encode() for phrase in some}
    assert requested == phrases
