"""Find and decode the gain map of a HEIC or AVIF (ISO/IEC 23008-12)."""

from collections.abc import Mapping
from io import BytesIO
from typing import Final, cast

from PIL import Image

from photo_pipeline.errors import TooManyPixelsError
from photo_pipeline.imaging.containers import heif_items
from photo_pipeline.imaging.containers.boxes import Box
from photo_pipeline.imaging.containers.heif_picture import boxes_by_kind, main_picture, read_metas
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.orientation import orientation, upright
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.imaging.gain_map.metadata import GainMapMetadata

APPLE: Final = b":aux:hdrgainmap"
"""The suffix of the auxiliary image type of gain maps; Samsung uses it too."""


def read_heif_map(data: bytes) -> tuple[Image.Image, GainMapMetadata | bytes] | None:
    """Return the gain map of a HEIC or AVIF, upright, and its metadata, or None if it has no map.

    The metadata of an Apple map is its raw XMP. Raises ValueError for a map that cannot be
    understood, and passes on the errors of the box readers, Pillow and ``reopened``.
    """
    metas, _ = read_metas(data)
    boxes = boxes_by_kind(data, metas[-1]) if metas else {}
    # A gain map needs the boxes for primary item, item list, references and properties.
    if not {b"pitm", b"iinf", b"iref", b"iprp"} <= boxes.keys():
        return None
    if (found := _find(data, boxes)) is None:
        return None
    item, metadata = found
    decode = _decoded_avif if sniff(data[:HEAD_BYTES]) == "avif" else _decoded_heic
    image = decode(data, boxes[b"pitm"], item)
    map_properties = {box.kind for box in heif_items.read_properties(data, boxes[b"iprp"], item)}
    if map_properties.isdisjoint({b"irot", b"imir"}):  # no rotation or mirroring of its own
        image = upright(image, main_picture(data).orientation)
    return image, metadata


def _decoded_avif(data: bytes, pitm: Box, item: int) -> Image.Image:
    """Decode *item* by making it the primary item in *pitm*: Pillow reads no other item."""
    id_size = 4 if data[pitm.start] else 2  # 2 bytes in version 0 of the box
    id_at = pitm.end - id_size
    source = reopened(b"".join((data[:id_at], item.to_bytes(id_size, "big"), data[pitm.end :])))
    source.load()
    return upright(source, orientation(source))


def _decoded_heic(data: bytes, _: Box, item: int) -> Image.Image:
    from pillow_heif import open_heif  # noqa: PLC0415  # loads a C library, so only if needed

    source = open_heif(BytesIO(data)).get_aux_image(item)
    width, height = source.size
    if Image.MAX_IMAGE_PIXELS and width * height > Image.MAX_IMAGE_PIXELS:
        raise TooManyPixelsError(f"The gain map has more than {Image.MAX_IMAGE_PIXELS} pixels.")
    return cast("Image.Image", source.to_pillow())


def _find(data: bytes, boxes: Mapping[bytes, Box]) -> tuple[int, GainMapMetadata | bytes] | None:
    """Return the number of the gain map's item, and its metadata."""
    references = heif_items.read_references(data, boxes[b"iref"])
    locations = heif_items.read_locations(data, boxes)
    items = list(heif_items.read_items(data, boxes[b"iinf"]))

    def content(item: int) -> bytes:
        return b"".join(data[start:end] for start, end in locations.get(item, ()))

    for item in items:
        if item.kind == b"tmap":  # An ISO tone map item: a version byte, then the metadata.
            _photo, gain_map = references[b"dimg", item.number]
            return gain_map, GainMapMetadata.from_iso(content(item.number)[1:])
    for kind, number in references:  # Apple's map is an auxiliary image with its own XMP item
        if kind != b"auxl":
            continue
        properties = heif_items.read_properties(data, boxes[b"iprp"], number)
        if any(box.kind == b"auxC" and APPLE in data[box.start : box.end] for box in properties):
            xmp_ids = (item.number for item in items if item.kind == b"mime")
            # A ``cdsc`` reference leads from an XMP item to the image that it describes.
            packets = (content(n) for n in xmp_ids if number in references.get((b"cdsc", n), ()))
            return number, next(packets, b"")
    return None
