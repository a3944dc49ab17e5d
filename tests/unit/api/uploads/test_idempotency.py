"""The same upload, sent again, is the same photo; and too many uploads are refused."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from typing import Any

import aiohttp
import pytest
from aiohttp import hdrs, web
from multidict import CIMultiDict, CIMultiDictProxy

from photo_pipeline.api.uploading import admission
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.api.uploading.idempotency import MAX_KEY_LENGTH, REPLAYED, idempotency_key
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import (
    InvalidRequestError,
    OverloadedError,
    StorageFullError,
)
from support.api import LIMITS, PHOTO, Client, api_over, multipart
from support.fakes.stores import FakeIdempotencyKeys
from support.pipeline import World
from support.waiting import until

OTHER = PHOTO + b"\0"  # after the end of the picture
NAME = "Idempotency-Key"
KEY = {NAME: "8e03978e"}


def _form(
    data: bytes = PHOTO, filename: str = "cat.jpg", fields: Mapping[str, str] | None = None
) -> aiohttp.FormData:
    form = aiohttp.FormData(quote_fields=False, default_to_multipart=True)
    for name, value in (fields or {}).items():
        form.add_field(name, value)
    form.add_field("file", data, filename=filename)
    return form


def _headers(*values: str) -> CIMultiDictProxy[str]:
    return CIMultiDictProxy(CIMultiDict([("Idempotency-Key", value) for value in values]))


# ---------------------------------------------------------------- the header


@pytest.mark.parametrize(
    ("value", "key"),
    [
        ("8e03978e-40d5", "8e03978e-40d5"),
        ('"8e03978e-40d5"', "8e03978e-40d5"),
        (" a b ", "a b"),
        (r'"a \" and a \\"', r'a " and a \\'[:-1]),
        ("x" * MAX_KEY_LENGTH, "x" * MAX_KEY_LENGTH),
    ],
)
def test_key_is_parsed(value: str, key: str) -> None:
    assert idempotency_key(_headers(value)) == key


def test_no_key() -> None:
    assert idempotency_key(_headers()) is None


@pytest.mark.parametrize(
    "values",
    [
        [""],
        ['""'],
        ["  "],
        ["x" * (MAX_KEY_LENGTH + 1)],
        ["a\tb"],
        ["a\x7f"],
        ["é"],
        ['"open'],
        ['"a";p=1'],
        [r'"\x"'],
        ["a", "a"],
    ],
)
def test_invalid_key_is_refused(values: list[str]) -> None:
    with pytest.raises(InvalidRequestError, match="Idempotency-Key"):
        idempotency_key(_headers(*values))


# ---------------------------------------------------------------- over HTTP


@pytest.fixture
def keys(world: World) -> FakeIdempotencyKeys:
    return FakeIdempotencyKeys()


@pytest.fixture
def app(world: World, keys: FakeIdempotencyKeys) -> web.Application:
    return api_over(world, keys)


async def _post(
    client: Client, form: object, headers: Mapping[str, str] = KEY
) -> tuple[int, dict[str, Any], Mapping[str, str]]:
    async with client.post("/upload/", data=form, headers=headers) as response:
        return response.status, await response.json(), response.headers


def _photos(world: World) -> list[str]:
    return sorted(world.photos._documents)


async def test_retry_gets_the_same_response_with_the_replayed_header(
    client: Client, world: World
) -> None:
    fields = {"preset": "default", "focal_point": "0.5,0.25", "metadata": '{"a": 1, "b": 2}'}
    status, first, headers = await _post(client, _form(fields={**fields, "_charset_": "UTF-8"}))
    assert (status, headers.get(REPLAYED)) == (202, None)
    # The same upload, written differently, with the key in quotes as in the draft.
    again = {"metadata": '{"b":2,"a":1}', "focal_point": " 0.50, .25"}
    quoted = {"Idempotency-Key": '"8e03978e"'}
    status, second, headers = await _post(client, _form(fields=again), quoted)
    assert (status, headers[REPLAYED]) == (202, "true")
    assert second == first
    assert headers[hdrs.LOCATION] == first["links"]["self"]
    assert _photos(world) == [first["id"]]
    assert len(world.blobs.pictures) == 1
    # The response stays the same when the photo is done, and when it was deleted.
    await world.run()
    assert (await _post(client, _form(fields=again)))[1] == first
    photo = await world.photos.get(first["id"])
    assert photo.status is PhotoStatus.DONE
    await world.photos.apply(photo.id, photo.run, photo_deleted(photo, at=utc_now()))
    assert (await _post(client, _form(fields=again)))[1] == first
    assert world.metrics.uploads.labels("replayed")._value.get() == 3
    assert world.metrics.registry.get_sample_value("photo_upload_store_seconds_count") == 1
    assert len(world.publisher.outcomes) == 1


@pytest.mark.parametrize(
    ("data", "filename", "fields"),
    [
        (OTHER, "cat.jpg", {}),
        (PHOTO, "dog.jpg", {}),
        (PHOTO, "cat.jpg", {"focal_point": "0,0"}),
        (PHOTO, "cat.jpg", {"metadata": '{"a": 1}'}),
        (PHOTO, "cat.jpg", {"preset": "gone"}),
    ],
    ids=["bytes", "filename", "focal point", "metadata", "preset"],
)
async def test_another_upload_under_the_key_is_422(
    client: Client, world: World, data: bytes, filename: str, fields: dict[str, str]
) -> None:
    _, first, _ = await _post(client, _form())
    status, problem, _ = await _post(client, _form(data, filename, fields))
    assert (status, problem["code"]) == (422, "idempotency_key_reused")
    assert (_photos(world), len(world.blobs.pictures)) == ([first["id"]], 1)
    status, second, _ = await _post(client, _form(data), {"Idempotency-Key": "another"})
    assert (status, second["id"] != first["id"]) == (202, True)


class Slow:
    """An upload that pauses in the middle of its body."""

    def __init__(self, client: Client, key: str = KEY[NAME]) -> None:
        self.resume = asyncio.Event()
        headers = {NAME: key, "Content-Type": "multipart/form-data; boundary=b"}
        self.response = asyncio.create_task(_post(client, self._body(), headers))

    async def _body(self) -> AsyncIterator[bytes]:
        start, end = multipart().split(PHOTO)
        yield start + PHOTO[:1000]
        await self.resume.wait()
        yield PHOTO[1000:] + end


async def _in_progress(world: World, count: int) -> None:
    def reached() -> bool:
        return world.blobs.uploads_in_progress == count

    await until(reached)


async def test_a_repeat_does_not_wait_for_the_first(client: Client, world: World) -> None:
    """The network may have cut the first client off without our noticing."""
    first = Slow(client)
    await _in_progress(world, 1)
    status, accepted, headers = await _post(client, _form())
    assert (status, headers.get(REPLAYED)) == (202, None)
    first.resume.set()
    status, replayed, headers = await first.response
    assert (status, replayed, headers[REPLAYED]) == (202, accepted, "true")
    assert (_photos(world), len(world.blobs.pictures)) == ([accepted["id"]], 1)


async def test_of_two_uploads_the_first_to_finish_has_the_key(client: Client, world: World) -> None:
    first = Slow(client)
    await _in_progress(world, 1)
    status, accepted, _ = await _post(client, _form(OTHER))
    assert status == 202
    first.resume.set()
    status, problem, _ = await first.response
    assert (status, problem["code"]) == (422, "idempotency_key_reused")
    assert (_photos(world), len(world.blobs.pictures)) == ([accepted["id"]], 1)


async def test_a_refused_upload_leaves_the_key_free(client: Client, world: World) -> None:
    for data, code in [(b"<html>", 415), (b"", 422), (PHOTO + bytes(LIMITS.max_upload_bytes), 413)]:
        assert (await _post(client, _form(data)))[0] == code
    status, first, headers = await _post(client, _form())
    assert (status, headers.get(REPLAYED)) == (202, None)
    assert _photos(world) == [first["id"]]


async def test_a_client_that_hangs_up_leaves_the_key_free(
    client: Client, world: World, keys: FakeIdempotencyKeys
) -> None:
    first = Slow(client)
    await _in_progress(world, 1)
    first.response.cancel()
    await asyncio.gather(first.response, return_exceptions=True)
    await _in_progress(world, 0)
    assert keys.records == {}
    assert (await _post(client, _form(OTHER)))[0] == 202


@pytest.mark.parametrize("deleted", [False, True], ids=["kept", "deleted"])
@pytest.mark.parametrize("paused_after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("effect", ["find", "claim", "write", "insert"])
async def test_the_same_upload_twice_at_a_time_is_one_photo(
    client: Client,
    world: World,
    keys: FakeIdempotencyKeys,
    monkeypatch: pytest.MonkeyPatch,
    effect: str,
    paused_after: bool,
    deleted: bool,
) -> None:
    """One upload pauses around each effect, while the other is accepted, and maybe deleted."""
    paused, resume = asyncio.Event(), asyncio.Event()
    store: Any = {"write": world.blobs, "insert": world.photos}.get(effect, keys)
    real = getattr(store, effect)

    async def pause() -> None:
        if not paused.is_set():
            paused.set()
            await resume.wait()

    async def pausing(*arguments: object) -> object:
        if not paused_after:
            await pause()
        result = await real(*arguments)
        if paused_after:
            await pause()
        return result

    monkeypatch.setattr(store, effect, pausing)
    late = asyncio.create_task(_post(client, _form()))
    await paused.wait()
    _, accepted, headers = await _post(client, _form())
    replays = [headers.get(REPLAYED)]
    if deleted:
        photo = await world.photos.get(accepted["id"])
        await world.photos.apply(photo.id, photo.run, photo_deleted(photo, at=utc_now()))
        world.blobs.data.clear()
    resume.set()
    status, replayed, headers = await late
    assert (status, replayed) == (202, accepted)
    assert sorted([*replays, headers.get(REPLAYED)], key=bool) == [None, "true"]
    assert (_photos(world), len(world.blobs.pictures)) == ([accepted["id"]], 0 if deleted else 1)


# ---------------------------------------------------------------- limits


async def test_concurrent_uploads_are_limited(client: Client, world: World) -> None:
    inside = [Slow(client, f"{n}") for n in range(LIMITS.max_uploads)]
    await _in_progress(world, LIMITS.max_uploads)
    status, problem, headers = await _post(client, _form(), {})
    assert (status, problem["code"]) == (503, "overloaded")
    assert int(headers[hdrs.RETRY_AFTER]) == OverloadedError.retry_after_s
    inside[0].resume.set()
    assert (await inside[0].response)[0] == 202
    assert (await _post(client, _form(), {}))[0] == 202
    for slow in inside:
        slow.resume.set()
    assert [(await slow.response)[0] for slow in inside] == [202] * LIMITS.max_uploads
    # A refused upload frees its slot too.
    for _ in range(LIMITS.max_uploads + 1):
        assert (await _post(client, _form(b"<html>"), {}))[0] == 415


async def test_uploads_leave_the_reserve_of_the_storage_free(
    client: Client, world: World, keys: FakeIdempotencyKeys
) -> None:
    body = multipart()
    headers = {**KEY, "Content-Type": "multipart/form-data; boundary=b"}
    world.blobs.room = LIMITS.storage_reserve_bytes + len(body) - 1
    status, problem, received = await _post(client, body, headers)
    assert (status, problem["code"]) == (503, "storage_full")
    assert int(received[hdrs.RETRY_AFTER]) == StorageFullError.retry_after_s
    assert (_photos(world), world.blobs.data, keys.records) == ([], {}, {})
    limiter = client.app[UPLOAD_LIMITER]
    with pytest.raises(StorageFullError):  # although the reserve itself is still free
        await limiter.check_health()
    world.blobs.room += 1
    await limiter.check_health()
    assert (await _post(client, body, headers))[0] == 202


async def test_the_free_space_is_not_read_for_every_upload(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    real, reads = world.blobs.free_bytes, 0

    async def free_bytes() -> int:
        nonlocal reads
        reads += 1
        return await real()

    monkeypatch.setattr(world.blobs, "free_bytes", free_bytes)
    monkeypatch.setattr(admission, "CHECK_SPACE_INTERVAL_S", 3600)
    for _ in range(5):
        assert (await _post(client, _form(), {}))[0] == 202
    assert reads == 1
