"""Copy renditions with a text or a logo on them."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.quality import SourceQuality
from photo_pipeline.domain.values.facts.watermark import OWNER_LOGO, USER_TEXTS
from photo_pipeline.domain.values.pictures.personal_watermark import logo_digest
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import ORIGINAL, Note, Output, Picture
from photo_pipeline.imaging.checks.colour_profile import rendition_gamut
from photo_pipeline.imaging.checks.fidelity import Made
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.opening import displayed_size
from photo_pipeline.imaging.encode import like, with_background_in
from photo_pipeline.imaging.gain_map.renditions import gain_map_for, without_gain_map
from photo_pipeline.imaging.metadata.file_metadata import Metadata, read_metadata
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.imaging.watermark.arrangement import is_legible
from photo_pipeline.imaging.watermark.mark import Mark, covering
from photo_pipeline.imaging.watermark.marking import (
    MarkedFrames,
    MarkedRows,
    mark_all,
    mark_rows,
    unmarked,
)
from photo_pipeline.imaging.watermark.personal import Choice, choose
from photo_pipeline.imaging.watermark.style import PhotoInputs, WatermarkStyle, marked_name

type Styles = Mapping[str, WatermarkStyle]
"""The style of each rendition's watermark, by rendition name."""

type _Canvas = MarkedRows | MarkedFrames

_NO_INPUTS: Final = PhotoInputs()


class _WatermarkedCopy(NamedTuple):
    """The encoded copy of a rendition, and what its receipt and its facts are made from.

    ``mark`` is None if the watermark was omitted.
    """

    picture: Picture
    expected: Expected
    choice: Choice
    mark: Mark | None
    size: tuple[int, int]


def watermark(
    inputs: Mapping[str, bytes],
    styles: Styles,
    *,
    must_mark: bool,
    photo: PhotoInputs = _NO_INPUTS,
    qualities: Mapping[str, SourceQuality] = MappingProxyType({}),
) -> Output:
    """Make a watermarked copy of each rendition, named ``<rendition>-watermarked``.

    Copies keep size, format, gamut, metadata and gain map, but the gain map is neutral under the
    watermark. The copy of an original is in sRGB, and has only the metadata that renditions keep by
    default. Each copy has a receipt. Unless *must_mark* is set, an illegible watermark is omitted.
    *qualities* has the quality of each rendition for which the preset sets one.

    The fact ``marks`` has, by rendition, the ``tone``, the resulting ``opacity`` and ``contrast``,
    and the ``box`` (left, top, width and height in fractions). ``text`` is the text of the first
    watermark, or None for a logo. If another text differs, its entry in ``marks`` has a ``text``.
    ``notes`` names the copies that have a fallback watermark, or are too small for any watermark.
    ``user_texts`` and ``owner_logo`` record which parts of the watermarks came from users.

    Raises UnreadableImageError, TooManyPixelsError, and the errors of ``certified``.
    """
    copies: dict[str, _WatermarkedCopy] = {}
    for name, style in styles.items():
        twin = next((other for other in copies if _are_twins(name, other, inputs, styles)), None)
        if twin is None:
            quality = qualities.get(name)
            copies[name] = _make_copy(
                name, inputs[name], style, photo, quality, must_mark=must_mark
            )
        else:
            picture = replace(copies[twin].picture, name=marked_name(name))
            copies[name] = copies[twin]._replace(picture=picture)
    facts = _facts(copies)
    pictures = [copy.picture for copy in copies.values()]
    expected = {copy.picture.name: copy.expected for copy in copies.values()}
    return Output(pictures=certified(pictures, expected), facts=facts)


def _are_twins(name: str, other: str, inputs: Mapping[str, bytes], styles: Styles) -> bool:
    """Return whether two renditions get equal copies, as the large sizes of a small photo do."""
    if ORIGINAL in (name, other):  # its copy has other metadata
        return False
    return inputs[name] == inputs[other] and styles[name] == styles[other]


def _make_copy(
    name: str,
    rendition: bytes,
    preset_style: WatermarkStyle,
    photo: PhotoInputs,
    quality: SourceQuality | None,
    *,
    must_mark: bool,
) -> _WatermarkedCopy:
    """Choose the watermark for the rendition *name*, draw it, and encode the copy."""
    data = without_gain_map(rendition)
    copy_name = marked_name(name)
    size = displayed_size(data)
    choice = choose(preset_style, size, photo.placeholder_values, photo.owner_logo_data)
    style = choice.style
    metadata = _metadata(name, data, photo)
    gamut = _gamut(name, data)
    encoding = with_background_in(gamut, like(data, style.encoding, quality))

    canvas: _Canvas
    if must_mark or is_legible(size, style):
        canvas, picture = _mark_and_encode(copy_name, data, style, encoding, metadata, gamut)
    else:
        canvas = unmarked(data, style, gamut)
        picture = canvas.encoded(copy_name, encoding, metadata.fields)

    if canvas.mark is not None:
        picture = replace(picture, edits=("c2pa.edited" if style.image else "c2pa.addedText",))
    if gain_map := gain_map_for(picture, rendition):
        if canvas.mark is not None:
            gain_map.cover(covering(canvas.mark, canvas.size))
        picture = gain_map.joined_to(picture)
    expected = _expected(picture.data, canvas, encoding, metadata, gamut)
    return _WatermarkedCopy(picture, expected, choice, canvas.mark, canvas.size)


