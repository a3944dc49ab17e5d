"""Every error that the package raises on purpose.

An error's class determines its HTTP status, and whether a retry may succeed. Users see the first
line of the class's docstring, and the errors reference also shows its paragraph "Remedy".
"""

import math
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, time, timedelta
from typing import ClassVar, Self, override

from photo_pipeline import clock


@dataclass(frozen=True, slots=True)
class ErrorOrigin:
    """Where an error was raised: its type, and the frames of this package, outermost first."""

    type: str
    frames: tuple[str, ...]


class PhotoPipelineError(Exception):
    """Base of all errors of this package.

    ``code`` is stable and part of the public API. It defaults to the class name in snake case.
    Classes with ``own_code=False``, and classes of other modules, inherit their parent's code.
    ``http_status`` is the status of the response (RFC 9110). ``retryable`` says whether the same
    message may succeed later. ``origin`` is set on errors that a child process reported.
    """

    origin: ErrorOrigin | None = None

    code: ClassVar[str] = "internal"
    retryable: ClassVar[bool] = False
    http_status: ClassVar[int] = 500

    @override
    def __init_subclass__(
        cls, *, code: str | None = None, http_status: int | None = None, own_code: bool = True
    ) -> None:
        """Set ``code`` and ``http_status`` from class keywords; *code* defaults to the name."""
        if code is None and own_code and cls.__module__ == __name__:
            name = cls.__name__.removesuffix("Error")
            code = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name).lower()
        if code:
            cls.code = code
        if http_status:
            cls.http_status = http_status

    @classmethod
    def meaning(cls) -> str:
        """Return what every error of this class means, in one sentence for users."""
        return (cls.__doc__ or cls.code).partition("\n")[0]

    @property
    def message(self) -> str:
        """What went wrong, in one sentence for users."""
        return str(self) or self.meaning()


class ConsumerStuckError(PhotoPipelineError):
    """A consumer receives nothing although messages are waiting, so the process exits."""


class RetryableError(PhotoPipelineError, own_code=False):
    """The request failed for now and may succeed later."""

    retryable = True
    http_status = 503
    retry_after_s: int = 5  # roughly one restart of RabbitMQ or MongoDB
    wait_s: float = 0.0  # minimum delay before a subscriber's next attempt


class StoreUnavailableError(RetryableError):
    """The database is unavailable, or a migration that the request needs is not finished.

    ``in_doubt`` means that MongoDB may have executed the operation, or may still execute it.

    Remedy: Check MongoDB if the error persists; a migration needs the role `reconcile`. Clients
    retry after `Retry-After`.
    """

    def __init__(self, *args: object, in_doubt: bool = True) -> None:
        super().__init__(*args)
        self.in_doubt = in_doubt


class IndexMissingError(StoreUnavailableError, own_code=False):
    """A query names an index that does not exist, or is not complete."""


class IndexRefusedError(StoreUnavailableError, own_code=False):
    """MongoDB is available, but refuses to create an index."""


class ServiceUnavailableError(RetryableError):
    """A service that a stage calls is unavailable, or limits its rate.

    ``wait_s`` is how long the service should get no calls. It may be the value of a Retry-After
    header; anything that is not a number of seconds, such as a date or None, means the default.

    Remedy: Check that service; the web UI shows the stage's reason. Photos wait for it, by default
    for a day. Replay those that have failed.
    """

    wait_s: float = 5.0

    def __init__(self, message: object = "", wait_s: float | str | None = 5) -> None:
        super().__init__(message)
        with suppress(TypeError, ValueError, OverflowError):
            if wait_s is not None and 0 <= float(wait_s) < math.inf:
                self.wait_s = float(wait_s)


class OverloadedError(RetryableError):
    """There are too many concurrent uploads, streams, searches or new crops.

    Remedy: Retry after `Retry-After`, and close unused streams. For uploads, raise
    `PHOTO_MAX_UPLOADS`.
    """

    retry_after_s = 2  # most uploads take a second or two


class DownloadNotReadyError(RetryableError):
    """A photo of this download is being processed or checked, so the ZIP file would not be whole.

    Remedy: Retry after `Retry-After`. If that does not help, `POST /downloads` for the same photos
    says which one waits for a moderator or has failed.
    """

    retry_after_s = 10


