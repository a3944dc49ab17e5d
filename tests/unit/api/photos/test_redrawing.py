"""A changed text reaches subscribers, and the pictures that contain it."""

from functools import partial
from itertools import count

import pytest

from photo_pipeline.api.services import Services
from photo_pipeline.domain.rules.sizes.on_demand import Size, sized_picture
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.pipeline.webhooks.purge import outdates_pictures
from photo_pipeline.storage.blobs import size_key
from support.fakes.faults import FaultInjector
from support.fakes.outbox import outbox_of
from support.pipeline import FUSED
from support.text_site import (  # noqa: F401
    TextSite,
    all_stages_in_one_process,
    jpeg,
    preset,
    text_site,
)

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

PATHS = pytest.mark.parametrize("path", ["/photos/{}", "/photos/{}/upload"])


async def drawn(site: TextSite) -> list[str]:
    """Return the users' texts in the watermark of a photo that must be done."""
    photo = await site.photo()
    assert photo.status == "done"
    return list(photo.watermarking.user_texts)


async def flush_outbox(site: TextSite) -> None:
    """Do what ``reconcile`` does after a crash."""
    photo = await site.photo()
    if photo.owed_since:
        await outbox_of(site.world).flush(photo, sends_work=True)
    await site.world.run()


@pytest.mark.parametrize(
    "fields", [{"caption": "New"}, {"folder": "New"}, {"metadata": {"a": 1}}, {"owner": "bob"}]
)
async def test_edit_that_no_picture_contains_is_only_published(
    site: TextSite, fields: dict
) -> None:
    await site.upload()
    for _ in range(2):
        assert (await site.edit(run=False, **fields))["status"] == "done"

    _, event = site.world.publisher.outcomes
    assert event.type == "photo.edited"
    assert fields.items() <= event.photo.model_dump().items()
    assert (await site.photo()).owed_since is None
    assert not outdates_pictures(event)  # so `notify` purges no cache


async def test_each_change_has_only_its_own_event(site: TextSite) -> None:
    await site.upload()
    await site.edit(edit={"rotate": 90})
    await site.replace_file(jpeg(creator="Ada"))
    await site.edit(private=True)
    await site.edit(private=False, caption="New")
    assert site.events == [*["photo.done"] * 3, "photo.hidden", "photo.unhidden", "photo.edited"]


@PATHS
async def test_corrected_creator_reaches_the_watermark(site: TextSite, path: str) -> None:
    await site.upload(preset="credited", creator="Adda")
    old_picture = await site.picture()
    await site.send("PATCH", path, json={"creator": "Ada"}, run=False)
    assert await site.picture() == old_picture
    await site.world.run()

    assert (await drawn(site), await site.verdict()) == (["Ada"], "passed")
    assert await site.picture() != old_picture
    assert site.events == ["photo.done", "photo.edited", "photo.done"]
    assert old_picture not in site.world.blobs.data.values()


@pytest.mark.parametrize("dry_run", ["false", "true"])
async def test_correction_says_whether_it_outdates_pictures(site: TextSite, dry_run: str) -> None:
    await site.upload(preset="embedding")
    for name, is_embedded in (("title", False), ("copyright", True)):
        path = f"/photos/{{}}/upload?dry_run={dry_run}"
        result = await site.send("PATCH", path, json={name: "New"})
        assert result["renditions_outdated"] is is_embedded
    assert (await site.photo()).run == (1 if dry_run == "true" else 2)


async def test_edit_that_leaves_the_texts_of_the_pictures_starts_no_run(site: TextSite) -> None:
    await site.upload(jpeg(creator="Ada"), preset="embedding")
    await site.edit(creator="Ada", copyright=None, title="New", taken_at="2019-07-14")
    assert (await site.photo()).run == 1


async def test_stored_on_demand_size_with_the_former_text_is_not_used(site: TextSite) -> None:
    await site.upload(preset="embedding", copyright="Old")
    before = await site.photo()
    await site.edit(copyright="New")
    old, new = (
        sized_picture(each, Size(width=160), "jpeg") for each in (before, await site.photo())
    )
    assert size_key(old) != size_key(new)