def _mark_and_encode(
    copy_name: str,
    data: bytes,
    style: WatermarkStyle,
    encoding: Encoding,
    metadata: Metadata,
    gamut: Gamut,
) -> tuple[_Canvas, Picture]:
    """Draw the watermark onto *data*; return the decoded pixels and the encoded copy."""
    # First try to encode only the rows that the watermark covers, and to copy the other rows.
    # That works for a JPEG made by ``resize``, unless ``encoding`` differs.
    if rows := mark_rows(data, style, gamut):
        picture = rows.encoded(copy_name, encoding, metadata.fields)
        if picture is not None:
            return rows, picture
    frames = mark_all(data, style, gamut)
    return frames, frames.encoded(copy_name, encoding, metadata.fields)


def _facts(copies: Mapping[str, _WatermarkedCopy]) -> dict[str, Any]:
    """Return the facts that ``watermark`` describes; *copies* are keyed by rendition name."""
    drawn_choices = [copy.choice for copy in copies.values() if copy.mark is not None]
    facts: dict[str, Any] = {"text": drawn_choices[0].text} if drawn_choices else {}
    marks: dict[str, dict[str, Any]] = {}
    for name, copy in copies.items():
        if copy.mark is None:
            continue
        marks[name] = {
            "tone": copy.mark.tone,
            "opacity": copy.mark.opacity,
            "contrast": copy.mark.contrast,
            "box": _box(copy.size, copy.mark),
        }
        if copy.choice.text != facts["text"]:
            marks[name]["text"] = copy.choice.text
    facts["marks"] = marks
    facts |= _personal_facts(drawn_choices)
    if notes := [asdict(note) for note in map(_note, copies.values()) if note]:
        facts["notes"] = notes
    return facts


def _note(copy: _WatermarkedCopy) -> Note | None:
    """Return a note if *copy* has no watermark, or a fallback watermark."""
    name = copy.picture.name
    if copy.mark is None:
        message = f"{name} has no watermark: the picture is too small for a legible one"
        return Note("watermark_omitted", message)
    if copy.choice.reasons:
        reasons = "; ".join(dict.fromkeys(copy.choice.reasons))
        return Note("watermark_fallback", f"{name} has a fallback watermark: {reasons}")
    return None


def _personal_facts(drawn: Sequence[Choice]) -> dict[str, Any]:
    """Return the facts about the texts and the logo that came from users, if there are any."""
    facts: dict[str, Any] = {}
    if texts := {text for choice in drawn for text in choice.user_texts}:
        facts[USER_TEXTS] = sorted(texts)
    if logo := next((choice.style.image for choice in drawn if choice.owner_logo), None):
        facts[OWNER_LOGO] = logo_digest(logo)
    return facts


def check(
    inputs: Mapping[str, bytes],
    outputs: Mapping[str, bytes],
    styles: Styles,
    photo: PhotoInputs = _NO_INPUTS,
    *,
    must_mark: bool = True,
) -> dict[str, Receipt]:
    """Watermark the inputs again, compare the stored copies with them, and return receipts.

    Unless *must_mark* is set, a copy is expected to lack an illegible watermark.
    """
    expected = {}
    for name, preset_style in styles.items():
        copy_name = marked_name(name)
        source = inputs.get(name)
        stored_copy = outputs.get(copy_name)
        if source is None or stored_copy is None:
            continue
        source = without_gain_map(source)
        size = displayed_size(source)
        style = choose(preset_style, size, photo.placeholder_values, photo.owner_logo_data).style
        gamut = _gamut(name, source)
        canvas: _Canvas
        if must_mark or is_legible(size, style):
            canvas = mark_rows(source, style, gamut) or mark_all(source, style, gamut)
        else:
            canvas = unmarked(source, style, gamut)
        encoding = with_background_in(gamut, like(source, style.encoding))
        metadata = _metadata(name, source, photo)
        expected[copy_name] = _expected(stored_copy, canvas, encoding, metadata, gamut)
    return receipts(expected)


def _expected(
    data: bytes, marked: _Canvas, encoding: Encoding, metadata: Metadata, gamut: Gamut
) -> Expected:
    made = Made(data, marked.reference(), background=encoding.background)
    return Expected(made, metadata, metadata.fields, gamut)


def _metadata(name: str, data: bytes, photo: PhotoInputs) -> Metadata:
    """Read the metadata of the picture *name*, with only those fields that its copy may carry."""
    if name != ORIGINAL:
        return read_metadata(data)  # ``resize`` has already filtered the fields
    upload = read_upload(data)
    return replace(upload.metadata, fields=upload.fields_to_write(photo.original_metadata))


def _gamut(name: str, data: bytes) -> Gamut:
    """Return the gamut for the copy of the picture *name*.

    An original has our profile if somebody uploads a rendition. That must not override the preset.
    """
    return Gamut.SRGB if name == ORIGINAL else rendition_gamut(data)


def _box(size: tuple[int, int], mark: Mark) -> list[float]:
    """Return where the watermark is, in fractions of the picture; all of it if tiled."""
    if len(mark.places) > 1:
        return [0.0, 0.0, 1.0, 1.0]
    ((x, y),) = mark.places
    left, top = max(0, x), max(0, y)
    width, height = size
    right = min(x + mark.layer.width, width)
    bottom = min(y + mark.layer.height, height)
    box = left / width, top / height, (right - left) / width, (bottom - top) / height
    return [round(share, 4) for share in box]
