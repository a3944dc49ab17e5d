"""The texts that visitors read pass the same checks as the text in a picture."""

import json
from functools import partial

import pytest

from photo_pipeline.backup.recovery.repeating import repeated_restriction
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import metadata_read
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecordKind,
    latest,
    recovery_records_of,
)
from support.pipeline import FUSED
from support.text_site import (  # noqa: F401
    CHECKS,
    TextSite,
    all_stages_in_one_process,
    jpeg,
    preset,
    text_site,
)

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

PHONE = "Call +49 151 2345678"
URL = "www.pills.example"
UPLOAD = "/photos/{}/upload"
PUBLIC_TEXTS = ("alt_text", "title", "headline", "caption", "keywords", "creator", "copyright")


async def flags(site: TextSite) -> list[str]:
    """Return the text flags of a photo that must wait for a moderator."""
    moderation = (await site.photo()).moderation
    assert (moderation.verdict, await site.is_served()) == ("review", False)
    assert all(flag.kind == "text" and flag.checked for flag in moderation.flags)
    return [flag.name for flag in moderation.flags]


@pytest.mark.parametrize("name", PUBLIC_TEXTS)
async def test_run_holds_a_photo_for_a_field_of_its_form(site: TextSite, name: str) -> None:
    await site.upload(**{name: PHONE})
    assert await flags(site) == ["phone"]
    assert (await site.photo()).moderation.reason == "text found: phone"


@FUSED
@pytest.mark.parametrize(
    "upload",
    [
        {"data": jpeg(caption="FREE  money!"), "preset": "embedding"},
        {"sidecar": json.dumps({"caption": "Free móney"}), "preset": "embedding"},
        {"caption": "free money", "private": "true"},
    ],
    ids=["file", "sidecar", "private"],
)
async def test_run_checks_files_sidecars_and_private_photos(site: TextSite, upload: dict) -> None:
    await site.upload(**upload)
    assert await flags(site) == ["word"]


@pytest.mark.parametrize(
    "upload",
    [
        {"data": jpeg(caption=PHONE)},  # the preset does not keep it, so visitors do not get it
        {"data": jpeg(caption=PHONE), "caption": "Harbour", "preset": "embedding"},
        {"caption": PHONE, "preset": "open"},
        {"caption": "ann@example.org"},  # the preset does not list `email`
        {"keywords": "free; money", "taken_at": "2019-07-14T10:42:07+02:00", "folder": URL},
    ],
    ids=["removed", "overridden", "no gate", "not listed", "separate and not public"],
)
async def test_other_texts_hold_no_photo(site: TextSite, upload: dict) -> None:
    await site.upload(**upload)
    await site.edit(title="Ships", metadata={"phone": PHONE}, folder=PHONE)
    assert await site.is_served()


async def test_text_is_judged_outside_the_recipe(site: TextSite) -> None:
    await site.upload(caption="A quokka")
    recipes = [slot.recipe for slot in (await site.photo()).stages.values()]
    await site.edit(caption="A numbat")
    await site.send("POST", "/photos/{}/reprocess", 202)
    assert [slot.recipe for slot in (await site.photo()).stages.values()] == recipes


async def test_reprocessing_checks_a_text_that_the_new_preset_publishes(site: TextSite) -> None:
    await site.upload(jpeg(caption=PHONE))
    await site.send("POST", "/photos/{}/reprocess", 202, json={"preset": "embedding"}, run=False)
    assert not await site.is_served()
    await site.world.run()
    assert await flags(site) == ["phone"]


async def test_new_gate_checks_texts_although_detection_is_reused(site: TextSite) -> None:
    await site.upload(caption=PHONE, preset="open")
    await site.send("POST", "/photos/{}/reprocess", 202, json={"preset": "default"})
    assert await flags(site) == ["phone"]


