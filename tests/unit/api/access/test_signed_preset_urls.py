"""The status document of a signed preset has working URLs, also for the clean renditions."""

from dataclasses import replace

import pytest
from yarl import URL

from support.fakes.keyed_api import keyed_app, operator  # noqa: F401
from support.pipeline import make_photo
from support.presets import preset_with
from support.renditions import slot_with

pytestmark = pytest.mark.mongodb


@pytest.mark.parametrize(
    ("serve", "private", "expected"),
    [("signed", False, 200), ("signed", True, 403), ("public", True, 403), ("public", False, 307)],
)
async def test_clean_rendition_is_signed_only_for_a_signed_preset(
    world, key, serve, private, expected
) -> None:
    slots = {
        "resize": slot_with("resize", ["1280"]),
        "watermark": slot_with("watermark", ["1280-watermarked"]),
    }
    preset = preset_with({"serve": serve, "gate": "off"})
    photo = make_photo(preset=preset, pipeline=tuple(slots), stages=slots, private=private)
    await world.photos.insert(photo)
    await world.blobs.write(photo.rendition("1280").key, b"clean")

    clean, _ = (await key.json(f"/status/{photo.id}"))["renditions"]

    visitor = replace(key, secret="")
    assert clean["reserved"]
    assert await visitor.status(URL(clean["url"]).path_qs, allow_redirects=False) == expected
