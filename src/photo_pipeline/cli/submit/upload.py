"""Upload one file, follow its photo, and turn errors into results.

One bad file must not stop the others, so these functions return errors instead of raising them.
"""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from hashlib import sha256 as sha256_of
from pathlib import Path
from typing import Final, NamedTuple
from uuid import uuid4

from photo_pipeline.cli.submit.already_uploaded import UploadedPhotos, own_metadata
from photo_pipeline.cli.submit.following import follow
from photo_pipeline.cli.submit.journal import Journal, JournalError, file_state
from photo_pipeline.cli.submit.output.saved import SaveFolder
from photo_pipeline.cli.submit.privacy import (
    PRIVATE,
    PrivateUploads,
    has_ignored_private,
    is_private,
)
from photo_pipeline.cli.submit.progress import Phase, Progress, Report
from photo_pipeline.cli.submit.replacing import ExportedFile, NotReplacedError, Replacements
from photo_pipeline.cli.submit.result import Ending, PhotoChange, SubmitResult, final_result
from photo_pipeline.cli.submit.sources.fetching import Fetcher, FetchError, LocalFile
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.cli.submit.takedowns import TakenDownError
from photo_pipeline.cli.submit.updates import update
from photo_pipeline.client import (
    BusyError,
    Client,
    RefusedError,
    UnexpectedAnswerError,
    UnreachableError,
    Uploaded,
)
from photo_pipeline.client.files import checksum
from photo_pipeline.domain.photo import PhotoError
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.errors import MissingScopeError
from photo_pipeline.runtime.backoff import backoff_s, with_jitter_s
from photo_pipeline.runtime.console import printable

UPLOAD_TRIES: Final = 12  # long enough for a restart of the service
MAX_RETRY_AFTER_S: Final = 300.0  # report a longer outage instead of waiting
MIN_OUTAGE_PAUSE_S: Final = 30.0  # a Retry-After this long means an outage, not a busy service

IDENTIFYING: Final = ("preset", "owner", "folder")
"""Fields of a source that identify its photo. The others, such as a caption, only describe it."""

_UNCHECKED_NOTICE: Final = "earlier uploads are not checked, because the key lacks the scope read"
_SERVICE_ERRORS: Final = (RefusedError, UnexpectedAnswerError, UnreachableError)
_ENDINGS: Final = {
    UnexpectedAnswerError: Ending.REFUSED,
    UnreachableError: Ending.UNREACHABLE,
    NotReplacedError: Ending.FAILED,
    FetchError: Ending.UNREADABLE,
}


@dataclass(frozen=True, slots=True)
class SubmitOptions:
    """The settings that all uploads of a command share.

    ``fields`` are the common form fields, and ``save`` is the folder for renditions.
    ``uploaded_photos`` finds the photos of earlier commands. ``key_salt`` is random with
    ``--again``: it changes the idempotency keys, so that the uploads create new photos. With
    ``waits``, the command waits for the outcomes. The service groups the uploads under the id
    ``batch``. With ``replacements``, a changed file replaces the original of its photo.
    """

    fields: Mapping[str, str]
    preset: str = ""
    preset_version: str = ""
    save: SaveFolder | None = None
    journal: Journal | None = None
    uploaded_photos: UploadedPhotos = field(default_factory=UploadedPhotos)
    key_salt: str = ""
    waits: bool = True
    max_tries: int = UPLOAD_TRIES
    batch: str = field(default_factory=lambda: uuid4().hex)
    private_uploads: PrivateUploads = field(default_factory=PrivateUploads)
    replacements: Replacements | None = None

    def form(self, source: Source) -> dict[str, str]:
        """Return the form fields for *source*; its own fields override the common fields."""
        fields = {**self.fields, **source.fields}
        if "metadata" in self.fields and "metadata" in source.fields:
            common = json.loads(self.fields["metadata"])
            own = json.loads(source.fields["metadata"])
            fields["metadata"] = json.dumps({**common, **own})
        return fields

    def upload_form(self, source: Source) -> dict[str, str]:
        """Return the form fields for a new photo, which is private if its library says so.

        An existing photo does not become private that way, or each import would undo ``unhide``.
        """
        privacy = {PRIVATE: "true"} if source.is_private else {}
        return {**self.form(source), **privacy}

    def exported_file(self, source: Source, file: LocalFile, sha256: str) -> ExportedFile:
        fields = {"preset": self.preset, **self.upload_form(source)}
        return ExportedFile(source, file, sha256, fields)

    def identity(self, source: Source, form: Mapping[str, str]) -> dict[str, str]:
        """Return the fields of *form* that an existing photo must have to match *source*.

        These are the IDENTIFYING fields, and the common fields and metadata values that *source*
        does not override.
        """
        inherited = self.fields.keys() - source.fields.keys()
        fields = {name: form[name] for name in form if name in IDENTIFYING or name in inherited}
        if "metadata" in self.fields:
            metadata = json.loads(self.fields["metadata"] or "{}")
            own = own_metadata(source)
            fields["metadata"] = json.dumps({k: v for k, v in metadata.items() if k not in own})
        return {"preset": self.preset, **fields}


