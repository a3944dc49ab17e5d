"""Texts of unknown encoding."""

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from photo_pipeline.runtime.text.legacy_encodings import guess_text


@pytest.mark.slow
@settings(deadline=None)  # chardet loads its models during the first call that needs them
@given(st.text())
@example("GIF89a Müller")
@example("<meta charset='windows-1251'>Müller")
@example("~{abc~} +AOk- \x1b$B")
def test_valid_utf_8_is_never_misread(text: str) -> None:
    assert guess_text(text.encode()).removeprefix("\ufeff") == text.removeprefix("\ufeff")


@settings(deadline=None)
@given(st.binary())
def test_any_bytes_become_text_that_can_be_stored(data: bytes) -> None:
    assert guess_text(data).encode().decode() == guess_text(data)
