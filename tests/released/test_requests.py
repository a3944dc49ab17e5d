"""Requests that any release accepted are accepted; those that all refused are refused."""

import pytest

from photo_pipeline.imaging.decode.opening import open_upright
from released.releases import lines_of
from released.request_cases import Upload, file_cases, other_cases, send
from support.api import Client

pytestmark = pytest.mark.mongodb


CORRECTED = {"GET /photos?page=2"}
"""Lists refuse unknown parameters, because a filter without effect gave a wrong result."""
ACCEPTED = lines_of("requests.txt") - CORRECTED


async def test_fields_headers_and_queries_are_accepted_as_before(client: Client) -> None:
    _, photo = await send(client, Upload())
    statuses = {name: (await send(client, case, photo["id"]))[0] for name, case in other_cases()}
    accepted = {name for name, status in statuses.items() if status in {200, 202}}
    assert accepted == {name for name in ACCEPTED if not name.startswith("file ")}
    assert max(statuses.values()) < 500


async def test_files_are_accepted_and_decoded_as_before(client: Client) -> None:
    files, refused = dict(file_cases()), {}
    for name in sorted(name for name in ACCEPTED if name.startswith("file ")):
        status, body = await send(client, case := files[name])
        if status == 202:
            assert open_upright(case.file or b"", 48).size == (48, 32), name
        else:
            refused[name] = body["detail"]
    assert not refused