async def test_drawn_metadata_reaches_the_watermark(site: TextSite) -> None:
    await site.upload(preset="numbered", metadata='{"number": 7}')
    assert (await site.edit(metadata={"number": 7, "other": 1}, run=False))["status"] == "done"
    await site.edit(metadata={"number": 8})
    assert await drawn(site) == ["8"]


@pytest.mark.parametrize("verdict", ["passed", "approved"])
async def test_new_metadata_keeps_the_verdict_and_the_stored_preset(
    site: TextSite, verdict: str
) -> None:
    await site.upload(jpeg(creator="Ada", copyright="Old"), preset="embedding")
    if verdict == "approved":
        await site.review("approve")
    before = await site.photo()
    site.change_presets(embedding=preset(gate="off"))

    await site.edit(creator=None, copyright="New", run=False)
    assert (await site.verdict(), (await site.embedded())["copyright"]) == (verdict, "Old")
    await site.world.run()

    after = await site.photo()
    texts = await site.embedded()
    assert (texts["copyright"], texts.get("creator")) == ("New", None)
    assert (await site.verdict(), after.preset) == (verdict, before.preset)
    assert after.taken_down_at == before.taken_down_at
    stored = await site.world.photos.database["photos"].find_one()
    assert stored["purge"]["waiting"]  # caches have the former pictures


async def test_run_counts_against_no_limit_of_runs(site: TextSite) -> None:
    await site.upload(preset="credited", creator="Adda")
    await site.send("PUT", "/owners/ada", json={"max_per_day": 1})
    owner = await site.operator.token("ada")
    await site.edit(by=owner, creator="Ada L")
    await site.edit(by=owner, edit={"rotate": 180})
    await site.send("PATCH", "/photos/{}", 429, by=owner, json={"edit": None})
    await site.edit(by=owner, creator="Ada")
    assert (await drawn(site), (await site.photo()).user_runs) == (["Ada"], 1)


@FUSED
@pytest.mark.parametrize("is_done", [False, True])
async def test_several_changes_share_one_run(site: TextSite, is_done: bool) -> None:
    await site.upload(preset="credited", run=is_done)
    for creator in ("A", "Ad", "Ada"):
        await site.edit(creator=creator, run=False)
    await site.world.run()
    assert (await drawn(site), (await site.photo()).run) == (["Ada"], 2 if is_done else 1)


@FUSED
@pytest.mark.parametrize("stage", ["resize", "watermark", "detect"])
async def test_run_that_began_with_the_former_text_is_followed_by_another(
    site: TextSite, stage: str
) -> None:
    await site.upload(preset="embedding", creator="Adda", run=False)
    site.during(stage, partial(site.edit, creator="Ada", run=False))
    await site.world.run()

    photo = await site.photo()
    assert (photo.status, photo.run, await site.verdict()) == ("done", 2, "passed")
    assert (await site.embedded())["creator"] == "Ada"
    outcomes = [each for each in site.world.publisher.outcomes if each.type == "photo.done"]
    assert [each.photo.status for each in outcomes] == ["queued", "done"]


async def test_creator_of_a_file_that_is_being_read_can_be_removed(site: TextSite) -> None:
    await site.upload(jpeg(creator="Ada"), preset="credited", run=False)
    site.during("resize", partial(site.edit, creator=None, run=False))
    await site.world.run()
    assert "Ada" not in await drawn(site)


async def test_run_from_a_later_stage_is_followed_by_a_whole_one(site: TextSite) -> None:
    await site.upload(preset="embedding", creator="Adda")
    await site.send("POST", "/photos/{}/reprocess", 202, json={"from_stage": "detect"}, run=False)
    await site.edit(creator="Ada")
    assert (await site.embedded())["creator"] == "Ada"


@pytest.mark.parametrize(("from_stage", "runs"), [("resize", 2), ("detect", 3)])
async def test_alt_text_of_a_reprocessing_reaches_the_pictures(
    site: TextSite, from_stage: str, runs: int
) -> None:
    site.change_presets(described=preset("alt_text"))
    await site.upload(preset="described", alt_text="A cat")
    body = {"from_stage": from_stage, "alt_text": "A dog"}
    await site.send("POST", "/photos/{}/reprocess", 202, json=body)
    assert (await site.embedded())["alt_text"] == "A dog"
    assert (await site.photo()).run == runs


