"""Allow withheld labels in the process of a test."""

from collections.abc import Iterator
from contextlib import contextmanager

from photo_pipeline.domain.values.search.label_rules import allow_labels


@contextmanager
def allowing(*labels: str) -> Iterator[None]:
    allow_labels(labels)
    try:
        yield
    finally:
        allow_labels(())
