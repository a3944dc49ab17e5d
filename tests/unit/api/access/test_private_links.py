"""Who gets URLs that work for a private photo."""

import pytest

from photo_pipeline.domain.messages.bodies import outcome_of_run
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from support.fakes.keyed_api import finished, keyed_app, operator  # noqa: F401
from support.owners import Caller
from support.pipeline import make_photo

pytestmark = pytest.mark.mongodb


async def urls_open(reader: Caller, photo_id: str) -> set[bool]:
    """Return whether the URLs that *reader* gets work without credentials."""
    documents = [
        await reader.json(f"/status/{photo_id}"),
        await reader.json(f"/photos/{photo_id}", "PATCH", json={"metadata": {}}),
        (await reader.json("/photos"))["items"][0],
    ]
    async with reader.stream(f"/ws/{photo_id}") as stream:
        documents.append((await stream.receive_json())["photo"])
    async with reader.stream("/ws") as stream:
        documents += (await stream.receive_json())["photos"]
    anybody = Caller(reader.http, reader.url)
    return {await anybody.status(each["renditions"][0]["url"]) == 200 for each in documents}


async def test_only_browsers_get_links_to_a_private_photo(world, key) -> None:
    photo = await finished(world, private=True)

    assert await urls_open(await key.token("ada"), photo.id) == {True}
    assert await urls_open(await key.session(), photo.id) == {True}
    assert await urls_open(key, photo.id) == {False}


async def test_signed_preset_keeps_its_links(world, key) -> None:
    preset = make_photo().preset.model_copy(update={"serve": Serve.SIGNED})
    photo = await finished(world, preset=preset)

    assert await urls_open(key, photo.id) == {True}


async def test_event_has_no_link_to_a_private_photo(world, app) -> None:
    event = outcome_of_run(await finished(world, private=True), 1, app[PUBLIC_URL])

    assert "sig=" not in event.model_dump_json()


async def test_etag_distinguishes_unsigned_urls(world, key) -> None:
    path = f"/status/{(await finished(world, private=True)).id}"
    async with key.request("GET", path) as response:
        headers = {"If-None-Match": response.headers["ETag"]}

    session = await key.session()
    assert await session.status(path, headers=headers) == 200
