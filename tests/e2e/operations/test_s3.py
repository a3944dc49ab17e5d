"""Photos in S3: large uploads, redirects, several machines, and races."""

import asyncio
import hashlib
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from datetime import timedelta
from pathlib import Path
from typing import Any

import obstore
import psutil
import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.reconcile import orphaned_files
from photo_pipeline.runtime.cache_folder import cache_folder
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.inventory import aged_pages
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.paths import SAMPLES
from support.servers.processes import NO_TRASH, Fleet, RoleProcess, Space
from support.servers.s3 import S3Server
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
MIB = 1024 * 1024
REDIRECT = {"PHOTO_PICTURE_DELIVERY": "redirect"}


async def test_a_hundred_megabytes_reach_s3_with_flat_memory(s3_fleet: Fleet) -> None:
    api = await s3_fleet.start_api()
    await s3_fleet.upload(api, PHOTO)
    process = psutil.Process(api.pid)
    before = peak = process.memory_info().rss

    async def body() -> AsyncIterator[bytes]:
        """Yield a photo with a video appended, as phones write them."""
        yield b'--b\r\nContent-Disposition: form-data; name="file"; filename="a.jpg"\r\n\r\n'
        yield PHOTO.read_bytes()
        for _ in range(99):
            yield bytes(MIB)
        yield b"\r\n--b--\r\n"

    async def watch() -> None:
        nonlocal peak
        while True:
            peak = max(peak, process.memory_info().rss)
            await asyncio.sleep(0.01)

    watching = asyncio.create_task(watch())
    headers = {"Content-Type": "multipart/form-data; boundary=b"}
    url = f"{api.url}/upload/"
    async with s3_fleet.http.post(url, data=body(), headers=headers) as response:
        watching.cancel()
        document = await response.json()
        assert response.status == 202, document
    assert peak - before < 60 * MIB
    async with s3_fleet.http.get(f"{api.url}/photos/{document['id']}/original") as response:
        assert len(await response.read()) == PHOTO.stat().st_size + 99 * MIB


async def test_clients_fetch_pictures_from_s3(s3_fleet: Fleet, s3: S3Server) -> None:
    api = await s3_fleet.start_api("api,workers", environment=REDIRECT)
    document = await s3_fleet.outcome(api, await s3_fleet.upload(api, PHOTO))
    rendition = next(each for each in document["renditions"] if not each.get("reserved"))
    url = f"{api.url}{rendition['url']}"
    http = s3_fleet.http
    async with http.get(url, allow_redirects=False) as response:
        assert response.status == 302
        assert response.headers["Location"].startswith(f"{s3.endpoint}/photos/")
        assert response.headers["Cache-Control"] == "public, max-age=300"
        assert response.headers["Access-Control-Allow-Origin"] == "*"
    async with http.get(url, headers={"Authorization": "Bearer of-the-api"}) as response:
        assert str(response.url).startswith(s3.endpoint)
        assert response.status == 200
        assert hashlib.sha256(await response.read()).hexdigest() == rendition["sha256"]
        assert response.headers["Content-Type"] == rendition["content_type"]
        assert response.headers["Cache-Control"] == "public, max-age=31536000, immutable"
        assert response.headers["Content-Disposition"].startswith('inline; filename="photo-640')
    clean = next(each for each in document["renditions"] if each.get("reserved"))
    clean_path = f"/photos/{document['id']}/{clean['name']}"  # its url is signed
    async with http.get(f"{api.url}{clean_path}?download=Señal 海") as response:
        assert [each.status for each in response.history] == [307, 302]
        assert response.content_disposition.type == "attachment"
        assert response.content_disposition.filename == "Señal 海.jpg"
        assert response.headers["Cache-Control"].startswith("private")
    async with http.get(url, headers={"Range": "bytes=2-5"}) as response:
        assert (response.status, len(await response.read())) == (206, 4)
    async with http.get(url, headers={"If-None-Match": f'"{rendition["sha256"]}"'}) as response:
        assert response.status == 304
    async with http.head(url) as response:
        assert (response.status, response.content_length) == (200, rendition["bytes"])
    async with http.get(f"{api.url}/photos/{document['id']}/original") as response:
        assert await response.read() == PHOTO.read_bytes()
    async with http.get(f"{api.url}/", headers={"Accept": "text/html"}) as response:
        assert s3.endpoint in response.headers["Content-Security-Policy"]


