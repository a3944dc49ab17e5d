"""One suite over the fake and the real blob store."""

import asyncio
import errno
import hashlib
import os
import random
import shutil
import threading
import tracemalloc
from collections import Counter
from contextlib import aclosing, suppress
from datetime import timedelta
from io import BytesIO
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from photo_pipeline.api.endpoints.pictures.stored_file import StoredFile, original_file
from photo_pipeline.api.endpoints.pictures.zipping import contents
from photo_pipeline.api.endpoints.pictures.zipping.contents import MAX_READ_AHEAD_BYTES, Zip
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import (
    BlobUnavailableError,
    MissingBlobError,
    StorageDownError,
    StorageFullError,
)
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import (
    CHUNK_BYTES,
    UPLOAD_PARTS,
    Blobs,
    archived_original_key,
    original_key,
    photo_prefixes,
    rendition_key,
    safe_name,
)
from photo_pipeline.storage.buffered_upload import BUFFER_BYTES
from photo_pipeline.storage.local import chunks as local_chunks
from photo_pipeline.storage.local import durable
from photo_pipeline.storage.local import files as local_files
from photo_pipeline.storage.local.files import FileBlobs
from photo_pipeline.storage.s3 import blobs as s3_blobs
from photo_pipeline.storage.s3 import pausable_read
from support.fakes.blobs import FakeBlobs
from support.fakes.photos import FakePhotos
from support.pipeline import make_photo
from support.waiting import DEADLINE_S, until

KEY = "originals/ab/photo-1/a.jpg"


@pytest.fixture(params=["fake", "file", "s3"])
def blobs(request: pytest.FixtureRequest, tmp_path: Path) -> Blobs:
    match request.param:
        case "s3":
            return open_blobs(request.getfixturevalue("s3_credentials").new_url())
        case "file":
            return FileBlobs(tmp_path)
        case _:
            return FakeBlobs()


async def test_a_written_blob_can_be_read(blobs: Blobs) -> None:
    await blobs.write(KEY, b"bytes")
    await blobs.write(KEY, b"bytes")
    assert await blobs.read(KEY) == b"bytes"


async def test_zip_stays_whole_if_large_files_are_deleted_meanwhile(blobs: Blobs) -> None:
    data, store = b"0123456789" * MAX_READ_AHEAD_BYTES, FakePhotos()
    photos = [make_photo(filename=name, bytes=len(data)) for name in ("begun.jpg", "next.jpg")]
    for photo in photos:
        await store.insert(photo)
        await blobs.write(photo.original, data)

    async def find(photo: Photo) -> StoredFile:
        return original_file(photo, "")

    chunks = Zip(photos=store, blobs=blobs, photo_ids=[p.id for p in photos], find=find).stream()
    header = await anext(chunks)
    for photo in photos:
        await blobs.delete(photo.original)
    with ZipFile(BytesIO(b"".join([header, *[chunk async for chunk in chunks]]))) as files:
        assert files.namelist() == ["begun.jpg", "missing photos.txt"]
        assert files.read("begun.jpg") == data


async def test_an_upload_is_hashed_counted_and_visible_after_commit(blobs: Blobs) -> None:
    async with blobs.upload() as upload:
        await upload.write(b"by")
        await upload.write(b"tes")
        written = await upload.written()
        assert written.size == 5
        assert written.sha256.startswith(
            "277089d91c0bdf4f2e6862ba7e4a07605119431f5d13f726dd352b06f1b206a9"
        )
        assert await upload.examine(lambda file: file.read()) == b"bytes"
        with pytest.raises(MissingBlobError):
            await blobs.read(KEY)
        await upload.commit(KEY)
    assert await blobs.read(KEY) == b"bytes"


async def test_reading_a_missing_blob_fails(blobs: Blobs) -> None:
    with pytest.raises(MissingBlobError):
        await blobs.read(KEY)


