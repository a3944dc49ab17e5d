"""Read a text file with hashes of pictures."""

import re
from collections.abc import Callable, Iterator, Mapping
from itertools import zip_longest
from pathlib import Path
from typing import Final

from photo_pipeline.cli.remote.list_formats import MAX_TITLE_LINES
from photo_pipeline.domain.rules.removal.blocklist import MAX_BLOCKED, BasicHashes
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.text.user_input import open_text

MAX_LINE_LENGTH: Final = 1_000_000  # a file with a longer line is not a list, and could fill memory
MAX_LISTED: Final = 5  # invalid lines to report; the rest are only counted

_DELIMITERS: Final = re.compile(r"[\s,;|=:*\"'`\\()\[\]{}<>]+")
"""Characters that separate or surround values in tables, JSON and the output of ``sha256sum``."""
_HASH: Final = re.compile(r"(?:0x)?(?P<digits>[0-9a-f]{64}|[0-9a-f]{16})")
_HASH_LIKE: Final = re.compile(r"(?=.*[0-9])[0-9a-z]{12,}")
"""Above the first hash, a word like this is a malformed hash; other words are column names."""
_COMMENT_PREFIXES: Final = ("#", "//", ";")

_BAD_COLUMNS: Final = ("perceptual_hash", "dhash", "dhash64", "pdq", "md5", "sha1", "photodna")
_UNSUPPORTED_KIND: Final = re.compile(
    r"(?:(?:hash|photo|image)[_-])?"
    r"(?P<kind>pdq|photodna|[adw]hash|perceptual_hash|md5|sha-?1)(?:64)?(?:[_-]?hash(?:es)?)?"
)
"""A name such as ``pdq_hash``. The values of some kinds look like those of the supported ones."""
_BETWEEN_CELLS: Final = re.compile(r"[\t,;|=:\"']|(?:0x)?[0-9a-f]{16,}")
_NEVER_MATCHES: Final = (
    "is not supported, and its values never match. Any 64 digits are taken for a SHA-256, and any "
    "16 for a dct_hash"
)
_GOOD_COLUMNS: Final = ("sha256", "dct_hash", "phash", "phash64")
_UNSUPPORTED_BY_LENGTH: Final = {32: "an MD5 hash", 40: "a SHA-1 hash", 96: "a SHA-384 hash"}

type Hashes = Mapping[str, str]
"""The fields ``sha256`` and ``hash`` of a picture, at least one of them."""


def read_hash_list(path: Path, warn: Callable[[str], None] = lambda _: None) -> list[Hashes]:
    """Return the pictures in the list at *path*; raise SettingsError that names invalid lines.

    A line has a SHA-256, the ``dct_hash`` of a status document, or both, anywhere among other
    values. Blank lines, comments, a title and a header are ignored. The hash of a nearly blank
    picture is ignored too, because it would match too many pictures. *warn* is called once for each
    unsupported kind of hash that a valid list names.
    """
    pictures: list[Hashes] = []
    problems: list[str] = []
    # Lines above the first hash may be a title or header. Their problems are collected here, and
    # reported only if the file has no hash at all.
    heading_problems: list[str] = []
    unsupported_kinds: dict[str, int] = {}  # with the first line that names each
    has_seen_hash = False
    for number, line in _lines(path):
        words = [word for word in _DELIMITERS.split(line.lower()) if word]
        hashes = [match["digits"] for match in map(_HASH.fullmatch, words) if match]
        kinds = _unsupported_kinds(line, is_row=has_seen_hash or bool(hashes))
        unsupported_kinds = dict.fromkeys(kinds, number) | unsupported_kinds
        if not words or line.lstrip().startswith(_COMMENT_PREFIXES):
            continue
        position = f"{path.name}, line {number}"
        may_be_heading = not has_seen_hash and len(heading_problems) <= MAX_TITLE_LINES
        if hashes:
            pictures += _pictures(hashes)
            has_seen_hash = True
        elif not may_be_heading or any(map(_HASH_LIKE.fullmatch, words)):
            problems.append(f"{position}: {_row_problem(words, line)}")
        elif column := _unsupported_column(words):
            problems.append(f"{position}: {column} is not supported; use sha256 or dct_hash")
        else:
            heading_problems.append(f"{position}: {_row_problem(words, line)}")
        if len(pictures) > MAX_BLOCKED:
            raise SettingsError(f"{path.name}: more than {MAX_BLOCKED:,} pictures")
    if not has_seen_hash and not problems:
        problems = heading_problems[1:]  # skip the header: a list without rows is valid
    if problems:
        raise SettingsError(_error_message(path, problems))
    for kind, number in unsupported_kinds.items():
        warn(f"{path.name}, line {number}: {kind} {_NEVER_MATCHES}")
    return pictures