async def test_pictures_in_files_cannot_be_fetched_from_elsewhere(fleet: Fleet) -> None:
    with pytest.raises(AssertionError, match="PHOTO_PICTURE_DELIVERY: redirect needs photos in S3"):
        await fleet.start_api(environment=REDIRECT)


@pytest.mark.long
async def test_a_folder_copied_to_s3_is_the_same_installation(
    fleet: Fleet, space: Space, s3: S3Server
) -> None:
    api = await fleet.start_api("api,workers")
    document = await fleet.outcome(api, await fleet.upload(api, PHOTO))
    await api.terminate()
    moved = s3.space(space)
    bucket = s3.store(S3Url.parse(moved.environment["PHOTO_STORAGE_URL"]).folder)
    for path in space.files():
        await obstore.put_async(bucket, str(path.relative_to(space.storage)), path)
        path.unlink()
    async with Fleet(moved) as later:
        api = await later.start_api("api,workers")
        for rendition in document["renditions"]:
            async with later.http.get(f"{api.url}{rendition['url']}") as response:
                assert hashlib.sha256(await response.read()).hexdigest() == rendition["sha256"]
        async with later.http.post(f"{api.url}/photos/{document['id']}/reprocess") as response:
            assert response.status == 202
        assert (await later.outcome(api, document["id"]))["status"] == "done"


async def test_machines_share_only_rabbitmq_mongodb_and_s3(s3_fleet: Fleet, tmp_path: Path) -> None:
    fleet = s3_fleet
    models = cache_folder()
    assert models is not None
    cache = {"XDG_CACHE_HOME": str(models.parent)}  # the only common folder: models are large
    machines = {roles: tmp_path / roles for roles in ("api-1", "api-2", "resize", "detect")}
    for folder in machines.values():
        folder.mkdir()
    one, other, _, _ = await asyncio.gather(
        # Imports must write no file either, which only a process that is not forked shows.
        fleet.start_api(folder=machines["api-1"], forked=False),
        fleet.start_api(folder=machines["api-2"]),
        fleet.start("resize", folder=machines["resize"], environment=cache),
        fleet.start("watermark,detect", folder=machines["detect"], environment=cache, forked=False),
    )
    photo_id = await fleet.upload(one, PHOTO)
    frames = await _follow(fleet, other, photo_id)
    assert (frames[0]["type"], frames[-1]["type"]) == ("snapshot", "photo.done")
    document = await fleet.status(other, photo_id)
    assert document == await fleet.status(one, photo_id)
    await _check_pictures(fleet, other, document)

    url = f"{other.url}/photos/{photo_id}"
    async with fleet.http.post(f"{url}/reprocess", json={"preset": "web"}) as response:
        assert response.status == 202, await response.text()
    again = await fleet.outcome(one, photo_id)
    assert again["status"] == "done", again["error"]
    await _check_pictures(fleet, one, again)

    async with fleet.http.delete(url) as response:
        assert response.status == 202
    async with fleet.http.get(f"{one.url}{document['renditions'][0]['url']}") as response:
        assert response.status == 410
    assert [path for folder in machines.values() for path in folder.rglob("*")] == []


async def _follow(fleet: Fleet, api: RoleProcess, photo_id: str) -> list[dict[str, Any]]:
    """Return all frames of the photo's stream, which ends with its outcome."""
    async with fleet.http.ws_connect(f"{api.url}/ws/{photo_id}") as socket:
        return [message.json() async for message in socket]