async def test_keys_under_includes_subfolders(blobs: Blobs) -> None:
    for key in ("ids/a.txt", "ids/sub/b.txt", "ids-2/c.txt"):
        await blobs.write(key, b"abc")
    assert await blobs.keys_under("ids") == ["ids/a.txt", "ids/sub/b.txt"]
    assert await blobs.keys_under("none") == []
    assert await blobs.bytes_under("ids") == {"ids/a.txt": 3, "ids/sub/b.txt": 3}


async def test_names_lists_only_one_folder(blobs: Blobs) -> None:
    await blobs.write_all(dict.fromkeys(("ids/a.txt", "ids/b.txt", "ids-2/c.txt"), b"abc"))
    assert sorted(await blobs.names("ids")) == ["a.txt", "b.txt"]
    assert await blobs.names("none") == []


async def test_several_blobs_are_written_at_once(blobs: Blobs) -> None:
    keys = [rendition_key("photo-ab", recipe, "640", "jpg") for recipe in ("r1", "r2")]
    await blobs.write_all(dict.fromkeys(keys, b"abc"))
    assert [await blobs.read(key) for key in keys] == [b"abc"] * 2


@pytest.mark.parametrize(
    ("start", "stop"),
    [
        (0, None),
        (0, 1),
        (5, 5),
        (7, 3),
        (CHUNK_BYTES - 1, CHUNK_BYTES + 1),
        (1, 2 * CHUNK_BYTES + 1),
        (2 * CHUNK_BYTES, None),
        (CHUNK_BYTES, 10 * CHUNK_BYTES),
        (10 * CHUNK_BYTES, None),
    ],
)
async def test_a_stream_yields_the_range_in_chunks(
    blobs: Blobs, start: int, stop: int | None
) -> None:
    data = os.urandom(2 * CHUNK_BYTES + 10)
    await blobs.write(KEY, data)
    chunks = [chunk async for chunk in blobs.stream(KEY, start, stop)]
    assert b"".join(chunks) == data[start:stop]
    assert all(0 < len(chunk) <= CHUNK_BYTES for chunk in chunks)
    fetched = [each async for each in blobs.fetch(KEY, start, stop)]
    assert b"".join(chunk for chunk, _ in fetched) == data[start:stop]
    assert {size for _, size in fetched} == {len(data)}


async def test_an_empty_blob_streams_nothing(blobs: Blobs) -> None:
    await blobs.write(KEY, b"")
    assert [chunk async for chunk in blobs.stream(KEY)] == []
    assert [each async for each in blobs.fetch(KEY)] == [(b"", 0)]


async def test_streaming_a_missing_blob_fails(blobs: Blobs) -> None:
    with pytest.raises(MissingBlobError):
        await anext(blobs.stream(KEY))


async def test_concurrent_fetches_get_their_own_results(blobs: Blobs) -> None:
    stored = {f"{KEY}{n}": bytes([n]) for n in range(20) if n % 3}
    await blobs.write_all(stored)

    async def fetch(key: str) -> bytes | None:
        with suppress(MissingBlobError):
            return b"".join([chunk async for chunk, _ in blobs.fetch(key)])
        return None

    keys = [f"{KEY}{n}" for n in range(20)]
    assert await asyncio.gather(*map(fetch, keys)) == [stored.get(key) for key in keys]


async def test_a_stream_may_be_closed_early(blobs: Blobs) -> None:
    await blobs.write(KEY, bytes(3 * CHUNK_BYTES))
    async with aclosing(blobs.stream(KEY)) as chunks:
        assert len(await anext(chunks)) == CHUNK_BYTES
    with pytest.raises(StopAsyncIteration):
        await anext(chunks)


