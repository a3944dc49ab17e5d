"""What remains of a job that reprocesses, if a later request reaches a photo first."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import make_presets
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pipeline import STAGES

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

ADA = {"owner": "ada"}
PRESETS = {
    "signed": {"serve": "signed"},
    "other": {"first": {"suffix": "x"}},
    "fixed": {"on_demand": False},
}


@pytest.fixture(autouse=True)
async def current_photo(site: FakeSite) -> None:
    site.services.plans.presets = make_presets(PRESETS, STAGES)
    await reprocess(site)


async def reprocess(site: FakeSite, **body: Any) -> None:
    await site.json("POST", "/photos/{}/reprocess", 202, json=body)
    await site.world.run()


async def stored(site: FakeSite) -> Photo:
    return await site.world.photos.get(site.photo.id)


REQUESTS_WITHOUT_CHOICE = {
    "request": reprocess,
    "alt text": lambda site: reprocess(site, alt_text="A harbour"),
    "job": lambda site: site.run_job("reprocess", ADA),
    "job from a stage": lambda site: site.run_job("reprocess", ADA, from_stage="third"),
}


@pytest.mark.parametrize("to", ["other", "default"])
@pytest.mark.parametrize("later", REQUESTS_WITHOUT_CHOICE)
async def test_request_without_a_choice_overtakes_no_job(site: FakeSite, later, to) -> None:
    job_id = await site.create_job("reprocess", ADA, to=to)
    await REQUESTS_WITHOUT_CHOICE[later](site)

    job = await site.finish_job(job_id)

    assert (job["done"], (await stored(site)).preset.name) == (1, to)


async def test_job_without_a_choice_overtakes_no_job_in_the_trash(site: FakeSite) -> None:
    await site.delete(site.owner)
    job_id = await site.create_job("reprocess", ADA, to="other")
    await site.run_job("reprocess", ADA)

    await site.finish_job(job_id)

    await site.restore(site.owner)
    assert (await stored(site)).preset.name == "other"


@pytest.mark.parametrize("choice", ["request", "job", "new version"])
async def test_request_with_a_choice_overtakes_a_job(site: FakeSite, choice: str) -> None:
    job_id = await site.create_job("reprocess", ADA, to="other")
    if choice == "request":
        await reprocess(site, preset="default")
    elif choice == "job":
        await site.run_job("reprocess", ADA, to="default")
    else:
        site.services.plans.presets = make_presets({"default": {"third": {"suffix": "y"}}}, STAGES)
        await reprocess(site)

    job = await site.finish_job(job_id)

    assert (job["skipped"], (await stored(site)).preset.name) == (1, "default")


@pytest.mark.parametrize(("older", "later"), [("fixed", "signed"), ("signed", "fixed")])
async def test_photo_stays_signed_in_its_next_run(site: FakeSite, older, later) -> None:
    job_id = await site.create_job("reprocess", ADA, to=older)
    await reprocess(site, preset=later)
    await site.finish_job(job_id)
    assert not (await stored(site)).preset.on_demand

    await reprocess(site)

    assert not await site.is_served()


async def test_public_preset_does_not_keep_its_name_for_inherited_signing(site: FakeSite) -> None:
    await reprocess(site, preset="signed")
    job_id = await site.create_job("reprocess", ADA, to="fixed")
    await site.delete(site.owner)
    await site.run_job("reprocess", ADA, to="other")  # in the trash, the photo stays signed
    await site.finish_job(job_id)
    await site.restore(site.owner)
    await site.world.run()

    await reprocess(site)

    assert not (await stored(site)).preset.on_demand
