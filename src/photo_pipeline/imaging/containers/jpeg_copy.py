"""Copy the picture of a JPEG without re-encoding it, and replace all its metadata.

Pillow cannot do that, and jpegtran is a program, which the sandbox may not start.
"""

from collections.abc import Iterator
from typing import Final

from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.imaging.containers.jpeg import JFIF_BYTES, PICTURE
from photo_pipeline.imaging.containers.jpeg_segments import (
    APP0,
    APP14,
    COM,
    EOI,
    MARKER_BYTES,
    SEGMENT_HEAD,
    SOI,
    SOS,
    head,
    lenient_segments,
    make_segment,
    segments,
)

_METADATA: Final = frozenset({*range(APP0, APP0 + 16), COM})
_ADOBE_BYTES: Final = 12
_ADOBE_RGB: Final = 0  # the colour transform in Adobe's segment
_NO_THUMBNAIL: Final = b"\0\0"  # its width and height, which end a JFIF segment
_JFIF_UNIT_AT: Final = SEGMENT_HEAD + 7  # after the signature and the version


def copy_picture(data: bytes, metadata_from: bytes) -> bytes | None:
    """Return the tables and scans of the JPEG *data*, with the metadata of another JPEG.

    Drops previews, gain maps and whatever follows the picture's end. Returns None if damage makes
    it uncertain which bytes belong to the picture.

    The segments of JFIF and Adobe stay, because they tell the decoder what the components mean.
    If only the JFIF segment of the other JPEG has a print resolution, the copy gets that segment.
    """
    complete = data + EOI  # an upload may lack its end marker
    found, _, end = lenient_segments(complete)
    if end is None or not (PICTURE | _METADATA).issuperset(marker for marker, _, _ in found):
        return None
    # A scan's coded bytes follow its segment, up to the next marker.
    next_markers = [start - SEGMENT_HEAD for _, start, _ in found[1:]]
    next_markers.append(end - MARKER_BYTES)
    picture = []
    for (marker, start, stop), next_marker in zip(found, next_markers, strict=True):
        payload = complete[start:stop]
        if marker == APP14 and payload.startswith(b"Adobe"):
            picture.append(make_segment(marker, payload[:_ADOBE_BYTES]))
        elif marker in PICTURE:
            picture.append(make_segment(marker, payload))
        if marker == SOS:
            picture.append(complete[stop:next_marker])
    jfif = _jfif(data)
    other_jfif = _jfif(metadata_from)
    if _has_resolution(other_jfif) and not _has_resolution(jfif):
        jfif = other_jfif
    copy = b"".join((SOI, jfif, *_metadata_segments(metadata_from), *picture, EOI))
    return copy if segments(copy).end == len(copy) else None


def _jfif(data: bytes) -> bytes:
    """Return the JFIF segment without its thumbnail, or b"". Decoders use the last one."""
    for marker, start, stop in reversed(head(data).found):
        payload = data[start:stop]
        if marker == APP0 and payload.startswith(b"JFIF\0"):
            return make_segment(marker, payload[: JFIF_BYTES - len(_NO_THUMBNAIL)] + _NO_THUMBNAIL)
    return b""


def _has_resolution(jfif: bytes) -> bool:
    return len(jfif) > _JFIF_UNIT_AT and jfif[_JFIF_UNIT_AT] != 0


def allows_jfif(image: JpegImageFile) -> bool:
    """Return whether *image* is grey or YCbCr, as decoders assume if it has a JFIF segment."""
    if image.mode != "RGB":
        return image.mode == "L"
    component_ids = bytes(component_id for component_id, *_ in image.layer)
    return image.info.get("adobe_transform") != _ADOBE_RGB and component_ids != b"RGB"


def _metadata_segments(data: bytes) -> Iterator[bytes]:
    for marker, start, stop in head(data).found:
        if marker in _METADATA and marker != APP0:
            yield make_segment(marker, data[start:stop])
