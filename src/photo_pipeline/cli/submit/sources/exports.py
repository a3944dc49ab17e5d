"""Read the metadata files of Google Takeout, Flickr and iCloud as fields for the upload."""

import csv
import html
import io
import json
import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple
from unicodedata import normalize

from photo_pipeline.cli.remote.list_formats import EXCEL_HINT
from photo_pipeline.cli.submit.sources.folders import MAX_READ_BYTES, Folder, fold_name
from photo_pipeline.cli.submit.sources.skipping import HIDDEN, PRIVATE, TRASH, split_name
from photo_pipeline.domain.values.stage import CAPTION, KEYWORDS
from photo_pipeline.domain.values.texts.capture_time import parse_capture_time
from photo_pipeline.domain.values.texts.fields import DIGITIZED_AT, SEPARATOR, TAKEN_AT, TITLE
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.runtime.text.user_input import decode_text, find_word

FLICKR_FILE: Final = re.compile(r"photo_\d+\.json")
ICLOUD_FILE: Final = re.compile(r"Photo Details(?:-\d+)?\.csv", re.IGNORECASE)
_ICLOUD_HEADER: Final = re.compile(r"^.*img.?name.*", re.IGNORECASE | re.MULTILINE)
_ICLOUD_COLUMNS: Final = ("imgName", "hidden", "deleted", "originalCreationDate")

MAX_TAKEOUT_NAME: Final = 51  # Takeout cuts the stem of a longer name, and then adds a number
MAX_TAKEOUT_STEM: Final = MAX_TAKEOUT_NAME - len(".json")
_EDITED: Final = (
    *("edited", "effects", "smile", "mix", "bearbeitet", "bewerkt", "edytowane", "modificato"),
    *("modifié", "editado", "editada", "ha editado", "editat", "redigerad", "redigeret"),
    *("redigert", "muokattu", "upraveno", "szerkesztett", "измененный", "編集済み", "已修改"),
)
"""What Takeout appends to the name of an edited copy, which shares the JSON of its original."""
_NUMBERED: Final = re.compile(r"(?P<base>.+)\((?P<number>[1-9][0-9]{0,4})\)")
_REPLACED: Final = re.compile(r"""[%&'"*/:;<>?\\|]""")  # Takeout's file names have _ instead
_FLICKR_IDS: Final = (
    re.compile(r"(?:.*_)?(?P<id>\d{5,})_o"),
    re.compile(r"(?P<id>\d+)_[0-9a-f]{10}_o"),
)
_HTML_TAG: Final = re.compile(r"</?(?:a|b|i|u|s|p|br|em|strong|img|blockquote)\b[^<>]*>")


class ExportEntry(NamedTuple):
    """The fields that an export has for a photo, and the reason to skip the photo, if any."""

    fields: Mapping[str, str] = {}
    skipped: str | None = None
    title: str = ""  # Takeout has the original file name here
    is_archived: bool = False  # Google Photos omits the photo from the timeline
    lacks_flickr_json: bool = False  # only that file says whether the photo was public

    @property
    def is_private(self) -> bool:
        """Whether the photo must not be published, even if it is imported."""
        return self.is_archived or self.lacks_flickr_json or self.skipped is not None


def takeout_originals(stem: str) -> Iterator[tuple[str, int]]:
    """Yield each original stem and number under which the JSON for a photo's *stem* may be stored.

    Takeout appends a number to a repeated name, and a word to the name of an edited copy. So
    ``IMG-edited(1)`` may share the JSON of ``IMG`` with the number 1. 0 stands for no number.
    """
    base, number = split_number(stem)
    original, dash, last_word = base.rpartition("-")
    last_word = fold_name(last_word)
    # Takeout may have cut a name that reaches its limit, even in the middle of "-edited".
    may_be_cut = _cut(fold_name(base), MAX_TAKEOUT_STEM - 1) != fold_name(base)
    if may_be_cut:
        is_edited = any(word.startswith(last_word) for word in _EDITED)
    else:
        is_edited = last_word in _EDITED
    # First try the stem as it is. Skip a long stem with a number: cutting it to the length of a
    # JSON name would remove the number, and so find the JSON of another photo.
    if not (number and may_be_cut):
        yield stem, 0
    if number:  # the JSON of IMG(1).jpg is IMG.jpg(1).json
        yield base, number
    if dash and is_edited:
        number_suffix = stem.removeprefix(base)
        yield from takeout_originals(original + number_suffix)


def takeout_stems(stem: str, suffix: str) -> Iterator[str]:
    """Yield the stems that Takeout's JSON for a photo may have, without a number, best first."""
    for uncut_stem in (f"{stem}{suffix}.supplemental-metadata", stem + suffix, stem):
        yield from dict.fromkeys((uncut_stem, _cut(uncut_stem), _cut(normalize("NFC", uncut_stem))))


def split_number(stem: str) -> tuple[str, int]:
    """Split ``IMG(2)`` into ``IMG`` and 2; a stem without a number has the number 0."""
    if numbered := _NUMBERED.fullmatch(stem):
        return numbered["base"], int(numbered["number"])
    return stem, 0


def _cut(text: str, length: int = MAX_TAKEOUT_STEM) -> str:
    """Cut *text* as Takeout does, which counts an emoji as two characters."""
    utf_16 = text.encode("utf-16-le", "surrogatepass")
    return utf_16[: 2 * length].decode("utf-16-le", "ignore")


