"""The decision about a failed attempt."""

import pytest

from photo_pipeline.errors import (
    BlobUnavailableError,
    BrokerUnavailableError,
    DecoderCrashedError,
    FaceModelPendingError,
    FidelityViolationError,
    MissingBlobError,
    PhotoPipelineError,
    PrivacyViolationError,
    SandboxUnavailableError,
    StageFailedError,
    StageTimeoutError,
    StorageDownError,
    StorageFullError,
    StoreUnavailableError,
    UnreadableImageError,
    error_class,
)
from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.pipeline.worker.retry import MAX_WAITING_ATTEMPTS, GiveUp, Retry, decide

DELAYS_S = (5.0, 30.0)


@pytest.mark.parametrize(
    ("attempt", "expected"), [(1, Retry), (2, Retry), (3, GiveUp), (4, GiveUp)]
)
def test_a_retryable_error_is_retried_until_the_attempts_are_used_up(
    attempt: int, expected: type
) -> None:
    decision = decide(BlobUnavailableError("EIO"), attempt=attempt, crashes=0, delays_s=DELAYS_S)
    assert isinstance(decision, expected)
    if isinstance(decision, Retry):
        assert (decision.delay_s, decision.attempt) == (DELAYS_S[attempt - 1], attempt + 1)


def test_a_photo_that_waits_for_the_face_model_repeats_the_last_delay_up_to_a_limit() -> None:
    retry, last = (
        decide(FaceModelPendingError(), attempt=attempt, crashes=0, delays_s=DELAYS_S)
        for attempt in (MAX_WAITING_ATTEMPTS - 1, MAX_WAITING_ATTEMPTS)
    )
    assert isinstance(retry, Retry)
    assert (retry.delay_s, retry.result) == (DELAYS_S[-1], AttemptResult.RETRYING)
    assert isinstance(last, GiveUp)


@pytest.mark.parametrize("error", [UnreadableImageError("x"), MissingBlobError("y")])
def test_a_permanent_error_is_not_retried(error: Exception) -> None:
    decision = decide(error, attempt=1, crashes=0, delays_s=DELAYS_S)
    assert isinstance(decision, GiveUp)
    assert not decision.error.retryable


@pytest.mark.parametrize("error", [FidelityViolationError("x"), PrivacyViolationError("y")])
def test_a_refused_rendition_is_not_made_again(error: Exception) -> None:
    decision = decide(error, attempt=1, crashes=0, delays_s=DELAYS_S)
    assert isinstance(decision, GiveUp)


@pytest.mark.parametrize("error", [DecoderCrashedError("x"), StageTimeoutError("y")])
def test_a_photo_that_kills_two_children_is_not_retried(error: PhotoPipelineError) -> None:
    first = decide(error, attempt=1, crashes=0, delays_s=DELAYS_S)
    assert isinstance(first, Retry)
    assert first.crashes == 1
    second = decide(error, attempt=2, crashes=first.crashes, delays_s=DELAYS_S)
    assert isinstance(second, GiveUp)
    assert second.error.code == error.code


def test_an_unexpected_error_is_retried_and_named() -> None:
    decision = decide(ZeroDivisionError("1/0"), attempt=1, crashes=0, delays_s=DELAYS_S)
    assert isinstance(decision, Retry)
    assert decision.error.code == "unexpected_error"
    assert "ZeroDivisionError" in decision.error.message


def test_an_unavailable_server_costs_no_attempt() -> None:
    storage = (StorageDownError(), StorageFullError())
    for error in (*storage, StoreUnavailableError(), SandboxUnavailableError()):
        decision = decide(error, attempt=99, crashes=9, delays_s=DELAYS_S)
        assert isinstance(decision, Retry)
        assert decision.result is AttemptResult.POSTPONED
        assert (decision.delay_s, decision.attempt, decision.crashes) == (5, 99, 9)


def test_a_recorded_failure_keeps_its_code_and_message() -> None:
    decision = decide(
        StageFailedError("why", "unreadable_image"), attempt=1, crashes=0, delays_s=(1,)
    )
    assert isinstance(decision, GiveUp)
    assert (decision.error.code, decision.error.message) == ("unreadable_image", "why")


def test_every_code_is_stable_and_belongs_to_one_class() -> None:
    pending, codes = [PhotoPipelineError], []
    while pending:
        cls = pending.pop()
        pending += cls.__subclasses__()
        if "code" in cls.__dict__:
            codes.append(cls.code)
            assert error_class(cls.code) is cls
            assert cls.__doc__
    assert len(codes) == len(set(codes)) >= 25
    assert error_class("no such code") is None
    assert BrokerUnavailableError().message == "RabbitMQ is unavailable."