def upload_key(
    source: Source,
    sha256: str,
    form: Mapping[str, str],
    options: SubmitOptions,
    obsolete_id: str = "",
) -> str:
    """Return the idempotency key of an upload: the same for the same source, bytes and form.

    *obsolete_id* names an earlier photo that is lost or unusable; it changes the key.
    """
    parts = source.name, sha256, form, options.preset_version, options.key_salt, obsolete_id
    return sha256_of(json.dumps(parts, sort_keys=True).encode()).hexdigest()


async def upload(
    service: Client,
    fetcher: Fetcher,
    source: Source,
    options: SubmitOptions,
    report: Report,
    *,
    obsolete_id: str = "",
) -> Uploaded | SubmitResult:
    """Upload *source* unless it has a photo; retry while the service is busy or unreachable.

    Raises JournalError if the journal cannot be written.
    """
    if source.problem:
        failure = _Failure(Ending.UNREADABLE, "invalid_entry", source.problem)
        return _failed(source.display_location, failure, report)
    wants_new_photo = options.key_salt or obsolete_id
    try:
        if options.journal and not wants_new_photo:
            photo_id = await asyncio.to_thread(options.journal.photo_id, source)
            if photo_id is not None:
                return Uploaded(photo_id, "", repeated=True)
        async with fetcher.fetched(source, report) as file:
            return await _upload_file(service, source, file, options, report, obsolete_id)
    except TakenDownError as error:
        report(Progress(phase=Ending.KNOWN))
        return SubmitResult(
            file=source.display_location,
            status=Ending.KNOWN,
            photo_id=error.photo_id,
            change=PhotoChange.UNCHANGED,
            takedown=error.takedown,
        )
    except JournalError:
        raise
    except Exception as error:  # noqa: BLE001  # any other error concerns this file alone
        result = _failed(source.display_location, _explain(error), report)
        is_outage = isinstance(error, (BusyError, UnreachableError))
    if options.journal and result.error and not is_outage:
        # A failure's line replaces the line with the photo's id. Record it only if that id is
        # obsolete: the photo no longer exists, or the service has refused the changed file.
        keeps_earlier_photo = options.key_salt or options.replacements
        is_changed_file = result.status is Ending.REFUSED and not keeps_earlier_photo
        if obsolete_id or is_changed_file or not _has_photo(options.journal, source):
            options.journal.add_failure(source, result.error)
    return result


def _has_photo(journal: Journal, source: Source) -> bool:
    """Return whether *journal* has a photo id for *source*, without reading the source's file."""
    record = journal.records.get(source.name) or {}
    return bool(record.get("id"))


class _Failure(NamedTuple):
    """How an upload has failed."""

    status: Ending
    code: str
    message: str


def _explain(error: Exception) -> _Failure:
    """Return the failure of an upload that raised *error*."""
    match error:
        case RefusedError():
            return _Failure(Ending.REFUSED, error.problem_code, error.message)
        case UnexpectedAnswerError() | UnreachableError() | NotReplacedError() | FetchError():
            ending = next(ending for kind, ending in _ENDINGS.items() if isinstance(error, kind))
            return _Failure(ending, error.code, error.message)
        case OSError():
            return _Failure(Ending.UNREADABLE, "unreadable_file", error.strerror or str(error))
        case _:
            message = f"{type(error).__name__}: {error}"
            return _Failure(Ending.UNREADABLE, "unexpected_error", message)


async def _upload_file(
    service: Client,
    source: Source,
    file: LocalFile,
    options: SubmitOptions,
    report: Report,
    obsolete_id: str,
) -> Uploaded:
    # Take size and mtime before reading the bytes, in case the file changes meanwhile.
    size_and_mtime = file_state(file.path)
    sha256 = await asyncio.to_thread(checksum, file.path)
    uploaded = None
    if options.replacements:
        exported = options.exported_file(source, file, sha256)
        attempt = partial(options.replacements.send, service, exported, report)
        uploaded, _ = await _with_retries(attempt, report, options.max_tries)
    if uploaded is None:
        uploaded = await _find_or_create(
            service, source, file, sha256, options, report, obsolete_id=obsolete_id
        )
    if options.journal:
        options.journal.add_photo(source, uploaded, sha256, size_and_mtime)
    if options.save:
        options.save.remember(source, uploaded.key, uploaded.id)
    return uploaded