class UploadInProgressError(RetryableError, http_status=409):
    """Another upload to this URL is still in progress.

    Remedy: Wait for that upload to end.
    """


class WrongOffsetError(RetryableError, http_status=409):
    """The resumable upload must continue at another offset.

    Remedy: Continue at the `Upload-Offset` of this response, or of `HEAD`.
    """


class StalledChunkError(RetryableError, http_status=423):
    """The request has stalled, and the resumable upload has kept the bytes that arrived.

    tus clients retry 423 and 5xx, but some give up after 408 or 409. A 5xx would alert the operator
    to the bad connection of a client.

    Remedy: Continue at the `Upload-Offset` of this response, or of `HEAD`.
    """


class DailyLimitError(RetryableError, http_status=429):
    """The key or the owner has reached its daily limit.

    ``retry_after_s`` is the time until the next day.

    Remedy: Retry after `Retry-After`, or raise the `max_per_day` of the key or the owner.
    """

    def __init__(self, message: str = "", retry_after_s: int = 3600) -> None:
        super().__init__(message)
        self.retry_after_s = retry_after_s

    @classmethod
    def until_midnight(cls, limit: str) -> Self:
        """Return an error with a retry at midnight UTC; *limit* is like "the limit of 9 photos"."""
        now = clock.now()
        tomorrow = datetime.combine(now.date() + timedelta(days=1), time(), UTC)
        message = f"{limit} a day is reached; the next day begins at 00:00 UTC"
        return cls(message, int((tomorrow - now).total_seconds()) + 1)


class DetectionUnavailableError(RetryableError):
    """The preset needs a detector that is not installed.

    Remedy: The preset has a gate, so install the `detect` extra, which checks its photos.
    """

    retry_after_s = 60  # an operator has to install it


class BrokerUnavailableError(RetryableError):
    """RabbitMQ is unavailable.

    Remedy: Check RabbitMQ if the error persists. Clients retry after `Retry-After`.
    """


class DecoderCrashedError(RetryableError):
    """The process that worked on this photo crashed.

    Remedy: Check the file and the worker's memory limit, then replay.
    """


class StageTimeoutError(RetryableError):
    """The stage did not finish this photo within its time limit.

    Remedy: Raise `PHOTO_STAGE_TIMEOUT_S` or give the worker more CPU, then replay.
    """


class MissingSettingError(RetryableError, own_code=False):
    """This process lacks a setting that another process of the same role has."""


class SandboxUnavailableError(RetryableError):
    """The worker could not start a process for this photo.

    Remedy: Check the worker's log, memory and process limit.
    """


class WebhookFailedError(RetryableError):
    """The webhook's receiver did not accept the event.

    Remedy: Repair the receiver, then replay.
    """

    def __init__(self, *args: object, wait_s: float = 0.0) -> None:
        super().__init__(*args)
        self.wait_s = wait_s


class WebhookGoneError(WebhookFailedError):
    """The webhook's receiver wants no more events (410 Gone).

    Remedy: Remove its URL from `PHOTO_WEBHOOK_URLS`.
    """

    retryable = False


class WebhookTimeoutError(WebhookFailedError, own_code=False):
    """The webhook's receiver did not respond in time."""


class TrialUnansweredError(RetryableError):
    """No worker responded to the dry run of the dead letter in time.

    Remedy: Check that the stage has a worker and is not paused.
    """


class SearchUnavailableError(RetryableError):
    """The role search is not running, or a search lacks its model or its index.

    Remedy: `detail` says what is missing. Run the role, and check `PHOTO_UNDERSTANDING` and
    `PHOTO_SEARCH_URL`.
    """


class SearchSlowError(SearchUnavailableError, own_code=False):
    """The role search is running, but has not responded in time."""


class UnexpectedError(RetryableError, code="unexpected_error", http_status=500):
    """An unexpected error occurred.

    Remedy: Read the traceback with `photo-pipeline dead show`.
    """


class PrivacyViolationError(UnexpectedError):
    """A rendition contains metadata that must not be published.

    Remedy: Report it as a bug. The rendition was not published.
    """