@pytest.fixture
def short_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make each turn of the event loop a pause."""
    for module in (local_chunks, pausable_read, contents):
        monkeypatch.setattr(module, "MAX_PAUSE_S", 0)


@pytest.mark.usefixtures("short_pauses")
@pytest.mark.parametrize("size", [0, 2 * CHUNK_BYTES + 1, 5 * CHUNK_BYTES])
async def test_a_zip_continues_after_pauses(blobs: Blobs, size: int) -> None:
    data = os.urandom(size)
    photo = make_photo(bytes=size)
    store = FakePhotos()
    await store.insert(photo)
    await blobs.write(photo.original, data)

    async def find(photo: Photo) -> StoredFile:
        return original_file(photo, "")

    received = BytesIO()
    async for chunk in Zip(photos=store, blobs=blobs, photo_ids=[photo.id], find=find).stream():
        received.write(chunk)
        await asyncio.sleep(0.001)
    with ZipFile(received) as files:
        assert files.read("photo.jpg") == data


@pytest.mark.usefixtures("short_pauses")
@pytest.mark.parametrize("stop", [None, 19 * CHUNK_BYTES + 7])
async def test_a_stream_continues_after_pauses(blobs: Blobs, stop: int | None) -> None:
    data = os.urandom(20 * CHUNK_BYTES + 1)
    await blobs.write(KEY, data)
    chunks = []

    async for chunk in blobs.stream(KEY, 3, stop):
        chunks.append(chunk)
        if len(chunks) in (1, 2, 3, 15):
            await asyncio.sleep(0.01)

    assert b"".join(chunks) == data[3:stop]


@pytest.mark.usefixtures("short_pauses")
@pytest.mark.parametrize("blobs", ["file", "s3"], indirect=True)
async def test_a_paused_stream_keeps_less_than_half_a_megabyte(blobs: Blobs) -> None:
    async def keeps_little() -> bool:
        await blobs.size(KEY)  # what obstore's threads release is freed only at its next call
        return tracemalloc.get_traced_memory()[0] < 500_000

    await blobs.write(KEY, bytes(5_000_000))
    async with aclosing(blobs.stream(KEY)) as chunks:
        tracemalloc.start()
        try:
            await anext(chunks)
            await until(keeps_little)
        finally:
            tracemalloc.stop()


@pytest.mark.usefixtures("short_pauses")
@pytest.mark.parametrize("blobs", ["s3"], indirect=True)
@pytest.mark.parametrize("change", ["deleted", "replaced"])
async def test_a_paused_stream_fails_if_its_object_changes(blobs: Blobs, change: str) -> None:
    """After MissingBlobError, the API would begin a second response inside the first."""
    await blobs.write(KEY, bytes(3 * CHUNK_BYTES))
    async with aclosing(blobs.stream(KEY)) as chunks:
        await anext(chunks)
        await blobs.delete(KEY)
        if change == "replaced":
            await blobs.write(KEY, b"x" * 3 * CHUNK_BYTES)
        with pytest.raises(BlobUnavailableError, match=change):
            await anext(chunks)


async def test_a_stream_from_a_failing_storage_fails(tmp_path: Path) -> None:
    (tmp_path / KEY).mkdir(parents=True)
    with pytest.raises(BlobUnavailableError):
        await anext(FileBlobs(tmp_path).stream(KEY))


async def test_deletion_is_final_and_idempotent(blobs: Blobs) -> None:
    await blobs.write(KEY, b"bytes")
    await blobs.delete(KEY)
    await blobs.delete(KEY)
    with pytest.raises(MissingBlobError):
        await blobs.read(KEY)


async def test_size_equals_the_number_of_bytes(blobs: Blobs) -> None:
    assert await blobs.size(KEY) is None
    await blobs.write(KEY, b"bytes")
    assert await blobs.size(KEY) == 5


async def test_deletion_removes_all_blobs_of_one_photo_only(blobs: Blobs) -> None:
    mine, other = "0192-aaff", "0192-bbff"  # in the same shard
    longer = f"{mine}0"  # same prefix, but not a subfolder
    keys = {
        photo_id: [
            original_key(photo_id, "a.jpg"),
            rendition_key(photo_id, "r1", "640", "jpg"),
            rendition_key(photo_id, "r2", "640", "jpg"),
            rendition_key(photo_id, "r2", "320", "webp"),
        ]
        for photo_id in (mine, other, longer)
    }
    for key in [key for each in keys.values() for key in each]:
        await blobs.write(key, b"bytes")
    for _ in range(2):
        for prefix in photo_prefixes(mine):
            await blobs.delete_under(prefix)
    assert [await blobs.size(key) for key in keys[mine]] == [None] * 4
    for photo_id in (other, longer):
        assert [await blobs.size(key) for key in keys[photo_id]] == [5] * 4


async def test_deleting_leaves_no_folder_of_the_photo(tmp_path: Path) -> None:
    blobs = FileBlobs(tmp_path)
    await blobs.write(rendition_key("photo-ab", "r1", "640", "jpg"), b"bytes")
    for prefix in photo_prefixes("photo-ab"):
        await blobs.delete_under(prefix)
    assert list((tmp_path / "renditions" / "ab").iterdir()) == []


async def test_concurrent_writes_and_deletions_leave_complete_blobs_or_none(tmp_path: Path) -> None:
    """Either may win. A write that loses raises an error."""
    blobs = FileBlobs(tmp_path)
    _, prefix = photo_prefixes("photo-ab")
    outcomes: Counter[str] = Counter()

    async def write(n: int) -> None:
        key = rendition_key("photo-ab", f"r{n % 7}", str(n % 3), "jpg")
        try:
            await blobs.write(key, bytes(1000))
            outcomes["written"] += 1
        except BlobUnavailableError:
            outcomes["refused"] += 1

    async def erase() -> None:
        try:
            await blobs.delete_under(prefix)
            outcomes["erased"] += 1
        except BlobUnavailableError:
            outcomes["not erased"] += 1

    for _ in range(20):
        await asyncio.gather(*(write(n) for n in range(20)), erase(), erase(), erase())
    assert outcomes["written"]
    assert outcomes["erased"]
    sizes = [p.stat().st_size for p in tmp_path.rglob("*") if p.is_file()]
    assert set(sizes) <= {1000}
    await blobs.delete_under(prefix)
    assert [p for p in tmp_path.rglob("*") if p.is_file()] == []


async def test_concurrent_deletions_do_not_fail(tmp_path: Path) -> None:
    blobs = FileBlobs(tmp_path)
    _, prefix = photo_prefixes("photo-ab")
    for _ in range(10):
        for n in range(30):
            await blobs.write(rendition_key("photo-ab", f"r{n}", "640", "jpg"), b"bytes")
        await asyncio.gather(*(blobs.delete_under(prefix) for _ in range(4)))
        assert [p for p in tmp_path.rglob("*") if p.is_file()] == []


async def test_a_failed_deletion_raises_an_error(tmp_path: Path) -> None:
    blobs = FileBlobs(tmp_path)
    originals, _ = photo_prefixes("photo-ab")
    (tmp_path / originals).parent.mkdir(parents=True)
    (tmp_path / originals).write_text("a file where a folder must be")
    with pytest.raises(BlobUnavailableError):
        await blobs.delete_under(originals)


async def test_a_failed_commit_leaves_no_temporary_file(tmp_path: Path) -> None:
    (tmp_path / "originals").write_text("a file where a folder must be")
    async with FileBlobs(tmp_path).upload() as upload:
        await upload.write(b"bytes")
        with pytest.raises(BlobUnavailableError):
            await upload.commit(KEY)
    assert list((tmp_path / "tmp").iterdir()) == []


async def test_an_abandoned_upload_leaves_nothing(tmp_path: Path) -> None:
    blobs = FileBlobs(tmp_path)

    async def abandon() -> None:
        async with blobs.upload() as upload:
            await upload.write(b"bytes")
            raise RuntimeError

    with pytest.raises(RuntimeError):
        await abandon()
    assert [p for p in tmp_path.rglob("*") if p.is_file()] == []


def _files(folder: Path) -> list[Path]:
    return [path for path in folder.rglob("*") if path.is_file()]


async def test_many_chunks_are_written_completely_and_in_order(tmp_path: Path) -> None:
    chance = random.Random(7)  # noqa: S311  # not for secrets
    blobs = FileBlobs(tmp_path)
    sizes = [*chance.choices(range(200_000), k=40), *chance.choices(range(9), k=1000)]
    chunks = [chance.randbytes(size) for size in sizes]
    whole = b"".join(chunks)
    async with blobs.upload() as upload:
        for chunk in chunks:
            await upload.write(chunk)
        written = await upload.written()
        await upload.commit(KEY)
    assert (written.size, written.sha256) == (len(whole), hashlib.sha256(whole).hexdigest())
    assert await blobs.read(KEY) == whole


async def test_a_partial_write_is_continued(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "writev", lambda file, chunks: os.write(file, chunks[0][:3]))
    real, lengths = os.write, []

    def short(file: int, data: memoryview) -> int:
        lengths.append(len(data))
        return real(file, data[:4])

    monkeypatch.setattr(os, "write", short)
    blobs = FileBlobs(tmp_path)
    await blobs.write(KEY, b"0123456789")
    assert await blobs.read(KEY) == b"0123456789"
    assert lengths == [3, 7, 3]


async def test_a_failed_background_write_is_raised_by_the_next_call(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object) -> int:
        raise OSError(errno.ENOSPC, "full")

    monkeypatch.setattr(os, "writev", full)
    async with FileBlobs(tmp_path).upload() as upload:
        await upload.write(bytes(BUFFER_BYTES))  # starts a write in the background
        with pytest.raises(StorageFullError):
            await upload.written()
    async with FileBlobs(tmp_path).upload() as upload:
        await upload.write(bytes(BUFFER_BYTES))  # no further call could raise the error
    assert _files(tmp_path) == []


async def test_an_upload_cancelled_during_a_write_leaves_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    begun, resume = threading.Event(), threading.Event()
    real = os.writev

    def slow(file: int, chunks: list[bytes]) -> int:
        begun.set()
        resume.wait(DEADLINE_S)
        return real(file, chunks)

    monkeypatch.setattr(os, "writev", slow)

    async def receive() -> None:
        async with FileBlobs(tmp_path).upload() as upload:
            await upload.write(b"bytes")
            await upload.written()

    def nothing() -> bool:
        return _files(tmp_path) == []

    task = asyncio.create_task(receive())
    await asyncio.to_thread(begun.wait, DEADLINE_S)
    task.cancel()
    assert _files(tmp_path) != []
    resume.set()
    with pytest.raises(asyncio.CancelledError):
        await task
    await until(nothing)


async def test_a_deleted_photo_leaves_no_folder_but_the_shared_ones(tmp_path: Path) -> None:
    blobs = FileBlobs(tmp_path)
    key = rendition_key("photo-ab", "recipe", "640", "jpg")
    await blobs.write(key, b"bytes")
    await blobs.delete(key)
    assert (tmp_path / "renditions" / "ab").is_dir()
    assert list((tmp_path / "renditions" / "ab").iterdir()) == []


async def test_a_write_to_a_failing_storage_fails(tmp_path: Path) -> None:
    (tmp_path / "originals").write_text("a file where a folder must be")
    blobs = FileBlobs(tmp_path)
    with pytest.raises(BlobUnavailableError):
        await blobs.write(KEY, b"bytes")
    assert [p.name for p in tmp_path.rglob("*") if p.is_file()] == ["originals"]


@pytest.mark.parametrize(
    ("number", "error"),
    [
        (errno.ENOSPC, StorageFullError),
        (errno.EDQUOT, StorageFullError),
        (errno.EROFS, StorageDownError),
    ],
)
async def test_a_write_to_a_full_or_read_only_storage_fails_and_leaves_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, number: int, error: type[Exception]
) -> None:
    blobs = FileBlobs(tmp_path)

    def full(_: int) -> None:
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr(os, "fsync", full)  # where a file system with delayed allocation reports it
    with pytest.raises(error):
        await blobs.write(KEY, b"bytes")
    assert [path for path in tmp_path.rglob("*") if path.is_file()] == []


@pytest.mark.parametrize("unnamed", [True, False])
async def test_write_replaces_the_previous_file_and_leaves_nothing_else(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, unnamed: bool
) -> None:
    """This also holds on file systems that cannot create unnamed files, such as NFS."""
    open_ = os.open

    def refuse(path: Path, flags: int, *more: Any, **others: Any) -> int:
        if flags & os.O_TMPFILE == os.O_TMPFILE and not unnamed:
            raise OSError(errno.EOPNOTSUPP, "not supported")
        return open_(path, flags, *more, **others)

    monkeypatch.setattr(os, "open", refuse)
    durable._can_name_later.cache_clear()
    blobs = FileBlobs(tmp_path)
    for data in (b"old and longer", b"new"):
        await blobs.write_all({KEY: data, f"{KEY}.2": data})
        assert await blobs.read(KEY) == await blobs.read(f"{KEY}.2") == data
    assert len([path for path in tmp_path.rglob("*") if path.is_file()]) == 2
    assert (tmp_path / KEY).stat().st_mode & 0o777 == 0o666 & ~_umask()


async def test_new_folders_are_synced_also_after_a_failed_write(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The retry finds them, and cannot know that their directory entries are unsynced."""
    synced: set[Path] = set()

    def fail(*_: object) -> None:
        raise OSError(errno.ENOSPC, "full")

    monkeypatch.setattr(durable, "write", fail)
    monkeypatch.setattr(durable, "sync_folder", synced.add)
    with pytest.raises(BlobUnavailableError):
        await FileBlobs(tmp_path).write(KEY, b"bytes")
    folder = (tmp_path / KEY).parent
    assert folder.is_dir()
    assert synced == {path for path in (folder, *folder.parents) if path.is_relative_to(tmp_path)}


