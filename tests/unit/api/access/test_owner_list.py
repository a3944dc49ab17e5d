"""The filters of ``GET /owners``, which no owner's token may use."""

import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import Caller, http_session
from support.pipeline import World

pytestmark = pytest.mark.mongodb


async def test_keys_filter_owners_and_tokens_learn_nothing(world: World) -> None:
    keyring = Keyring(parse_keys(key_line("site", Scope, "key")))
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=keyring))
    async with TestServer(app) as server, http_session() as http:
        key = Caller(http, str(server.make_url("")), "key")
        for owner, name in {"u,1": "Ada Lovelace", "u2": "Grace", "u3": "Adam"}.items():
            await key.json(f"/owners/{owner}", "PUT", json={"name": name})
        token = await key.token("u2")
        for query, expected in {
            "q=ada": ["u,1", "u3"],
            "q=": [],
            "id=u2&id=u,1&id=unknown": ["u,1", "u2"],
            "id=u2&id=u3&q=ada": ["u3"],
        }.items():
            page = await key.json(f"/owners?{query}")
            assert [each["owner"] for each in page["items"]] == expected
            await token.json(f"/owners?{query}", "GET", 403)
        await key.json("/owners?id=", "GET", 400)
