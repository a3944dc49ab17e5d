"""Garbage collection is rare during startup, and normal afterwards."""

import gc

from photo_pipeline.runtime import garbage


def test_thresholds_are_restored_after_startup() -> None:
    gc.unfreeze()  # conftest.py has frozen the tests
    try:
        garbage.collect_seldom()
        assert gc.get_threshold()[0] == garbage.IMPORT_THRESHOLD
        garbage.freeze_existing_objects()
        assert gc.get_threshold() == garbage._DEFAULT_THRESHOLD
        assert gc.get_threshold()[0] < garbage.IMPORT_THRESHOLD
        assert gc.get_freeze_count()
    finally:
        gc.unfreeze()