async def _check_pictures(fleet: Fleet, api: RoleProcess, document: dict[str, Any]) -> None:
    """Compare the original and all renditions with their checksums."""
    async with fleet.http.get(f"{api.url}/photos/{document['id']}/original") as response:
        assert await response.read() == PHOTO.read_bytes()
    assert document["renditions"]
    for rendition in document["renditions"]:
        async with fleet.http.get(f"{api.url}{rendition['url']}") as response:
            assert hashlib.sha256(await response.read()).hexdigest() == rendition["sha256"]


async def test_sweeps_deletions_and_new_runs_leave_exactly_what_is_referenced(
    s3_fleet: Fleet,
    s3_space: Space,
    s3_credentials: S3Server,
    tmp_path: Path,
) -> None:
    """The sweep takes every file for old, as it would after a day."""
    presets = [f"quality-{quality}" for quality in (40, 50, 60)]
    file = tmp_path / "presets.toml"
    small = 'detect = false\nresize.sizes = [160, 320]\nwatermark.renditions = ["320"]\n'
    others = (f"[{name}]\n{small}resize.quality = {name[-2:]}\n" for name in presets)
    file.write_text(f"[default]\n{small}{''.join(others)}")
    api = await s3_fleet.start_api(
        "api,workers,reconcile", environment={"PHOTO_PRESETS_FILE": str(file), **NO_TRASH}
    )
    ids = await asyncio.gather(*(s3_fleet.upload(api, PHOTO) for _ in range(6)))
    deleted, kept = ids[:2], ids[2:]
    blobs = open_blobs(s3_space.environment["PHOTO_STORAGE_URL"])

    async def run_again(photo_id: str, presets: Sequence[str]) -> None:
        for preset in presets:
            await s3_fleet.outcome(api, photo_id)
            url = f"{api.url}/photos/{photo_id}/reprocess"
            async with s3_fleet.http.post(url, json={"preset": preset}) as response:
                assert response.status == 202

    async def delete_in_progress(photo_id: str) -> None:
        await run_again(photo_id, presets[:1])
        async with s3_fleet.http.delete(f"{api.url}/photos/{photo_id}") as response:
            assert response.status == 202

    async with _sweeping(s3_space, blobs, ids):
        await asyncio.gather(
            *(run_again(i, presets) for i in kept), *map(delete_in_progress, deleted)
        )
        documents = await s3_fleet.outcomes(api, kept)
        for document in documents:
            assert document["status"] == "done", document["error"]
            for rendition in document["renditions"]:
                async with s3_fleet.http.get(f"{api.url}{rendition['url']}") as response:
                    assert hashlib.sha256(await response.read()).hexdigest() == rendition["sha256"]
        others = 2  # the original and upload.json
        referenced = {d["id"]: others + len(d["renditions"]) for d in documents}

        async def nothing_else() -> bool:
            return await _stored(blobs, ids) == referenced

        await until(nothing_else)


@asynccontextmanager
async def _sweeping(space: Space, blobs: Blobs, ids: Sequence[str]) -> AsyncIterator[None]:
    """Delete orphaned files of these photos again and again."""
    stop = asyncio.Event()

    async def sweep() -> None:
        async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
            photos = MongoPhotos(database)
            while not stop.is_set():
                for shard in {photo_id[-2:] for photo_id in ids}:
                    async for aged in aged_pages(blobs, shard, utc_now()):
                        await orphaned_files.sweep(aged, photos, blobs, Metrics(), stop)

    sweeping = asyncio.create_task(sweep())
    try:
        yield
    finally:
        stop.set()
        await sweeping


async def _stored(blobs: Blobs, ids: Sequence[str]) -> Counter[str]:
    """Count the files of each photo."""
    found: Counter[str] = Counter()
    for shard in {photo_id[-2:] for photo_id in ids}:
        async for photo_id, keys in blobs.aged(shard, utc_now() + timedelta(days=1)):
            found[photo_id] += len(keys)
    return found
