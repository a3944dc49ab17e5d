"""What end users may write, and what their errors and ZIP files reveal."""

import io
import json
import zipfile
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.end_users.permissions import WRITABLE, EndUser
from photo_pipeline.api.endpoints.photos.editing import MERGE_PATCH, Edits
from photo_pipeline.api.endpoints.photos.upload_texts import UploadTexts
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading.fixed_fields import _FORM_FIELDS
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import Presets, make_presets
from photo_pipeline.domain.rules.changes import metadata_read
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.texts.fields import SENT
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.storage.mongo.access.credentials import StoredToken
from support.api import PHOTO, api_over
from support.owners import Caller
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


TEXTS = {"creator": "Eve", "credit": "Site", "copyright": "© Eve", "usage_terms": "CC BY"}
FIXED = {**TEXTS, "batch": "order-1", "metadata": {"user": "eve"}}
FORGED = dict.fromkeys(TEXTS, "Ada")


@pytest.fixture
def app(world: World) -> web.Application:
    return api_over(world)


@pytest.fixture
async def back_end(app: web.Application) -> AsyncIterator[Caller]:
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        yield Caller(http, str(server.make_url("")))


async def upload(caller: Caller, **fields: str) -> str:
    status, body = await caller.upload(PHOTO, **fields)
    assert status == 202, body
    return f"/photos/{body['id']}"


async def fields_of(back_end: Caller, path: str) -> dict[str, Any]:
    document = await back_end.json(path)
    return {name: (document | document["details"]).get(name) for name in FIXED}


def ignored(response: Any) -> set[str]:
    return {each["field"] for each in response.get("ignored", ())}


def test_every_field_of_a_request_is_writable_or_not() -> None:
    fields = {*_FORM_FIELDS, *SENT, *Edits.model_fields, *UploadTexts.model_fields}
    assert fields == {*WRITABLE, "owner"}


async def test_upload_gets_the_fixed_fields(back_end: Caller) -> None:
    token = await back_end.token("eve", **FIXED)
    forged = {**FORGED, "batch": "order-7", "metadata": '{"user": "ada", "more": 1}'}
    for caller in (token, await token.session()):
        _, accepted = await caller.upload(PHOTO, **forged, sidecar=json.dumps(FORGED), title="T")
        assert ignored(accepted) == set(FIXED)
        assert await fields_of(back_end, f"/photos/{accepted['id']}") == FIXED
        assert (await caller.json(f"/photos/{accepted['id']}"))["title"] == "T"
    _, accepted = await token.upload(PHOTO, creator="Eve", preset="default")
    assert not ignored(accepted)
    assert await fields_of(back_end, f"/photos/{accepted['id']}") == FIXED


@pytest.mark.parametrize("content_type", ["application/json", MERGE_PATCH])
async def test_edit_changes_all_but_the_fixed_fields(back_end: Caller, content_type: str) -> None:
    token = await back_end.token("eve", **FIXED)
    path, headers = await upload(token), {"Content-Type": content_type}
    for text, metadata in (("Ada", {"user": "ada"}), ("", {"user": None}), (None, None)):
        body = {"creator": text, "copyright": text, "metadata": metadata}
        assert (await token.json(path, "PATCH", json=body, headers=headers))["revision"] == 1
    edited = await token.json(path, "PATCH", json={"creator": "Ada", "title": "T"}, headers=headers)
    assert edited["title"] == "T"
    assert await fields_of(back_end, path) == FIXED
    assert (await back_end.json(path, "PATCH", json={"creator": "Ada"}))["creator"] == "Ada"


@pytest.mark.parametrize("source", ["form", "sidecar"])
async def test_correction_keeps_the_fixed_fields(back_end: Caller, source: str) -> None:
    texts = dict.fromkeys(TEXTS, "Agency")
    fields = texts if source == "form" else {"sidecar": json.dumps(texts)}
    path = await upload(back_end, owner="eve", **fields)
    token, before = await back_end.token("eve", **FIXED), await fields_of(back_end, path)
    bodies: list[tuple[Any, set[str]]] = [
        (FORGED, set(TEXTS)),
        (dict.fromkeys(TEXTS), set(TEXTS)),
        ({"sidecar": FORGED}, {f"sidecar.{name}" for name in TEXTS}),
        ({"sidecar": None}, set()),
    ]
    for body, reported in bodies:
        result = await token.json(f"{path}/upload", "PATCH", json=body)
        assert (result["changed"], ignored(result)) == ([], reported)
    result = await token.json(f"{path}/upload", "PATCH", json={"sidecar": {"title": "T"}})
    assert result["changed"] == ["title"]
    assert await fields_of(back_end, path) == before


