"""One suite over the fake and the real blocklist."""

import random
from datetime import timedelta

import pytest
from PIL import ImageOps

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes, BlocklistEntry
from photo_pipeline.domain.values.moderation import DoubtfulLabel
from photo_pipeline.domain.values.search.terms import HASH_BITS, MAX_DUPLICATE_DISTANCE
from photo_pipeline.storage.mongo.blocklist import MAX_CANDIDATES, MongoBlocklist
from photo_pipeline.storage.mongo.client import Database
from support.copies import QUARTER_TURNS, hashed, sample
from support.fakes.stores import FakeBlocklist

NOW = utc_now()


@pytest.fixture(params=["fake", "mongo"])
async def blocklist(request: pytest.FixtureRequest, database: Database) -> MongoBlocklist:
    if request.param == "fake":
        return FakeBlocklist()
    store = MongoBlocklist(database)
    await store.ensure_indexes()
    return store


def _picture(number: int, **fields: str) -> BlocklistEntry:
    made = {"id": f"{number:064x}", "label": f"list {number}", "sha256": f"{number:064x}"}
    return BlocklistEntry(**{**made, **fields}, at=NOW + timedelta(seconds=number // 2))


async def test_ignored_picture_does_not_count(blocklist: MongoBlocklist) -> None:
    own, other = _picture(1), _picture(2, sha256=f"{1:064x}")
    await blocklist.put([own])
    assert await blocklist.label_of(own.basic_hashes, ignore=own.id) is None
    await blocklist.put([other])
    assert await blocklist.label_of(own.basic_hashes, ignore=own.id) == other.label


async def test_pictures_are_listed_newest_first_until_they_are_removed(
    blocklist: MongoBlocklist,
) -> None:
    pictures = [_picture(number) for number in range(5)]
    assert await blocklist.put(pictures[:3]) == 3
    assert await blocklist.put(pictures[2:]) == 2
    first = await blocklist.page(None, 3)
    assert first + await blocklist.page(first[-1].sort_key, 3) == pictures[::-1]
    assert await blocklist.remove(pictures[1].id)
    assert not await blocklist.remove(pictures[1].id)
    changed = _picture(3, label="other")
    assert await blocklist.put([changed]) == 0
    assert await blocklist.page(None, 9) == [changed, pictures[4], pictures[2], pictures[0]]
    assert await blocklist.page(None, 9, "other") == [changed]
    assert await blocklist.count() == 4
    assert await blocklist.put([_picture(number, label="other") for number in range(3, 9)]) == 4
    assert len(await blocklist.remove_labelled("other", 4)) == 4
    assert len(await blocklist.remove_labelled("other", 4)) == 2
    assert await blocklist.count() == 2


async def test_every_hash_that_differs_in_few_bits_is_found(blocklist: MongoBlocklist) -> None:
    """Whichever bits differ, at least one of the indexed keys is the same."""
    chance = random.Random(1)  # noqa: S311  # repeatable
    phash = chance.getrandbits(HASH_BITS)
    await blocklist.put([_picture(1, hash=f"{phash:016x}"), _picture(2)])
    for bits in (*range(MAX_DUPLICATE_DISTANCE + 2), *[MAX_DUPLICATE_DISTANCE] * 50):
        other = phash
        for bit in chance.sample(range(HASH_BITS), bits):
            other ^= 1 << bit
        found = await blocklist.label_of(BasicHashes("f" * 64, f"{other:016x}"))
        assert found == ("list 1" if bits <= MAX_DUPLICATE_DISTANCE else None), bits
    assert await blocklist.label_of(BasicHashes("f" * 64)) is None
    assert await blocklist.label_of(BasicHashes(f"{2:064x}")) == "list 2"
    # An identical file takes precedence over a similar picture.
    assert await blocklist.label_of(BasicHashes(f"{2:064x}", f"{phash:016x}")) == "list 2"


async def test_an_entry_also_blocks_the_unedited_picture(blocklist: MongoBlocklist) -> None:
    entry = _picture(1, hash="9c3a5f1e07d2b648", unedited_hash="63c5a0e1f82d49b7")
    await blocklist.put([entry])
    similar, other = BasicHashes(None, "63c5a0e1f82d49b4"), BasicHashes(None, "63c55f1e07d2b648")
    assert [await blocklist.label_of(each) for each in (similar, other)] == [entry.label, None]
    assert await blocklist.label_of(similar, ignore=entry.id) is None


@pytest.mark.parametrize("prefix", ["", "unedited_"])
async def test_changed_copies_are_doubtful_matches(blocklist: MongoBlocklist, prefix: str) -> None:
    photo = sample("astronaut.jpg")
    basic_hashes, fingerprint = hashed(photo)
    mirrored = hashed(ImageOps.mirror(photo))
    cropped = hashed(ImageOps.mirror(photo.crop((37, 11, 301, 283))))
    fields = {f"{prefix}hash": basic_hashes.hash}
    await blocklist.put([_picture(1, **fields)])
    assert await blocklist.label_of(mirrored.basic_hashes, None, mirrored.fingerprint) == "list 1"
    assert await blocklist.label_of(cropped.basic_hashes, None, cropped.fingerprint) is None

    entry = _picture(1, **fields, **{f"{prefix}fingerprint": fingerprint.encode()})
    await blocklist.put([entry])
    label = await blocklist.label_of(cropped.basic_hashes, None, cropped.fingerprint)
    assert (label, type(label)) == ("list 1", DoubtfulLabel)
    assert type(await blocklist.label_of(basic_hashes, None, fingerprint)) is str
    assert await blocklist.label_of(cropped.basic_hashes, entry.id, cropped.fingerprint) is None


@pytest.mark.parametrize("angle", QUARTER_TURNS)
async def test_turned_copies_are_doubtful_matches(blocklist: MongoBlocklist, angle: int) -> None:
    photo = sample("astronaut.jpg")
    basic_hashes, fingerprint = hashed(photo)
    cropped = photo.crop((37, 11, 301, 283))
    for picture, fields in ((photo, {}), (cropped, {"fingerprint": fingerprint.encode()})):
        await blocklist.put([_picture(1, hash=basic_hashes.hash, **fields)])
        turned = hashed(picture.rotate(angle, expand=True))
        label = await blocklist.label_of(turned.basic_hashes, None, turned.fingerprint)
        assert (label, type(label)) == ("list 1", DoubtfulLabel)


async def test_empty_blocklist_takes_one_query_and_a_new_entry_applies_at_once(
    database: Database,
) -> None:
    blocklist = MongoBlocklist(database)
    await blocklist.ensure_indexes()
    basic_hashes, fingerprint = hashed(sample("astronaut.jpg"))
    entry = _picture(1, hash=basic_hashes.hash)

    async def look_up() -> list[str | None]:
        file_label = await blocklist.label_of(BasicHashes(entry.sha256))
        return [file_label, await blocklist.label_of(basic_hashes, None, fingerprint)]

    async def count_queries() -> int:
        stats = database["known_pictures"].aggregate([{"$collStats": {"latencyStats": {}}}])
        (document,) = await stats.to_list(None)
        return document["latencyStats"]["reads"]["ops"]

    before = await count_queries()
    assert await look_up() == [None, None]
    assert await count_queries() - before == 3  # one for each lookup, and the first count
    await MongoBlocklist(database).put([entry])  # as another process does
    assert await look_up() == [entry.label, entry.label]


async def test_copy_is_blocked_among_many_entries_with_its_hash(blocklist: MongoBlocklist) -> None:
    basic_hashes, fingerprint = hashed(sample("astronaut.jpg"))
    other = hashed(sample("coffee-gps.jpg")).fingerprint.encode()
    numbers = range(2 * MAX_CANDIDATES)
    await blocklist.put([_picture(n, hash=basic_hashes.hash, fingerprint=other) for n in numbers])
    await blocklist.put([_picture(99, hash=basic_hashes.hash, fingerprint=fingerprint.encode())])
    label = await blocklist.label_of(basic_hashes, None, fingerprint)
    assert (label, type(label)) == ("list 99", str)
