"""Secrets in the errors of stages."""

import pytest

from photo_pipeline.pipeline.worker.sandbox.redaction import redact

ENVIRONMENT = {
    "VISION_API_KEY": "sk-abc/123+x\n",
    "HF_TOKEN": "hf_secret",
    "PGPASSWORD": "hf_secret_too",
    "VISION_MODEL": "small-model",
    "MAX_TOKENS": "100000",
    "USE_AUTH": "true",
}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("https://ada:p@ss@host/v1 is down", "https://****@host/v1 is down"),
        ("https://token@host/", "https://****@host/"),
        ("429 for url 'http://host/v1?key=abc&x=1'", "429 for url 'http://host/v1?****'"),
        ("with url: /v1?sig=abc (Caused by", "with url: /v1?**** (Caused by"),
        ("{'Authorization': 'Bearer a.b-c'}", "{'Authorization': 'Bearer ****'}"),
        ("authorization: Basic YTpi", "authorization: Basic ****"),
        ('{"x-api-key": "abc"}', '{"x-api-key": "****"}'),
        ("wrong key sk-abc/123+x.", "wrong key ****."),
        ("/bot/sk-abc%2F123%2Bx/send", "/bot/****/send"),
        ("hf_secret_too, hf_secret", "****, ****"),
    ],
)
def test_secrets_are_hidden(text: str, expected: str) -> None:
    assert redact(text, ENVIRONMENT) == expected


def test_ordinary_text_stays() -> None:
    text = "Is it true? small-model at http://host:80/v1 allows 100000 tokens on the basic plan"
    assert redact(text, ENVIRONMENT) == text
