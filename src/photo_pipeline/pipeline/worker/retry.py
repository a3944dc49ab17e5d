"""Decide whether to retry a failed attempt, without side effects."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from photo_pipeline import errors
from photo_pipeline.domain.photo import StageError
from photo_pipeline.pipeline.worker.result import AttemptResult

MAX_CRASHES: Final = 2
"""A photo that has crashed two child processes would crash a third, and delay other photos."""

MAX_WAITING_ATTEMPTS: Final = 150
"""A photo that waits for a model or a service repeats the last retry delay, by default for a day.
It cannot wait for ever, because each attempt adds to its timeline."""

_INFRASTRUCTURE_ERRORS: Final = (
    errors.StoreUnavailableError, errors.StorageDownError, errors.StorageFullError,
    errors.WrongStorageError, errors.SandboxUnavailableError, errors.MissingSettingError,
    errors.OcrModelPendingError, errors.PlateModelPendingError,
)  # fmt: skip
"""Errors that no photo causes, so they do not count as an attempt."""
_WAITING_ERRORS: Final = (
    errors.FaceModelPendingError,
    errors.PlateModelMissingError,
    errors.ServiceUnavailableError,
)

_MAX_MESSAGE_CHARACTERS: Final = 500  # enough for a person, and small in the status document


@dataclass(frozen=True, slots=True)
class Retry:
    """Try again after *delay_s* seconds, as attempt number *attempt*.

    If the photo did not cause the failure, *result* is POSTPONED and the number does not increase.
    """

    delay_s: float
    attempt: int
    crashes: int
    error: StageError
    result: AttemptResult = AttemptResult.RETRYING


@dataclass(frozen=True, slots=True)
class GiveUp:
    """Give up because of *error*."""

    error: StageError


def decide(
    error: Exception, *, attempt: int, crashes: int, delays_s: Sequence[float]
) -> Retry | GiveUp:
    """Decide whether to retry after *error* in attempt number *attempt* (from 1).

    There is one retry for each of *delays_s*. *crashes* counts the child processes that the photo
    has crashed in this stage. An unexpected error is retried too, because it may be transient.
    """
    reason = stage_error(error)
    if isinstance(error, _INFRASTRUCTURE_ERRORS):
        return Retry(delays_s[0], attempt, crashes, reason, AttemptResult.POSTPONED)
    if isinstance(error, errors.DecoderCrashedError | errors.StageTimeoutError):
        crashes += 1
        if crashes >= MAX_CRASHES:
            return GiveUp(reason)
    if isinstance(error, errors.PrivacyViolationError | errors.FidelityViolationError):
        return GiveUp(reason)  # stages are deterministic, so a retry would fail too
    if isinstance(error, errors.CheckNotRepeatedError):
        return GiveUp(reason)  # an operator must act first
    waits_long = isinstance(error, _WAITING_ERRORS)
    max_attempts = MAX_WAITING_ATTEMPTS if waits_long else len(delays_s) + 1
    if not reason.retryable or attempt >= max_attempts:
        return GiveUp(reason)
    delay_index = min(attempt, len(delays_s)) - 1  # the last delay repeats
    return Retry(delays_s[delay_index], attempt + 1, crashes, reason)


def stage_error(error: Exception) -> StageError:
    """Return *error* as the status document, the status stream and dead letters show it."""
    if isinstance(error, errors.StageFailedError):
        return StageError(code=error.stored_code, message=error.message, retryable=False)
    if not isinstance(error, errors.PhotoPipelineError):
        error = errors.UnexpectedError(f"{type(error).__name__}: {error}")
    return StageError(
        code=error.code, message=error.message[:_MAX_MESSAGE_CHARACTERS], retryable=error.retryable
    )
