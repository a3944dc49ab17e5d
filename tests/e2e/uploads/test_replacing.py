"""Replace originals with real servers: texts, tokens, quotas, caches, the archive and erasure."""

import asyncio
import io
from hashlib import sha256
from itertools import cycle
from pathlib import Path
from typing import Any

import bson
import pytest
from PIL import ExifTags, Image

from photo_pipeline.client import Client, RefusedError
from photo_pipeline.storage.mongo.client import Database
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.purge_api import purge_api
from support.servers.processes import Fleet, Space
from support.servers.stored_files import files_in
from support.waiting import until

PRESETS = "[default]\ndetect = false\nwatermark = false\nresize.sizes = [400]\n"


def picture(size: tuple[int, int], caption: str = "") -> bytes:
    exif = Image.Exif()
    exif[0x010E] = caption  # ImageDescription
    return save(gaussian_noise(size, 40, 1).convert("RGB"), "JPEG", exif=exif)


OLD, NEW, LARGE = picture((480, 360), "harbour"), picture((420, 560), "quokka"), picture((600, 600))


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    (tmp_path / "presets.toml").write_text(PRESETS)
    return {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}


async def refusal(client: Client, photo_id: str, data: bytes) -> str:
    with pytest.raises(RefusedError) as refused:
        await client.replace(photo_id, data)
    return refused.value.problem_code


