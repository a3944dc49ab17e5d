"""Erasure leaves nothing of an owner or a photo, with real processes and servers."""

import asyncio
import json
from base64 import b64encode
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from hashlib import sha256
from pathlib import Path
from typing import Any

import bson
import pytest
from PIL import ExifTags, Image
from PIL.PngImagePlugin import PngInfo

from photo_pipeline.storage.blobs import IDENTITIES
from photo_pipeline.storage.mongo.client import Database, open_database
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.processes import DEBUG, Fleet, RoleProcess, Space
from support.servers.s3 import S3Server
from support.servers.stored_files import files_in, objects_in
from support.waiting import until

WORD = "quokka"
OWNER = "wombat"
PRESETS = """
[default]
detect = false
resize.sizes = [160]
watermark = { renditions = ["160"], text = "{creator}", fallback_text = "x", owner_logo = true }
"""


def picture(seed: int, word: str = WORD) -> bytes:
    exif = Image.Exif()
    exif[ExifTags.Base.ImageDescription] = f"{word} embedded"
    return save(gaussian_noise((240, 180), 40, seed).convert("RGB"), "JPEG", exif=exif)


def planted(seed: int) -> dict[str, str]:
    """Return form fields that all have the word."""
    texts = ("alt_text", "title", "headline", "caption", "keywords", "copyright", "folder", "batch")
    return {
        **{name: f"{WORD}-{name}" for name in texts},
        "filename": f"{WORD}-{seed}.jpg",
        "key": f"{WORD}-{seed}",
        "metadata": json.dumps({WORD: WORD}),
        "sidecar": json.dumps({"title": WORD}),
    }


def logo() -> str:
    info = PngInfo()
    info.add_text("Author", WORD)
    return b64encode(save(Image.new("RGB", (40, 40), "red"), pnginfo=info)).decode()


@dataclass(frozen=True, slots=True)
class Service:
    """An API with keys, and everything that it stores."""

    fleet: Fleet
    api: Caller
    database: Database
    space: Space
    archive: Path
    s3: S3Server | None

    def archived(self) -> list[Any]:
        if self.s3 is None:
            return files_in(self.archive)
        return objects_in(self.s3.store(f"{self.space.name}-archive"), Path("archive"))

    def files(self, ids: Iterable[str]) -> list[Any]:
        return [f for f in (*self.space.files(), *self.archived()) if set(f.parts) & set(ids)]

    async def places(self, *words: str) -> set[str]:
        """Return the collections and files that have one of *words*."""
        contents = [
            (name, bson.encode(document))
            for name in await self.database.list_collection_names()
            async for document in self.database[name].find()
        ]
        for file in (*self.space.files(), *self.archived()):
            if file.parent.name != IDENTITIES:
                name = "/".join(file.parts[-5:])
                contents.append((name, name.encode() + file.read_bytes()))
        return {name for name, data in contents if any(w.encode() in data.lower() for w in words)}

    async def upload(self, data: bytes, caller: Caller | None = None, **fields: str) -> str:
        status, body = await (caller or self.api).upload(data, **fields)
        assert status == 202, body
        return str(body["id"])

    async def reaches(self, path: str, **expected: object) -> dict[str, Any]:
        async def reached() -> dict[str, Any] | None:
            document = await self.api.json(path)
            return document if expected.items() <= document.items() else None

        return await until(reached, interval_s=0.2)

    async def is_archived(self, *ids: str) -> None:
        def complete() -> bool:
            entries = {f.parts[-3] for f in self.archived() if f.name == "status.json"}
            return entries >= set(ids)

        await until(complete, interval_s=0.2)

    async def erase(self, path: str = f"/owners/{OWNER}") -> dict[str, Any]:
        accepted = await self.api.json(path, "DELETE", 202)
        return await self.reaches(f"/jobs/{accepted.get('job', accepted['id'])}", state="done")


