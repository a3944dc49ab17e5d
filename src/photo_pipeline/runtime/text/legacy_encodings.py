"""Decode texts whose author cannot be asked for their encoding: a photo's credit, or a file name.

A file that a person can save again is never guessed at: see ``user_input.decode_text``.
"""

import codecs
import re
from collections.abc import Callable
from typing import Final

import chardet

ENCODINGS: Final = ("cp1252", "mac_roman", "cp1250", "cp1251", "cp932", "gb18030")
"""What cameras and photo programs write. Each further candidate makes short texts less certain."""

_SEPARATOR: Final = b"| "
"""Joins the texts in chardet's sample. ``|`` is a valid second byte in Shift JIS and GB 18030, so a
text that was cut within a character does not rule out its encoding."""
_CONTROLS: Final = re.compile(rb"[\0-\x1f]")  # chardet would take the sample for binary data

type Decode = Callable[[bytes], str]


def guess_text(data: bytes) -> str:
    """Decode a text that has no other texts beside it."""
    return with_guessed_encoding(lambda decode: decode(data))


def with_guessed_encoding[T](parse: Callable[[Decode], T]) -> T:
    """Return the result of *parse*, which decodes all texts of a file with the given function.

    Texts in UTF-8 are read as such. All others get the same one of ENCODINGS, because a single name
    is too short for a good guess. If there are such texts, *parse* runs twice: first to find them.
    """
    sample = bytearray()

    def collect(data: bytes) -> str:
        text = _from_utf8(data)
        if text is None and len(sample) < chardet.DEFAULT_MAX_BYTES:
            separator = _SEPARATOR if sample else b""
            sample.extend(separator + _CONTROLS.sub(b" ", data))
        return text or ""

    result = parse(collect)
    if not sample:
        return result
    encoding = chardet.detect(sample, include_encodings=ENCODINGS)["encoding"] or ENCODINGS[0]

    def decode(data: bytes) -> str:
        text = _from_utf8(data)
        return data.decode(encoding, "ignore") if text is None else text

    return parse(decode)


def _from_utf8(data: bytes) -> str | None:
    """Decode *data*, or return None if it is not UTF-8.

    An incomplete last character is dropped: IPTC limits names to 32 bytes, and programs cut there.
    But after nothing but ASCII, such bytes are rather a letter in another encoding, as in "José".
    """
    try:
        text = codecs.getincrementaldecoder("utf-8")().decode(data)
    except UnicodeDecodeError:
        return None
    return None if text.isascii() and not data.isascii() else text
