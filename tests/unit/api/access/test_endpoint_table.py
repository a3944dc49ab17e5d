"""Who may call which endpoint: every endpoint with every kind of caller.

The requests pass all middlewares of the real application, and end just before the handler.
"""

import re
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from ipaddress import ip_network
from typing import NamedTuple
from urllib.parse import urlsplit

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope, parse_scopes
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.proxies import TrustedProxies, parse_group_scopes
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World

# A key or a token is named after its scopes. The visitor's key has `upload` and `read`.
KEY_SCOPES = ("upload", "read", "edit", "review", "operate", "upload+edit", "upload+operate")
TOKEN_SCOPES = ("upload", "read", "edit", "upload+edit")

UPLOADERS = {"upload key", "upload+edit key", "upload+operate key", "visitor's key"}
READERS = {"read key", "session of a read key"}
REVIEWERS = {"review key", "reviewer behind a proxy"}
OPERATORS = {"operate key", "upload+operate key"}
EDITORS = {"edit key", "upload+edit key"} | OPERATORS
VISITORS = {"visitor's key", "read key with view=visitor"}
STAFF = (UPLOADERS - VISITORS) | READERS | REVIEWERS | EDITORS

UPLOADING_OWNERS = {"upload token", "upload+edit token"}
READING_OWNERS = {"read token", "session of a read token", "token of a banned owner"}
EDITING_OWNERS = {"edit token", "upload+edit token"}
OWNERS = UPLOADING_OWNERS | READING_OWNERS | EDITING_OWNERS

SHARES = {"guest's token", "token of a share for visitors"}

STRANGERS = {"no key", "wrong key", "upload URL", "signed URL"}  # these get 401, and others 403
EVERYBODY = STAFF | VISITORS | OWNERS | SHARES | STRANGERS

