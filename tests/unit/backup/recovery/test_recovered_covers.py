"""A photo that has lost a cover still needs an approval after ``recover`` has rebuilt its edit."""

import pytest
from PIL import Image

from photo_pipeline.backup.recovery.files import replace_files
from photo_pipeline.domain.rules.removal.recovery_records import recovery_records_of
from photo_pipeline.storage.blobs import RECOVERY_RECORDS
from photo_pipeline.storage.operations.recovery_records import write_recovery_records
from photo_pipeline.storage.upload_records import write_upload_record
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pictures import save
from support.recovery import record_recovery, recreate_documents

pytestmark = pytest.mark.mongodb


async def change(site: FakeSite, method: str, path: str, **body: object) -> None:
    await site.json(method, path, json=body or None)
    await site.world.run()


async def crop_and_cover(site: FakeSite) -> None:
    site.world.store_original(site.photo, save(Image.new("RGB", (64, 64))))
    await change(site, "PATCH", "/photos/{}", edit={"crop": [0, 0, 0.5, 1]})
    await change(site, "POST", "/photos/{}/cover", regions=[[0, 0, 0.5, 0.5]])


async def keep_only_records_of(site: FakeSite, photo) -> None:
    await site.world.blobs.delete_under(RECOVERY_RECORDS)
    await write_recovery_records(recovery_records_of(photo), site.world.blobs)


async def assert_only_an_approval_releases(site: FakeSite) -> None:
    site.world._send(await site.world.photos.get(site.photo.id))
    await site.world.run()
    served = [await site.is_served()]
    for verdict in ("approve", "undecided"):
        revision = (await site.json("GET", "/status/{}"))["revision"]
        body = {"verdict": verdict, "by": "ada"}
        await site.json("POST", "/review/{}", json=body, headers={"If-Match": f'"{revision}"'})
        served.append(await site.is_served())
    assert served == [False, True, False]


@pytest.mark.parametrize("is_recorded", [True, False])
async def test_recreated_document_remembers_the_lost_cover(site: FakeSite, is_recorded) -> None:
    photos = site.world.photos
    await crop_and_cover(site)
    covered = await photos.get(site.photo.id)
    await change(site, "DELETE", "/photos/{}/cover")
    await keep_only_records_of(site, await photos.get(site.photo.id) if is_recorded else covered)
    await write_upload_record(covered.model_copy(update={"owner": None}), site.world.blobs)
    await photos.remove(site.photo.id)

    recovery = record_recovery(site.services)
    await recreate_documents(recovery, from_backup=True)

    await assert_only_an_approval_releases(site)


async def test_stored_edit_that_lacks_a_cover_of_the_backup_needs_a_review(site: FakeSite) -> None:
    photos = site.world.photos
    await crop_and_cover(site)
    backup = await photos.get(site.photo.id)
    await change(site, "DELETE", "/photos/{}/cover")
    await photos.become(backup)

    replaced = await replace_files(photos, site.world.blobs, None)

    assert replaced.runs == 1

    await assert_only_an_approval_releases(site)
