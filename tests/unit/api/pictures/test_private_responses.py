"""No response of any endpoint is left to a shared cache, unless it is the same for everybody."""

import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from functools import cache
from ipaddress import ip_network
from itertools import product

import aiohttp
import pytest

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.proxies import EVERYONE, TrustedProxies
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.endpoints import all_endpoints, documentation
from photo_pipeline.api.endpoints.pictures import sizing
from photo_pipeline.api.server.app import MAX_URL_BYTES, serving
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World, resizable_photo

SAME_FOR_EVERYBODY = {
    *("GET /", "GET /page/{version}/{file:.+}", "GET /docs", "GET /docs/{asset}"),
    *("GET /openapi.json", "GET /asyncapi.json", "GET /photos/{id}/{rendition}"),
}
"""The endpoints whose responses a CDN may keep, as docs/guides/cdn.md says."""
VARIABLES = {"owner": "ada", "rendition": "one", "asset": "init.js", "file": "app.css"}
NO_STORE = "private, no-store"
PRIVATE = (NO_STORE, "private, no-cache")
KEY = {"X-API-Key": OPERATOR}
UNCOMPRESSED = {"Accept-Encoding": "identity"}  # compressing the scripts each time takes seconds


@dataclass(frozen=True)
class Api:
    http: aiohttp.ClientSession
    url: str

    async def call(self, method: str, path: str, headers: dict[str, str]) -> tuple[int, str]:
        """Return the status and Cache-Control, without waiting for the end of a stream."""
        async with self.http.request(
            method, self.url + path, headers=headers, allow_redirects=False
        ) as response:
            (cache_control,) = response.headers.getall("Cache-Control")
            return response.status, cache_control


@pytest.fixture(autouse=True)
def asyncapi_built_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """The API builds this document for each request, and a test requests it dozens of times."""
    monkeypatch.setattr(documentation, "asyncapi_document", cache(documentation.asyncapi_document))


@pytest.fixture
def access() -> AccessControl:
    proxies = TrustedProxies(
        networks=(ip_network("127.0.0.1"),),
        user_header="Remote-User",
        scopes={EVERYONE: frozenset(Scope)},
    )
    keyring = Keyring(parse_keys(KEYS))
    return AccessControl(sessions=FakeSessions(), keyring=keyring, proxies=proxies)


@pytest.fixture
async def api(world: World, access: AccessControl) -> AsyncIterator[Api]:
    async with (
        serving(api_over(world, access=access), ("127.0.0.1",), 0, 1) as url,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar(), headers=UNCOMPRESSED) as http,
    ):
        yield Api(http, url)


async def _photo_of_ada(world: World, verdict: Verdict | None = None, **preset: object) -> str:
    photo = await resizable_photo(world, **preset)
    moderation = verdict and Moderation(gate=Gate.HOLD, verdict=verdict)
    await world.photos.become(photo.model_copy(update={"owner": "ada", "moderation": moderation}))
    return photo.id


async def _credentials(api: Api) -> list[dict[str, str]]:
    """Return the headers of a visitor, a wrong key, a proxy's user, a key, a token and a cookie."""
    operator = Caller(api.http, api.url, OPERATOR)
    callers = (operator, await operator.token("ada"), await operator.session())
    return [{}, {"X-API-Key": "wrong"}, {"Remote-User": "bob"}, *(c.headers for c in callers)]


async def _check(
    api: Api, endpoint: Endpoint, photo_id: str, callers: list[dict[str, str]]
) -> None:
    values = VARIABLES | {"id": photo_id}
    path = re.sub(r"{(\w+)[^}]*}", lambda found: values.get(found[1], "1"), endpoint.path)
    requests = [(endpoint.method, {}), ("OPTIONS", {})]
    if endpoint.method == "GET":
        requests += [
            ("HEAD", {}),
            ("GET", {"If-None-Match": "*"}),
            ("GET", {"Accept": "text/html"}),
        ]
    cases = [*product(callers, requests)]
    if endpoint.method == "GET":
        cases.append((callers[-1], ("GET", {"Accept-Encoding": "gzip"})))
    for credentials, (method, headers) in cases:
        status, cache_control = found = await api.call(method, path, credentials | headers)
        if status >= 400:
            assert cache_control == NO_STORE, (method, path, credentials)
        elif cache_control not in PRIVATE:
            assert endpoint.call in SAME_FOR_EVERYBODY, (method, path, credentials, found)
            assert "max-age=" in cache_control
            assert await api.call(method, path, headers) == found


@pytest.mark.mongodb
@pytest.mark.slow
async def test_every_endpoint_is_private_or_the_same_for_everybody(api: Api, world: World) -> None:
    for endpoint in all_endpoints():  # it may delete the photo, or end the session
        await _check(api, endpoint, await _photo_of_ada(world), await _credentials(api))


@pytest.mark.mongodb
@pytest.mark.slow
@pytest.mark.parametrize("access", [AccessControl(sessions=FakeSessions())], ids=["keyless"])
async def test_responses_are_private_without_keys_too(api: Api, world: World) -> None:
    for endpoint in all_endpoints():
        await _check(api, endpoint, await _photo_of_ada(world), [{"Host": "example.org"}, {}])


async def test_restricted_pictures_and_their_substitutes_are_private(
    api: Api, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sizing, "SIZE_TIMEOUT_S", 0)
    signed = await _photo_of_ada(world, serve=Serve.SIGNED)
    for photo_id in (signed, await _photo_of_ada(world, Verdict.APPROVED)):
        path = f"/photos/{photo_id}"
        assert await api.call("GET", f"{path}/one?v=old", KEY) == (200, "private, no-cache")
        assert await api.call("GET", f"{path}/w160", KEY) == (200, NO_STORE)


async def test_responses_of_aiohttp_and_middleware_are_private(api: Api, world: World) -> None:
    photo_id = await _photo_of_ada(world)
    for status, method, path, headers in (
        (308, "GET", f"/photos/{photo_id}/w313", {}),
        (400, "GET", f"/photos?q={'a' * MAX_URL_BYTES}", {}),
        (400, "GET", f"/photos/{photo_id}/one", {"Cookie": "a" * MAX_URL_BYTES}),
        (403, "POST", "/jobs", {"Origin": "https://example.org"}),
        (404, "GET", "/unknown", {}),
        (417, "GET", "/photos", {"Expect": "nothing"}),
    ):
        assert await api.call(method, path, headers) == (status, NO_STORE)
