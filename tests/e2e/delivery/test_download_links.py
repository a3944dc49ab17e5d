"""Download links with real processes: curl, Varnish, photos in S3, and more than 4 GB."""

import asyncio
import io
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from uuid import uuid4
from zipfile import ZipFile

import aiohttp
import pytest
from PIL import Image
from pymongo import MongoClient
from yarl import URL

from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.imaging.containers.jpeg_segments import EOI
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.pictures import save
from support.servers.ports import own_ports
from support.servers.processes import Fleet, RoleProcess, Space, new_space
from support.servers.s3 import S3Server
from support.servers.varnish import running_varnish

PRESETS = """
[default]
resize = { sizes = [64], delivery = true }
watermark = false
detect = false
"""
MIB = 2**20
FOLDER = "Smith wedding"
WITH_POSITION = (SAMPLES / "coffee-gps.jpg").read_bytes()


def large_jpeg(size: int) -> bytes:
    """Return a small picture whose scan is padded to *size* bytes, so that it decodes quickly."""
    small = save(Image.new("RGB", (128, 128), "grey"), "JPEG")
    return small.removesuffix(EOI) + bytes(size) + EOI


@dataclass(frozen=True)
class Studio:
    api: RoleProcess
    key: Caller

    async def add(self, data: bytes, owner: str, filename: str) -> str:
        fields = {"owner": owner, "folder": FOLDER, "private": "true", "filename": filename}
        status, accepted = await self.key.upload(data, **fields)
        assert status == 202, accepted
        document = await self.key.json(f"/status/{accepted['id']}?wait=45")
        assert document["status"] == "done", document
        return str(accepted["id"])

    async def link(self, owner: str, ids: list[str]) -> tuple[str, str]:
        """Return the id of a new share, and the path of a link to these photos."""
        body: dict[str, Any] = {"owner": owner, "folder": FOLDER, "view": "guest"}
        share = await self.key.json("/shares", "POST", 201, json=body)
        body = {"share": share["id"], "photos": {"ids": ids}}
        link = await self.key.json("/downloads", "POST", 201, json=body)
        return share["id"], link["url"]


@asynccontextmanager
async def studio_in(space: Space, folder: Path) -> AsyncIterator[Studio]:
    (folder / "presets.toml").write_text(PRESETS)
    environment = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(folder / "presets.toml")}
    async with Fleet(space) as fleet, http_session() as http:
        await fleet.start("resize", environment=environment)
        api = await fleet.start_api(environment=environment)
        yield Studio(api, Caller(http, api.url, OPERATOR))


@pytest.fixture(scope="module")
async def studio(
    servers: EmbeddedServers, s3: S3Server, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Studio]:
    folder = tmp_path_factory.mktemp("studio")
    async with studio_in(s3.space(new_space(servers, folder)), folder) as studio:
        yield studio


async def run(*command: str | Path) -> int:
    process = await asyncio.create_subprocess_exec(*command)
    return await process.wait()


async def save_start(url: str, path: Path, size: int) -> None:
    """Begin a download, and break it off after *size* bytes."""
    async with aiohttp.request("GET", url) as response:
        with path.open("wb") as file:
            while missing := size - file.tell():
                chunk = await response.content.read(min(missing, MIB))
                assert chunk
                file.write(chunk)


