"""Read the metadata of an upload, and add the AI and data mining labels of its C2PA manifests."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.values.provenance import AI_SOURCE_TYPES, Origin, ToldBy, make_origin
from photo_pipeline.domain.values.texts.capture_time import as_exif
from photo_pipeline.domain.values.texts.fields import (
    FIELDS,
    STORED,
    SUBSECOND,
    TAKEN_AT,
    TOLD_BY,
    TextLayers,
)
from photo_pipeline.domain.values.texts.groups import Group, with_implied
from photo_pipeline.domain.values.texts.licence import LICENCE, WEB_STATEMENT
from photo_pipeline.imaging.metadata.file_metadata import Metadata, file_blocks, read_blocks
from photo_pipeline.imaging.metadata.items import as_field
from photo_pipeline.imaging.metadata.manifests import Manifests, find_manifests
from photo_pipeline.imaging.metadata.panorama import PIXELS, read_number


@dataclass(frozen=True, slots=True)
class UploadMetadata:
    """The metadata of an upload, its manifests, and how it was made."""

    metadata: Metadata
    manifests: Manifests
    origin: Origin | None

    @property
    def embedded(self) -> dict[str, str]:
        texts = self.metadata.texts
        if self.origin:
            texts = texts | {TOLD_BY: self.origin.told_by}
        return {name: texts[name] for name in (*STORED, SUBSECOND) if name in texts}

    def fields_to_write(self, wanted: MetadataParameters) -> dict[str, str]:
        upload_texts = dict(wanted.texts)
        if wanted.alt_text:
            upload_texts["alt_text"] = wanted.alt_text
        layers = TextLayers(
            inherited=wanted.inherited,
            embedded=self.metadata.texts,
            sidecar=wanted.sidecar,
            upload=upload_texts,
        )
        texts = layers.resolved
        texts[WEB_STATEMENT] = texts.get(LICENCE, "")  # search engines read only this one
        groups = with_implied(wanted.keep)
        texts["captured_at"], texts["captured_offset"] = as_exif(texts.get(TAKEN_AT, ""))
        fields = {
            name: as_field(name, texts.get(name, ""))
            for name, group in FIELDS.items()
            if group in groups
        }
        if wanted.data_mining:
            fields["data_mining"] = texts.get("data_mining", wanted.data_mining)
        return {name: text for name, text in fields.items() if text}


def read_upload(data: bytes) -> UploadMetadata:
    """Return the metadata, manifests and origin of the image file *data*.

    The XMP overrides the manifests, unless only the manifests label the picture as made by AI.
    """
    metadata = read_blocks(lambda: file_blocks(data, every_byte=False))
    manifests = find_manifests(data)
    fields = dict(metadata.fields)
    labels = manifests.labels
    told_by: ToldBy = "xmp"
    source_type = fields.get("digital_source_type")
    only_manifest_says_ai = (
        labels.source_type in AI_SOURCE_TYPES and source_type not in AI_SOURCE_TYPES
    )
    if labels.source_type and (only_manifest_says_ai or not source_type):
        source_type = labels.source_type
        told_by = "credentials"
        fields["digital_source_type"] = source_type
    if labels.data_mining:
        fields.setdefault("data_mining", labels.data_mining)
    origin = make_origin(source_type, fields.get("ai_system"), told_by=told_by)
    return UploadMetadata(replace(metadata, fields=fields), manifests, origin)


def fitted(fields: Mapping[str, str], size: tuple[int, int], *, is_whole: bool) -> dict[str, str]:
    """Return the *fields* of a photo, adjusted for a rendition of *size*.

    Sizes in pixels are scaled. A crop is no longer a panorama, so it gets no panorama fields.
    """
    without_panorama = {
        name: value for name, value in fields.items() if FIELDS[name] is not Group.PANORAMA
    }
    if not is_whole or "projection" not in fields:
        return without_panorama
    fitted_fields = {name: value for name, value in fields.items() if name not in PIXELS}
    area_size = [float(fields.get(name, 0)) for name in ("area_width", "area_height")]
    has_all_pixel_fields = PIXELS.keys() <= fields.keys()
    if has_all_pixel_fields and min(area_size) > 0:
        pixel_fields = {}
        for name, (_, axis) in PIXELS.items():
            original_px = float(fields[name])
            scaled_px = original_px * size[axis] / area_size[axis]
            pixel_fields[name] = str(round(scaled_px))
        if all(map(read_number, pixel_fields.values())):  # write only numbers that can be read back
            fitted_fields |= pixel_fields
    return fitted_fields
