"""The classes of errors.py, which clients, stages and subscribers of others rely on."""

import pytest

from photo_pipeline import errors

# class, parent, code, HTTP status, retryable, retry_after_s
RELEASED = """
PhotoPipelineError         Exception            internal               500 no  -
RetryableError             PhotoPipelineError   internal               503 yes 5
StoreUnavailableError      RetryableError       store_unavailable      503 yes 5
BlobUnavailableError       RetryableError       storage_unavailable    503 yes 5
StorageFullError           BlobUnavailableError storage_full           503 yes 60
OverloadedError            RetryableError       overloaded             503 yes 2
DetectionUnavailableError  RetryableError       detection_unavailable  503 yes 60
BrokerUnavailableError     RetryableError       broker_unavailable     503 yes 5
DecoderCrashedError        RetryableError       decoder_crashed        503 yes 5
StageTimeoutError          RetryableError       stage_timeout          503 yes 5
SandboxUnavailableError    RetryableError       sandbox_unavailable    503 yes 5
WebhookFailedError         RetryableError       webhook_failed         503 yes 5
TrialUnansweredError       RetryableError       trial_unanswered       503 yes 5
UnexpectedError            RetryableError       unexpected_error       500 yes 5
PrivacyViolationError      UnexpectedError      privacy_violation      500 yes 5
FidelityViolationError     UnexpectedError      fidelity_violation     500 yes 5
BlurUnavailableError       UnexpectedError      blur_unavailable       500 yes 5
OcrModelPendingError  DetectionUnavailableError detection_unavailable  503 yes 60
PlateModelPendingError     BlurUnavailableError blur_unavailable       500 yes 5
PlateModelMissingError     BlurUnavailableError blur_unavailable       500 yes 5
FaceModelPendingError      BlurUnavailableError blur_unavailable       500 yes 5
PermanentError             PhotoPipelineError   internal               500 no  -
MalformedMessageError      PermanentError       malformed_message      500 no  -
UnknownPhotoError          PermanentError       unknown_photo          404 no  -
UnknownRenditionError      PermanentError       unknown_rendition      404 no  -
NotReadyError              PermanentError       not_ready              409 no  -
NotFinishedError           PermanentError       not_finished           409 no  -
WithheldError              PermanentError       withheld               403 no  -
HeldError                  PermanentError       held                   403 no  -
AwaitingDetectionError     PermanentError       awaiting_detection     409 no  -
NotModeratedError          PermanentError       not_moderated          409 no  -
PhotoDeletedError          PermanentError       photo_deleted          410 no  -
StageNotReusableError      PermanentError       stage_not_reusable     409 no  -
StageFailedError           PermanentError       stage_failed           500 no  -
UnroutableError            PermanentError       unroutable             500 no  -
ForwardFailedError         PermanentError       forward_failed         500 no  -
CrashLoopError             PermanentError       crash_loop             500 no  -
MissingBlobError           PermanentError       missing_blob           404 no  -
MemoryLimitError           PermanentError       memory_limit_exceeded  500 no  -
ArchiveCorruptError        PermanentError       archive_corrupt        500 no  -
InvalidPresetError         PermanentError       invalid_preset         500 no  -
WebhookRefusedError        PermanentError       webhook_refused        500 no  -
UnknownDeadLetterError     PermanentError       unknown_dead_letter    404 no  -
DeadLetterClosedError      PermanentError       dead_letter_closed     409 no  -
DeadLetterObsoleteError    PermanentError       dead_letter_obsolete   409 no  -
NotReplayableError         PermanentError       not_replayable         409 no  -
BadInputError              PermanentError       internal               400 no  -
InvalidRequestError        BadInputError        invalid_request        400 no  -
FieldTooLargeError         BadInputError        field_too_large        400 no  -
KeyReusedError             BadInputError        idempotency_key_reused 422 no  -
UnknownPresetError         BadInputError        unknown_preset         422 no  -
UnknownStageError          BadInputError        unknown_stage          422 no  -
PreconditionFailedError    BadInputError        precondition_failed    412 no  -
RangeNotSatisfiableError   BadInputError        range_not_satisfiable  416 no  -
StalledUploadError         BadInputError        stalled_upload         408 no  -
BodyTooLargeError          BadInputError        body_too_large         413 no  -
UnsupportedFormatError     BadInputError        unsupported_format     415 no  -
EmptyFileError             BadInputError        empty_file             422 no  -
UnreadableImageError       BadInputError        unreadable_image       422 no  -
TooManyPixelsError         BadInputError        too_many_pixels        422 no  -
ConsumerStuckError         PhotoPipelineError   consumer_stuck         500 no  -
SetupError                 PhotoPipelineError   setup                  500 no  -
SettingsError              SetupError           settings               500 no  -
EmbeddedServerError        SetupError           embedded_server        500 no  -
"""


@pytest.mark.parametrize("row", RELEASED.strip().splitlines(), ids=lambda row: row.split()[0])
def test_released_error_attributes_are_unchanged(row: str) -> None:
    name, parent, code, http_status, retryable, retry_after_s = row.split()
    error = getattr(errors, name)
    assert parent == "Exception" or issubclass(error, getattr(errors, parent))
    assert error.code == code
    assert error.http_status == int(http_status)
    assert error.retryable is (retryable == "yes")
    assert str(getattr(error, "retry_after_s", "-")) == retry_after_s


def test_an_error_of_another_package_has_the_code_of_its_parent() -> None:
    class TooDarkError(errors.UnexpectedError):
        """The photo is too dark."""

    assert TooDarkError.code == errors.UnexpectedError.code
