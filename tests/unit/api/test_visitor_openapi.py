"""``/openapi.json?view=visitor`` agrees with what a visitor's key may call and gets."""

import re
from collections.abc import AsyncIterator
from copy import replace
from typing import Any

import aiohttp
import pytest
from aiohttp.test_utils import TestServer
from openapi_schema_validator import OAS31Validator
from openapi_spec_validator import OpenAPIV31SpecValidator

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import Caller, http_session
from support.pipeline import World, make_photo

pytestmark = [pytest.mark.mongodb, pytest.mark.slow]

KEY = "photo_visitor"
SEARCHES = ("/photos", "/days", "/labels", "/photos/{id}/similar")
VALUES = {"integer": "1", "boolean": "true", "string": "a"}


@pytest.fixture
async def visitor(world: World) -> AsyncIterator[Caller]:
    keyring = Keyring(parse_keys(key_line("site", set(Scope), KEY, KeyLimits(view="visitor"))))
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=keyring))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        yield Caller(http, str(server.make_url("")), KEY)


@pytest.fixture
async def document(visitor: Caller) -> Any:
    return await replace(visitor, secret="").json("/openapi.json?view=visitor")


@pytest.fixture
async def plain(visitor: Caller) -> Any:
    return await visitor.json("/openapi.json")


async def _publish(world: World, **fields: Any) -> str:
    photo = make_photo(**fields)
    await world.accept(photo)
    await world.run()
    return photo.id


def _parameters(document: Any, path: str) -> dict[str, Any]:
    parameters = document["paths"][path]["get"]["parameters"]
    return {each["name"]: each["schema"] for each in parameters if each["in"] == "query"}


def _valid_value(schema: Any) -> str:
    single, *_ = schema.get("anyOf", [schema])
    value, *_ = schema.get("examples") or single.get("enum") or [VALUES[single["type"]]]
    return str(value[0] if isinstance(value, list) else value)


def test_is_valid_openapi(document: Any) -> None:
    assert [str(fault) for fault in OpenAPIV31SpecValidator(document).iter_errors()] == []


async def test_has_exactly_the_operations_that_admit_the_key(visitor, document, plain) -> None:
    for path, operations in plain["paths"].items():
        for method in operations:
            async with visitor.request(method, re.sub("{.*?}", "a", path)) as response:
                is_refused = response.status == 403
            assert is_refused != (method in document["paths"].get(path, ())), (method, path)
    assert "webhooks" not in document


@pytest.mark.parametrize("path", SEARCHES)
async def test_has_exactly_the_terms_that_the_key_may_use(visitor, document, plain, path) -> None:
    described = _parameters(document, path)
    all_parameters = _parameters(plain, path)
    required = {"prefix": "a"} if path == "/labels" else {}
    for name, schema in all_parameters.items():
        query = {**required, name: _valid_value(schema)}
        async with visitor.request("GET", path.format(id="a"), params=query) as response:
            text = await response.text()
        if name in described:
            assert "view=visitor" not in text, name
            assert name == "order" or described[name] == schema
        else:
            assert response.status == 400, name
    assert described.keys() < all_parameters.keys()


async def test_has_exactly_the_orders_that_the_key_may_use(visitor, document, plain) -> None:
    orders = _parameters(plain, "/photos")["order"]["enum"]

    allowed = [each for each in orders if await visitor.status(f"/photos?order={each}") == 200]

    assert _parameters(document, "/photos")["order"]["enum"] == allowed


async def test_responses_match_their_schemas(world: World, visitor: Caller, document) -> None:
    bare_id = await _publish(world)
    titled_id = await _publish(world, title="Harbour", texts={"title": "Harbour"})
    schemas = document["components"]["schemas"]
    for schema in schemas.values():
        schema.setdefault("additionalProperties", False)

    for path, url in (
        ("/photos", "/photos?count=true"),
        ("/photos/{id}", f"/photos/{bare_id}"),
        ("/status/{id}", f"/status/{titled_id}"),
        ("/days", "/days?by=taken"),
        ("/labels", "/labels?prefix=a"),
        ("/session", "/session"),
    ):
        content = document["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]
        validator = OAS31Validator({**content["schema"], "components": document["components"]})
        for body in (
            await visitor.json(url),
            *([content["example"]] if "example" in content else ()),
        ):
            assert [fault.message for fault in validator.iter_errors(body)] == [], url


async def test_client_of_the_tests_checks_the_view(world: World, visitor: Caller) -> None:
    photo_id = await _publish(world)

    async with http_session(KEY) as knows_key, http_session() as other:
        for path in ("/photos", f"/photos/{photo_id}"):
            await replace(visitor, http=knows_key).json(path)
            await replace(visitor, http=other).json(f"{path}?view=visitor")
            with pytest.raises(AssertionError, match="required property"):
                await replace(visitor, http=other).json(path)
        assert await replace(visitor, http=knows_key).status("/review") == 403


def test_photo_has_only_fields_and_values_that_arrive(document: Any) -> None:
    schemas = document["components"]["schemas"]
    photo = schemas["VisitorPhoto"]

    assert not schemas.keys() & {"StatusDocument", "PhotoSummary", "RenditionDocument"}
    assert "filename" not in photo["properties"]
    assert {"id", "renditions", "srcset", "keywords", "tags"} <= set(photo["required"])
    assert "title" not in photo["required"]
    assert photo["properties"]["title"]["type"] == "string"  # and not null


async def test_unknown_view_is_refused(visitor: Caller) -> None:
    assert await visitor.status("/openapi.json?view=guest") == 400
