"""Jobs find the photos in the trash by what they were."""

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
