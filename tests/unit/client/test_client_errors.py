"""The errors of the client."""

import pickle

import pytest

from photo_pipeline.client import BusyError, RefusedError


@pytest.mark.parametrize(
    "error", [RefusedError("unknown_photo", "no photo 7"), BusyError("overloaded", "wait", 2.0)]
)
def test_refusal_can_be_sent_to_another_process(error: RefusedError) -> None:
    received = pickle.loads(pickle.dumps(error))  # noqa: S301
    assert type(received) is type(error)
    assert received.message == error.message
    assert vars(received) == vars(error)