class FidelityViolationError(UnexpectedError):
    """A rendition differs too much from its photo.

    Remedy: If `quality` is very low, raise it. Otherwise report a bug. The rendition was not
    published.
    """


class BlurUnavailableError(UnexpectedError):
    """Faces or licence plates must be blurred, but this worker cannot detect them.

    The error is retryable, because another worker may have a detector.

    Remedy: Install the `detect` extra and its models (for plates, `download-models --plates`),
    then replay.
    """


class FaceModelPendingError(BlurUnavailableError, own_code=False):
    """Faces must be blurred, but the face model could not be downloaded yet."""


class PlateModelPendingError(BlurUnavailableError, own_code=False):
    """Licence plates must be blurred, and the plate model is being downloaded."""


class PlateModelMissingError(BlurUnavailableError, own_code=False):
    """Licence plates must be blurred, but this worker could not get the plate model yet."""


class OcrModelPendingError(DetectionUnavailableError, own_code=False):
    """Text must be read, and the OCR model is being downloaded."""


class CheckNotRepeatedError(DetectionUnavailableError, own_code=False):
    """A photo has passed its gate, and another run could not repeat one of the checks."""


class BlobUnavailableError(RetryableError, code="storage_unavailable"):
    """The photo storage or the archive is unavailable.

    Remedy: Run `photo-pipeline check`, repair the storage, and try again.
    """


class StorageDownError(BlobUnavailableError, own_code=False):
    """The photo storage or the archive is unreachable, or refuses all requests.

    Unlike other storage errors, it never concerns a single photo.
    """


class StorageFullError(BlobUnavailableError):
    """The photo storage or the archive is full.

    Remedy: Free some space, for example with `photo-pipeline empty-trash`. Uploads stop at
    `PHOTO_STORAGE_RESERVE_BYTES`.
    """

    retry_after_s = 60  # an operator has to free space


class StorageReserveError(StorageFullError, own_code=False):
    """There is no room for new photos at the moment; try again later.

    The remaining space is reserved for renditions. Unlike other storage errors, its message is safe
    to show to clients, except end users. The message consists of ``reason`` and ``remedy``.
    """

    remedy = "run photo-pipeline empty-trash, make room, or change PHOTO_STORAGE_RESERVE_BYTES"

    def __init__(self, free_bytes: int, needed_bytes: int) -> None:
        self.reason = (
            f"the photo storage has {free_bytes / 1e9:,.1f} GB free, and uploads are refused below "
            f"{needed_bytes / 1e9:,.1f} GB"
        )
        super().__init__(f"{self.reason}; {self.remedy}")


class WrongStorageError(BlobUnavailableError, own_code=False):
    """This process uses a photo storage or archive that does not belong to the database."""

    retry_after_s = 60  # an operator has to correct a setting or mount a volume


class RecoveryNeededError(WrongStorageError, own_code=False):
    """The database was restored from a backup, and waits for photo-pipeline recover."""


class SiteMovedError(RecoveryNeededError, own_code=False):
    """The site has moved to another server, which has restored its backup."""


class PermanentError(PhotoPipelineError, own_code=False):
    """The request can never succeed."""


class RefusedByStageError(PermanentError):
    """A stage has refused the photo.

    Remedy: Read the message, which comes from a stage of another package. Replay the photo if you
    have removed the cause.
    """


class MalformedMessageError(PermanentError):
    """The message cannot be parsed.

    Remedy: Correct the program that published it, and discard the dead letter.
    """


class AccessError(PermanentError, own_code=False):
    """The caller may not do this."""

    challenge: ClassVar[str]  # for the header WWW-Authenticate (RFC 6750)


class NotAuthenticatedError(AccessError, http_status=401):
    """The request needs a valid key.

    Remedy: Send a key or token as `Authorization: Bearer …`.
    """

    challenge = 'Bearer realm="photo-pipeline"'


class MissingScopeError(AccessError, http_status=403):
    """The key is valid, but lacks the scope that this request needs.

    Remedy: Use a key with the scope that `detail` names.
    """

    challenge = f'{NotAuthenticatedError.challenge}, error="insufficient_scope"'


class PresetNotAllowedError(PermanentError, http_status=403):
    """The key or the token may only upload with another preset.

    Remedy: Use a key or a token for that preset, or leave out `preset`.
    """