def _umask() -> int:
    os.umask(current := os.umask(0))
    return current


async def test_free_space_matches_the_file_system(tmp_path: Path) -> None:
    free = await FileBlobs(tmp_path / "not" / "there" / "yet").free_bytes()
    assert free == pytest.approx(shutil.disk_usage(tmp_path).free, rel=0.1)
    (tmp_path / "file").touch()
    with pytest.raises(BlobUnavailableError):
        await FileBlobs(tmp_path / "file").free_bytes()


@pytest.mark.skipif(os.geteuid() == 0, reason="root may write everywhere")
async def test_a_read_only_folder_is_not_ready(tmp_path: Path) -> None:
    tmp_path.chmod(0o500)
    with pytest.raises(BlobUnavailableError):
        await FileBlobs(tmp_path).check()


@pytest.mark.parametrize("key", ["../a", "a/../../b", "/etc/passwd", ""])
async def test_no_key_escapes_the_folder(tmp_path: Path, key: str) -> None:
    blobs = FileBlobs(tmp_path / "photos")
    with pytest.raises(ValueError, match="invalid key"):
        await blobs.write(key, b"bytes")
    with pytest.raises(ValueError, match="invalid key"):
        await blobs.size(key)


async def test_the_url_names_the_folder(tmp_path: Path) -> None:
    folder = tmp_path / "with space"
    blobs = open_blobs(folder.as_uri())
    await blobs.write(KEY, b"bytes")
    assert (folder / KEY).read_bytes() == b"bytes"


