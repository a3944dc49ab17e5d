"""The later request wins, and an undo removes only its own job's claim. Both switches are alike."""

from dataclasses import dataclass
from unittest.mock import AsyncMock

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.values.claims import MAX_CLAIMS
from photo_pipeline.errors import QuotaExceededError
from support.api import PHOTO, api_over
from support.fakes.site import PRESETS, WITH_TRASH, FakeSite, fake_site  # noqa: F401
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import STAGES

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]


OWNER = {"owner": "ada"}


@dataclass(frozen=True)
class Switch:
    """The requests that hide a photo and publish it, or those that delete it and restore it."""

    site: FakeSite
    action: str
    opposite: str
    term: str

    async def by_job(self, terms: dict = OWNER) -> str:
        return (await self.site.run_job(self.action, terms))["id"]

    async def by(self, party: str) -> str:
        """Hide or delete the photo, and return the name that ``kept_by`` has for *party*."""
        site = self.site
        if party == "job":
            return await self.by_job({"ids": [site.photo.id]})
        caller = site.owner if party == "owner" else site.operator
        if self.action == "delete":
            await site.delete(caller)
        else:
            assert await site.send(caller, "PATCH", "/photos/{}", json={"private": True}) == 200
        return party

    async def undo(self, job_id: str) -> dict:
        return await self.site.run_job(self.opposite, {self.term: job_id})


@pytest.fixture(
    params=[("hide", "unhide", "hidden_by_job"), ("delete", "restore", "deleted_by_job")],
    ids=["hide", "delete"],
)
def switch(site: FakeSite, request: pytest.FixtureRequest) -> Switch:
    return Switch(site, *request.param)


each_party = pytest.mark.parametrize("party", ["owner", "key", "job"])


async def test_undo_brings_the_photo_back(site: FakeSite, switch: Switch) -> None:
    job_id = await switch.by_job()

    undo = await switch.undo(job_id)

    assert (undo["done"], undo["kept"], undo["kept_by"]) == (1, 0, {})
    assert await site.is_served()


@each_party
@pytest.mark.parametrize("when", ["before", "after"])
async def test_undo_leaves_the_claim_of_somebody_else(site, switch, party, when) -> None:
    if when == "before":
        other = await switch.by(party)
    job_id = await switch.by_job()
    if when == "after":
        other = await switch.by(party)

    undo = await switch.undo(job_id)

    assert (undo["skipped"], undo["kept"], undo["kept_by"]) == (1, 1, {other: 1})
    assert not await site.is_served()


@pytest.mark.parametrize("order", [(0, 1), (1, 0)])
async def test_photo_returns_when_every_job_is_undone(site, switch, order) -> None:
    job_ids = [await switch.by_job(), await switch.by("job")]

    for number in order:
        assert not await site.is_served()
        await switch.undo(job_ids[number])

    assert await site.is_served()


async def test_undo_of_the_first_job_covers_its_repetitions(site, switch) -> None:
    first = await switch.by_job()
    await switch.by_job()
    await switch.by_job({"Owner": ["ada"]})

    await switch.undo(first)

    assert await site.is_served()


async def test_job_with_other_values_is_no_repetition(site, switch) -> None:
    mistake = await switch.by_job({"owner": ["ada", "bob"]})
    other = await switch.by_job({"owner": ["ada", "eve"]})

    assert (await switch.undo(mistake))["kept_by"] == {other: 1}
    assert not await site.is_served()


async def test_job_of_another_key_is_no_repetition(site, switch) -> None:
    own = await switch.by_job()
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    async with TestServer(api_over(site.world, access=access, settings=WITH_TRASH)) as server:
        moderator = Caller(site.operator.http, str(server.make_url("")), OPERATOR)
        body = {"action": switch.action, "photos": OWNER}
        other = (await moderator.json("/jobs", "POST", 202, json=body))["id"]
    await site.finish_job(other)

    assert (await switch.undo(own))["kept_by"] == {other: 1}
    assert not await site.is_served()


@pytest.mark.parametrize("earlier_limit", [None, 0])
async def test_job_after_a_ban_is_no_repetition(site, switch, earlier_limit) -> None:
    await site.json("PUT", "/owners/ada", json={"max_per_day": earlier_limit})
    closing = await switch.by_job()
    await site.json("PUT", "/owners/ada", json={"max_per_day": 0})
    ban = await switch.by_job()
    await switch.by_job()  # a retry

    assert (await switch.undo(closing))["kept_by"] == {ban: 1}
    assert not await site.is_served()
    await switch.undo(ban)
    assert await site.is_served()


