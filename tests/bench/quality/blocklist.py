"""Measure which copies the blocklist holds, and which other pictures. Starts an embedded MongoDB.

Two optional folders in PHOTOS add rows: ``others/`` has unrelated photos, from which long lists are
made, and ``event/`` has photos of one event. CPU times go to standard error.
"""

import asyncio
import os
import sys
import time
from collections.abc import AsyncIterator, Sequence
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from PIL import Image, ImageOps

from bench.quality.table import Row, share
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.blocklist import BlocklistEntry, HashedPicture
from photo_pipeline.domain.values.moderation import DoubtfulLabel
from photo_pipeline.embedded.mongod import MONGOD, start_mongod
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.client import open_database
from support.copies import CHANGES, HARD_CHANGES, NOTICE_LAYOUTS, decoded, hashed, notice, post

MAX_CHANGED_PHOTOS = 200
NOTICES_PER_LAYOUT = 20
POSTS = 40
POST_CHANGES = ("half size, quality 40", "turned by quarters", "cropped by 10 %", "screenshot")
ANGLES = (0, 45, 90, 180, 270)  # with their negatives, they make ten entries of one photo

Labels = Sequence[str | None]


def measure(photos: Path) -> list[Row]:
    return asyncio.run(_measure(photos))


async def _measure(photos: Path) -> list[Row]:
    binary = await choose_program(MONGOD)
    assert binary
    with TemporaryDirectory() as folder:
        server = await start_mongod(binary, Path(folder))
        try:
            async with open_database(server.url) as database:
                blocklist = MongoBlocklist(database)
                await blocklist.ensure_indexes()
                pid = (await database.command("serverStatus"))["pid"]
                rows = [row async for row in _copies(photos, blocklist)]
                rows += [row async for row in _pictures_of_text(blocklist)]
                rows += [row async for row in _similar_pictures(photos, blocklist)]
                return rows + [row async for row in _long_lists(photos, blocklist, pid)]
        finally:
            await server.kill()


async def _copies(photos: Path, blocklist: MongoBlocklist) -> AsyncIterator[Row]:
    """Yield a row per change. Its false alarms are among different photos with that change."""
    random = Random(7)  # noqa: S311
    paths = sorted(photos.glob("*.jpg"))[:MAX_CHANGED_PHOTOS]
    originals = [hashed(_open(path)) for path in paths]
    for name, change in (CHANGES | HARD_CHANGES).items():
        copies = [hashed(change(_open(path), random)) for path in paths]
        yield await _changed(name, blocklist, originals, copies)


async def _pictures_of_text(blocklist: MongoBlocklist) -> AsyncIterator[Row]:
    random = Random(7)  # noqa: S311
    posts = [post(random) for _ in range(POSTS)]
    originals = list(map(hashed, posts))
    for name in POST_CHANGES:
        copies = [hashed(CHANGES[name](each, random)) for each in posts]
        yield await _changed(f"pictures of text, {name}", blocklist, originals, copies)


async def _changed(
    name: str,
    blocklist: MongoBlocklist,
    originals: Sequence[HashedPicture],
    copies: Sequence[HashedPicture],
) -> Row:
    """Count the *copies* that the entry of their own original holds."""
    await _fill(blocklist, originals)
    labels = await _look_up(blocklist, copies)
    own = [label if label == str(number) else None for number, label in enumerate(labels)]
    return Row(name, _held(own), await _among_themselves(blocklist, copies))


async def _similar_pictures(photos: Path, blocklist: MongoBlocklist) -> AsyncIterator[Row]:
    random = Random(7)  # noqa: S311
    notices = [notice(layout, random) for layout in NOTICE_LAYOUTS * NOTICES_PER_LAYOUT]
    event = [_open(path) for path in sorted(photos.glob("event/*.jpg"))]
    for name, pictures in (("notices with one layout", notices), ("photos of one event", event)):
        if pictures:
            false_alarms = await _among_themselves(blocklist, list(map(hashed, pictures)))
            smaller = await _look_up(blocklist, [hashed(each.reduce(2)) for each in pictures])
            yield Row(f"{name}, half size", _held(smaller), false_alarms)


async def _long_lists(photos: Path, blocklist: MongoBlocklist, pid: int) -> AsyncIterator[Row]:
    entries = []
    for path in sorted(photos.glob("others/*.jpg")):
        photo = _open(path).convert("L")
        turned = [photo.rotate(angle, expand=angle % 90 == 0) for angle in ANGLES]
        entries += map(hashed, [*turned, *map(ImageOps.invert, turned)])
    if not entries:
        return
    uploads = [hashed(_open(path)) for path in sorted(photos.glob("*.jpg"))]
    for listed in (entries[:: 2 * len(ANGLES)], entries):
        await _fill(blocklist, listed)
        worker_before, server_before = time.process_time(), _cpu_s(pid)
        labels = await _look_up(blocklist, uploads)
        worker_ms = (time.process_time() - worker_before) * 1000 / len(uploads)
        server_ms = (_cpu_s(pid) - server_before) * 1000 / len(uploads)
        name = f"{len(listed):,} unrelated entries"
        print(f"{name}: worker {worker_ms:.1f} ms, MongoDB {server_ms:.1f} ms", file=sys.stderr)
        yield Row(name, "", _held(labels))


def _open(path: Path) -> Image.Image:
    photo = decoded(path.read_bytes())
    photo.thumbnail((1280, 1280))
    return photo


async def _fill(blocklist: MongoBlocklist, pictures: Sequence[HashedPicture]) -> None:
    """Make *pictures* the only entries. Their numbers are their ids and labels."""
    for number in range(len(pictures), await blocklist.count()):
        await blocklist.remove(str(number))
    entries = []
    for number, (basic_hashes, fingerprint) in enumerate(pictures):
        hashes = {"hash": basic_hashes.hash, "fingerprint": fingerprint.encode()}
        entries.append(BlocklistEntry(id=str(number), label=str(number), at=utc_now(), **hashes))
    for start in range(0, len(entries), 100):
        await blocklist.put(entries[start : start + 100])


async def _look_up(blocklist: MongoBlocklist, pictures: Sequence[HashedPicture]) -> Labels:
    return [
        await blocklist.label_of(each.basic_hashes, None, each.fingerprint) for each in pictures
    ]


async def _among_themselves(blocklist: MongoBlocklist, pictures: Sequence[HashedPicture]) -> str:
    """Return how many *pictures* are held when all the others are on the blocklist."""
    await _fill(blocklist, pictures)
    labels = [
        await blocklist.label_of(each.basic_hashes, str(number), each.fingerprint)
        for number, each in enumerate(pictures)
    ]
    return _held(labels)


def _held(labels: Labels) -> str:
    held = [label for label in labels if label is not None]
    blocked = sum(not isinstance(label, DoubtfulLabel) for label in held)
    note = f" ({blocked} blocked)" if blocked else ""
    return share(len(held), len(labels)) + note


def _cpu_s(pid: int) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().split()[13:15]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")
