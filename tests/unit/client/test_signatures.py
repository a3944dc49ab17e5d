"""Verify webhooks and sign URLs in an application."""

import time

import pytest
from yarl import URL

from photo_pipeline.client import (
    InvalidWebhookError,
    UnexpectedAnswerError,
    sign_url,
    verify_webhook,
)
from photo_pipeline.errors import SignatureExpiredError
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.runtime.webhook_signing import signed_headers, signing_keys
from support.pipeline import make_outcome

OLD, NEW = "whsec_b2xk", "whsec_bmV3"


@pytest.fixture
def body() -> bytes:
    return make_outcome().encode()


def headers_for(body: bytes, secret: str = NEW, age_s: int = 0) -> dict[str, str]:
    at = int(time.time()) - age_s
    headers = signed_headers(*signing_keys(secret), webhook_id="a:1", timestamp=at, body=body)
    return {name.title(): value for name, value in headers.items()}


@pytest.mark.parametrize(
    ("signed", "known"), [(NEW, NEW), (f"{OLD},{NEW}", OLD), (NEW, f"{OLD},{NEW}\n")]
)
def test_genuine_webhook_returns_its_event(body: bytes, signed: str, known: str) -> None:
    assert verify_webhook(body, headers_for(body, signed), known).encode() == body


def test_invalid_webhook_names_the_cause(body: bytes) -> None:
    for sent, headers, cause in (
        (body + b" ", headers_for(body), "wrong signature"),
        (body, headers_for(body, OLD), "wrong signature"),
        (body, headers_for(body, age_s=400), "clocks"),
        (body, headers_for(body, age_s=-400), "clocks"),
        (body, headers_for(body) | {"Webhook-Timestamp": "now"}, "clocks"),
        (body, headers_for(body) | {"Webhook-Signature": "ü"}, "webhook-signature is missing or"),
        (body, {}, "webhook-id is missing"),
    ):
        with pytest.raises(InvalidWebhookError, match=cause):
            verify_webhook(sent, headers, NEW)


@pytest.mark.parametrize("handled", [InvalidWebhookError, UnexpectedAnswerError])
def test_signed_body_without_an_event_raises_both_errors(
    handled: type[InvalidWebhookError | UnexpectedAnswerError],
) -> None:
    with pytest.raises(handled, match="event_id") as raised:
        verify_webhook(b"{}", headers_for(b"{}"), NEW)
    assert raised.value.code == UnexpectedAnswerError.code


@pytest.mark.parametrize(
    "url", ["/photos/a/640", "https://example.org/photos/photos/a/640?v=1&exp=5&sig=00"]
)
def test_service_accepts_a_signed_url(url: str) -> None:
    signer = Signer(secrets=(b"first",))
    signed = URL(sign_url(url, "first,second", lifetime_s=600))
    assert 500 < signer.seconds_left("/photos/a/640", signed.query) <= 600
    assert signed.without_query_params("exp", "sig") == URL(url).without_query_params("exp", "sig")
    with pytest.raises(SignatureExpiredError):
        signer.seconds_left("/photos/a/640", URL(sign_url(url, "first", lifetime_s=-1)).query)


def test_signed_url_can_be_a_download() -> None:
    signed = URL(sign_url("/photos/a/640", "first", download="Señal & 海"))
    assert signed.query["download"] == "Señal & 海"
    assert Signer(secrets=(b"first",)).seconds_left("/photos/a/640", signed.query)


def test_only_picture_urls_are_signed() -> None:
    with pytest.raises(ValueError, match="not the URL of a picture"):
        sign_url("/status/a", "secret")
