"""Read the responses of the service."""

from datetime import UTC, datetime
from pathlib import Path

from aiohttp import web

from photo_pipeline.cli.submit.result import Ending
from photo_pipeline.client import BusyError, RefusedError, UnexpectedAnswerError
from photo_pipeline.client.errors import refusal, retry_after_s
from support.fake_service import Fake, files_in, serving, submit_files


def test_responses_become_errors() -> None:
    busy = refusal(503, {"Retry-After": "7"}, b'{"code": "overloaded", "detail": "Later."}')
    assert isinstance(busy, BusyError)
    assert (busy.problem_code, busy.message, busy.retry_after_s) == ("overloaded", "Later.", 7)
    no = refusal(404, {}, b"<html>")
    assert isinstance(no, RefusedError)
    assert no.problem_code == "http_404"
    unknown = refusal(401, {}, b'{"code": "not_authenticated", "detail": "No valid key"}')
    assert unknown.message == "No valid key; check PHOTO_API_KEY"
    moved = refusal(301, {"Location": "https://elsewhere"}, b"")
    assert isinstance(moved, UnexpectedAnswerError)
    assert "https://elsewhere" in moved.message


def test_retry_after_is_seconds_or_a_date() -> None:
    now = datetime(2026, 1, 1, 12, 0, 0, tzinfo=UTC)
    assert retry_after_s("Thu, 01 Jan 2026 12:00:30 GMT", now) == 30
    assert retry_after_s("Thu, 01 Jan 2026 11:00:30 GMT", now) == 0
    assert retry_after_s("soon") is None
    assert retry_after_s(None) is None


async def test_a_response_of_another_service_is_refused(tmp_path: Path) -> None:
    files = files_in(tmp_path, "a.jpg")
    other = web.Response(text="<html>Hello", content_type="text/html")
    async with serving(Fake(refusals={"a.jpg": [other]})) as fake:
        results = await submit_files(files, fake.url)
    assert results[0].status is Ending.REFUSED
    assert results[0].error
    assert results[0].error.code == "http_200"