@FUSED
@pytest.mark.parametrize("stage", ["resize", "watermark", "detect"])
async def test_transfer_during_a_run_reaches_the_watermark(site: TextSite, stage: str) -> None:
    for owner in ("ada", "bob"):
        await site.send("PUT", f"/owners/{owner}", json={"name": owner.title()})
    await site.upload(preset="credited", run=False)
    site.during(stage, partial(site.edit, owner="bob", run=False))
    await site.world.run()
    assert (await drawn(site), await site.verdict()) == (["Bob"], "passed")


@pytest.mark.parametrize("fields", [{"creator": "Ada"}, {"owner": "bob"}])
async def test_photo_with_an_uninstalled_stage_gets_no_run_that_could_never_end(
    site: TextSite, fields: dict
) -> None:
    await site.upload(preset="credited", creator="Adda")
    uninstalled = {
        "$push": {"pipeline": "retired"},
        "$set": {"stages.retired": {"status": "done"}, "preset.stages.retired": {}},
    }
    await site.world.photos.database["photos"].update_one({"_id": site.id}, uninstalled)

    document = await site.edit(run=False, **fields)

    assert (fields | {"status": "done"}).items() <= document.items()


@FUSED
@pytest.mark.parametrize("fails", [False, True])
async def test_change_during_a_replacement_reaches_whichever_file_stays(
    site: TextSite, fails: bool
) -> None:
    await site.upload(preset="embedding", creator="Adda")
    await site.replace_file(jpeg(copyright="New"), run=False)
    site.during("watermark", partial(site.edit, creator="Ada", run=False))
    if fails:
        site.world.failures["detect"].append(UnreadableImageError())
    await site.world.run()

    photo = await site.photo()
    assert (photo.status, photo.replacement.status) == ("done", "failed" if fails else "done")
    texts = await site.embedded()
    assert (texts["creator"], texts.get("copyright")) == ("Ada", None if fails else "New")


async def test_change_survives_the_trash(site: TextSite) -> None:
    async def edit_and_delete() -> None:
        await site.edit(creator="Ada", run=False)
        await site.send("DELETE", "/photos/{}", 202, run=False)

    site.world.fused = False  # so that the restore does not repeat `resize`
    await site.upload(preset="embedding", creator="Adda", run=False)
    site.during("watermark", edit_and_delete)
    await site.world.run()
    await site.send("POST", "/photos/{}/restore", 202)
    assert (await site.embedded())["creator"] == "Ada"


async def test_failed_run_keeps_the_pictures_until_the_next_edit(site: TextSite) -> None:
    await site.upload(preset="embedding", creator="Adda")
    site.world.failures["resize"].append(UnreadableImageError())
    await site.edit(creator="Ada")
    photo = await site.photo()
    assert (photo.status, photo.run, (await site.embedded())["creator"]) == ("failed", 2, "Adda")
    await site.edit(folder="Other")
    assert ((await site.photo()).status, (await site.embedded())["creator"]) == ("done", "Ada")


async def test_failed_photo_without_pictures_gets_no_run(site: TextSite) -> None:
    site.world.failures["resize"].append(UnreadableImageError())
    await site.upload(preset="embedding")
    assert (await site.edit(creator="Ada", run=False))["status"] == "failed"


async def test_run_and_event_survive_a_crash_of_the_api(
    site: TextSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.upload(preset="credited", creator="Adda")
    monkeypatch.setattr(Services, "publish", lambda *_: None)
    await site.edit(creator="Ada")
    assert site.events == ["photo.done"]
    await flush_outbox(site)
    assert (await drawn(site), site.events[1:]) == (["Ada"], ["photo.edited", "photo.done"])


@pytest.mark.slow
@pytest.mark.parametrize("after", [False, True])
async def test_next_run_survives_a_crash_of_the_worker(site: TextSite, after: bool) -> None:
    async def edit_and_crash(injector: FaultInjector) -> None:
        await site.edit(creator="Ada", run=False)
        site.world.use(injector)

    for effect in count(1):
        injector = FaultInjector(effect, after=after)
        site.world.use(FaultInjector())
        await site.upload(preset="credited", creator="Adda", run=False)
        site.during("detect", partial(edit_and_crash, injector))
        await site.world.run()
        await flush_outbox(site)
        assert await drawn(site) == ["Ada"], injector.names
        if injector.names[effect - 1] == "ack":  # the first run's message is settled
            break
