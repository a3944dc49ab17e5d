"""Copy renditions with a text or a logo on them."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from typing import Any, Final

from photo_pipeline.domain.facts.watermark import OWNER_LOGO, USER_TEXTS
from photo_pipeline.domain.pictures.personal_watermark import logo_digest
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.receipt import Receipt
from photo_pipeline.domain.stage import ORIGINAL, Note, Output
from photo_pipeline.imaging.checks.fidelity import Made
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts
from photo_pipeline.imaging.decode.opening import displayed_size
from photo_pipeline.imaging.encode import like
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

Styles = Mapping[str, WatermarkStyle]
"""The style of each rendition's watermark, by rendition name."""

_NO_INPUTS: Final = PhotoInputs()


def watermark(
    inputs: Mapping[str, bytes], styles: Styles, *, must_mark: bool, photo: PhotoInputs = _NO_INPUTS
) -> Output:
    """Make a watermarked copy of each rendition, named ``<rendition>-watermarked``.

    Copies keep size, format, metadata and gain map, but the gain map is neutral under the
    watermark. The copy of an original has only the metadata that renditions keep by default. Each
    copy has a receipt. Unless *must_mark* is set, an illegible watermark is omitted.

    The fact ``marks`` has, by rendition, the ``tone``, the resulting ``opacity`` and ``contrast``,
    and the ``box`` (left, top, width and height in fractions). ``text`` is the text of the first
    watermark, or None for a logo. If another text differs, its entry in ``marks`` has a ``text``.
    ``notes`` names the copies that have a fallback watermark, or are too small for any watermark.
    ``user_texts`` and ``owner_logo`` record which parts of the watermarks came from users.

    Raises UnreadableImageError, TooManyPixelsError, and the errors of ``certified``.
    """
    pictures = []
    expected = {}
    notes = []
    mark_facts: dict[str, dict[str, Any]] = {}
    facts: dict[str, Any] = {}
    drawn_choices: list[Choice] = []
    for name, preset_style in styles.items():
        data = without_gain_map(inputs[name])
        copy_name = marked_name(name)
        size = displayed_size(data)
        choice = choose(preset_style, size, photo.placeholder_values, photo.owner_logo_data)
        style = choice.style
        is_omitted = not must_mark and not is_legible(size, style)

        # First try to encode only the rows that the watermark covers, and to copy the other rows.
        # That works for a JPEG made by ``resize``, unless ``encoding`` differs.
        canvas: MarkedRows | MarkedFrames | None = None if is_omitted else mark_rows(data, style)
        metadata = _metadata(name, data, photo)
        encoding = like(data, style.encoding)
        picture = canvas.encoded(copy_name, encoding, metadata.fields) if canvas else None
        if canvas is None or picture is None:  # encode the whole picture instead
            canvas = unmarked(data, style) if is_omitted else mark_all(data, style)
            picture = canvas.encoded(copy_name, encoding, metadata.fields)
        if canvas.mark is not None:
            picture = replace(picture, edits=("c2pa.edited" if style.image else "c2pa.addedText",))
        if gain_map := gain_map_for(picture, inputs[name]):
            if canvas.mark is not None:
                gain_map.cover(covering(canvas.mark, canvas.size))
            picture = gain_map.joined_to(picture)
        pictures.append(picture)
        expected[copy_name] = _expected(picture.data, canvas, encoding, metadata)

        # Describe the watermark in the facts.
        if canvas.mark is None:
            message = f"{copy_name} has no watermark: the picture is too small for a legible one"
            notes.append(asdict(Note("watermark_omitted", message)))
            continue
        mark_facts[name] = {
            "tone": canvas.mark.tone,
            "opacity": canvas.mark.opacity,
            "contrast": canvas.mark.contrast,
            "box": _box(canvas.size, canvas.mark),
        }
        drawn_choices.append(choice)
        first_text = facts.setdefault("text", choice.text)
        if choice.text != first_text:
            mark_facts[name]["text"] = choice.text
        if choice.reasons:
            reasons = "; ".join(dict.fromkeys(choice.reasons))
            message = f"{copy_name} has a fallback watermark: {reasons}"
            notes.append(asdict(Note("watermark_fallback", message)))
    facts["marks"] = mark_facts
    facts |= _personal_facts(drawn_choices)
    if notes:
        facts["notes"] = notes
    return Output(pictures=certified(pictures, expected), facts=facts)


def _personal_facts(drawn: Sequence[Choice]) -> dict[str, Any]:
    texts = sorted({text for choice in drawn for text in choice.user_texts})
    logo = next((choice.style.image for choice in drawn if choice.owner_logo), None)
    facts = {USER_TEXTS: texts, OWNER_LOGO: logo and logo_digest(logo)}
    return {name: value for name, value in facts.items() if value}


def check(
    inputs: Mapping[str, bytes],
    outputs: Mapping[str, bytes],
    styles: Styles,
    photo: PhotoInputs = _NO_INPUTS,
) -> dict[str, Receipt]:
    """Watermark the inputs again, compare the stored copies with them, and return receipts."""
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
        canvas = mark_rows(source, style) or mark_all(source, style)
        encoding = like(source, style.encoding)
        expected[copy_name] = _expected(
            stored_copy, canvas, encoding, _metadata(name, source, photo)
        )
    return receipts(expected)


def _expected(
    data: bytes, marked: MarkedRows | MarkedFrames, encoding: Encoding, metadata: Metadata
) -> Expected:
    made = Made(data, marked.reference(), background=encoding.background)
    return Expected(made, metadata, metadata.fields)


def _metadata(name: str, data: bytes, photo: PhotoInputs) -> Metadata:
    """Read the metadata of the picture *name*, with only those fields that its copy may carry."""
    if name != ORIGINAL:
        return read_metadata(data)  # ``resize`` has already filtered the fields
    upload = read_upload(data)
    return replace(upload.metadata, fields=upload.fields_to_write(photo.original_metadata))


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