async def _find_or_create(
    service: Client,
    source: Source,
    file: LocalFile,
    sha256: str,
    options: SubmitOptions,
    report: Report,
    *,
    obsolete_id: str,
) -> Uploaded:
    """Return the photo that has the bytes of *file*, or else upload a new photo."""
    fields = options.upload_form(source)
    identity = options.identity(source, fields)
    names = file.name, *file.other_names
    notify = partial(_notify, report)

    async def find_or_send(key: str) -> Uploaded:
        if not (options.key_salt or options.replacements):  # --again and --replace need a new photo
            earlier_id = await options.uploaded_photos.find(
                service, source, names, sha256, identity, notify, private=is_private(fields)
            )
            if earlier_id is not None:
                return Uploaded(earlier_id, key, repeated=True)
        options.private_uploads.check(fields)
        name = printable(file.name)
        form = {**_unkeyed_fields(source, options), **fields}
        return await service.upload(file.path, name=name, idempotency_key=key, form=form)

    while True:  # repeat until the upload yields a photo that no other source has
        key = upload_key(source, sha256, fields, options, obsolete_id)
        saved_id = options.save.photo_id(source, key) if options.save else None
        if saved_id:
            return Uploaded(saved_id, key, repeated=True)
        attempt = partial(find_or_send, key)
        uploaded, seconds = await _with_retries(attempt, report, options.max_tries)
        if options.uploaded_photos.assign(uploaded.id, source.name):
            break
        obsolete_id = uploaded.id  # another source has that photo, so upload with a new key
    options.private_uploads.observe(uploaded)
    for name, reason in uploaded.ignored:
        notify(f"the service ignored {name!r}: {reason}")
    return replace(uploaded, seconds=seconds)


def _unkeyed_fields(source: Source, options: SubmitOptions) -> dict[str, str]:
    """Return the form fields that are not part of the idempotency key."""
    fields = {"batch": options.batch}
    if source.sidecar:
        fields["sidecar"] = json.dumps(dict(source.sidecar), ensure_ascii=False)
    return fields


def _notify(report: Report, notice: str) -> None:
    report(Progress(phase=Phase.ACCEPTED, notice=notice))


async def refresh(
    service: Client, source: Source, uploaded: Uploaded, options: SubmitOptions, report: Report
) -> bool | SubmitResult:
    """Update an existing photo from *source*; return whether it has changed, or the failure.

    Raises JournalError if the journal cannot be written.
    """
    notify = partial(_notify, report)
    private = is_private(options.form(source)) or has_ignored_private(uploaded)
    attempt = partial(
        update, service, source, uploaded.id, options.journal, notify, private=private
    )
    try:
        changed, _ = await _with_retries(attempt, report, options.max_tries)
    except _SERVICE_ERRORS as error:
        failed = _failed(source.display_location, _explain(error), report)
        return replace(failed, photo_id=uploaded.id)
    return changed


async def _with_retries[T](
    attempt: Callable[[], Awaitable[T]], report: Report, max_tries: int
) -> tuple[T, float]:
    """Return the result of the first *attempt* that succeeds, and its duration in seconds."""
    tries = 0
    while True:
        report(Progress(phase=Phase.UPLOADING))
        began = time.monotonic()
        problem: UnreachableError | BusyError
        try:
            result = await attempt()
        except BusyError as error:
            problem = error
            code = error.problem_code
            wait_s = error.retry_after_s
        except UnreachableError as error:
            problem = error
            code = error.code
            wait_s = None
        else:
            report(Progress(phase=Phase.ACCEPTED))
            return result, time.monotonic() - began
        tries += 1
        if wait_s is None:
            wait_s = backoff_s(tries)
        if tries >= max_tries or wait_s > MAX_RETRY_AFTER_S:
            raise problem
        is_outage = wait_s >= MIN_OUTAGE_PAUSE_S or tries >= UPLOAD_TRIES
        hindrance = problem.message if is_outage else None
        report(Progress(phase=Phase.BUSY, code=code, hindrance=hindrance))
        await asyncio.sleep(with_jitter_s(wait_s))


