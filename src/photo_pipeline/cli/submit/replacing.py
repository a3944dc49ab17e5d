"""Give a photo the changed file of a new export: ``submit --replace``."""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from photo_pipeline.cli.submit.already_uploaded import is_same_name, stored_name
from photo_pipeline.cli.submit.following import follow
from photo_pipeline.cli.submit.privacy import hide, is_private
from photo_pipeline.cli.submit.progress import Report
from photo_pipeline.cli.submit.sources.fetching import LocalFile
from photo_pipeline.cli.submit.sources.source import Source, short_hash
from photo_pipeline.client import Client, Uploaded
from photo_pipeline.client.arguments import Terms
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.domain.values.texts.capture_time import local_time, parse_capture_time
from photo_pipeline.domain.values.texts.fields import TAKEN_AT, TextLayers
from photo_pipeline.domain.values.uploads.file_names import plain_folder
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.runtime.console import printable
from photo_pipeline.runtime.text.user_input import find_word

AMBIGUOUS_PHOTO: Final = "ambiguous_photo"  # the error code in the result of a file


class NotReplacedError(Exception):
    """The file has not become the original of a photo, and must not become a new photo."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code
        self.message = message


class ReplacedUpload(Uploaded):
    """An earlier photo that has got the file as its new original."""


@dataclass(frozen=True, slots=True)
class ExportedFile:
    """A file with its ``source``, its checksum, and the form ``fields`` of its upload."""

    source: Source
    file: LocalFile
    sha256: str
    fields: Mapping[str, str]


class Replacements:
    """Finds photos by their owner, preset, exact folder and file name, and replaces their files."""

    def __init__(self) -> None:
        self._sources: dict[bytes, bytes] = {}  # hashes: the source's name, by those four values
        self._session: Mapping[str, object] | None = None

    async def send(
        self, service: Client, exported: ExportedFile, report: Report
    ) -> Uploaded | None:
        """Return the photo that has the file afterwards, or None if the file has no photo.

        Waits for the new run, because only its outcome says whether the photo has kept its old
        file. Raises NotReplacedError.
        """
        photo = await self.find(service, exported)
        if photo is None:
            return None
        if photo.status not in TERMINAL:  # an interrupted command may have sent this very file
            photo = await follow(service, photo.id, report)
        if photo.sha256 == exported.sha256:
            return Uploaded(photo.id, "", repeated=True)
        await require_same_shot(photo, exported)
        if is_private(exported.fields):
            await hide(service, photo.id)
        await service.replace(photo.id, exported.file.path, name=printable(exported.file.name))
        photo = await follow(service, photo.id, report)
        _require_new_file(photo, exported.sha256)
        return ReplacedUpload(photo.id, "", repeated=True)

    async def find(self, service: Client, exported: ExportedFile) -> StatusDocument | None:
        """Return the only photo that matches the file, if any; raise NotReplacedError."""
        owner = exported.fields.get("owner") or await self._own_owner(service)
        preset = exported.fields["preset"]
        folder = plain_folder(exported.fields.get("folder", ""))
        name = stored_name(exported.file.name)
        self._reserve(exported.source, repr((owner, preset, folder, name)))

        terms = Terms(filename=name)
        if owner:
            terms["owner"] = owner
        if folder:
            terms["folder"] = folder
        ids = [
            photo.id
            async for photo in service.photos(**terms)  # these ignore case, and include subfolders
            if photo.owner == owner
            and find_word(preset, [photo.preset])
            and is_same_name(photo.folder, folder)
            and is_same_name(photo.filename, name)
        ]
        if len(ids) > 1:
            reason = f"{len(ids)} photos have this folder and name, such as {ids[0]} and {ids[1]}"
            raise NotReplacedError(AMBIGUOUS_PHOTO, f"{reason}; delete or move all but one")
        return await service.status(ids[0]) if ids else None

    def _reserve(self, source: Source, identity: str) -> None:
        """Raise NotReplacedError if *source* would overwrite another file of this command."""
        source_hash = short_hash(source.name)
        if self._sources.setdefault(short_hash(identity), source_hash) != source_hash:
            reason = "another file of this command has the same folder and name"
            raise NotReplacedError(AMBIGUOUS_PHOTO, reason)

    async def _own_owner(self, service: Client) -> str | None:
        """Return the owner that a token gives to its uploads; None for a key."""
        if self._session is None:
            self._session = await service.call("GET", "session")
        owner = self._session.get("owner")
        return None if owner is None else str(owner)


async def require_same_shot(photo: StatusDocument, exported: ExportedFile) -> None:
    """Raise NotReplacedError if the times taken differ, because cameras reuse file names."""
    taken_at = await asyncio.to_thread(_time_taken, exported)
    if taken_at and photo.taken_at and local_time(taken_at) != local_time(photo.taken_at):
        raise NotReplacedError(
            AMBIGUOUS_PHOTO,
            f"the file was taken at {taken_at}, but photo {photo.id} with the same folder and name "
            f"at {photo.taken_at}; rename the file, or correct the photo's taken_at",
        )


def _time_taken(exported: ExportedFile) -> str:
    """Return the time that a new photo of the file would get, or ""."""
    layers = TextLayers(
        filename=exported.file.name,
        embedded=read_upload(exported.file.path.read_bytes()).embedded,
        sidecar=exported.source.sidecar,
        upload=exported.fields,
    )
    return parse_capture_time(layers.resolved.get(TAKEN_AT, ""))


def _require_new_file(photo: StatusDocument, sha256: str) -> None:
    """Raise NotReplacedError if the run has failed, which leaves the photo's status as it was."""
    if photo.sha256 == sha256:
        return
    error = photo.replacement and photo.replacement.error
    if error:
        raise NotReplacedError(error.code, f"photo {photo.id} keeps its file: {error.message}")
    raise NotReplacedError("not_replaced", f"photo {photo.id} was changed or deleted meanwhile")