async def test_replacement_is_held_for_the_text_of_its_file(site: TextSite) -> None:
    await site.upload(preset="embedding")
    await site.replace_file(jpeg(caption=URL))
    assert await flags(site) == ["url"]


@pytest.mark.parametrize("path", ["/photos/{}", UPLOAD])
@pytest.mark.parametrize("caller", ["key", "token"])
@pytest.mark.parametrize("approved", [False, True])
async def test_edit_holds_the_photo_in_its_own_update(
    site: TextSite, path: str, caller: str, approved: bool
) -> None:
    await site.upload()
    if approved:
        await site.review("approve")
    before = await site.photo()
    by = await site.operator.token("ada") if caller == "token" else site.operator
    await site.send("PATCH", path, by=by, json={"caption": PHONE}, run=False)

    photo = await site.photo()
    assert await flags(site) == ["phone"]
    assert (photo.caption, photo.revision, photo.run) == (PHONE, before.revision + 1, before.run)
    event = site.world.publisher.outcomes[-1]
    assert (event.type, event.photo.public) == ("photo.edited", False)


async def test_hold_is_a_takedown_that_recover_repeats(site: TextSite) -> None:
    await site.upload()
    await site.review("approve")
    in_backup = await site.photo()
    await site.edit(caption=PHONE)

    stored = await site.world.photos.database["photos"].find_one()
    assert stored["purge"]["waiting"]
    assert any(".restricted." in key for key in site.world.blobs.data)
    record = latest(recovery_records_of(await site.photo()), RecoveryRecordKind.RESTRICTED)
    (repeated,) = repeated_restriction(in_backup, record, None, None)
    assert repeated.sets["moderation"]["verdict"] == "review"


async def test_only_a_moderator_ends_the_hold(site: TextSite) -> None:
    await site.upload()
    await site.edit(caption=PHONE)
    await site.edit(caption=None)
    await site.send("POST", "/photos/{}/reprocess", 202)
    await site.edit(edit={"rotate": 90})
    await site.replace_file(jpeg(creator="Ada"))
    await site.send("DELETE", "/photos/{}", 202)
    await site.send("POST", "/photos/{}/restore", 202)
    await site.send("POST", "/photos/{}/reprocess", 202, json={"preset": "open"})
    assert await flags(site) == ["phone"]
    await site.review("approve")
    assert await site.is_served()


@pytest.mark.parametrize("approved", [False, True])
async def test_dismissal_of_an_earlier_report_keeps_the_hold(
    site: TextSite, approved: bool
) -> None:
    await site.upload()
    if approved:
        await site.review("approve")
    assert (
        await site.operator.status(f"/photos/{site.id}/reports", "POST", json={"hold": True}) < 300
    )
    await site.edit(caption=PHONE)
    await site.edit(caption=None)
    await site.review("dismiss")
    assert await flags(site) == ["phone"]


@pytest.mark.parametrize("decision", ["approve", "reject"])
async def test_withdrawn_decision_brings_the_hold_back(site: TextSite, decision: str) -> None:
    await site.upload(caption=PHONE)
    await site.review(decision)
    await site.review("undecided")
    assert await flags(site) == ["phone"]


@pytest.mark.parametrize("queued", [False, True])
async def test_text_of_a_rejected_photo_counts_after_the_withdrawal(
    site: TextSite, queued: bool
) -> None:
    await site.upload(run=not queued, **({"caption": PHONE} if queued else {}))
    await site.review("reject")
    await site.edit(caption=PHONE)
    assert await site.verdict() == "rejected"
    await site.review("undecided")
    assert await flags(site) == ["phone"]


async def test_approval_covers_the_texts_that_stay(site: TextSite) -> None:
    await site.upload(caption=PHONE, keywords=URL)
    await site.review("approve")
    await site.edit(caption=PHONE, title="Ships", keywords=[URL, "sea"])
    await site.send("POST", "/photos/{}/reprocess", 202)
    assert await site.verdict() == "approved"
    await site.edit(caption=f"{PHONE}9")
    assert await site.verdict() == "review"