@pytest.mark.parametrize(
    ("terms", "is_selected"),
    [
        (OWNER, True),
        ({"owner": "bob"}, False),
        ({"preset": "default", "restorable": True}, True),
        (OWNER | {"deleted_by_job": "1"}, True),
        (OWNER | {"deleted_by_job": "99"}, False),
        ({"deleted_from": "2020-01-01"}, True),
        ({"deleted_to": "2020-01-01"}, False),
    ],
)
async def test_restore_selects_the_photos_of_a_running_deletion(site, terms, is_selected) -> None:
    deletion = await site.create_job("delete", OWNER)
    restore = await site.create_job("restore", terms)
    await site.finish_job(deletion)

    assert (await site.finish_job(restore))["done"] == is_selected
    assert await site.is_served() == is_selected


async def test_partial_undo_covers_what_its_running_job_has_yet_to_claim(site: FakeSite) -> None:
    deletion = await site.create_job("delete", OWNER)
    other = await site.run_job("delete", {"ids": [site.photo.id]})
    restore = await site.create_job("restore", OWNER | {"deleted_by_job": deletion})
    await site.finish_job(deletion)

    job = await site.finish_job(restore)

    assert (job["total"], job["kept_by"]) == (1, {other["id"]: 1})


async def test_undo_of_a_repetition_names_the_first_job(site, switch) -> None:
    first = await switch.by_job()
    second = await switch.by_job()

    assert (await switch.undo(second))["kept_by"] == {first: 1}
    assert not await site.is_served()


@pytest.mark.slow
async def test_daily_repetition_stays_small_and_can_be_undone(site, switch) -> None:
    first = await switch.by_job()
    revision = (await site.json("GET", "/photos/{}"))["revision"]
    files = set(site.world.blobs.data)

    for _ in range(MAX_CLAIMS + 2):
        await switch.by_job()

    photo = await site.world.photos.get(site.photo.id)
    assert len((photo.hidden_by or photo.deleted_by).all) == MAX_CLAIMS
    assert (photo.revision, set(site.world.blobs.data)) == (revision, files)
    await switch.undo(first)
    assert await site.is_served()


@each_party
@pytest.mark.parametrize("earlier", ["owner", "key", "job"])
async def test_job_skips_what_was_requested_after_it(site, switch, earlier, party) -> None:
    await switch.by(earlier)
    waiting = await site.create_job(switch.opposite, OWNER)
    later = await switch.by(party)

    job = await site.finish_job(waiting)

    assert (job["done"], job["skipped"], job["kept_by"]) == (0, 1, {later: 1})
    assert not await site.is_served()


async def test_repetition_after_the_undo_stays_until_it_is_undone(site, switch) -> None:
    first = await switch.by_job()
    undo = await site.create_job(switch.opposite, {switch.term: first})
    second = await switch.by_job()

    assert (await site.finish_job(undo))["kept_by"] == {second: 1}
    await switch.undo(second)
    assert await site.is_served()


async def test_plain_job_overrides_all_earlier_requests(site, switch) -> None:
    for party in ("owner", "key", "job"):
        await switch.by(party)

    assert (await site.run_job(switch.opposite, OWNER))["done"] == 1
    assert await site.is_served()


async def test_job_waits_for_an_earlier_opposite_job(site, switch) -> None:
    await switch.by("key")
    earlier = await site.create_job(switch.action, OWNER)
    later = await site.create_job(switch.opposite, OWNER)

    waiting = await site.step_job(later)
    assert (waiting["waits_for"], waiting["left"]) == (earlier, 1)

    await site.finish_job(earlier)
    await site.finish_job(later)
    assert await site.is_served()


@pytest.mark.parametrize("fields", [{}, {"state": "paused"}, {"begins_in_s": 600}])
async def test_undo_stops_a_job_that_has_not_ended(site, switch, fields) -> None:
    mistake = await site.create_job(switch.action, OWNER, **fields)

    await switch.undo(mistake)

    assert (await site.json("GET", f"/jobs/{mistake}"))["state"] == "stopped"
    assert await site.is_served()


async def test_undo_of_a_job_that_has_not_begun_covers_its_repetition(site, switch) -> None:
    mistake = await site.create_job(switch.action, OWNER, state="paused")
    await switch.by_job()

    await switch.undo(mistake)

    assert await site.is_served()


