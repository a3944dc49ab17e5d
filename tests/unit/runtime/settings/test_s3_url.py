"""Parsing of S3 URLs, and the errors for invalid ones."""

import pytest

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.settings.s3_url import S3Url


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ("s3://photos", "s3://photos"),
        ("S3://photos/", "s3://photos"),
        ("s3://photos/a/b/", "s3://photos/a/b"),
        ("s3://photos/with space", "s3://photos/with%20space"),
        ("s3://photos/with%20space", "s3://photos/with%20space"),
        (
            "s3://photos?endpoint=https://s3.example.org:9000/&region=eu-west-1&path_style=true",
            "s3://photos?endpoint=https://s3.example.org:9000&region=eu-west-1&path_style=true",
        ),
        (
            "s3://photos?endpoint=http%3A%2F%2F127.0.0.1%3A9000&Path-Style=False",
            "s3://photos?endpoint=http://127.0.0.1:9000&path_style=false",
        ),
        ("s3://photos?region=", "s3://photos"),
        ("https://photos.s3.eu-west-1.amazonaws.com/a/b", "s3://photos/a/b?region=eu-west-1"),
        ("https://s3.eu-west-1.amazonaws.com/photos/a/", "s3://photos/a?region=eu-west-1"),
        ("https://my.photos.s3.amazonaws.com/", "s3://my.photos"),
    ],
)
def test_s3_url_is_normalized(typed: str, stored: str) -> None:
    settings = read_settings({"PHOTO_STORAGE_URL": typed, "PHOTO_ARCHIVE_URL": typed})
    assert settings.store.storage_url == settings.archive.archive_url == stored
    assert str(S3Url.parse(stored)) == stored


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("s3:photos", "must have the form s3://bucket/folder"),
        ("s3://", "must name a bucket: s3://bucket/folder"),
        ("s3:///photos", "must name a bucket"),
        ("s3://Photos", "3 to 63 lower-case letters"),
        ("s3://127.0.0.1:9000/photos", r"\?endpoint=https://host:port"),
        ("s3://photos/a/../b", "must not contain"),
        ("s3://photos/a#b", "must have the form"),
        ("s3://photos?endpiont=https://a", "unknown parameter 'endpiont'; did you mean endpoint"),
        ("s3://photos?x=1", "unknown parameter 'x'; expected endpoint, region, path_style"),
        ("s3://photos?region=a&region=b", "parameter region twice"),
        ("s3://photos?endpoint=s3.example.org", "needs an endpoint such as https://"),
        ("s3://photos?endpoint=https://a:b", "Invalid URL: port"),
        ("s3://photos?path_style=maybe", "must be one of: true, false"),
        ("https://example.org/photos", "must have the form s3://bucket/folder"),
        ("photos", "must have the form file:///absolute/folder or s3://bucket/folder"),
    ],
)
def test_invalid_url_is_refused_with_a_hint(typed: str, message: str) -> None:
    with pytest.raises(SettingsError, match=f"^PHOTO_STORAGE_URL: .*{message}"):
        read_settings({"PHOTO_STORAGE_URL": typed})


def test_credentials_in_a_url_are_refused_and_not_repeated() -> None:
    with pytest.raises(SettingsError, match="AWS_ACCESS_KEY_ID") as raised:
        read_settings({"PHOTO_STORAGE_URL": "s3://name:very-secret@photos/a"})
    assert "very-secret" not in str(raised.value)
