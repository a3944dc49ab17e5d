"""What jobs and moderators see of a ban and of a lost cover."""

import pytest
from PIL import Image

from photo_pipeline.cli.remote.kept_photos import describe_kept
from support.fakes.site import fake_site  # noqa: F401
from support.pictures import save

pytestmark = pytest.mark.mongodb


@pytest.mark.parametrize("in_trash", [False, True])
async def test_job_keeps_the_photos_of_an_owner_who_was_banned_meanwhile(site, in_trash):
    await site.json("PATCH", "/photos/{}", json={"private": True})
    if in_trash:
        await site.delete(site.operator)
    job_id = await site.create_job("unhide", {"ids": [site.photo.id]})
    await site.json("PUT", "/owners/ada", json={"max_per_day": 0})

    job = await site.finish_job(job_id)

    await site.restore(site.operator)
    assert (await site.json("GET", "/status/{}"))["private"] is True
    if not in_trash:
        assert (job["done"], job["kept"], job["kept_by"]) == (0, 1, {"ban": 1})
        assert "1 of a banned owner; lift the ban first" in "".join(describe_kept(job))


async def cover(site):
    site.world.store_original(site.photo, save(Image.new("RGB", (16, 16))))
    await site.json("POST", "/photos/{}/cover", json={"regions": [[0, 0, 0.5, 0.5]]})
    await site.world.run()


async def replace(site, data=None):
    data = data or save(Image.new("RGB", (16, 16), "red"))
    status = await site.replace_file(site.operator, data)
    await site.world.run()
    return status


async def uncover(site):
    await site.json("DELETE", "/photos/{}/cover")
    await site.world.run()


async def reasons_in_review(site) -> list[str]:
    return [item["moderation"]["reason"] for item in (await site.json("GET", "/review"))["items"]]


async def decide(site, verdict):
    revision = (await site.json("GET", "/status/{}"))["revision"]
    body = {"verdict": verdict, "by": "ada"}
    await site.json("POST", "/review/{}", json=body, headers={"If-Match": f'"{revision}"'})


@pytest.mark.parametrize("end_cover", [uncover, replace])
async def test_photo_that_loses_its_cover_waits_in_review(site, end_cover):
    await cover(site)

    await end_cover(site)

    assert await reasons_in_review(site) == ["its cover was removed"]
    assert not await site.is_served()


async def test_only_an_approval_ends_the_wait_even_after_further_files(site):
    await cover(site)
    await decide(site, "reject")
    await replace(site)
    await replace(site, save(Image.new("RGB", (16, 16), "blue")))

    await decide(site, "undecided")

    assert await reasons_in_review(site) == ["its cover was removed"]
    await decide(site, "approve")
    assert await site.is_served()


async def test_no_review_without_a_lost_cover(site):
    assert await replace(site) == 202
    await uncover(site)
    await cover(site)
    assert await replace(site, b"no picture at all" * 10) == 415

    assert await site.is_served()
    assert await reasons_in_review(site) == []