@asynccontextmanager
async def serving(
    space: Space, folder: Path, roles: str, s3: S3Server | None = None
) -> AsyncIterator[Service]:
    presets, archive = folder / "presets.toml", folder / "archive"
    presets.write_text(PRESETS)
    environment = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_ARCHIVE_URL": s3.url(f"{space.name}-archive") if s3 else archive.as_uri(),
    }
    space = s3.space(space) if s3 else space
    space = replace(space, environment={**space.environment, **environment})
    async with (
        Fleet(space) as fleet,
        http_session() as http,
        open_database(space.environment["PHOTO_MONGO_URL"]) as database,
    ):
        api = await fleet.start_api(roles)
        yield Service(fleet, Caller(http, api.url, OPERATOR), database, space, archive, s3)


@pytest.fixture(params=["local", "s3"])
def s3_if_used(request: pytest.FixtureRequest) -> S3Server | None:
    return request.getfixturevalue("s3") if request.param == "s3" else None


async def test_planted_words_are_found_nowhere(  # noqa: PLR0915  # one service for all
    space: Space, tmp_path: Path, s3_if_used: S3Server | None
) -> None:
    roles = "api,resize,watermark,reconcile,archive"
    async with serving(space, tmp_path, roles, s3_if_used) as service:
        api = service.api
        await api.json(f"/owners/{OWNER}", "PUT", json={"name": f"Ada {WORD}", "logo": logo()})
        token = await api.token(OWNER)
        session = await token.session()
        url = {"owner": OWNER, "metadata": {"album": WORD}}
        await api.json("/uploads", "POST", 201, json=url)
        ids = [await service.upload(picture(n), token, **planted(n)) for n in range(3)]
        edited, deleted, rejected = ids
        ids.append(await service.upload(picture(3)[:-9000], token, **planted(3)))
        other = await service.upload(picture(4, "own"), owner="grace", batch="shared")
        ids.append(await service.upload(picture(5), token, batch="shared"))
        await service.is_archived(*ids, other)
        await until(service.database["dead_letters"].find_one)
        await token.json(f"/photos/{edited}", "PATCH", json={"edit": {"rotate": 90}})
        await service.reaches(f"/status/{edited}", status="done")
        await token.json(f"/photos/{deleted}", "DELETE", 202)
        verdict = {"verdict": "reject", "reason": WORD, "known": WORD}
        await api.json(f"/review/{rejected}", "POST", json=verdict)
        for terms in ({"owner": OWNER}, {"q": WORD}):
            job = {"action": "archive", "photos": terms, "state": "paused"}
            await api.json("/jobs", "POST", 202, json=job)
        await service.database["vectors"].insert_one({"_id": rejected, "run": 1, "vector": WORD})
        checksums = [sha256(picture(n)).hexdigest() for n in (0, 1, 5)]
        others_files = service.files([other])
        collections = await service.database.list_collection_names()
        assert await service.places(WORD) & set(collections) == {
            *("photos", "owners", "upload_addresses", "idempotency_keys", "batches"),
            *("dead_letters", "known_pictures", "jobs", "vectors"),
        }

        job = await service.erase()

        assert (job["action"], job["total"], job["done"], job["failed"]) == ("erase", 5, 5, 0)
        assert service.files(ids) == []
        assert await service.places(WORD, *checksums) == set()
        assert await service.places(OWNER) == {"jobs"}
        jobs = (await api.json("/jobs"))["items"]
        assert [each["photos"] for each in jobs] == [
            {"owner": OWNER},
            {"q": "erased"},
            {"owner": "erased"},
        ]
        assert [await each.status("/photos") for each in (token, session)] == [401, 401]
        assert await api.status(f"/owners/{OWNER}") == 404
        assert (await api.json("/dead"))["items"] == []
        assert len((await api.json("/photos?status=deleted"))["items"]) == 5
        assert await api.status(f"/photos/{edited}/original") == 410
        (entry,) = (await api.json("/known"))["items"]
        assert entry["sha256"] == sha256(picture(2)).hexdigest()
        assert service.files([other]) == others_files
        assert [each["id"] for each in (await api.json("/batches"))["items"]] == ["shared"]
        assert (await service.erase())["total"] == 0

        grace = await api.token("grace")
        single = await service.upload(picture(6), grace, **planted(6))
        await service.is_archived(single)
        verdict = {"verdict": "reject", "reason": "abuse", "known": "abuse"}
        await api.json(f"/review/{single}", "POST", json=verdict)
        job = {"action": "archive", "photos": {"q": WORD}, "state": "paused"}
        await api.json("/jobs", "POST", 202, json=job)
        assert await grace.status(f"/photos/{edited}?erase=true", "DELETE") == 404
        unclear = await grace.json(f"/photos/{single}?erase=perhaps", "DELETE", 202)
        assert (unclear["ignored"][0]["field"], unclear.get("job")) == ("erase", None)
        assert (await api.json(f"/status/{single}"))["filename"] == f"{WORD}-6.jpg"
        accepted = await grace.json(f"/photos/{single}?erase=true", "DELETE", 202)
        job = await service.reaches(f"/jobs/{accepted['job']}", state="done")
        assert (job["done"], job["by_owner"]) == (1, True)
        assert await service.places(WORD) & set(collections) == {"jobs"}
        assert service.files([single]) == []
        timeline = (await api.json(f"/status/{single}"))["timeline"]
        assert "abuse" in [entry.get("reason") for entry in timeline]
        assert "abuse" in [entry["label"] for entry in (await api.json("/known"))["items"]]

        await service.erase(f"/photos/{single}?erase=true")
        assert await service.places("abuse") == set()
        assert await service.places(WORD) == set()
        assert (await grace.json(f"/status/{other}"))["status"] == "done"


