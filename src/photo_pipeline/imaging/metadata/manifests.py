"""Find the C2PA manifests of an image file, and read them."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Any, Final

from photo_pipeline.imaging.containers.blocks import Block, BlockKind
from photo_pipeline.imaging.content_credentials.labels import SourceLabels, read_labels
from photo_pipeline.imaging.content_credentials.reading import NO_LIBRARY, read_credentials
from photo_pipeline.imaging.metadata.exif import exif_items
from photo_pipeline.imaging.metadata.file_metadata import file_blocks

REMOTE: Final = re.compile(rb"""provenance\s*(=\s*["']|>\s*)https?://""")


@dataclass(frozen=True, slots=True)
class Manifests:
    """A file's C2PA manifest store and its labels. If ``remote``, the XMP only links to a store."""

    store: bytes
    labels: SourceLabels
    remote: bool = False

    def read(self, data: bytes) -> dict[str, Any]:
        """Return ``source_type``, and what ``read_credentials`` returns for the file *data*."""
        if self.store:
            return read_credentials(data, self.store) | {"source_type": self.labels.source_type}
        return {"state": "remote" if self.remote else "none"}


def find_manifests(data: bytes) -> Manifests:
    remote = False
    for block in _blocks(data):
        if block.kind is BlockKind.CREDENTIALS:
            return Manifests(block.data, read_labels(block.data))
        remote = remote or (block.kind is BlockKind.XMP and REMOTE.search(block.data) is not None)
    return Manifests(b"", SourceLabels(), remote=remote)


def _blocks(data: bytes) -> Iterator[Block]:
    for block in file_blocks(data, every_byte=False):
        if block.kind is BlockKind.TIFF:  # a whole file
            parts = exif_items(block.data, lambda _: "", is_file=True)  # no text is needed
            yield from (part for part in parts if isinstance(part, Block))
        else:
            yield block


def could_read_more(found: Mapping[str, Any]) -> bool:
    """Return whether the result *found* failed only for lack of a library that is now installed."""
    return found.get("failures") == [NO_LIBRARY] and find_spec("c2pa") is not None