@pytest.mark.usefixtures("same_utc_day")
async def test_a_photo_from_its_replacement_to_its_erasure(
    fleet: Fleet, space: Space, database: Database, environment: dict[str, str], tmp_path: Path
) -> None:
    archive = tmp_path / "archive"
    async with http_session() as http, purge_api() as cdn:
        environment |= {"PHOTO_ARCHIVE_URL": archive.as_uri(), "PHOTO_PURGE_URLS": cdn.url}
        api = await fleet.start_api("api,resize,notify,archive,reconcile", environment=environment)
        back_end = Caller(http, api.url, OPERATOR)
        await back_end.json(
            "/owners/ada",
            "PUT",
            json={"max_photos": 1, "max_bytes": len(NEW) + 9, "max_per_day": 3},
        )
        ada = await back_end.token("ada")
        client = Client(api.url, ada.secret)
        id_ = (await client.upload(OLD, name="photo.jpg", title="Typed")).id
        old = await client.wait(id_)
        await client.picture(id_, "w320.jpg")
        await until(lambda: any("size-" in str(file) for file in space.files()))
        await until(lambda: any(file.name == "status.json" for file in files_in(archive)))

        for scopes in (["upload", "read"], ["edit", "read"]):
            limited = Client(api.url, (await back_end.token("ada", scopes=scopes)).secret)
            assert await refusal(limited, id_, NEW) == "missing_scope"
        assert await refusal(client, id_, LARGE) == "quota_exceeded"
        await client.replace(id_, NEW[: len(NEW) // 2])
        failed = await client.wait(id_)
        assert (failed.status, failed.picture_version) == ("done", old.picture_version)
        assert failed.replacement.error.code == "unreadable_image"
        assert id_ not in "".join(cdn.purged)

        assert (await client.replace(id_, io.BytesIO(NEW), name="photo.jpg")).id == id_
        new = await client.wait(id_)
        assert (new.title, old.caption, new.caption) == ("Typed", "harbour", "quokka")
        assert new.picture_version != old.picture_version
        assert await client.picture(id_, "original") == NEW

        def stored() -> list[Path]:
            return [file for file in space.files() if id_ in file.parts and file.suffix != ".json"]

        await until(lambda: len(stored()) == 2)  # the old original waits for the archive
        assert {sha256(file.read_bytes()).hexdigest() for file in stored()} == {
            new.sha256,
            new.renditions[0].sha256,
        }
        assert [len((await client.search(q=word)).items) for word in ("harbour", "quokka")] == [
            0,
            1,
        ]
        assert (await back_end.json("/owners/ada")).items() >= {
            "photos": 1,
            "bytes": len(NEW),
        }.items()
        assert await refusal(client, id_, b"refused before it is read") == "daily_limit"
        await until(lambda: id_ in "".join(cdn.purged))

        def archived() -> set[bytes]:
            return {file.read_bytes() for file in files_in(archive) if file.name == "photo.jpg"}

        await until(lambda: archived() == {OLD, NEW})
        operator = Client(api.url, OPERATOR)
        await operator.wait_for_job((await operator.erase_owner("ada")).id)
    assert [file for file in (*space.files(), *files_in(archive)) if id_ in file.parts] == []
    left = [file.read_bytes() for file in space.recovery_records()]
    left += [bson.encode(document) async for document in database["photos"].find()]
    assert not any(b"quokka" in data or new.sha256.encode() in data for data in left)


async def test_fixed_fields_of_a_token_override_the_new_file(
    fleet: Fleet, environment: dict[str, str]
) -> None:
    api = await fleet.start_api("api,resize", environment=environment)
    operator = Client(api.url, OPERATOR)
    id_ = (await operator.upload(OLD, name="photo.jpg", owner="eve", credit="Studio")).id
    await operator.wait(id_)
    token = await operator.create_token(
        "eve", scopes=["upload", "edit"], creator="Eve", copyright="", credit="Site"
    )
    exif = Image.Exif()
    exif[ExifTags.Base.Artist] = "Grace"
    exif[ExifTags.Base.Copyright] = "(c) Grace"
    forged = io.BytesIO()
    Image.open(io.BytesIO(NEW)).save(forged, "JPEG", exif=exif)

    await Client(api.url, token.token).replace(id_, forged.getvalue(), name="photo.jpg")
    photo = await operator.wait(id_)
    assert (photo.replacement.status, photo.creator, photo.copyright) == ("done", "Eve", None)
    assert photo.details["credit"] == "Studio"  # the token cannot change what the back end has sent
    rendition = await operator.picture(id_, photo.renditions[0].name)
    assert (b"Eve" in rendition, b"Grace" in rendition) == (True, False)


async def test_concurrent_replacements_respect_each_other_and_the_quota(
    fleet: Fleet, environment: dict[str, str]
) -> None:
    api = await fleet.start_api("api", environment=environment)
    worker = await fleet.start("resize", environment=environment)
    client = Client(api.url, OPERATOR)
    await client.set_owner("ada", max_bytes=len(OLD) + len(NEW))
    ids = [(await client.upload(OLD, owner="ada")).id for _ in range(2)]
    await asyncio.gather(*map(client.wait, ids))
    old = await client.picture(ids[0], "400")
    assert await worker.terminate() == 0

    sent = [client.replace(id_, NEW) for id_ in ids * 2]
    results: list[Any] = await asyncio.gather(*sent, return_exceptions=True)
    assert [each.problem_code for each in results if isinstance(each, Exception)] == [
        "not_finished"
    ] * 2
    assert await Caller(fleet.http, api.url).status(f"/photos/{ids[0]}/400") == 200
    assert await client.picture(ids[0], "400") == old

    await fleet.start("resize", environment=environment)
    ended = [(await client.wait(id_)).replacement for id_ in ids]
    assert {each.error and each.error.code for each in ended} == {None, "quota_exceeded"}
    assert (await client.owner("ada")).bytes == len(OLD) + len(NEW)


async def test_photo_is_whole_while_its_workers_are_killed(
    fleet: Fleet, space: Space, environment: dict[str, str]
) -> None:
    api = await fleet.start_api("api,reconcile", environment=environment)
    worker = await fleet.start("resize", environment=environment)
    client = Client(api.url, OPERATOR)
    id_ = (await client.upload(OLD)).id
    # The run has these revisions: queued, started, stage done, swapped, done.
    for revisions, data in zip(range(1, 6), cycle((NEW, OLD))):
        before = await client.wait(id_)
        await client.replace(id_, data)
        while (await client.status(id_)).revision < before.revision + revisions:
            await asyncio.sleep(0)
        worker.kill()
        await worker.process.wait()
        photo = await client.status(id_)
        assert sha256(await client.picture(id_, "original")).hexdigest() == photo.sha256
        assert sha256(await client.picture(id_, "400")).hexdigest() == photo.renditions[0].sha256

        worker = await fleet.start("resize", environment=environment)
        assert (await client.wait(id_)).sha256 == sha256(data).hexdigest()
        assert len([file for file in space.pictures() if id_ in file.parts]) == 3  # with the edit