async def test_erasure_survives_a_kill_and_wins_against_runs_and_events(
    space: Space, tmp_path: Path
) -> None:
    async with serving(space, tmp_path, "api") as service:
        fleet, api = service.fleet, service.api

        async def upload(seed: int) -> str:
            return await service.upload(picture(seed), owner=OWNER, **planted(seed))

        worker = await fleet.start("resize,watermark", environment=DEBUG)
        archive = await fleet.start("archive")
        ids = [await upload(0)]
        await service.is_archived(*ids)
        await archive.terminate()
        ids.append(await upload(1))  # its event waits for the archive
        await service.reaches(f"/status/{ids[1]}", status="done")
        sandbox = worker.sandbox()
        for child in sandbox:
            child.suspend()
        try:
            ids.append(await upload(2))
            await service.reaches(f"/status/{ids[2]}", status="processing")
            job = f"/jobs/{(await api.json(f'/owners/{OWNER}', 'DELETE', 202))['id']}"
            reconcile = await fleet.start("reconcile")
            for photo_id in ids:
                await service.reaches(f"/status/{photo_id}", filename="")
            reconcile.kill()
            assert (await api.json(job))["left"] == 3  # it waits for the archive
            await service.database["job_state"].delete_one({"_id": "leader"})  # the lease ends
            *_, archive = await asyncio.gather(fleet.start("reconcile"), fleet.start("archive"))
            assert (await service.reaches(job, state="done"))["done"] == 3
        finally:
            for child in sandbox:
                child.resume()

        await until_logged(worker, "stage.obsolete")
        await until_logged(archive, "archive.skipped")
        await asyncio.gather(worker.terminate(), archive.terminate())  # they finish their messages
        assert service.files(ids) == []
        assert await service.places(WORD) == set()
        assert await service.places(OWNER) == {"jobs"}


async def until_logged(role: RoleProcess, event: str) -> None:
    def logged() -> bool:
        return event in role.log.read_text()

    await until(logged)