class QuotaExceededError(PermanentError, http_status=403):
    """The photo would exceed its owner's quota of photos or bytes, or with the trash twice that.

    Remedy: Delete photos or empty the trash, as the message says. Or raise the quota with
    `PUT /owners/{owner}`.
    """


class EditLimitError(PermanentError, http_status=403):
    """The owner has changed this photo as often as a token may.

    Remedy: Upload the photo again, or change it with a key.
    """


class ForeignOriginError(PermanentError, http_status=403):
    """The request came from an origin that PHOTO_ALLOWED_ORIGINS does not list.

    Remedy: Add the origin to that setting.
    """


class ForeignHostError(PermanentError, http_status=403):
    """The request was sent to a host name that is not the API's own, and the API has no keys.

    Remedy: Configure keys, or set `PHOTO_PUBLIC_URL`.
    """


class WithheldError(PermanentError, http_status=403):
    """The photo's preset allows only its watermarked or blurred pictures to be served.

    Remedy: Use a rendition that the status document lists.
    """


class InvalidSignatureError(PermanentError, http_status=403):
    """The picture needs a signed URL.

    Remedy: Use a rendition's `url` from the status document unchanged, or send a key. Instead of a
    box such as `400x400`, use a public crop such as `w480-1x1`. A guest's URL works only while its
    share is open and shows the photo.
    """


class SignatureExpiredError(PermanentError, http_status=403):
    """The signed URL has expired; the status document has a new one.

    Remedy: Read the status document again.
    """


class HeldError(PermanentError, http_status=403):
    """Detection flagged the photo, or a moderator rejected it; only its status is available.

    Remedy: A moderator can approve it with `POST /review/{id}`.
    """


class PhotoDeletedError(PermanentError, http_status=410):
    """The photo was deleted.

    Remedy: Remove your links to it.
    """


class StageFailedError(PermanentError):
    """The stage had already failed.

    ``stored_code`` is the code of that error.

    Remedy: Fix the earlier error, then replay.
    """

    def __init__(self, message: str, stored_code: str) -> None:
        super().__init__(message)
        self.stored_code = stored_code


class UnroutableError(PermanentError):
    """No queue accepts the message.

    Remedy: Start the consuming role, which creates the queue. Then replay.
    """


class ForwardFailedError(PermanentError):
    """The stage is done, but its worker cannot forward the photo.

    Remedy: If the next stage has no queue yet, start its role to create one. Then replay.
    """


class CrashLoopError(PermanentError):
    """The stage was started many times for this photo and never finished.

    Remedy: Find out why the worker dies, often from a memory limit, then replay.
    """


class MemoryLimitError(PermanentError, code="memory_limit_exceeded"):
    """The photo needs more memory than a stage may use.

    Remedy: Raise `PHOTO_STAGE_MEMORY_BYTES`, then replay.
    """


class ArchiveCorruptError(PermanentError):
    """The stored file does not match its checksum in the status document.

    Remedy: Restore the file from a backup or reprocess the photo, then replay.
    """


class InvalidPresetError(PermanentError):
    """The preset is invalid.

    Remedy: Correct the parameters for this version of the stage, and reprocess the photo.
    """


class WebhookRefusedError(PermanentError):
    """The webhook's URL is not allowed.

    Remedy: Add a private network to `PHOTO_WEBHOOK_ALLOWED_NETWORKS`, then replay.
    """


class UnknownPhotoError(PermanentError, http_status=404):
    """There is no photo with this id.

    Remedy: Check the id. An owner's token finds only that owner's photos.
    """


class UnknownOwnerError(PermanentError, http_status=404):
    """The owner has never had a photo, a name, a logo or a quota, or has been erased.

    Remedy: Check the id, which is compared exactly.
    """


class UnknownUploadAddressError(PermanentError, http_status=404):
    """There is no such upload URL.

    Remedy: Create one with `POST /uploads`, or with `POST /tus/` for a resumable upload.
    """


class UploadAddressUsedError(PermanentError, http_status=409):
    """A photo was already uploaded to this URL.

    Remedy: Create another URL with `POST /uploads`.
    """


