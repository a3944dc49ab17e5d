"""Jobs find the photos in the trash by what they were, and their restrictions outlast a restore."""

from support.sites import Site, new_owner, running_site  # noqa: F401


async def test_terms_match_the_values_that_a_deletion_has_saved(site: Site, owner: str) -> None:
    photos = site.library()
    await photos.upload("wanted", owner=owner, folder="Iceland/day 1", caption="red boat")
    await photos.upload("other", owner=owner, folder="Peru", private="true")
    await photos.upload("living", owner=owner, folder="Iceland")
    before = (await photos.status("living"))["created_at"]
    await photos.remove("/photos/{wanted}")
    await photos.remove("/photos/{other}")
    cases = [
        ({}, 1, 2),
        ({"folder": "Iceland"}, 1, 1),
        ({"folder": "iceland"}, 1, 1),
        ({"q": "boa"}, 0, 1),
        ({"q": "jpg -boat"}, 1, 1),
        ({"status": "done"}, 1, 2),
        ({"status": "failed"}, 0, 0),
        ({"preset": "private"}, 0, 0),
        ({"public": True}, 1, 1),
        ({"restorable": True}, 0, 2),
        ({"deleted_to": before}, 0, 0),
        ({"to": "2001-01-01"}, 0, 0),
    ]

    for terms, total, in_trash in cases:
        body = {"action": "hide", "photos": {"owner": owner, **terms}, "state": "paused"}
        job = await site.api.json("/jobs", "POST", 202, json=body)
        assert (job["total"], job["in_trash"]) == (total, in_trash), terms


async def test_restored_photos_have_what_jobs_gave_them(site: Site, owner: str) -> None:
    photos = site.library(await site.api.token(owner))
    await photos.upload("hidden", "signed", "banned")
    for name in photos.ids:
        await photos.remove(f"/photos/{{{name}}}")
    to_signed = {"action": "reprocess", "photos": {"ids": [photos.ids["signed"]]}, "to": "private"}

    await site.run_job("hide", owner=owner, q="hidden")
    reprocessing = await site.api.json("/jobs", "POST", 202, json=to_signed)
    await site.api.finished_job(reprocessing["id"])
    job = await site.run_job("delete", owner=owner, q="banned")

    assert (job["total"], job["done"], job["skipped"], job["in_trash"]) == (0, 0, 0, 1)
    assert await photos.api.status(f"/photos/{photos.ids['banned']}/restore", "POST") == 410
    for name in ("hidden", "signed"):
        assert not (await photos.restore(name))["public"]
        document = await photos.status(name)
        assert (document["status"], document["public"]) == ("done", False)
    assert (await photos.status("signed"))["preset"] == "private"
