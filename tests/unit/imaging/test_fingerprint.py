"""Fingerprints stay those that blocklists have stored, and their cache stays small."""

import hashlib

import pytest
from PIL import Image, ImageOps

from photo_pipeline.imaging.analysis import fingerprint as module
from photo_pipeline.imaging.analysis.fingerprint import fingerprint


def _clouds(size: tuple[int, int]) -> Image.Image:
    noise = Image.frombytes("L", (8, 6), hashlib.shake_128(b"clouds").digest(8 * 6))
    return noise.resize(size, Image.Resampling.BICUBIC)


def test_fingerprint_is_that_of_release_0_6_0() -> None:
    found = fingerprint(ImageOps.expand(_clouds((320, 240)), border=30))
    # Processors round differently, which may move a number by one step.
    assert found.detail[100:112] == pytest.approx(
        (5, -1, 5, 3, -1, 6, 7, -4, -5, -4, -5, -2), abs=1
    )
    assert found.variants == ("c16c3b186ce32fa5", "ae184648a905fffa", "fb4d131dfc5000af")
    assert len(found.crops) == 4
    assert found.crops[0][:3] == pytest.approx((753, 1008, 829), abs=1)
    assert [crop.hash for crop in found.crops[:2]] == [0x78255802B71515B5, 0x387CE0930DA3F2A9]


@pytest.mark.parametrize("size", [(1, 900), (900, 2)])
def test_thin_line_has_no_crops(size: tuple[int, int]) -> None:
    assert fingerprint(_clouds(size)).crops == ()


def test_large_blur_matrices_of_a_panorama_are_not_cached() -> None:
    fingerprint(_clouds((320, 240)))
    misses = module._cached_gaussian.cache_info().misses
    fingerprint(_clouds((1000, 100)))
    assert module._cached_gaussian.cache_info().misses == misses
