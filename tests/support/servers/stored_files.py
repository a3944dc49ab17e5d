"""List what the pipeline has stored, in a folder or in S3."""

import os
from pathlib import Path, PurePosixPath
from types import SimpleNamespace

import obstore
from obstore.store import S3Store

from photo_pipeline.storage.s3.blobs import CHECKED


class StoredObject(PurePosixPath):
    """An object in S3, with those methods of a file that tests use."""

    store: S3Store
    found: obstore.ObjectMeta

    def read_bytes(self) -> bytes:
        return bytes(obstore.get(self.store, self.found["path"]).bytes())

    def write_bytes(self, data: bytes) -> None:
        obstore.put(self.store, self.found["path"], data)

    def unlink(self) -> None:
        obstore.delete(self.store, self.found["path"])

    def stat(self) -> SimpleNamespace:
        return SimpleNamespace(st_mtime_ns=int(self.found["last_modified"].timestamp() * 1e9))


def files_in(folder: Path) -> list[Path]:
    """Return every file below *folder*."""
    # Not rglob, which fails when a folder is deleted meanwhile.
    return sorted(Path(at, name) for at, _, names in os.walk(folder) for name in names)


def objects_in(store: S3Store, folder: Path) -> list[StoredObject]:
    """Return every object except that of the readiness check, as if *folder* had them as files."""
    objects = []
    for page in obstore.list(store):
        for found in page:
            if found["path"] == CHECKED:
                continue
            each = StoredObject(folder / found["path"])
            each.store, each.found = store, found
            objects.append(each)
    return sorted(objects)
