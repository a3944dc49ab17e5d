"""Read the metadata of an upload, completed by the labels of its manifests."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from photo_pipeline.domain.presets.metadata import FIELDS, Group, MetadataParameters, with_implied
from photo_pipeline.domain.provenance import AI_SOURCE_TYPES, Origin, ToldBy, make_origin
from photo_pipeline.imaging.metadata.file_metadata import Metadata, read_metadata
from photo_pipeline.imaging.metadata.items import names, one_line
from photo_pipeline.imaging.metadata.manifests import Manifests, find_manifests
from photo_pipeline.imaging.metadata.panorama import PIXELS, read_number
from photo_pipeline.imaging.metadata.xmp import LISTS


@dataclass(frozen=True, slots=True)
class Upload:
    """The metadata of an upload, its manifests, and how it was made."""

    metadata: Metadata
    manifests: Manifests
    origin: Origin | None

    def fields_to_write(self, wanted: MetadataParameters) -> dict[str, str]:
        """Return the fields that renditions get."""
        fields = self.metadata.kept(wanted.keep)
        for name, text in wanted.texts.items():  # as they will be read
            fields[name] = names(text) if name in LISTS else one_line(text)
        if wanted.data_mining:
            fields["data_mining"] = self.metadata.fields.get("data_mining", wanted.data_mining)
        if wanted.alt_text and Group.ALT_TEXT in with_implied(wanted.keep):
            fields["alt_text"] = one_line(wanted.alt_text)
        return {name: text for name, text in fields.items() if text}  # "" is a removed one


def read_upload(data: bytes) -> Upload:
    """Return the metadata, manifests and origin of the image file *data*.

    Its XMP overrides its manifests, unless only they label the picture as made by AI.
    """
    metadata, manifests = read_metadata(data), find_manifests(data)
    fields, labels = dict(metadata.fields), manifests.labels
    told_by: ToldBy = "xmp"
    source_type = fields.get("digital_source_type")
    only_manifest_says_ai = (
        labels.source_type in AI_SOURCE_TYPES and source_type not in AI_SOURCE_TYPES
    )
    if labels.source_type and (only_manifest_says_ai or not source_type):
        source_type, told_by = labels.source_type, "credentials"
        fields["digital_source_type"] = source_type
    if labels.data_mining:
        fields.setdefault("data_mining", labels.data_mining)
    origin = make_origin(source_type, fields.get("ai_system"), told_by=told_by)
    return Upload(replace(metadata, fields=fields), manifests, origin)


def fitted(fields: Mapping[str, str], size: tuple[int, int], *, is_whole: bool) -> dict[str, str]:
    """Return the *fields* of a photo, adjusted for a rendition of *size*.

    Sizes in pixels are scaled. A crop is no longer a panorama, so it gets none of these fields.
    """
    others = {name: value for name, value in fields.items() if FIELDS[name] is not Group.PANORAMA}
    if not is_whole or "projection" not in fields:
        return others
    kept = {name: value for name, value in fields.items() if name not in PIXELS}
    area = [float(fields.get(name, 0)) for name in ("area_width", "area_height")]
    if PIXELS.keys() <= fields.keys() and min(area) > 0:
        scaled = {
            name: str(round(float(fields[name]) * size[axis] / area[axis]))
            for name, (_, axis) in PIXELS.items()
        }
        if all(map(read_number, scaled.values())):  # else they would not read back
            kept |= scaled
    return kept