async def test_curl_resumes_behind_varnish(studio: Studio, tmp_path: Path) -> None:
    ids = [await studio.add(WITH_POSITION, "ada", f"Smith-{number}.jpg") for number in (1, 2, 3)]
    share_id, path = await studio.link("ada", ids)
    port, purge_port = next(own_ports()), next(own_ports())
    url = f"http://127.0.0.1:{port}{path}"
    saved = tmp_path / "wedding.zip"
    api_port = URL(studio.api.url).port or 0

    async with running_varnish(
        tmp_path / "varnish", api_port=api_port, port=port, purge_port=purge_port
    ):
        await save_start(url, saved, len(WITH_POSITION) * 3 // 2)
        assert await run("curl", "-sSf", "-C", "-", "-o", saved, url) == 0
        assert await studio.key.status(f"/shares/{share_id}", "DELETE") == 204
        async with aiohttp.request("GET", url) as response:
            assert response.status == 404

    assert await run("unzip", "-tq", saved) == 0
    with ZipFile(saved) as files:
        assert files.namelist() == ["Smith-1.jpg", "Smith-2.jpg", "Smith-3.jpg"]
        delivered = Image.open(io.BytesIO(files.read("Smith-2.jpg")))
    assert delivered.tobytes() == Image.open(io.BytesIO(WITH_POSITION)).tobytes()


TAKEDOWNS: list[tuple[str, str, dict[str, Any] | None, int]] = [
    ("POST", "/photos/{id}/reports", {"hold": True}, 200),
    ("POST", "/review/{id}", {"verdict": "reject"}, 200),
    ("PATCH", "/photos/{id}", {"private": True}, 200),
    ("DELETE", "/photos/{id}", None, 200),
    ("PATCH", "/photos/{id}", {"folder": "rejects"}, 200),
    ("PATCH", "/photos/{id}", {"owner": "bob"}, 200),
    ("POST", "/photos/{id}/cover", {"regions": [[0, 0, 0.5, 0.5]]}, 200),
    ("DELETE", "/shares/{share}", None, 404),
    ("PUT", "/owners/eve", {"max_per_day": 0}, 404),
]
"""A request, and the status that the link has afterwards."""


async def test_takedowns_break_a_download_from_s3(studio: Studio) -> None:
    # The API cannot end this file before the client reads, because it exceeds all socket buffers.
    first_id = await studio.add(large_jpeg(48 * MIB), "eve", "first.jpg")
    for method, path, body, status_afterwards in TAKEDOWNS:
        unique_photo = save(Image.frombytes("L", (4, 4), uuid4().bytes).resize((99, 99)), "JPEG")
        second_id = await studio.add(unique_photo, "eve", "second.jpg")
        share_id, link = await studio.link("eve", [first_id, second_id])

        async with aiohttp.request("GET", studio.api.url + link) as response:
            takedown = path.format(id=second_id, share=share_id)
            assert await studio.key.status(takedown, method, json=body) < 300
            with pytest.raises(aiohttp.ClientPayloadError):
                await response.read()

        assert await replace(studio.key, secret="").status(link, "HEAD") == status_afterwards


def peak_memory(process: RoleProcess) -> int:
    status = Path(f"/proc/{process.pid}/status").read_text()
    (kibibytes,) = re.findall(r"VmHWM:\s*(\d+)", status)
    return int(kibibytes) * 1024


@pytest.mark.long
async def test_more_than_4_gb_resume_in_constant_memory(space: Space, tmp_path: Path) -> None:
    saved = tmp_path / "wedding.zip"
    async with studio_in(space, tmp_path) as studio:
        photo_id = await studio.add(large_jpeg(90 * MIB), "ada", "Smith.jpg")
        ids = [new_photo_id() for _ in range(48)]  # these photos share the files of the first
        with MongoClient[Any](space.environment["PHOTO_MONGO_URL"]) as mongo:
            photos = mongo.get_default_database()["photos"]
            document = photos.find_one({"_id": photo_id}) or {}
            photos.insert_many([document | {"_id": each} for each in ids])
        _, path = await studio.link("ada", ids)
        memory_before = peak_memory(studio.api)
        try:
            await save_start(studio.api.url + path, saved, 2**32 + 12345)
            assert await run("curl", "-sSf", "-C", "-", "-o", saved, studio.api.url + path) == 0

            assert peak_memory(studio.api) - memory_before < 32 * MIB
            assert await run("unzip", "-tq", saved) == 0
            with ZipFile(saved) as files:
                assert len(files.namelist()) == len(ids)
                assert await asyncio.to_thread(files.testzip) is None
        finally:
            saved.unlink(missing_ok=True)