class OwnerErasedError(PermanentError, http_status=410):
    """The photo's owner was erased or banned during the upload.

    Remedy: Do not retry.
    """


class UploadAddressExpiredError(PermanentError, http_status=410):
    """The upload URL has expired.

    Remedy: Create another URL with `POST /uploads`.
    """


class UnknownDownloadError(PermanentError, http_status=404):
    """There is no such download, or it has expired.

    Remedy: Prepare it again with `POST /downloads`.
    """


class UnknownShareError(PermanentError, http_status=404):
    """There is no such share, or it has ended.

    Remedy: Use the `id` from `POST /shares`, or create another share.
    """


class UnknownRenditionError(PermanentError, http_status=404):
    """The photo has no rendition with this name.

    Remedy: Use a name from `renditions` in the status document.
    """


class MissingBlobError(PermanentError, http_status=404):
    """The stored file is missing or damaged.

    Remedy: Check the storage, then run `photo-pipeline recover --missing-files`. Without a backup,
    `recover` alone uses the archive, and makes renditions again.
    """


class UnknownDeadLetterError(PermanentError, http_status=404):
    """There is no dead letter with this id.

    Remedy: Take the id from `GET /dead`.
    """


class UnknownJobError(PermanentError, http_status=404):
    """There is no job with this id.

    Remedy: Take the id from `GET /jobs`.
    """


class UnknownPictureError(PermanentError, http_status=404):
    """There is no blocklist entry with this id.

    Remedy: Take the id from `GET /known`.
    """


class KnownPicturesFullError(PermanentError, http_status=409):
    """The blocklist is full.

    Remedy: Remove entries. It has room for a million.
    """


class JobEndedError(PermanentError, http_status=409):
    """The job has ended.

    Remedy: Create a new job.
    """


class NotReadyError(PermanentError, http_status=409):
    """The rendition is not ready yet.

    Remedy: Wait for the outcome with `GET /status/{id}?wait=30`. For a download, `detail` names the
    photos, and what each waits for.
    """


class NotFinishedError(PermanentError, http_status=409):
    """The photo is still being processed.

    Remedy: Wait for the outcome with `GET /status/{id}?wait=30`.
    """


class AwaitingDetectionError(PermanentError, http_status=409):
    """The photo is held until detection has checked it.

    Remedy: Wait for the outcome with `GET /status/{id}?wait=30`.
    """


class NotModeratedError(PermanentError, http_status=409):
    """The photo has no verdict: it has no gate, or detection has not checked it yet.

    Remedy: Wait for detection. Without a verdict, a photo can be rejected but not approved.
    """


class NotAppealableError(PermanentError, http_status=409):
    """The photo is neither rejected nor blocked, so there is nothing to appeal against.

    Remedy: Read `moderation.verdict`. A photo with the verdict `review` already waits.
    """


class PreservedError(PermanentError, http_status=409):
    """A moderator has preserved the photo, so its file cannot be replaced.

    Remedy: Upload the new file as another photo.
    """


class StageNotReusableError(PermanentError, http_status=409):
    """The run must start earlier: a stage before it is not done, or has other parameters.

    Remedy: Leave out `from_stage`, or name an earlier stage.
    """


class DeadLetterClosedError(PermanentError, http_status=409):
    """The dead letter has already been replayed or discarded.

    Remedy: No action is needed.
    """


class DeadLetterObsoleteError(PermanentError, http_status=409):
    """The dead letter is obsolete: its photo was deleted or processed again.

    Remedy: Discard it.
    """


class NotReplayableError(PermanentError, http_status=409):
    """The dead letter cannot be replayed, only discarded.

    Remedy: Discard it.
    """


class BadInputError(PermanentError, own_code=False):
    """The request is invalid."""

    http_status = 400


class InvalidRequestError(BadInputError):
    """The request is malformed.

    Remedy: Correct what `detail` names.
    """


