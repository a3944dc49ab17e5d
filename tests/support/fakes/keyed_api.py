"""An API with keys, a signing secret and several presets. It needs MongoDB."""

from base64 import b64encode
from dataclasses import replace

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.access.resumable_uploads import MongoResumableUploads
from support.api import PHOTO, api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import make_photo
from support.waiting import until_next_millisecond

PRESETS = """
[default]
[avatar]
resize.sizes = [256]
[document]
serve = "signed"
[contract]
serve = "signed"
on_demand = false
[proof]
watermark.unmarked = "withheld"
"""
TUS = {"Tus-Resumable": "1.0.0"}
FIRST_CHUNK = TUS | {"Upload-Offset": "0", "Content-Type": "application/offset+octet-stream"}


@pytest.fixture(name="app")
def keyed_app(world, tmp_path):
    file = tmp_path / "presets.toml"
    file.write_text(PRESETS)
    variables = {"PHOTO_SIGNING_SECRETS": "s" * 32, "PHOTO_PRESETS_FILE": str(file)}
    settings = read_settings(variables)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    public_url = PublicUrl(signer=settings.access.signer)
    plans = read_plans(settings)
    app = api_over(world, access=access, settings=settings, plans=plans, public_url=public_url)
    resumable_uploads = MongoResumableUploads(world.photos.database)
    stores = replace(app[SERVICES].all_stores, resumable_uploads=resumable_uploads)
    app[SERVICES] = replace(app[SERVICES], all_stores=stores)
    return app


@pytest.fixture(name="key")
async def operator(app):
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield Caller(http, str(server.make_url("")), OPERATOR)


async def finished(world, **fields):
    photo = make_photo(**{"owner": "ada", **fields})
    await world.blobs.write(photo.original, b"photo")
    await world.accept(photo)
    await world.run()
    return await world.photos.get(photo.id)


@pytest.fixture(name="photo")
async def photo_of_ada(world):
    return await finished(world)


async def ban(key, max_per_day=0) -> None:
    await key.json("/owners/ada", "PUT", json={"max_per_day": max_per_day})
    await until_next_millisecond()  # a ban interrupts an upload that has the same time


async def begin_tus(caller, status=201, **fields) -> aiohttp.ClientResponse:
    pairs = (f"{name} {b64encode(value.encode()).decode()}" for name, value in fields.items())
    headers = TUS | {"Upload-Length": str(len(PHOTO)), "Upload-Metadata": ",".join(pairs)}
    async with caller.request("POST", "/tus/", headers=headers) as response:
        assert response.status == status, await response.text()
        return response