def is_other_photo(title: str, name: str, folder: Folder) -> bool:
    """Return whether a JSON file with this *title* belongs to a photo other than *name*.

    The title is a photo's original file name. Takeout cuts long names, so the JSON files of
    different photos in *folder* may have names that differ only in their number.
    """
    title_stem, suffix = split_name(_REPLACED.sub("_", fold_name(title)))
    # Takeout may have saved the title's photo under its whole name, or cut to one of two lengths.
    uncut_length = 2 * len(title_stem)  # each character may count twice
    lengths = (uncut_length, MAX_TAKEOUT_NAME - len(suffix), MAX_TAKEOUT_STEM + 1)
    saved_names = [_cut(title_stem, length) + suffix for length in lengths]
    own_name = _REPLACED.sub("_", fold_name(name))
    if own_name in saved_names:
        return False
    own_stem, _ = split_name(own_name)
    is_equal_up_to_cut = _cut(title_stem) == _cut(own_stem)
    differs_after_cut = is_equal_up_to_cut and not title_stem.startswith(own_stem)
    return differs_after_cut or any(map(folder.find, saved_names))


def read_takeout(data: bytes) -> ExportEntry | None:
    """Return the entry in *data*, or None for other JSON. Raises ValueError if it is damaged."""
    try:
        photo = _object(data)
    except ValueError:
        has_takeout_key = re.search(rb'"(?:photoTakenTime|imageViews|creationTime)"', data)
        if not data.strip() or has_takeout_key:
            raise
        return None
    if not photo.keys() & {"photoTakenTime", "creationTime", "trashed"}:
        return None
    try:
        seconds = int(photo["photoTakenTime"]["timestamp"])
        taken_at = datetime.fromtimestamp(seconds, UTC).isoformat() if seconds else ""
    except KeyError, TypeError, ValueError, OverflowError, OSError:
        taken_at = ""
    fields = {
        CAPTION: _text(photo.get("description")),
        TAKEN_AT: taken_at,
        "people": _joined(photo.get("people"), "name"),
    }
    skip_reason = _skip_reason(
        is_deleted=bool(photo.get("trashed")), is_hidden=bool(photo.get("inLockedFolder"))
    )
    title = _text(photo.get("title"))
    return ExportEntry(fields, skip_reason, title, is_archived=bool(photo.get("archived")))


def _skip_reason(*, is_deleted: bool, is_hidden: bool) -> str | None:
    if is_deleted:
        return TRASH
    return HIDDEN if is_hidden else None


def flickr_names(name: str) -> list[str]:
    """Return the names of Flickr's JSON for a photo named TITLE_ID_o or ID_SECRET_o, or both."""
    stem, _ = split_name(name)
    matches = (pattern.fullmatch(stem) for pattern in _FLICKR_IDS)
    return [f"photo_{match['id']}.json" for match in matches if match]


def read_flickr(data: bytes) -> ExportEntry:
    """Return the entry in *data*. Raises ValueError if it is damaged."""
    photo = _object(data)
    fields = {
        TITLE: html.unescape(_text(photo.get("name"))),
        CAPTION: html.unescape(_HTML_TAG.sub(_tag_replacement, _text(photo.get("description")))),
        TAKEN_AT: parse_capture_time(_text(photo.get("date_taken"))),
        KEYWORDS: _joined(photo.get("tags"), "tag"),
        "usage_terms": _text(photo.get("license")),
    }
    # Every other value restricts the audience, such as "private" and "friend & family".
    is_public = _text(photo.get("privacy")).lower() in ("public", "")
    return ExportEntry(fields, None if is_public else PRIVATE)


def _tag_replacement(tag: re.Match[str]) -> str:
    return " " if tag[0].startswith(("<br", "</p")) else ""


def read_icloud(data: bytes) -> Iterator[tuple[str, ExportEntry]]:
    """Yield the lower-case name and the entry of each photo in a ``Photo Details.csv``."""
    if len(data) >= MAX_READ_BYTES:  # the unread part may list hidden photos
        raise ValueError(f"larger than {MAX_READ_BYTES // MIB} MiB: split it")
    try:  # a spreadsheet may have saved the file, with another encoding and separator
        text = decode_text(data)
    except ValueError as error:
        raise ValueError(f"{error}, {EXCEL_HINT}") from None
    if (header := _ICLOUD_HEADER.search(text)) is None:
        return
    lines = io.StringIO(text[header.start() :])
    separator = max(",;\t", key=header[0].count)
    rows = csv.reader(lines, delimiter=separator, skipinitialspace=True)
    columns = [find_word(name, _ICLOUD_COLUMNS) for name in next(rows)]
    for cells in rows:
        row = dict(zip(columns, map(str.strip, cells), strict=False))
        yield fold_name(row.get("imgName", "")), _icloud_entry(row)


def _icloud_entry(row: Mapping[str | None, str]) -> ExportEntry:
    date = row.get("originalCreationDate", "").replace("\N{NARROW NO-BREAK SPACE}", " ")
    try:
        created_at = datetime.strptime(date, "%A %B %d,%Y %I:%M %p GMT").replace(tzinfo=UTC)
    except ValueError:
        created_at = None
    # This date is only a fallback: the photo's own date has seconds, and is in local time.
    fields = {DIGITIZED_AT: created_at.isoformat()} if created_at else {}
    is_deleted = row.get("deleted", "").lower() == "yes"
    is_hidden = row.get("hidden", "").lower() == "yes"
    return ExportEntry(fields, _skip_reason(is_deleted=is_deleted, is_hidden=is_hidden))


def _object(data: bytes) -> Mapping[str, Any]:
    text = decode_text(data)
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        raise ValueError("invalid JSON") from None
    return value if isinstance(value, dict) else {}


def _text(value: object) -> str:
    return value.strip() if isinstance(value, str) else ""


def _joined(items: object, key: str) -> str:
    """Join the texts under *key* in a list of JSON objects."""
    if not isinstance(items, list):
        return ""
    texts = (_text(each.get(key)) for each in items if isinstance(each, dict))
    return SEPARATOR.join(text for text in texts if text)
