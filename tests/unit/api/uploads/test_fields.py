"""The fields of an upload."""

import bson
import pytest

from photo_pipeline.api.uploading.fields import (
    MAX_ALT_TEXT_LENGTH,
    MAX_METADATA_DEPTH,
    parse_alt_text,
    parse_focal_point,
    parse_folder,
    parse_metadata,
)
from photo_pipeline.api.uploading.file_names import MAX_NAME_LENGTH, plain_name
from photo_pipeline.domain.values.uploads.batch import parse_batch
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH, plain_folder
from photo_pipeline.errors import FieldTooLargeError, InvalidRequestError


@pytest.mark.parametrize(
    ("value", "point"),
    [
        *[("", None), ("0,1", (0, 1)), (" 0.5 , 0.25 ", (0.5, 0.25)), ("0;0", (0, 0))],
        *[("0.5 0.4", (0.5, 0.4)), ("[0.5,0.4]", (0.5, 0.4)), ('"(.5, .4)"', (0.5, 0.4))],
        ("-1e-9,1.0000000002", (0, 1)),
    ],
)
def test_focal_point_is_parsed(value: str, point: tuple[float, float] | None) -> None:
    assert parse_focal_point(value) == point


@pytest.mark.parametrize(
    "value", ["1", "1,2", "-0.1,0", "a,b", "0,0,0", "nan,0", "0,5,0,4", "300,200"]
)
def test_invalid_focal_point_is_refused(value: str) -> None:
    with pytest.raises(InvalidRequestError, match=r"such as 0\.5,0\.4"):
        parse_focal_point(value)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("", None),
        (" \r\n ", None),
        ("<b>Two</b> cats &amp; 'a' dog", "<b>Two</b> cats &amp; 'a' dog"),
        ("one\r\ntwo\n", "one\ntwo"),
        ("a\0b\x1b[31m", "a b [31m"),
        ("ü" * MAX_ALT_TEXT_LENGTH, "ü" * MAX_ALT_TEXT_LENGTH),
    ],
)
def test_an_alt_text_stays_as_it_was_typed(value: str, text: str | None) -> None:
    assert parse_alt_text(value) == text


def test_an_alt_text_has_a_limit() -> None:
    with pytest.raises(FieldTooLargeError, match="alt_text has 1001 characters; at most 1000"):
        parse_alt_text("a" * (MAX_ALT_TEXT_LENGTH + 1))


@pytest.mark.parametrize(
    ("value", "folder"),
    [
        ("1890/scans", "1890/scans"),
        ("/1890//scans/", "1890/scans"),
        ("1890\\scans", "1890/scans"),
        ("C:\\photos\\1890", "photos/1890"),
        ("../../etc/./x/../1890 ", "etc/1890"),
        ("a\0b/c\n", "a b/c"),
        ("Cafe\u0301", "Caf\u00e9"),
        *[("", None), (" / ", None), ("..", None)],
        ("ü" * MAX_FOLDER_LENGTH, "ü" * MAX_FOLDER_LENGTH),
    ],
)
def test_folder_path_is_normalized(value: str, folder: str | None) -> None:
    assert parse_folder(value) == folder


def test_a_folder_has_a_limit() -> None:
    with pytest.raises(FieldTooLargeError, match="folder has 1001 characters; at most 1000"):
        parse_folder("a" * (MAX_FOLDER_LENGTH + 1))


@pytest.mark.parametrize("value", ["", "{}", '{"a": {"b": [1, 2.5, null, true, "é"]}}'])
def test_metadata_survives_bson(value: str) -> None:
    metadata = parse_metadata(value)
    assert bson.decode(bson.encode(metadata)) == metadata


@pytest.mark.parametrize(
    "value",
    [
        "[]",
        "1",
        "{",
        '{"$ref": "c", "$id": 1}',
        '{"a": {"$ref": "c", "$id": 1}}',
        '{"a": NaN}',
        '{"a": 1e999}',
        '{"a": 123456789012345678901234567890}',
        '{"a": "\\ud800"}',
        '{"\\ud800": 1}',
        '{"a\\u0000": 1}',
        '{"a": "\\u0000"}',
        '{"a": ' + "[" * MAX_METADATA_DEPTH + "]" * MAX_METADATA_DEPTH + "}",
        "[" * 100_000,
    ],
)
def test_unstorable_metadata_is_refused(value: str) -> None:
    with pytest.raises(InvalidRequestError):
        parse_metadata(value)


def test_metadata_error_names_its_position() -> None:
    with pytest.raises(InvalidRequestError, match="at character 7: Expecting value"):
        parse_metadata('{"a": x}')


SPELT = (
    "کتاب\u200cها",  # noqa: RUF001
    "👩\u200d👧",
    "\U0001fa77",
    "🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
)


@pytest.mark.parametrize("name", SPELT)
def test_folders_and_batches_keep_joiners_and_emoji(name: str) -> None:
    assert (plain_folder(f"a/{name}"), parse_batch(name)) == (f"a/{name}", name)


@pytest.mark.parametrize(
    ("filename", "plain"),
    [
        ("photo.jpg", "photo.jpg"),
        ("日本 é.jpg", "日本 é.jpg"),
        ("../../etc/passwd", "passwd"),
        ("C:\\photos\\a.jpg", "a.jpg"),
        ("a\tb\n.jpg", "a b .jpg"),
        ("say %22cheese%22.jpg", 'say "cheese".jpg'),
        ("..", "photo"),
        *((name, name) for name in SPELT),
        (".\u200d.", ". ."),
        ("\u200d", "photo"),
        ("a\u202egpj.exe", "a gpj.exe"),
        ("", "photo"),
        ("x" * 300, "x" * MAX_NAME_LENGTH),
    ],
)
def test_the_name_of_a_file_is_plain(filename: str, plain: str) -> None:
    assert plain_name(filename) == plain