async def test_empty_fixed_values_override_form_sidecar_and_file(
    back_end: Caller, world: World
) -> None:
    token = await back_end.token("eve", creator="", batch="", metadata={})
    forged = {"creator": "Ada", "batch": "order-7", "metadata": '{"user": "ada"}'}
    path = await upload(token, **forged, sidecar='{"creator": "Ada"}')
    photo = await world.photos.get(path.removeprefix("/photos/"))
    await world.photos.apply(photo.id, 1, metadata_read(photo, {"creator": "Ada"}, at=utc_now()))
    await token.json(f"{path}/upload", "PATCH", json={"title": "T"})
    assert await fields_of(back_end, path) == {**dict.fromkeys(FIXED), "metadata": {}}


async def test_token_without_fixed_fields_writes_them(back_end: Caller) -> None:
    token = await back_end.token("eve", **dict.fromkeys(FIXED))
    path = await upload(token, **TEXTS, batch="order-1")
    await token.json(path, "PATCH", json={"metadata": FIXED["metadata"]})
    assert await fields_of(back_end, path) == FIXED


def test_token_of_an_earlier_release_fixes_owner_and_preset() -> None:
    stored = {"_id": "", "owner": "eve", "scopes": [], "preset": "web", "expires_at": utc_now()}
    token = StoredToken.model_validate(
        stored | {"issuer": None, "by_person": False, "max_per_day": None}
    )
    assert EndUser.of_token(token).fixed == {"owner": "eve", "preset": "web"}


@pytest.mark.parametrize("fields", [{"metadata": {"$a": 1}}, {"creator": "x" * 1001}, {"batch": 7}])
async def test_invalid_fixed_field_is_refused(back_end: Caller, fields: dict[str, Any]) -> None:
    body = {"owner": "eve", "scopes": ["upload"], **fields}
    assert await back_end.status("/tokens", "POST", json=body) == 400


async def test_error_names_no_other_presets(back_end: Caller, app: web.Application) -> None:
    token = await back_end.token("eve", preset="default")
    url = (await back_end.json("/uploads", "POST", 201, json={}))["url"]
    plans = app[SERVICES].plans
    plans.presets = Presets({"internal": plans.presets.named(None)})
    for caller, path in ((token, "/upload/"), (back_end, url), (back_end, "/upload/")):
        status, problem = await caller.upload(PHOTO, path=path)
        is_back_end = (caller, path) == (back_end, "/upload/")
        assert (status, "internal" in problem["detail"]) == (422, is_back_end)


async def test_zip_names_no_files_of_the_storage(back_end: Caller, world: World) -> None:
    token = await back_end.token("eve")
    ids = [(await upload(token)).removeprefix("/photos/") for _ in range(2)]
    key = (await world.photos.get(ids[1])).original
    await world.blobs.delete(key)
    for caller in (token, replace(token, secret="")):
        body = {"photos": {"ids": ids}, "picture": "original"}
        async with caller.request("POST", "/photos/download", json=body) as response:
            with zipfile.ZipFile(io.BytesIO(await response.read())) as archive:
                remarks = archive.read("missing photos.txt").decode()
        assert (key in remarks) is (caller is not token)


async def test_repeated_erasure_starts_one_job(back_end: Caller) -> None:
    token = await back_end.token("eve")
    path = f"{await upload(token)}?erase=true"
    jobs = [(await each.json(path, "DELETE", 202))["job"] for each in (token, token, back_end)]
    assert jobs == ["1", "1", "2"]
    assert [job.get("by_owner") for job in (await back_end.json("/jobs"))["items"]] == [None, True]


async def test_only_the_back_end_edits_with_a_looser_preset(world: World) -> None:
    stages = load_all()
    strict = {"gate": "off", "watermark": {"unmarked": "withheld"}}
    own = make_presets({"default": strict}, stages).named(None)
    plans = Plans(make_presets({"default": strict | {"watermark": False}}, stages), stages)
    async with TestServer(api_over(world, plans=plans)) as server, aiohttp.ClientSession() as http:
        back_end = Caller(http, str(server.make_url("")))
        for caller, withheld in ((await back_end.token("eve"), True), (back_end, False)):
            photo = make_photo(owner="eve", status=PhotoStatus.DONE, preset=own)
            await world.photos.insert(photo)
            await caller.json(f"/photos/{photo.id}", "PATCH", json={"focal_point": [0.1, 0.1]})
            edited = await world.photos.get(photo.id)
            assert (edited.withholds("1280"), "watermark" in edited.pipeline) == (withheld,) * 2
