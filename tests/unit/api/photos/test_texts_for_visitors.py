"""Visitors get a text of the file only if the preset keeps it in the pictures."""

import pytest

from support.fakes.keyed_api import finished, keyed_app, operator  # noqa: F401

pytestmark = pytest.mark.mongodb


async def test_visitors_get_no_caption_that_the_preset_removes(world, key) -> None:
    photo = await finished(world, caption="Jane", embedded={"caption": "Jane"})
    path = f"/photos/{photo.id}"

    for query in (f"{path}?", "/photos?", "/photos?q=jane&"):
        assert "Jane" not in str(await key.json(f"{query}view=visitor"))
    assert (await key.json(path))["caption"] == "Jane"
    await key.json(path, "PATCH", json={"caption": "Jane"})
    assert (await key.json(f"{path}?view=visitor"))["caption"] == "Jane"