ADMITTED = {
    # Uploads
    "POST /upload/": UPLOADERS | UPLOADING_OWNERS,
    "POST /uploads": UPLOADERS,
    "POST /uploads/{id}": EVERYBODY,  # the handler checks the secret in the URL
    "OPTIONS /tus/": EVERYBODY,  # it only names the protocol
    "POST /tus/": UPLOADERS | UPLOADING_OWNERS,
    "HEAD /tus/{id}": UPLOADERS | UPLOADING_OWNERS,
    "GET /tus/{id}": UPLOADERS | UPLOADING_OWNERS,
    "PATCH /tus/{id}": UPLOADERS | UPLOADING_OWNERS,
    "POST /tus/{id}": UPLOADERS | UPLOADING_OWNERS,
    "DELETE /tus/{id}": UPLOADERS | OPERATORS | UPLOADING_OWNERS,
    "PUT /photos/{id}/original": {"upload+edit key", "upload+operate key", "upload+edit token"},
    "GET /presets": STAFF | OWNERS,
    # Status and lists
    "GET /status/{id}": READERS | READING_OWNERS | VISITORS | {"upload URL"},
    "GET /photos/{id}": READERS | READING_OWNERS | VISITORS | {"upload URL"},
    "GET /events/{id}": READERS | READING_OWNERS | {"upload URL"},
    "GET /ws/{id}": READERS | READING_OWNERS | {"upload URL"},
    "GET /ws": READERS | READING_OWNERS,
    "GET /photos": READERS | READING_OWNERS | VISITORS | SHARES,
    "GET /days": READERS | READING_OWNERS | VISITORS,
    "GET /labels": READERS | READING_OWNERS | VISITORS,
    "GET /batches": READERS | READING_OWNERS,
    "GET /photos/{id}/similar": READERS | READING_OWNERS | VISITORS,
    "GET /photos/{id}/duplicates": READERS | READING_OWNERS | REVIEWERS,
    "GET /counts": READERS | READING_OWNERS | REVIEWERS | OPERATORS,
    # Pictures
    "GET /photos/{id}/{rendition}": EVERYBODY,  # the handler asks `Photo.access`
    "GET /photos/{id}/original": READERS | READING_OWNERS | {"signed URL"},
    "POST /photos/download": READERS | READING_OWNERS,
    "POST /downloads": READERS | READING_OWNERS,
    "GET /downloads/{id}": READERS | READING_OWNERS,
    "GET /downloads/{id}/zip": EVERYBODY,  # the handler needs the link's secret
    # Changes of a photo
    "PATCH /photos/{id}": EDITORS | EDITING_OWNERS,
    "PATCH /photos/{id}/upload": EDITORS | EDITING_OWNERS,
    "POST /photos/{id}/cover": EDITORS | REVIEWERS | EDITING_OWNERS,
    "DELETE /photos/{id}/cover": EDITORS,
    "DELETE /photos/{id}": EDITORS | EDITING_OWNERS,
    "POST /photos/{id}/restore": EDITORS | EDITING_OWNERS,
    "GET /trash/{id}/thumbnail": EDITORS | EDITING_OWNERS,
    "POST /photos/{id}/reprocess": OPERATORS,
    # Owners
    "GET /owners": READERS,
    "GET /owners/{owner}": READERS,
    "PUT /owners/{owner}": OPERATORS,
    "DELETE /owners/{owner}": OPERATORS,
    "POST /tokens": (UPLOADERS - VISITORS) | READERS | EDITORS,
    "POST /shares": READERS,
    "DELETE /shares/{id}": READERS,
    # Moderation
    "POST /photos/{id}/reports": REVIEWERS | OPERATORS,
    "GET /review": REVIEWERS,
    "GET /review/decisions": REVIEWERS,
    "GET /review/{id}/{rendition}": REVIEWERS,
    "POST /review/{id}": REVIEWERS,
    "GET /known": REVIEWERS,
    "POST /known": REVIEWERS,
    "DELETE /known": REVIEWERS,
    "DELETE /known/{id}": REVIEWERS,
    # Operation
    "GET /jobs": OPERATORS,
    "POST /jobs": OPERATORS,
    "GET /jobs/{id}": OPERATORS,
    "POST /jobs/{id}": OPERATORS,
    "GET /dead": OPERATORS,
    "GET /dead/{id}": OPERATORS,
    "DELETE /dead/{id}": OPERATORS,
    "POST /dead/{id}/replay": OPERATORS,
    "POST /dead/replay": OPERATORS,
    "POST /dead/discard": OPERATORS,
    "GET /queues": OPERATORS,
    "POST /queues/{stage}": OPERATORS,
    "GET /hours": OPERATORS,
    "GET /metrics": OPERATORS,
    "GET /healthz": EVERYBODY,  # load balancers and containers have no key
    "GET /readyz": EVERYBODY,
    # The web UI, which asks for a key itself, and the documentation
    "GET /": EVERYBODY,
    "GET /page/{version}/{file:.+}": EVERYBODY,
    "GET /session": EVERYBODY,
    "POST /session": EVERYBODY,
    "DELETE /session": EVERYBODY,
    "GET /docs": EVERYBODY,
    "GET /docs/{asset}": EVERYBODY,
    "GET /openapi.json": EVERYBODY,
    "GET /asyncapi.json": EVERYBODY,
}

SIGNER = Signer(secrets=(b"a secret of this test",))
PROBE = "X-Probe"
REACHED = 204


class Credentials(NamedTuple):
    headers: Mapping[str, str]
    query: str = ""


@web.middleware
async def stop_probes(request: web.Request, handler: Handler) -> web.StreamResponse:
    if PROBE in request.headers:
        return web.Response(status=REACHED)
    return await handler(request)


@asynccontextmanager
async def operator_of(world: World, access: AccessControl) -> AsyncIterator[Caller]:
    app = api_over(world, access=access, public_url=PublicUrl(signer=SIGNER))
    app.middlewares.append(stop_probes)
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield Caller(http, str(server.make_url("")), OPERATOR)


def access_with_keys() -> AccessControl:
    lines = [KEYS]
    for number, scopes in enumerate(KEY_SCOPES):
        granted = parse_scopes(scopes.replace("+", ","))
        lines.append(key_line(f"key-{number}", granted, f"photo_{scopes}"))
    as_visitor = KeyLimits(view="visitor")
    lines.append(key_line("visitor", [Scope.UPLOAD, Scope.READ], "photo_visitor", as_visitor))
    proxies = TrustedProxies(
        networks=(ip_network("127.0.0.1"),),
        user_header="X-User",
        groups_header="X-Groups",
        scopes=parse_group_scopes("*=review"),
    )
    keyring = Keyring(parse_keys("\n".join(lines)))
    return AccessControl(sessions=FakeSessions(), keyring=keyring, proxies=proxies)