async def confirm(
    service: Client, source: Source, uploaded: Uploaded, options: SubmitOptions, report: Report
) -> SubmitResult:
    """Return the result of an upload without waiting for its outcome.

    If an earlier command has created the photo, check that the service still has it: the journal
    may come from another installation, or be missing from a backup.
    """
    make_result = partial(SubmitResult, file=source.display_location, photo_id=uploaded.id)
    if not uploaded.repeated:
        return make_result(status=Ending.UPLOADED)
    read_status = partial(service.status, uploaded.id)
    try:
        document, _ = await _with_retries(read_status, report, options.max_tries)
    except RefusedError as error:
        return _unconfirmed(source, uploaded, options, error, report)
    except (UnexpectedAnswerError, UnreachableError) as error:
        reason = PhotoError(code=error.code, message=error.message)
        return make_result(status=Ending.UNKNOWN, error=reason)
    is_deleted = document.status is PhotoStatus.DELETED
    return make_result(status=Ending.DELETED if is_deleted else Ending.KNOWN)


def _unconfirmed(
    source: Source, uploaded: Uploaded, options: SubmitOptions, error: RefusedError, report: Report
) -> SubmitResult:
    """Return the result of an earlier upload whose status the service has refused to return."""
    make_result = partial(SubmitResult, file=source.display_location, photo_id=uploaded.id)
    message = error.message
    if error.problem_code == MissingScopeError.code:
        # The key may not read the photo. Assume that it exists, unless the journal shows that it
        # was uploaded to another service.
        other_url = options.journal and options.journal.other_service(source)
        if not other_url:
            _notify(report, _UNCHECKED_NOTICE)
            return make_result(status=Ending.KNOWN)
        message = f"was imported into {other_url}; use another journal, or a key with scope read"
    reason = PhotoError(code=error.problem_code, message=message)
    return make_result(status=Ending.UNKNOWN, error=reason)


async def await_outcome(
    service: Client, source: Source, uploaded: Uploaded, options: SubmitOptions, report: Report
) -> SubmitResult:
    """Follow the photo and return its outcome, or why that is unknown."""
    file = source.display_location
    began = time.monotonic()
    try:
        document = await follow(service, uploaded.id, report)
        if uploaded.repeated and (
            _has_retryable_failure(document) or _is_outdated(document, options)
        ):
            document = await _process_again(service, document, report) or document
    except _SERVICE_ERRORS as error:
        failure = _explain(error)._replace(status=Ending.UNKNOWN)
        return replace(_failed(file, failure, report), photo_id=uploaded.id)
    waited_s = time.monotonic() - began
    return final_result(file, document, upload_s=uploaded.seconds, waited_s=waited_s)


async def _process_again(
    service: Client, document: StatusDocument, report: Report
) -> StatusDocument | None:
    """Start another run and return its outcome; return None if the key lacks the scope."""
    try:
        await service.reprocess(document.id)
    except RefusedError as error:
        if error.problem_code == MissingScopeError.code:
            return None
        raise
    return await follow(service, document.id, report)


def _has_retryable_failure(document: StatusDocument) -> bool:
    return document.status is PhotoStatus.FAILED and any(
        stage.error is not None and stage.error.retryable for stage in document.stages
    )


def _is_outdated(document: StatusDocument, options: SubmitOptions) -> bool:
    """Return whether the photo was processed with another version of its preset.

    With a journal, return False: a resumed import does not reprocess its photos.
    """
    if options.journal or document.status not in (PhotoStatus.DONE, PhotoStatus.FAILED):
        return False
    return document.preset == options.preset and document.preset_version != options.preset_version


async def save(
    service: Client,
    folder: SaveFolder,
    source: Source,
    uploaded: Uploaded,
    result: SubmitResult,
    report: Report,
) -> SubmitResult:
    """Download the renditions of a photo that is done; return its final result."""
    if result.document is None or result.status is not Ending.DONE:
        return result
    try:
        await folder.save(service, source, uploaded.key, result.document)
    except OSError as error:
        code = "unwritable_file"
        message = error.strerror or str(error)
    except _SERVICE_ERRORS as error:
        _, code, message = _explain(error)
    else:
        report(Progress(phase=Ending.DONE))
        return result
    report(Progress(phase=Ending.UNSAVED, code=code))
    return replace(result, status=Ending.UNSAVED, error=PhotoError(code=code, message=message))


def unreachable(
    file: Path | str, error: UnreachableError, report: Report | None = None
) -> SubmitResult:
    return _failed(file, _Failure(Ending.UNREACHABLE, error.code, error.message), report)


def _failed(file: Path | str, failure: _Failure, report: Report | None) -> SubmitResult:
    if report is not None:
        report(Progress(phase=failure.status, code=failure.code))
    error = PhotoError(code=failure.code, message=failure.message)
    return SubmitResult(file=file, status=failure.status, error=error)
