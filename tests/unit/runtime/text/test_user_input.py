"""Values as people type and save them."""

import codecs
import time

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from photo_pipeline.runtime.text.user_input import (
    clean,
    decode_text,
    parse_bytes,
    parse_seconds,
    parse_word,
    split_list,
)
from support.waiting import DEADLINE_S

TEXT = "Zoë, 2 cafés\nhttp://a/b\n"


@pytest.mark.parametrize(
    "data",
    [
        TEXT.encode(),
        TEXT.encode("utf-8-sig"),
        TEXT.replace("\n", "\r\n").encode("utf-8-sig"),
        TEXT.replace("\n", "\r").encode(),
        codecs.BOM_UTF16_LE + TEXT.encode("utf-16-le"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
    ],
)
def test_text_files_are_read_in_utf_8_and_utf_16(data: bytes) -> None:
    assert decode_text(data) == TEXT


def test_another_encoding_is_named_with_its_line() -> None:
    with pytest.raises(ValueError, match=r"not UTF-8 text \(line 2\): save it as UTF-8"):
        decode_text("good\ncafé\n".encode("cp1252"))
    with pytest.raises(ValueError, match="save it as UTF-8"):
        decode_text("UTF-16 without a BOM".encode("utf-16-le"))


@pytest.mark.parametrize(
    "text",
    [
        "a,b",
        "a, b",
        "a;b",
        "a b",
        "a\nb\n",
        " a\r\n\tb ",
        '"a,b"',
        "a,,b,",
        "['a', \"b\"]",
        '"a", "b"',
        "- a\n- b",
        "# mine\na # first\n\n#c\nb",
    ],
)
def test_lists_accept_every_usual_separator(text: str) -> None:
    assert split_list(text) == ["a", "b"]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("104857600", 104857600),
        ("100MB", 100_000_000),
        ("100 MiB", 104857600),
        ("2G", 2_000_000_000),
        ("2gi", 2 * 1024**3),
        ("1.5 GB", 1_500_000_000),
        ('"500k"', 500_000),
        ("1_000_000", 1_000_000),
        ("1 000 000 B", 1_000_000),
        ("1,000,000", 1_000_000),
        ("1.000.000", 1_000_000),
    ],
)
def test_sizes_take_units(text: str, value: int) -> None:
    assert parse_bytes(text) == value


@pytest.mark.parametrize(
    ("text", "value"),
    [("60", 60), ("60s", 60), ("1.5 min", 90), ("500ms", 0.5), ("2 hours", 7200), ("1m30s", 90)],
)
def test_durations_take_units(text: str, value: float) -> None:
    assert parse_seconds(text) == value


@pytest.mark.parametrize(("text", "value"), [("5.", 5), ("1.5.", 1.5), ("2 min.", 120)])
def test_full_stop_after_a_duration_is_ignored(text: str, value: float) -> None:
    assert parse_seconds(text) == value


@pytest.mark.parametrize("text", ["1_", "1__0", "1_.5", "1_s", "1m2_s"])
def test_misplaced_underscore_is_refused_without_echoing_the_value(text: str) -> None:
    with pytest.raises(ValueError, match=r"^must be a number of seconds"):
        parse_seconds(text)


@pytest.mark.timeout(DEADLINE_S)
@pytest.mark.parametrize(
    "start", ["1" * 1000, "1_" * 1001 + "1", "1s" * 1000, "1  " * 1000], ids=len
)
def test_long_invalid_duration_is_refused_without_backtracking(start: str) -> None:
    began = time.thread_time()  # CPU time, which other processes do not lengthen
    with pytest.raises(ValueError, match="must be a number of seconds"):
        parse_seconds(f"{start}!")
    assert time.thread_time() - began < 10


@pytest.mark.parametrize(
    "text", ["", "much", "1,5 GB", "-1", "10 parsecs", "1.234 GB", "0x10", "1e999MB"]
)
def test_invalid_size_error_has_an_example(text: str) -> None:
    with pytest.raises(ValueError, match="such as 104857600 or 100MiB"):
        parse_bytes(text)


@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("Bottom-Right", "bottom-right"),
        ("bottom right", "bottom-right"),
        ("BOTTOM_RIGHT", "bottom-right"),
        ("center", "centre"),
        (" 'Centre' ", "centre"),
        ("JPG", "jpeg"),
        ("gray", "grey"),
        ("BottomRight", "bottom-right"),
        ("lower right", "bottom-right"),
        ("\uff27\uff32\uff25\uff39", "grey"),  # full-width letters
        ("grey.", "grey"),
        ("*.jpg", "jpeg"),
        ('"grey",', "grey"),
        ("[bottom \u2013 right]", "bottom-right"),
    ],
)
def test_alternative_spellings_are_accepted(text: str, word: str) -> None:
    assert parse_word(text, ("bottom-right", "centre", "jpeg", "grey")) == word


@pytest.mark.parametrize("text", ["!grey", "-grey", "'~grey'", "(\u2260 grey)", "grey!", "grey>"])
def test_word_with_a_sign_is_unknown(text: str) -> None:
    with pytest.raises(ValueError, match=r"did you mean grey\?"):
        parse_word(text, ("grey", "white"))


def test_the_exact_word_is_preferred() -> None:
    for word in ("color", "colour", "A", "a", "+", "-"):
        assert parse_word(word, ("color", "colour", "A", "a", "+", "-")) == word


def test_unknown_word_error_lists_the_choices() -> None:
    with pytest.raises(ValueError, match=r"must be one of: on, off$"):
        parse_word("maybe", ("on", "off"))
    with pytest.raises(ValueError, match=r"licence, creator; did you mean licence\?"):
        parse_word("lisence", ("licence", "creator"))


@pytest.mark.slow
@seed(1)
@settings(max_examples=200, database=None, deadline=None)
@given(st.lists(st.from_regex(r"[a-z0-9:/.@?=&%][a-z-]*", fullmatch=True), max_size=8), st.data())
def test_list_round_trips_with_any_separator(items: list[str], data: st.DataObject) -> None:
    between = st.sampled_from([",", ", ", ";", "\n", "\r\n", " ", "\t", ",\n", "\u00a0"])
    text = "".join(item + data.draw(between) for item in items)
    assert split_list(text) == items


@pytest.mark.slow
@seed(1)
@settings(max_examples=200, database=None, deadline=None)
@given(st.text(max_size=30))
def test_cleaning_twice_changes_only_nested_quotes(text: str) -> None:
    once = clean(text)
    assert len(once) <= len(text)
    assert clean(f"  {once}\ufeff\n") in (once, clean(once))
