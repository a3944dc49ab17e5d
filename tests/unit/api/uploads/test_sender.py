"""Each key has its own limits and its own idempotency keys."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from aiohttp import FormData, web

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, Scope, key_line, make_key, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.errors import StoreUnavailableError
from support.api import PHOTO, Client, api_over
from support.fakes.stores import FakeSessions
from support.pipeline import STAGES, World

GUESTS, SHOP, OLD = make_key(), make_key(), make_key()
LIMITS = KeyLimits(preset="community", max_per_day=2)


@pytest.fixture
def app(world: World) -> web.Application:
    lines = (
        key_line("guests", [Scope.UPLOAD], GUESTS, LIMITS),
        key_line("shop", Scope, SHOP),
        key_line("old", [Scope.UPLOAD], OLD, KeyLimits(preset="removed")),
    )
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys("\n".join(lines))))
    app = api_over(world, access=access)
    plans = Plans(make_presets({"community": {}}, STAGES), STAGES)
    app[SERVICES] = replace(app[SERVICES], plans=plans)
    return app


async def _post(
    client: Client, key: str, photo: bytes = PHOTO, url: str = "/upload/", **more: str
) -> tuple[int, Any, Mapping[str, str]]:
    form = FormData()
    if preset := more.pop("preset", None):
        form.add_field("preset", preset)
    form.add_field("file", photo, filename="photo.jpg")
    headers = {"X-API-Key": key} | {name.replace("_", "-"): value for name, value in more.items()}
    async with client.post(url, data=form, headers=headers) as response:
        return response.status, await response.json(), response.headers


async def test_a_key_may_have_one_preset(client: Client, world: World) -> None:
    status, problem, _ = await _post(client, GUESTS, preset="default")
    assert (status, problem["code"]) == (403, "preset_not_allowed")
    assert "only upload with the preset community" in problem["detail"]
    body, headers = {"preset": "default"}, {"X-API-Key": GUESTS}
    async with client.post("/uploads", json=body, headers=headers) as response:
        assert response.status == 403
    for preset in ("", "Community"):
        status, accepted, _ = await _post(client, GUESTS, preset=preset)
        assert status == 202
        assert (await world.photos.get(accepted["id"])).preset.name == "community"
    assert (await _post(client, SHOP, preset="default"))[0] == 202


async def test_a_key_sees_only_its_preset(client: Client) -> None:
    for key, expected in (
        (GUESTS, {"community": True}),
        (SHOP, {"community": False, "default": True}),
        (OLD, {}),
    ):
        async with client.get("/presets", headers={"X-API-Key": key}) as response:
            presets = (await response.json())["presets"]
        assert {preset["name"]: preset["default"] for preset in presets} == expected


async def test_a_key_may_have_a_daily_limit(client: Client, world: World) -> None:
    async with client.post("/uploads", headers={"X-API-Key": GUESTS}) as response:
        created = (await response.json())["url"]
    assert (await _post(client, GUESTS, b"no photo"))[0] == 415  # does not count
    assert (await _post(client, GUESTS, Idempotency_Key="k"))[0] == 202
    assert (await _post(client, "", url=created))[0] == 202  # counts for the key
    for more in ({}, {"Idempotency_Key": "other"}):
        status, problem, headers = await _post(client, GUESTS, **more)
        assert (status, problem["code"]) == (429, "daily_limit")
        assert "2 photos a day" in problem["detail"]
        assert 0 < int(headers["Retry-After"]) <= 86_400
    async with client.post("/uploads", headers={"X-API-Key": GUESTS}) as response:
        assert response.status == 429
    status, _, headers = await _post(client, GUESTS, Idempotency_Key="k")
    assert (status, headers["Idempotency-Replayed"]) == (202, "true")
    assert (await _post(client, SHOP))[0] == 202
    assert len(world.photos._documents) == 3


async def test_a_photo_that_is_not_accepted_does_not_count(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def unavailable(_: object) -> bool:
        raise StoreUnavailableError("no server", in_doubt=False)

    monkeypatch.setattr(world.photos, "insert", unavailable)
    for _ in range(3):
        assert (await _post(client, GUESTS))[0] == 503
    monkeypatch.undo()
    assert (await _post(client, GUESTS))[0] == 202


async def test_an_idempotency_key_belongs_to_its_sender(client: Client) -> None:
    ids = set()
    for key, photo in ((GUESTS, PHOTO), (SHOP, PHOTO + b"\0")):
        status, accepted, _ = await _post(client, key, photo, Idempotency_Key="order-1")
        assert status == 202
        ids.add(accepted["id"])
        assert (await _post(client, key, photo, Idempotency_Key="order-1"))[1] == accepted
    assert len(ids) == 2
    status, problem, _ = await _post(client, SHOP, Idempotency_Key="order-1")
    assert (status, problem["code"]) == (422, "idempotency_key_reused")


async def test_status_document_names_the_uploader(client: Client) -> None:
    async with client.post("/uploads", headers={"X-API-Key": SHOP}) as response:
        created = await response.json()
    sent = {name: await _post(client, key) for name, key in (("shop", SHOP), ("guests", GUESTS))}
    await _post(client, "", url=created["url"])
    for name, (_, accepted, _) in sent.items():
        async with client.get(f"/status/{accepted['id']}", headers={"X-API-Key": SHOP}) as response:
            assert (await response.json())["uploaded_by"] == name
    photo = f"/status/{created['id']}"
    async with client.get(photo, headers={"X-API-Key": SHOP}) as response:
        assert (await response.json())["uploaded_by"] == "shop"
    async with client.get(created["links"]["self"]) as response:  # for visitors of the shop
        assert (await response.json())["uploaded_by"] is None
