"""Driver error messages are mapped to short reasons."""

import pytest

from photo_pipeline.runtime.text.connection_errors import plain_reason


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        ("[Errno 111] Connect call failed ('127.0.0.1', 5672)", "connection refused"),
        (
            "Multiple exceptions: [Errno 111] Connect call failed ('::1', 1, 0, 0), [Errno 111] …",
            "connection refused",
        ),
        ("[Errno 113] Connect call failed ('10.0.0.9', 5672)", "no route to the host"),
        ("[Errno -2] Name or service not known", "unknown host name"),
        ("[Errno -3] Temporary failure in name resolution", "unknown host name"),
        ("TimeoutError", "no response"),
        ("[Errno 1] [SSL: WRONG_VERSION_NUMBER] wrong version number", "no TLS on this port"),
        ("something new", "something new"),
    ],
)
def test_the_text_of_a_driver_becomes_a_plain_reason(error: str, reason: str) -> None:
    assert plain_reason(error) == reason