@pytest.mark.parametrize(
    ("filename", "safe"),
    [
        ("photo.jpg", "photo.jpg"),
        ("../../etc/passwd", "passwd"),
        ("C:\\photos\\my photo.JPG", "my_photo.JPG"),
        (".htaccess", "htaccess"),
        ("...", "photo"),
        ("", "photo"),
        ("ünï\n\x00.png", "_n_.png"),
    ],
)
def test_file_names_are_sanitized(filename: str, safe: str) -> None:
    assert safe_name(filename) == safe


def test_a_long_name_keeps_its_extension() -> None:
    name = safe_name("x" * 300 + ".jpeg")
    assert len(name) == 100
    assert name.endswith("x.jpeg")


@pytest.mark.parametrize(
    ("filename", "format_", "stored"),
    [
        ("photo.JPG", "jpeg", "photo.JPG"),
        ("x.html", "gif", "x.gif"),
        ("SlowDown.jpg", "jpeg", "Slow_Down.jpg"),
        ("InternalErrors.png", "png", "Internal_Errors.png"),
    ],
)
def test_stored_names_have_no_misleading_characters(
    filename: str, format_: str, stored: str
) -> None:
    assert original_key("0192-f3", filename, format_) == f"originals/f3/0192-f3/{stored}"
    photo = make_photo(filename=filename, format=format_)
    new = photo.model_copy(update={"original": original_key(photo.id, filename, format_)})
    assert archived_original_key(new).endswith(f"/original/{stored}")
    old = photo.model_copy(update={"original": original_key(photo.id, filename)})
    assert archived_original_key(old).endswith(f"/original/{filename}")


