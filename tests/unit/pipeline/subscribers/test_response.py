"""Responses of webhook receivers: only the status matters."""

import pytest

from photo_pipeline.pipeline.webhooks.response import ReceiverResponse, read_response

OK = b"HTTP/1.1 200 OK\r\n"


@pytest.mark.parametrize(
    "response",
    [
        OK + b"Content-Security-Policy: " + b"x" * 12_000 + b"\r\n\r\n",
        OK + b"Content-Length: many\r\n\r\n",
        OK + b"Content-Length: 0\r\nContent-Length: 5\r\n\r\nmore than that",
        OK + b"Transfer-Encoding: chunked\r\n\r\nnot a size\r\n",
        OK + b"Transfer-Encoding: chunked\r\n\r\n0\r\nbroken trailer",
        OK + b"Transfer-Encoding: of my own\r\nContent-Encoding: unknown\r\n\r\n",
        OK + b"a line without a colon\r\n \x00\xff: \r\n\r\n",
        OK,
        b"HTTP/1.0 200\n",
        b"\r\nHTTP/1.1 200 \xe9\r\n",
        b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\n" + OK,
    ],
)
def test_2xx_is_success_despite_malformed_headers(response: bytes) -> None:
    assert read_response(response, ended=False) == ReceiverResponse(200)


@pytest.mark.parametrize(
    "response",
    [
        b"",
        b"HTTP/1.1 20",
        b"HTTP/1.1 200 O",
        b"HTTP/1.1 100 Continue\r\n",
        b"HTTP/1.1 100 Continue\r\n\r\n",
        b"HTTP/1.1 500 Broken\r\nRetry-After: 1",
        b"HTTP/1.1 500 Broken\r\nContent-Length: 5\r\n\r\nwait",
    ],
)
def test_incomplete_response_is_awaited(response: bytes) -> None:
    assert read_response(response, ended=False) is None


@pytest.mark.parametrize(
    "response", [b"", b"HTTP/1.1 200", b"220 mail.example\r\n", b"HTTP/1.1 2000 \n"]
)
def test_non_http_response_raises(response: bytes) -> None:
    with pytest.raises(ValueError, match="response"):
        read_response(response, ended=True)


def test_failure_has_retry_after_and_a_body_excerpt() -> None:
    head = b"HTTP/1.1 503 Busy\r\nretry-after:  7 \r\n"
    text = b"try\r\n later\x00"
    chunks = b"4;a=b\r\ntry\r\r\n7\r\n\n later\r\n0\r\n\r\n"
    expected = ReceiverResponse(503, "7", "try later")
    for rest in (
        b"Content-Length: 12\r\n\r\n" + text,
        b"Transfer-Encoding: Chunked\r\n\r\n" + chunks,
    ):
        assert read_response(head + rest, ended=False) == expected
    assert read_response(head + b"\r\n" + text, ended=True) == expected
    long = read_response(head + b"\r\n" + b"x" * 5000, ended=False)
    assert long == ReceiverResponse(503, "7", "x" * 200)
