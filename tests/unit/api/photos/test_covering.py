"""``/photos/{id}/cover`` adds and removes regions, and no other request uncovers one."""

import pytest
from PIL import Image

from photo_pipeline.domain.values.pictures.edit import MAX_COVERED_REGIONS
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pictures import save

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

COVER = "/photos/{}/cover"
REGION = [0.5, 0.25, 0.25, 0.125]


@pytest.fixture(autouse=True)
async def real_original(site):
    """Store a picture as the original, because the workers apply the edit to it."""
    site.world.store_original(site.photo, save(Image.new("RGB", (16, 16))))


async def _change(site: FakeSite, method, path, body=None):
    """Send a request as the operator, and return the status document after its run."""
    await site.json(method, path, json=body)
    await site.world.run()
    document = await site.json("GET", "/status/{}")
    assert document["status"] == "done", document["error"]
    return document


async def _cover(site, *regions):
    return await _change(site, "POST", COVER, {"regions": regions})


async def _edit(site, edit):
    return await _change(site, "PATCH", "/photos/{}", {"edit": edit})


async def test_cover_ends_the_old_pictures_at_once(site):
    before = await site.json("GET", "/status/{}")
    queued = await site.json("POST", COVER, json={"regions": [REGION]})
    assert (before["cover"], queued["cover"], queued["edit"]) == (None, [REGION], None)
    assert (queued["status"], queued["renditions"]) == ("queued", [])
    assert queued["picture_version"] != before["picture_version"]
    assert not await site.is_served()
    assert (await site.world.photos.get(site.photo.id)).taken_down_at  # so caches are purged
    assert await site.json("POST", COVER, json={"regions": [REGION]}) == queued  # sent twice
    await site.json("POST", COVER, 409, json={"regions": [[0, 0, 0.1, 0.1]]})


@pytest.mark.parametrize(
    ("edit", "shown"),
    [
        ({"rotate": 90}, [[0.625, 0.5, 0.125, 0.25]]),
        ({"flip": True}, [[0.25, 0.25, 0.25, 0.125]]),
        ({"crop": [0.125, 0, 0.5, 1]}, [[0.75, 0.25, 0.25, 0.125]]),
        ({"crop": [0, 0.5, 1, 0.5]}, []),
    ],
)
async def test_edits_keep_the_cover_on_its_subject(site, edit, shown):
    await _cover(site, REGION)
    edited = await _edit(site, edit)
    assert (edited["edit"], edited["cover"]) == (edit, shown)
    unedited = await _edit(site, None)
    assert (unedited["edit"], unedited["cover"]) == (None, [REGION])


async def test_regions_refer_to_the_edited_picture(site):
    await _edit(site, {"rotate": 90, "crop": [0.5, 0, 0.5, 1]})
    covered = await _cover(site, [0.25, 0.5, 0.25, 0.25])
    assert covered["cover"] == [[0.25, 0.5, 0.25, 0.25]]
    assert (await _edit(site, None))["cover"] == [REGION]


async def test_uncovering_keeps_the_rest_of_the_edit(site):
    await _edit(site, {"flip": True})
    await _cover(site, REGION)
    uncovered = await _change(site, "DELETE", COVER)
    assert (uncovered["edit"], uncovered["cover"]) == ({"flip": True}, None)
    assert await site.json("DELETE", COVER) == uncovered


async def test_owner_can_only_add_regions(site):
    await _cover(site, REGION)
    assert await site.send(site.owner, "DELETE", COVER) == 403
    assert await site.send(site.owner, "PATCH", "/photos/{}", json={"edit": {"cover": []}}) == 400
    assert await site.send(site.owner, "POST", COVER, json={"regions": [[0, 0, 1, 0.1]]}) == 200
    assert (await site.json("GET", "/status/{}"))["cover"] == [REGION, [0, 0, 1, 0.1]]
    assert (await site.world.photos.get(site.photo.id)).user_runs == 1


async def test_same_file_does_not_end_a_cover(site):
    async def replace(colour):
        status = await site.replace_file(site.owner, save(Image.new("RGB", (16, 16), colour)))
        await site.world.run()
        return status, (await site.json("GET", "/status/{}"))["cover"]

    assert await replace("red") == (202, None)
    await _cover(site, REGION)
    assert await replace("red") == (400, [REGION])
    assert await replace("blue") == (202, None)


async def test_reprocessing_jobs_and_the_trash_keep_the_cover(site):
    await _cover(site, REGION)
    await site.run_job("reprocess", {"owner": "ada"}, to="signed")
    deletion = await site.run_job("delete", {"owner": "ada"})
    await site.json("POST", COVER, 410, json={"regions": [REGION]})
    await site.json("DELETE", COVER, 410)
    await site.run_job("restore", {"deleted_by_job": deletion["id"]})
    restored = await site.json("GET", "/status/{}")
    assert (restored["status"], restored["preset"]) == ("done", "signed")
    assert restored["cover"] == [REGION]


async def test_cover_keeps_the_restrictions_that_the_preset_has_lost(site):
    assert (await _cover(site, [0, 0, 0.1, 0.1]))["public"]
    with site.world.photos.editing(site.photo.id) as document:
        document["preset"]["serve"] = "signed"
    assert not (await _cover(site, REGION))["public"]


@pytest.mark.parametrize(
    ("regions", "cause"),
    [
        ([], "at least 1"),
        (REGION, "regions"),
        ([[0, 0, 0.5]], "regions"),
        ([REGION, [10, 10, 200, 100]], "divide pixels by the width"),
        ([[0.5, 0, 0.6, 1]], "left + width"),
        ([[0, 0, 0, 1]], "above 0"),
        ([[1, 0, 0.0005, 1]], "outside"),
        ([[0, 0, 0.1, 0.1]] * (MAX_COVERED_REGIONS + 1), "at most 50"),
        ([[n / 100, 0, 0.1, 0.1] for n in range(MAX_COVERED_REGIONS)], "has 1 already"),
    ],
)
async def test_invalid_regions_change_nothing(site, regions, cause):
    before = await _cover(site, REGION)
    problem = await site.json("POST", COVER, 400, json={"regions": regions})
    assert cause in problem["detail"]
    assert await site.json("GET", "/status/{}") == before


@pytest.mark.parametrize("method", ["POST", "DELETE"])
async def test_outdated_revision_changes_nothing(site, method):
    before = await _cover(site, REGION)
    headers = {"If-Match": f'"{before["revision"] - 1}"'}
    await site.json(method, COVER, 412, json={"regions": [[0, 0, 1, 1]]}, headers=headers)
    assert await site.json("GET", "/status/{}") == before
