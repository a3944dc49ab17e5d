"""Decode a text whose author cannot be asked for its encoding: a photo's credit, or a file name.

A file that a person can save again is never guessed at: see ``user_input.decode_text``.
"""

from typing import Final

import chardet

ENCODINGS: Final = ("ascii", "utf-8", "cp1252", "mac_roman", "cp1250", "cp1251", "cp932", "gb18030")
"""What cameras and photo programs write. Each further candidate makes short texts less certain.
Without ``ascii``, chardet would load its language models for every camera's name."""


def guess_text(data: bytes) -> str:
    """Decode *data* in the likeliest of ENCODINGS, which is UTF-8 whenever that is valid.

    An incomplete last character is dropped: IPTC limits names to 32 bytes, and programs cut there.
    """
    encoding = chardet.detect(data, include_encodings=ENCODINGS)["encoding"]
    return data.decode(encoding or "utf-8", "ignore")  # chardet has no name for binary data
