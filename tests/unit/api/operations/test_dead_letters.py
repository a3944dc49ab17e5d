"""Dead letters name the uploaders of their photos, so that operators can ask for a new file."""

from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from support.api import api_over
from support.fakes.dead_letters import make_dead_letter
from support.pipeline import World, make_photo


async def test_dead_letters_list_their_uploaders(world: World) -> None:
    app = api_over(world)
    sent = {"uploaded_by": "ada", "folder": "Iceland", "batch": "summer", "metadata": {"order": 7}}
    photos = [make_photo(**sent) for _ in range(3)]
    photos += [make_photo(uploaded_by="shop"), make_photo()]
    for photo in photos:
        await world.photos.insert(photo)
        await app[SERVICES].stores.dead_letters.file(make_dead_letter(photo))
    deleted = photos[0]
    await world.photos.apply(deleted.id, 1, photo_deleted(deleted, at=utc_now()))
    async with TestClient(TestServer(app)) as client:
        page = await (await client.get("/dead")).json()
    (group,) = page["groups"]
    assert group["uploaders"] == [
        {"name": "ada", "photos": 3},
        {"name": "shop", "photos": 1},
        {"name": None, "photos": 1},
    ]
    unknown = {"uploaded_by": None, "folder": None, "batch": None, "metadata": {}}
    expected = [
        {**unknown, "batch": "summer"},
        sent,
        sent,
        {**unknown, "uploaded_by": "shop"},
        unknown,
    ]
    shown = {item["photo_id"]: {name: item[name] for name in unknown} for item in page["items"]}
    assert shown == {photo.id: facts for photo, facts in zip(photos, expected, strict=True)}