def _error_message(path: Path, problems: list[str]) -> str:
    lines = problems[:MAX_LISTED]
    if len(problems) > MAX_LISTED:
        lines.append(f"{path.name}: {len(problems) - MAX_LISTED} more invalid lines")
    return "\n".join((*lines, "nothing was added"))


def _lines(path: Path) -> Iterator[tuple[int, str]]:
    with open_text(path, "replace") as file:  # only the hashes matter, and they are ASCII
        lines = iter(lambda: file.readline(MAX_LINE_LENGTH), "")
        for number, line in enumerate(lines, 1):
            is_text = len(line) < MAX_LINE_LENGTH and "\0" not in line
            if is_text:
                yield number, line
            elif path.is_fifo():
                raise SettingsError(f"{path} is not a list of hashes; pass a picture as a file")
            else:
                raise SettingsError(f"{path.name} is neither a picture nor a list of hashes")


def _pictures(hashes: list[str]) -> Iterator[Hashes]:
    """Yield the pictures of a line; a SHA-256 and a perceptual hash form one picture."""
    sha256s = [value for value in hashes if len(value) == 64]  # noqa: PLR2004  # digits of SHA-256
    dct_hashes = [value for value in hashes if value not in sha256s]
    with_letters = [value for value in dct_hashes if not value.isdecimal()]
    if sha256s or with_letters:  # the line has a real hash, so treat 16-digit numbers as row ids
        dct_hashes = with_letters
    for sha256, dct_hash in zip_longest(sha256s, dct_hashes):
        usable_hash = dct_hash if BasicHashes(sha256=None, hash=dct_hash).is_distinct else None
        if sha256 or usable_hash:
            fields = {"sha256": sha256, "hash": usable_hash}
            yield {name: value for name, value in fields.items() if value}


def _unsupported_column(header: list[str]) -> str | None:
    """Return a column with an unsupported kind of hash, unless *header* also has a usable one."""
    if any(word in _GOOD_COLUMNS for word in header):
        return None
    return next((word for word in header if word in _BAD_COLUMNS), None)


def _unsupported_kinds(line: str, *, is_row: bool) -> list[str]:
    """Return the kinds that *line* names. In a row, a file name may contain such a word."""
    separators = _BETWEEN_CELLS if is_row else _DELIMITERS
    names = (name.strip() for name in separators.split(line.lower()))
    return [match["kind"] for match in map(_UNSUPPORTED_KIND.fullmatch, names) if match]


def _row_problem(words: list[str], line: str) -> str:
    """Return why a line without a hash is not a valid row."""
    for word in words:
        if len(word) in _UNSUPPORTED_BY_LENGTH and re.fullmatch("[0-9a-f]+", word):
            return f"{_UNSUPPORTED_BY_LENGTH[len(word)]} is not supported; use SHA-256 or dct_hash"
    text = line.strip()
    excerpt = text if len(text) <= 80 else f"{text[:79]}…"  # noqa: PLR2004  # a line of a terminal
    return f"{excerpt!r} has neither a SHA-256 (64 hexadecimal digits) nor a 64-bit hash (16)"