@pytest.mark.parametrize("fields", [{"state": "paused"}, {"begins_in_s": 600}])
async def test_undo_stops_only_the_idle_repetitions_before_it(site, switch, fields) -> None:
    first = await switch.by_job()
    repetition = await site.create_job(switch.action, OWNER, **fields)
    other = await site.create_job(switch.action, {"ids": [site.photo.id]}, **fields)
    undo = await site.create_job(switch.opposite, {switch.term: first})
    later = await site.create_job(switch.action, OWNER, **fields)

    await site.finish_job(undo)

    jobs = [await site.json("GET", f"/jobs/{job_id}") for job_id in (repetition, other, later)]
    assert [job["state"] == "stopped" for job in jobs] == [True, False, False]


async def test_undo_covers_what_the_job_does_during_the_confirmation(site, switch) -> None:
    mistake = await site.create_job(switch.action, OWNER)
    undo = await site.create_job(switch.opposite, {switch.term: mistake}, state="paused")
    await site.step_job(undo)
    assert (await site.finish_job(mistake))["done"] == 1

    await site.json("POST", f"/jobs/{undo}", json={"state": "running"})
    await site.finish_job(undo)

    assert await site.is_served()


async def test_restore_skips_a_photo_that_was_restored_and_deleted_again(site: FakeSite) -> None:
    await site.delete(site.owner)
    waiting = await site.create_job("restore", OWNER)
    await site.restore(site.owner)
    await site.delete(site.owner)

    assert (await site.finish_job(waiting))["kept_by"] == {"owner": 1}


async def test_restore_that_is_sent_twice_does_not_compete_for_the_quota(site: FakeSite) -> None:
    await site.delete(site.operator)
    first = await site.create_job("restore", OWNER)
    second = await site.create_job("restore", OWNER)

    assert (await site.step_job(second))["waits_for"] == first


async def test_emptying_waits_for_an_earlier_restore(site: FakeSite) -> None:
    await site.delete(site.operator)
    restore = await site.create_job("restore", OWNER)
    emptying = await site.create_job("empty_trash", {})

    assert (await site.step_job(emptying))["waits_for"] == restore
    await site.finish_job(restore)
    await site.finish_job(emptying)

    assert await site.is_served()


@pytest.mark.parametrize("fields", [{"state": "paused"}, {"begins_in_s": 600}])
async def test_emptying_spares_the_photos_of_a_restore_that_waits(site, fields) -> None:
    await site.delete(site.operator)
    restore = await site.create_job("restore", OWNER, **fields)

    assert (await site.run_job("empty_trash", {}))["kept_by"] == {restore: 1}
    assert site.has_original

    await site.json("POST", f"/jobs/{restore}", json={"state": "stopped"})
    assert (await site.run_job("empty_trash", {}))["done"] == 1
    assert not site.has_original


async def test_emptying_spares_what_an_earlier_restore_fails_to_restore(site, monkeypatch) -> None:
    await site.delete(site.operator)
    restore = await site.create_job("restore", OWNER)
    emptying = await site.create_job("empty_trash", {})
    with monkeypatch.context() as full_quota:
        full_quota.setattr(site.world.photos, "apply", AsyncMock(side_effect=QuotaExceededError()))
        assert (await site.finish_job(restore))["failed"] == 1

    assert (await site.finish_job(emptying))["kept_by"] == {restore: 1}
    assert site.has_original
    assert (await site.run_job("empty_trash", {}))["done"] == 1


@pytest.mark.parametrize("by_job", [False, True], ids=["request", "job"])
async def test_older_job_does_not_loosen_a_later_preset(site: FakeSite, by_job: bool) -> None:
    older = await site.create_job("reprocess", OWNER, to="other")
    if by_job:
        await site.run_job("reprocess", OWNER, to="signed")
    else:
        await site.json("POST", "/photos/{}/reprocess", 202, json={"preset": "signed"})
        await site.world.run()

    assert (await site.finish_job(older))["skipped"] == 1
    assert not await site.is_served()

    await site.run_job("reprocess", OWNER, to="other")
    assert await site.is_served()


def restrict_default_preset(site: FakeSite) -> None:
    site.services.plans.presets = make_presets(PRESETS | {"default": {"serve": "signed"}}, STAGES)


@pytest.mark.parametrize("target", [{}, {"to": "other"}], ids=["own-preset", "other-preset"])
@pytest.mark.parametrize("run", ["job", "request", "edit", "replacement"])
async def test_older_job_does_not_undo_a_change_of_the_presets_file(site, run, target) -> None:
    older = await site.create_job("reprocess", OWNER, **target)
    restrict_default_preset(site)
    if run == "job":
        await site.run_job("reprocess", OWNER)
    elif run == "request":
        await site.json("POST", "/photos/{}/reprocess", 202)
    elif run == "edit":
        await site.json("PATCH", "/photos/{}", json={"focal_point": [0.1, 0.1]})
    else:
        form = aiohttp.FormData()
        form.add_field("file", PHOTO, filename="new.jpg")
        await site.json("PUT", "/photos/{}/original", 202, data=form)
    await site.world.run()
    assert not await site.is_served()

    assert (await site.finish_job(older))["skipped"] == 1
    assert not await site.is_served()


