"""Find the quality that a preset sets for a picture, and convert qualities between formats."""

from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.presets.encoding import AUTO, MAX_QUALITY
from photo_pipeline.domain.presets.stored import StoredStages, watermarked_source
from photo_pipeline.domain.values.stage import Parameters

EQUAL_QUALITIES: Final = {
    "jpeg": (0, 60, 72, 82, 88, 92, 95, 100),
    "webp": (0, 64, 80, 87, 92, 95, 97, 100),
    "avif": (0, 52, 59, 68, 77, 85, 90, 100),  # with the chroma 4:4:4
}
"""The qualities in one column give about the same median SSIMULACRA2 score."""


class QualityTable(NamedTuple):
    """The stored table of a preset that sets the *quality* of *picture*."""

    picture: str
    quality: int
    values: Mapping[str, Any]


class SourceQuality(Parameters, frozen=True):
    """The quality that a preset sets for a picture, and the format that the number refers to."""

    quality: int
    format: str

    def in_format(self, copy_format: str, file_format: str) -> int | None:
        """Return the equal quality for a copy of the picture, whose file has *file_format*."""
        own_format = file_format if self.format == AUTO else self.format
        if not {own_format, copy_format} <= EQUAL_QUALITIES.keys():  # PNG has no quality
            return None
        return max(1, equal_quality(self.quality, own_format, copy_format))


def source_qualities(stages: StoredStages, names: Iterable[str]) -> dict[str, SourceQuality]:
    """Return the qualities that the preset sets for the pictures *names*, or for their sources."""
    qualities = {}
    for name in names:
        if table := quality_table(stages, name):
            format_ = table.values.get("format", AUTO)
            qualities[name] = SourceQuality(quality=table.quality, format=format_)
    return qualities


def equal_quality(quality: int, from_format: str, to_format: str) -> int:
    """Return the quality in *to_format* that looks like *quality* in *from_format*."""
    columns = zip(EQUAL_QUALITIES[from_format], EQUAL_QUALITIES[to_format], strict=True)
    for (low, equal_low), (high, equal_high) in pairwise(columns):
        if quality <= high:
            share = (quality - low) / (high - low)
            return min(round(equal_low + share * (equal_high - equal_low)), MAX_QUALITY)
    return MAX_QUALITY


def quality_table(stages: StoredStages, name: str) -> QualityTable | None:
    """Return the table that sets a quality for the picture *name*, or else for its source."""
    for picture, table in _encoding_tables(stages, name):
        if quality := table.get("quality"):
            return QualityTable(picture, quality, table)
    return None


def _encoding_tables(stages: StoredStages, name: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield *name* with its table, and then each picture that it is a copy of, with its table."""
    resize = stages.get("resize", {})
    tables = {str(side): resize for side in resize.get("sizes", ())}
    tables |= {table["name"]: table for table in resize.get("renditions", ())}
    if name in tables:
        yield name, tables[name]
    elif name.endswith("-blurred"):
        yield name, stages.get("detect", {}).get("blur_encoding", {})
        yield from _encoding_tables(stages, name.removesuffix("-blurred"))
    elif name.endswith("-watermarked"):
        source = name.removesuffix("-watermarked")
        yield name, _watermark_encoding(stages, source)
        yield from _encoding_tables(stages, source)


def _watermark_encoding(stages: StoredStages, source: str) -> Mapping[str, Any]:
    """Return the encoding of the watermarked copy of the rendition *source*."""
    watermark = stages.get("watermark", {})
    encoding: Mapping[str, Any] = watermark.get("encoding", {})
    for entry in watermark.get("renditions", ()):
        if isinstance(entry, Mapping) and watermarked_source(entry) == source:
            return entry.get("encoding") or encoding
    return encoding
