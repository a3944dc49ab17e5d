"""Give a photo the changed file of a new export: ``submit --replace``."""

import asyncio
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from photo_pipeline.cli.submit.already_uploaded import (
    comparable_file_name,
    is_same_file_name,
    is_same_name,
    stored_name,
)
from photo_pipeline.cli.submit.following import follow
from photo_pipeline.cli.submit.privacy import hide, is_private
from photo_pipeline.cli.submit.progress import Report
from photo_pipeline.cli.submit.sources.fetching import LocalFile
from photo_pipeline.cli.submit.sources.source import Source, short_hash
from photo_pipeline.cli.submit.takedowns import (
    ListItem,
    find_former_bytes,
    find_same_bytes,
    require_no_takedown,
)
from photo_pipeline.client import BusyError, Client, PhotoSummary, RefusedError, Uploaded
from photo_pipeline.client.arguments import Terms
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import TERMINAL, PhotoStatus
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

    @property
    def name(self) -> str:
        return stored_name(self.file.name)

    @property
    def folder(self) -> str | None:
        return plain_folder(self.fields.get("folder", ""))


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
        file. Raises NotReplacedError or TakenDownError.
        """
        photo = await self.find(service, exported)
        if photo is None:
            return None
        if photo.status not in TERMINAL:  # an interrupted command may have sent this very file
            photo = await follow(service, photo.id, report)
        if photo.sha256 == exported.sha256:
            return Uploaded(photo.id, "", repeated=True)
        await require_same_shot(service, photo, exported)
        if is_private(exported.fields):
            await hide(service, photo.id)
        name = printable(exported.file.name)
        # A text that the export lacks may have been removed on purpose, such as a person's name.
        await service.replace(photo.id, exported.file.path, name=name, keep_texts=False)
        photo = await follow(service, photo.id, report)
        _require_new_file(photo, exported.sha256)
        return ReplacedUpload(photo.id, "", repeated=True)

    async def find(self, service: Client, exported: ExportedFile) -> StatusDocument | None:
        """Return the only photo that matches the file, or None if it may become a new photo.

        Raises NotReplacedError or TakenDownError.
        """
        owner = exported.fields.get("owner") or await self._own_owner(service)
        preset = exported.fields["preset"]
        identity = owner, preset, exported.folder, comparable_file_name(exported.name)
        self._reserve(exported.source, repr(identity))

        namesakes = await _find_namesakes(service, exported.name, owner)
        ids = [
            photo.id
            for photo in namesakes
            if photo.status is not PhotoStatus.DELETED
            and find_word(preset, [photo.preset])
            and is_same_name(photo.folder, exported.folder)
        ]
        if len(ids) > 1:
            reason = f"{len(ids)} photos have this folder and name, such as {ids[0]} and {ids[1]}"
            raise NotReplacedError(AMBIGUOUS_PHOTO, f"{reason}; delete or move all but one")
        if not ids:
            require_no_takedown(await _find_copies(service, exported.sha256, owner))
            await _require_no_takedown_by_name(service, namesakes, exported)
            return None

        photo = await service.status(ids[0])
        if photo.sha256 != exported.sha256:
            # A renumbered export can give this name to the file of another photo. But a copy with
            # the same name is a duplicate, which was removed so that one photo matches.
            copies = await _find_copies(service, exported.sha256, owner)
            namesake_ids = {each.id for each in namesakes}
            require_no_takedown(each for each in copies if each["id"] not in namesake_ids)
        return photo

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


async def _find_copies(service: Client, sha256: str, owner: str | None) -> list[ListItem]:
    """Return the photos that have these bytes, or had them."""
    copies = await find_same_bytes(service, sha256, owner)
    return copies + await find_former_bytes(service, sha256, owner)


async def _find_namesakes(service: Client, name: str, owner: str | None) -> list[PhotoSummary]:
    """Return the photos of *owner* with this file name, deleted ones too."""
    terms = Terms(filename=name, status=tuple(PhotoStatus))
    if owner:
        terms["owner"] = owner
    return [
        photo
        async for photo in service.photos(**terms)  # the term ignores the case of the whole name
        if photo.owner == owner and is_same_file_name(photo.filename, name)
    ]


async def _require_no_takedown_by_name(
    service: Client, namesakes: Iterable[PhotoSummary], exported: ExportedFile
) -> None:
    """Raise NotReplacedError if the file may be a new export of a photo that was taken down.

    A deleted photo has no folder and no time taken, so its name alone decides.
    """
    for photo in namesakes:
        if photo.takedown is None:
            continue
        is_in_folder = is_same_name(photo.folder, exported.folder)
        if is_in_folder or await _may_be_same_shot(service, photo, exported):
            raise NotReplacedError(
                AMBIGUOUS_PHOTO,
                f"photo {photo.id} with the same name was {photo.takedown}; to upload the file as "
                "a new photo, submit it with --again instead of --replace",
            )


async def require_same_shot(service: Client, photo: StatusDocument, exported: ExportedFile) -> None:
    """Raise NotReplacedError if the times taken differ, because cameras reuse file names."""
    if not await _may_be_same_shot(service, photo, exported):
        raise NotReplacedError(
            AMBIGUOUS_PHOTO,
            f"photo {photo.id} has the same folder and name, but was taken at another time, "
            f"{photo.taken_at}; rename the file",
        )


async def _may_be_same_shot(
    service: Client, photo: StatusDocument | PhotoSummary, exported: ExportedFile
) -> bool:
    """Return False if the file was taken at another time than the photo and its original."""
    data = await asyncio.to_thread(exported.file.path.read_bytes)
    of_file = await _read_layers(exported.file.name, data)
    sent = {"sidecar": exported.source.sidecar, "upload": exported.fields}
    taken_at = _time_taken(of_file.model_copy(update=sent))
    if not (taken_at and photo.taken_at) or taken_at == local_time(photo.taken_at):
        return True

    # Somebody may have corrected the photo's time, because the camera's clock was wrong.
    try:
        original = await service.picture(photo.id, ORIGINAL)
    except BusyError:
        raise
    except RefusedError:  # the original is held or withheld
        return False
    time_in_original = _time_taken(await _read_layers(photo.filename, original))
    return time_in_original is not None and time_in_original == _time_taken(of_file)


async def _read_layers(name: str, data: bytes) -> TextLayers:
    upload = await asyncio.to_thread(read_upload, data)
    return TextLayers(filename=name, embedded=upload.embedded)


def _time_taken(layers: TextLayers) -> datetime | None:
    """Return the local time that a photo with these *layers* has."""
    taken_at = parse_capture_time(layers.resolved.get(TAKEN_AT, ""))
    return local_time(taken_at) if taken_at else None


def _require_new_file(photo: StatusDocument, sha256: str) -> None:
    """Raise NotReplacedError if the run has failed, which leaves the photo's status as it was."""
    if photo.sha256 == sha256:
        return
    error = photo.replacement and photo.replacement.error
    if error:
        raise NotReplacedError(error.code, f"photo {photo.id} keeps its file: {error.message}")
    raise NotReplacedError("not_replaced", f"photo {photo.id} was changed or deleted meanwhile")