@pytest.mark.parametrize(
    "stored_preset", [preset(), preset(gate="off"), preset(review_words=["a"])]
)
async def test_edit_is_checked_with_the_stored_and_the_current_lists(
    site: TextSite, stored_preset: dict
) -> None:
    site.change_presets(default=stored_preset)
    await site.upload()
    site.change_presets(default=preset(**CHECKS))
    await site.edit(title=URL)
    assert await flags(site) == ["url"]

    await site.upload()
    site.change_presets(default=stored_preset)
    await site.edit(title=URL)
    assert await flags(site) == ["url"]


@pytest.mark.parametrize(
    "more", [{"edit": {"rotate": 90}}, {"focal_point": [0, 0]}, {"owner": "bob"}, {"creator": "B"}]
)
async def test_run_of_the_same_request_keeps_the_hold(site: TextSite, more: dict) -> None:
    await site.upload(preset="credited")
    queued = await site.edit(caption=PHONE, run=False, **more)
    assert (queued["status"], queued["moderation"]["verdict"]) == ("queued", "review")
    await site.edit(caption=None)
    assert await flags(site) == ["phone"]


async def test_alt_text_of_a_reprocessing_is_checked(site: TextSite) -> None:
    await site.upload()
    await site.review("approve")
    await site.send("POST", "/photos/{}/reprocess", 202, json={"alt_text": PHONE}, run=False)
    assert await flags(site) == ["phone"]


async def test_text_that_a_job_reads_from_the_file_is_checked(site: TextSite) -> None:
    await site.upload(preset="embedding")
    photo = await site.photo()
    change = metadata_read(photo, {"caption": PHONE}, at=utc_now())
    await site.world.photos.apply(photo.id, photo.run, change)
    assert await flags(site) == ["phone"]


@pytest.mark.parametrize("path", ["/photos/{}", UPLOAD])
async def test_new_text_of_a_held_photo_is_not_approved_unseen(site: TextSite, path: str) -> None:
    await site.upload(caption=PHONE)
    await site.send("PATCH", path, json={"title": "Something else"})
    await site.send("POST", "/review/{}", 412, json={"verdict": "approve", "by": "x"})
    await site.review("approve")


async def test_dry_run_holds_nothing(site: TextSite) -> None:
    await site.upload()
    await site.send("PATCH", f"{UPLOAD}?dry_run=true", json={"caption": PHONE})
    assert await site.is_served()


@FUSED
@pytest.mark.parametrize("stage", [None, "resize", "detect"])
async def test_verdict_of_a_run_does_not_undo_a_hold(site: TextSite, stage: str | None) -> None:
    async def edit_twice() -> None:
        await site.edit(caption=PHONE, run=False)
        await site.edit(caption=None, run=False)

    await site.upload(run=False)
    if stage:
        site.during(stage, edit_twice)
    else:
        await edit_twice()
    await site.world.run()
    assert ((await site.photo()).status, await flags(site)) == ("done", ["phone"])


@FUSED
async def test_run_judges_the_files_text_that_a_correction_has_uncovered(site: TextSite) -> None:
    """The API cannot check that text, because the worker has not stored it yet."""
    await site.upload(jpeg(caption=PHONE), caption="Harbour", preset="embedding", run=False)
    site.during("resize", partial(site.send, "PATCH", UPLOAD, json={"caption": None}, run=False))
    await site.world.run()
    assert await flags(site) == ["phone"]
    assert not any(event.photo.public for event in site.world.publisher.outcomes)


@FUSED
async def test_text_that_is_corrected_during_the_run_holds_nothing(site: TextSite) -> None:
    await site.upload(caption=PHONE, run=False)
    site.during("detect", partial(site.edit, caption="Harbour", run=False))
    await site.world.run()
    assert (await site.verdict(), (await site.photo()).run) == ("passed", 1)