async def owners_credentials(operator: Caller) -> dict[str, Credentials]:
    callers = {}
    for scopes in TOKEN_SCOPES:
        callers[f"{scopes} token"] = await operator.token("ada", scopes=scopes.split("+"))
    callers["session of a read token"] = await callers["read token"].session()
    await operator.json("/owners/ben", "PUT", json={"max_per_day": 0})
    callers["token of a banned owner"] = await operator.token("ben")  # with all three scopes
    return {name: Credentials(caller.headers) for name, caller in callers.items()}


async def shares_credentials(operator: Caller) -> dict[str, Credentials]:
    _, guest = await operator.share("ada", "wedding", view="guest")
    _, visitor = await operator.share("ada", "race")
    return {
        "guest's token": Credentials(guest.headers),
        "token of a share for visitors": Credentials(visitor.headers),
    }


async def wrong_answers(
    api: Caller, credentials: Mapping[str, Credentials], photo_id: str
) -> list[str]:
    """Call each endpoint with all *credentials*, and describe what differs from ADMITTED."""
    wrong = []
    for call, admitted in ADMITTED.items():
        method, pattern = call.split()
        path = re.sub("{.*?}", "other", pattern.replace("{id}", photo_id))
        for name, (headers, query) in credentials.items():
            refusal = 401 if name in STRANGERS else 403
            expected = REACHED if name in admitted else refusal
            url = f"{api.url}{path}?{query}"
            async with api.http.request(method, url, headers={PROBE: "", **headers}) as response:
                if response.status != expected:
                    wrong.append(f"{call} with {name}: {response.status} instead of {expected}")
    return wrong


def test_every_endpoint_has_a_row() -> None:
    calls = {endpoint.call for endpoint in all_endpoints()}
    assert calls == ADMITTED.keys(), (
        "Decide which keys, owners' tokens and visitors may call the endpoint, and add its row to "
        "ADMITTED. Admit owners only if it reads through `Services.stores`."
    )


def test_every_scope_has_a_key() -> None:
    assert set(Scope) <= set(KEY_SCOPES), (
        "Add the scope to KEY_SCOPES, and decide in ADMITTED which endpoints its key may call."
    )


@pytest.mark.mongodb
async def test_endpoints_admit_exactly_their_callers(world: World) -> None:
    async with operator_of(world, access_with_keys()) as operator:
        upload = await operator.json("/uploads", "POST", 201, json={})
        reader = replace(operator, secret="photo_read")  # noqa: S106
        _, _, signature = SIGNER.sign(f"/photos/{upload['id']}/original", "v=1").partition("?")
        credentials = {
            **{f"{each} key": Credentials({"X-API-Key": f"photo_{each}"}) for each in KEY_SCOPES},
            **await owners_credentials(operator),
            **await shares_credentials(operator),
            "visitor's key": Credentials({"X-API-Key": "photo_visitor"}),
            "read key with view=visitor": Credentials(reader.headers, "view=visitor"),
            "session of a read key": Credentials((await reader.session()).headers),
            "reviewer behind a proxy": Credentials({"X-User": "ben"}),
            "no key": Credentials({}),
            "wrong key": Credentials({"X-API-Key": "photo_wrong"}),
            "upload URL": Credentials({}, urlsplit(upload["url"]).query),
            "signed URL": Credentials({}, signature),
        }
        assert credentials.keys() == EVERYBODY
        assert await wrong_answers(operator, credentials, upload["id"]) == []


@pytest.mark.mongodb
async def test_tokens_get_no_more_from_an_api_without_keys(world: World) -> None:
    async with operator_of(world, AccessControl(sessions=FakeSessions())) as operator:
        of_owners = await owners_credentials(operator)
        credentials = {name: of_owners[name] for name in ("edit token", "session of a read token")}
        credentials |= await shares_credentials(operator)
        assert await wrong_answers(operator, credentials, "other") == []
