"""Problem details of errors."""

import json

from aiohttp import web
from aiohttp.test_utils import make_mocked_request

from photo_pipeline.errors import ForeignOriginError
from photo_pipeline.runtime.http.problems import problem_of


def test_detail_may_quote_a_header_that_is_not_utf8() -> None:
    origin = b"https://caf\xe9.example".decode(errors="surrogateescape")  # as aiohttp does
    request = make_mocked_request("POST", "/upload", app=web.Application())
    response = problem_of(request, ForeignOriginError(f"pages of {origin}"))
    assert response.status == 403
    assert json.loads(response.text or "")["detail"] == "pages of https://caf?.example"
