"""Decode the names of uploaded files, in whichever way the client has encoded them.

Browsers and curl send raw UTF-8 (RFC 7578). Other clients use MIME or percent-encoding.
"""

import re
import warnings
from email.errors import HeaderParseError
from email.header import decode_header, make_header
from typing import Final
from urllib.parse import unquote

from aiohttp import parse_content_disposition

from photo_pipeline.runtime.text.legacy_encodings import guess_text
from photo_pipeline.runtime.text.user_input import printable

MAX_NAME_LENGTH: Final = 255  # characters, the usual limit of file systems

_WORD: Final = r"=\?[\w-]+(?:\*[\w-]+)?\?(?:[Bb]\?[A-Za-z0-9+/]*={0,2}|[Qq]\?[!->@-~]*)\?="
"""A MIME encoded word, ``=?CHARSET?B?BASE64?=`` or ``=?CHARSET?Q?QUOTED?=`` (RFC 2047)."""
_ENCODED_WORDS: Final = re.compile(rf"{_WORD}(?:\s+{_WORD})*", re.ASCII)
_URI_COMPONENT: Final = re.compile(r"(?:[\w.!~*'()-]|%[0-9A-Fa-f]{2})+", re.ASCII)


def extended_file_name(disposition: bytes) -> str | None:
    """Return the name in the parameter ``filename*`` (RFC 8187) of a Content-Disposition header.

    .NET sends that parameter although RFC 7578 forbids it, and python-multipart drops it. aiohttp
    cannot read ``filename`` as well, because it gives up on a name such as ``a;b;c.jpg``.
    """
    try:
        with warnings.catch_warnings(action="ignore"):  # aiohttp warns about each invalid header
            _, parameters = parse_content_disposition(disposition.decode("latin-1"))
    except LookupError, ValueError:  # the client has named a codec that fails
        return None
    return parameters.get("filename*")


def decode_file_name(name: str) -> str:
    """Return the name in the parameter ``filename`` of a part.

    *name* has surrogate escapes in place of bytes that are not UTF-8.
    """
    name = guess_text(name.encode(errors="surrogateescape"))
    return _encoded_words(name) or _uri_component(name) or name


def _encoded_words(name: str) -> str | None:
    """Decode ``=?utf-8?B?w7w=?=`` (RFC 2047), which .NET and Spring use for non-ASCII names."""
    if not _ENCODED_WORDS.fullmatch(name):
        return None
    try:
        return str(make_header(decode_header(name)))
    except HeaderParseError, LookupError, ValueError:
        return None


def _uri_component(name: str) -> str | None:
    """Decode ``K%C3%BCche.jpg``, as React Native and aiohttp encode names.

    Names that decode to ASCII stay as they are: ``100%25.jpg`` may well be the name of a file.
    """
    if not _URI_COMPONENT.fullmatch(name):
        return None
    try:
        decoded = unquote(name, errors="strict")
    except ValueError:
        return None
    return None if decoded.isascii() else decoded


def plain_name(filename: str) -> str:
    """Return the name of an uploaded file without path and control characters.

    Browsers send quotes and line breaks as %22, %0A, %0D (HTML, multipart/form-data encoding).
    """
    for escaped, character in (("%22", '"'), ("%0A", " "), ("%0D", " ")):
        filename = filename.replace(escaped, character)
    _, _, last_segment = filename.replace("\\", "/").rpartition("/")
    name = printable(last_segment).strip()
    return name[:MAX_NAME_LENGTH] if name.strip(".") else "photo"  # not "", "." or ".."