class InvalidQueryError(InvalidRequestError, own_code=False):
    """The query parameters are invalid; ``reason`` begins with the parameter's name."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"invalid query: {reason}")
        self.reason = reason


class FieldTooLargeError(BadInputError):
    """A form field is too long.

    Remedy: Shorten the field that `detail` names.
    """


class PreconditionFailedError(BadInputError, http_status=412):
    """If-Match does not match, a download cannot resume, or Tus-Resumable is not 1.0.0.

    Remedy: Read the resource again, and retry with its current `ETag`. For a download link, delete
    the partial file and begin again.
    """


class TusVersionError(PreconditionFailedError, own_code=False):
    """The request does not name the supported version of tus."""


class RangeNotSatisfiableError(BadInputError, http_status=416):
    """The requested range starts after the end of the file.

    Remedy: Take the file's size from `Content-Range`.
    """

    def __init__(self, size: int) -> None:
        super().__init__(f"the file has {size} bytes")
        self.size = size


class StalledUploadError(BadInputError, http_status=408):
    """The upload stalled before it was complete.

    Remedy: Retry. An upload must send something every 60 seconds, and reach
    `PHOTO_MIN_UPLOAD_BYTES_PER_S`.
    """


class BodyTooLargeError(BadInputError, http_status=413):
    """The upload is too large.

    Remedy: Send less, or raise `PHOTO_MAX_UPLOAD_BYTES` or the upload URL's limit.
    """


class UnsupportedFormatError(BadInputError, http_status=415):
    """The file is not an image in a supported format.

    Remedy: Convert it to an input format: see docs/reference/input-files.md.
    """


class WrongContentTypeError(UnsupportedFormatError, own_code=False):
    """The request has a Content-Type that the endpoint does not accept."""


class TextInsteadOfFileError(UnsupportedFormatError, own_code=False):
    """The form has text, such as a path, where the content of a file belongs."""


class KeyReusedError(BadInputError, http_status=422, code="idempotency_key_reused"):
    """This Idempotency-Key was already used for a different upload.

    Remedy: Use a new key for each upload.
    """


class UnknownPresetError(BadInputError, http_status=422):
    """There is no preset with this name.

    Remedy: Take the name from `GET /presets`.
    """


class UnknownStageError(BadInputError, http_status=422):
    """There is no stage with this name.

    Remedy: Use a stage that `GET /presets` shows.
    """


class EmptyFileError(BadInputError, http_status=422):
    """The file is empty.

    Remedy: Check that the client sends the content of the file.
    """


class UnreadableImageError(BadInputError, http_status=422):
    """The image cannot be read.

    Remedy: The file is damaged, so ask the uploader for another copy.
    """


class DamagedRecordError(UnreadableImageError, own_code=False):
    """A recovery record or the record of an edit in the photo storage cannot be parsed."""


class TooManyPixelsError(BadInputError, http_status=422):
    """The image has too many pixels.

    Remedy: Scale it down, or raise `PHOTO_MAX_PIXELS`.
    """


class SetupError(PhotoPipelineError):
    """The process cannot start."""


class SettingsError(SetupError):
    """One or more settings are invalid."""


@contextmanager
def reading_setting(name: str) -> Iterator[None]:
    """Turn a ValueError into a SettingsError that names the setting."""
    try:
        yield
    except ValueError as error:
        raise SettingsError(f"{name}: {error}") from None


class MissingProgramError(SetupError, own_code=False):
    """A program that the command calls is not installed."""


class BackupError(PhotoPipelineError, own_code=False):
    """A backup or a restore has failed."""


class MissingRepositoryError(BackupError, own_code=False):
    """The repository of the backups does not exist, or restic cannot reach it."""


class MoveError(PhotoPipelineError, own_code=False):
    """The move of the photos to a bucket was refused, or has failed."""


class EmbeddedServerError(SetupError):
    """An embedded server is missing or did not start."""


class ServerNotInstalledError(EmbeddedServerError, own_code=False):
    """The program of an embedded server is not installed.

    The message consists of ``reason`` and ``remedy``.
    """

    remedy = "run both in containers with docker compose"

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason}; or {self.remedy}")
        self.reason = reason


def error_class(code: str) -> type[PhotoPipelineError] | None:
    """Return the class with this *code*, for an error that a child process reported."""
    pending = [PhotoPipelineError]
    while pending:
        cls = pending.pop()
        if cls.__dict__.get("code") == code:  # its own code, not an inherited one
            return cls
        pending.extend(cls.__subclasses__())
    return None
