"""Read XMP sidecar files, in which Lightroom, darktable and digiKam store their metadata."""

import os
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import lru_cache
from pathlib import Path
from typing import Final

from photo_pipeline.domain.presets.metadata import SENT
from photo_pipeline.domain.stage import ALT_TEXT
from photo_pipeline.imaging.metadata.xmp import MAX_XMP_BYTES, xmp_items
from photo_pipeline.tools.client.sources import Source

SUFFIX: Final = ".xmp"
_FIELDS: Final = frozenset({ALT_TEXT, *SENT})


def with_sidecar(source: Source) -> Source:
    """Return *source* with the fields of the sidecars beside its file."""
    if not isinstance(source.location, Path):
        return source
    return replace(source, sidecar=sidecar_texts(source.location))


def sidecar_texts(file: Path) -> dict[str, str]:
    """Return the form fields in the sidecar of *file*; none if there is no readable one."""
    try:
        folder = file.parent
        names = _sidecars(os.fspath(folder), folder.stat().st_mtime_ns)
        name = next((names[each] for each in sidecar_names(file.name) if each in names), None)
        if name is None:
            return {}
        with (folder / name).open("rb") as sidecar:
            data = sidecar.read(MAX_XMP_BYTES)
    except OSError:
        return {}
    return {item.field: item.value for item in xmp_items(data) if item.field in _FIELDS}


def sidecar_names(name: str) -> tuple[str, str]:
    """Return the possible sidecar names of the photo *name*, in lower case, best first."""
    return f"{name}{SUFFIX}".lower(), f"{Path(name).stem}{SUFFIX}".lower()


@lru_cache(maxsize=16)
def _sidecars(folder: str, _changed: int) -> Mapping[str, str]:
    """Return the names of the sidecars in *folder* by their names in lower case."""
    names = (path.name for path in Path(folder).iterdir())
    return {name.lower(): name for name in names if name.lower().endswith(SUFFIX)}


def without_sidecars(names: Iterable[str], photos: Iterable[str]) -> list[str]:
    """Return *names* without the sidecars of *photos*."""
    own = {sidecar for photo in photos for sidecar in sidecar_names(photo)}
    return [name for name in names if name.lower() not in own]