def test_keys_spread_by_the_random_end_of_the_id() -> None:
    assert original_key("0192-f3", "a.jpg") == "originals/f3/0192-f3/a.jpg"


async def test_the_aged_blobs_of_a_shard_are_grouped_by_photo(blobs: Blobs) -> None:
    photo_id = "01890000-0000-7000-8000-0000000000ab"
    keys = [
        original_key(photo_id, "a.jpg"),
        rendition_key(photo_id, "r1", "small", "jpg"),
        rendition_key(photo_id, "r2", "small", "jpg"),
    ]
    other = original_key("01890000-0000-7000-8000-0000000000cd", "b.jpg")
    for key in (*keys, other):
        await blobs.write(key, b"bytes")
    soon, ago = (utc_now() + timedelta(hours=hours) for hours in (1, -1))
    found = {id_: sorted(keys) async for id_, keys in blobs.aged("ab", before=soon)}
    assert found == {photo_id: sorted(keys)}
    assert [found async for found in blobs.aged("ab", before=ago)] == []
    assert [found async for found in blobs.aged("00", before=soon)] == []


async def test_aged_blobs_come_in_order_and_resume_after_a_photo(
    blobs: Blobs, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(local_files, "_NAMES_PER_LISTING", 3)
    monkeypatch.setattr(s3_blobs, "PAGE", 2)
    expected = []
    for n in range(6):  # some have only an original, some only renditions
        photo_id = f"0189000{n}-0000-7000-8000-0000000000ab"
        renditions = [rendition_key(photo_id, "r", name, "jpg") for name in "ab"]
        keys = [original_key(photo_id, "a.jpg")] * (n % 3 != 1) + renditions * (n % 3 != 2)
        await blobs.write_all(dict.fromkeys(keys, b"bytes"))
        expected.append((photo_id, keys))
    soon = utc_now() + timedelta(hours=1)
    for skipped, after in enumerate(["", *(photo_id for photo_id, _ in expected)]):
        found = [(id_, sorted(keys)) async for id_, keys in blobs.aged("ab", soon, after)]
        assert found == expected[skipped:]


@pytest.mark.parametrize("blobs", ["file", "s3"], indirect=True)
async def test_stale_parts_of_resumable_uploads_are_deleted(blobs: Blobs) -> None:
    await blobs.write_all({f"{UPLOAD_PARTS}a": b"part", KEY: b"photo"})
    assert await blobs.drop_stale(before=utc_now() - timedelta(hours=1)) == 0
    assert await blobs.drop_stale(before=utc_now() + timedelta(hours=1)) == 1
    assert (await blobs.size(f"{UPLOAD_PARTS}a"), await blobs.size(KEY)) == (None, 5)


async def test_abandoned_temporary_files_are_deleted(tmp_path: Path) -> None:
    blobs = FileBlobs(tmp_path)
    assert await blobs.drop_stale(before=utc_now()) == 0
    async with blobs.upload() as upload:
        await upload.write(b"bytes")
        await upload.written()  # flushes it to the disk
        left = tmp_path / "tmp" / "left-by-a-killed-process"
        left.write_bytes(b"bytes")
        os.utime(left, (0, 0))
        assert await blobs.drop_stale(before=utc_now() - timedelta(days=1)) == 1
        assert not left.exists()
        await upload.commit(KEY)
    assert await blobs.read(KEY) == b"bytes"