async def test_later_job_loosens_what_a_slow_job_has_restricted(site: FakeSite) -> None:
    restrict_default_preset(site)
    older = await site.create_job("reprocess", OWNER)
    later = await site.create_job("reprocess", OWNER, to="other")
    await site.finish_job(older)

    assert (await site.finish_job(later))["done"] == 1
    assert await site.is_served()


@pytest.mark.parametrize("later", ["request", "job", "job in the trash"])
async def test_older_job_skips_a_photo_after_any_later_request(site: FakeSite, later: str) -> None:
    if later == "job in the trash":
        await site.run_job("reprocess", OWNER)  # so that the later job changes nothing
    older = await site.create_job("reprocess", OWNER, to="other")
    if later == "job in the trash":
        await site.delete(site.owner)
    if later == "request":
        await site.json("POST", "/photos/{}/reprocess", 202)
    elif later == "job":
        await site.run_job("reprocess", OWNER)
    else:  # without a change, only a job that names the preset has chosen it
        await site.run_job("reprocess", OWNER, to="default")

    assert (await site.finish_job(older))["skipped"] == 1
    await site.restore(site.owner)
    assert (await site.json("GET", "/photos/{}"))["preset"] == "default"


async def test_older_job_adds_its_restriction_to_a_later_one(site: FakeSite) -> None:
    site.services.plans.presets = make_presets(PRESETS | {"fixed": {"on_demand": False}}, STAGES)
    older = await site.create_job("reprocess", OWNER, to="signed")
    await site.run_job("reprocess", OWNER, to="fixed")

    assert (await site.finish_job(older))["done"] == 1
    assert not await site.is_served()
    assert not (await site.world.photos.get(site.photo.id)).preset.on_demand


async def test_oldest_job_does_not_let_a_second_loosen_the_latest_preset(site: FakeSite) -> None:
    site.services.plans.presets = make_presets(PRESETS | {"fixed": {"on_demand": False}}, STAGES)
    oldest = await site.create_job("reprocess", OWNER, to="fixed")
    second = await site.create_job("reprocess", OWNER, to="other")
    await site.run_job("reprocess", OWNER, to="signed")
    assert (await site.finish_job(oldest))["done"] == 1

    await site.finish_job(second)

    assert not await site.is_served()


async def set_private(site: FakeSite, *, private: bool) -> bool:
    path = f"/photos/{site.photo.id}"
    return (await site.owner.json(path, "PATCH", json={"private": private}))["private"]


async def test_owner_can_publish_a_draft_again_after_the_undo(site: FakeSite) -> None:
    await set_private(site, private=True)
    job = await site.run_job("hide", OWNER)
    assert await set_private(site, private=False)

    await site.run_job("unhide", {"hidden_by_job": job["id"]})

    assert not await site.is_served()  # the request in between was ignored
    assert not await set_private(site, private=False)


async def test_undo_reaches_the_trash(site: FakeSite) -> None:
    job = await site.run_job("hide", OWNER)
    await site.delete(site.owner)

    assert (await site.run_job("unhide", {"hidden_by_job": job["id"]}))["in_trash"] == 1

    await site.restore(site.owner)
    assert await site.is_served()


async def test_token_cannot_list_the_photos_of_a_job(site: FakeSite) -> None:
    term = {"hidden_by_job": (await site.run_job("hide", OWNER))["id"]}

    assert len((await site.json("GET", "/photos", params=term))["items"]) == 1
    assert await site.send(site.owner, "GET", "/photos", params=term) == 400


@pytest.mark.parametrize("job_id", ["", " ", "x", "-1", "1,2", [], ["1", "2"], None, True])
async def test_unusable_id_never_unhides_everything(site: FakeSite, job_id: object) -> None:
    body = {"action": "unhide", "photos": {"hidden_by_job": job_id}}
    await site.json("POST", "/jobs", 400, json=body)


async def test_claim_that_arrives_during_an_undo_stays(site, switch, monkeypatch) -> None:
    job_id = await switch.by_job()
    photos = site.world.photos
    apply = photos.apply

    async def interrupted(*arguments):
        monkeypatch.undo()
        await switch.by("key")
        return await apply(*arguments)

    monkeypatch.setattr(photos, "apply", interrupted)

    assert (await switch.undo(job_id))["kept_by"] == {"key": 1}
