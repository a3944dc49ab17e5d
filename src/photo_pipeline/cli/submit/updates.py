"""Apply the texts and metadata of a list or sidecar to the photo of an earlier import."""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from photo_pipeline.cli.submit.already_uploaded import own_metadata, stored_name
from photo_pipeline.cli.submit.journal import Journal
from photo_pipeline.cli.submit.privacy import hide
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.client import Client, RefusedError
from photo_pipeline.domain.values.pictures.edit import parse_point
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.domain.values.texts.fields import EDITABLE
from photo_pipeline.domain.values.uploads.file_names import plain_folder
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.errors import MissingScopeError, PhotoDeletedError, UnknownPhotoError
from photo_pipeline.runtime.text.user_input import find_word

_NOT_UPDATED: Final = "texts and metadata of earlier uploads are not updated"

type Notify = Callable[[str], None]


async def update(
    service: Client,
    source: Source,
    photo_id: str,
    journal: Journal | None,
    notify: Notify,
    *,
    private: bool = False,
    dry_run: bool = False,
) -> bool:
    """Copy the values of *source* to the photo, and return whether that changes it.

    The photo keeps the values that *source* lacks, and those that were edited in the service. With
    *private*, the photo becomes private, or RefusedError is raised. No update publishes a photo.
    *notify* is called for each value that is not copied.
    """
    changed = await _copy_values(service, source, photo_id, journal, notify, dry_run=dry_run)
    # Hide the photo last: that marks it as edited, which `_merge_metadata` takes for a user's edit.
    if private and await hide(service, photo_id, dry_run=dry_run):
        return True
    return changed


async def _copy_values(
    service: Client,
    source: Source,
    photo_id: str,
    journal: Journal | None,
    notify: Notify,
    *,
    dry_run: bool,
) -> bool:
    metadata_changed = False
    try:
        # Merge the metadata first. Correcting the texts marks the photo as edited, which the merge
        # would mistake for a user's edit.
        metadata_changed = await _merge_metadata(
            service, source, photo_id, journal, notify, dry_run=dry_run
        )
        texts_changed = await _correct_texts(service, source, photo_id, notify, dry_run=dry_run)
    except RefusedError as error:
        if error.problem_code == MissingScopeError.code:
            notify(f"{_NOT_UPDATED}: {error.message}")
        elif error.problem_code not in (UnknownPhotoError.code, PhotoDeletedError.code):
            raise
        # A missing or deleted photo is no error here: the caller sees it in the status.
        return metadata_changed
    return metadata_changed or texts_changed


async def _merge_metadata(
    service: Client,
    source: Source,
    photo_id: str,
    journal: Journal | None,
    notify: Notify,
    *,
    dry_run: bool,
) -> bool:
    """Merge the metadata of a list's row into the photo; return whether the photo changes."""
    has_more_than_texts = source.filename or source.fields.keys() - {*EDITABLE}
    if source.derived_folder or not has_more_than_texts:  # no list has supplied other values
        return False
    photo = await service.status(photo_id)
    if photo.status is PhotoStatus.DELETED:
        return False
    for name in _unchangeable_differences(source, photo):
        notify(
            f"{source.display_location}: the photo keeps its {name}, which an import cannot change"
        )
    metadata = _merged_metadata(source, photo, journal, notify)
    if not dry_run:
        if metadata != photo.metadata:
            await service.update(photo_id, metadata=metadata)
        if journal:
            journal.add_metadata(source)
    return metadata != photo.metadata


async def _correct_texts(
    service: Client, source: Source, photo_id: str, notify: Notify, *, dry_run: bool
) -> bool:
    body: dict[str, Any] = {name: source.fields[name] for name in EDITABLE if name in source.fields}
    if source.sidecar:
        body["sidecar"] = dict(source.sidecar)
    if not body:
        return False
    query = {"dry_run": "true"} if dry_run else {}
    response = await service.call("PATCH", "photos", photo_id, "upload", query=query, body=body)
    if kept := response["kept"]:
        notify(f"{source.display_location}: kept edits made in the service: {', '.join(kept)}")
    for each in response.get("ignored", ()):
        notify(f"the service ignored {each['field']!r}: {each['reason']}")
    return bool(response["changed"])


def _merged_metadata(
    source: Source, photo: StatusDocument, journal: Journal | None, notify: Notify
) -> dict[str, Any]:
    """Return the metadata of *photo*, plus the values of *source*, without overwriting edits.

    The service does not record who set a value, but the journal records the imported values.
    Without a journal, a value is replaced only if the photo was never edited.
    """
    last_import: Mapping[str, Any] = journal.metadata(source) if journal else {}
    never_edited = all(entry.type is not EventType.PHOTO_EDITED for entry in photo.timeline)
    merged = dict(photo.metadata)
    conflicting_fields = []
    for name, value in own_metadata(source).items():
        is_equal_or_imported = merged.get(name) in (value, last_import.get(name))
        if never_edited or is_equal_or_imported:
            merged[name] = value
        else:
            conflicting_fields.append(f"metadata.{name}")
    if conflicting_fields:
        names = ", ".join(conflicting_fields)
        notify(f"{source.display_location}: kept possible edits made in the service: {names}")
    return merged


def _unchangeable_differences(source: Source, photo: StatusDocument) -> Iterator[str]:
    """Yield the columns of *source* that differ from *photo* and that an import cannot change."""
    fields = source.fields
    if source.filename and stored_name(source.filename) != photo.filename:
        yield "filename"
    if "folder" in fields and plain_folder(fields["folder"]) != photo.folder:
        yield "folder"
    if "owner" in fields and fields["owner"] != photo.owner:
        yield "owner"
    if "preset" in fields and not find_word(fields["preset"], [photo.preset]):
        yield "preset"
    if "focal_point" in fields and parse_point(fields["focal_point"]) != photo.focal_point:
        yield "focal_point"
