"""Reports and appeals open a review, and the next decision closes it."""

import asyncio
import json
from dataclasses import replace
from typing import Any

import bson
import pytest

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from support.backups import Library
from support.sites import Site, new_owner, running_site  # noqa: F401
from support.waiting import until

MARKUP = '<img src=x onerror="alert(1)"> $set {"$gt": ""}'


async def queued(site: Site, photos: Library, cause: str = "") -> dict[str, Any]:
    """Return the review items of *photos* by name."""
    page = await site.api.json("/review?limit=200" + (cause and f"&cause={cause}"))
    items = [(item["id"], item) for item in page["items"]]
    assert len(items) == len(dict(items))
    return {name: dict(items)[id_] for name, id_ in photos.ids.items() if id_ in dict(items)}


async def events_until(site: Site, photo_id: str, event_type: str) -> list[OutcomeEvent]:
    events: dict[str, OutcomeEvent] = {}

    async def has_arrived() -> bool:
        arrived = await site.watcher.events()
        events.update({each.event_id: each for each in arrived if each.photo_id == photo_id})
        return any(each.type == event_type for each in events.values())

    await until(has_arrived)
    return sorted(events.values(), key=lambda event: event.revision)


async def test_reported_photo_stays_public_until_its_decision(site: Site) -> None:
    photos = site.library()
    await photos.upload("photo", "other")
    reported = await photos.report("photo", reason=MARKUP, reference=4711)
    assert (reported["report_count"], reported["moderation"]) == (1, None)
    repeated = await photos.report("photo", reason="again", reference="4711", hold=True)
    assert [each["field"] for each in repeated.pop("ignored")] == ["hold"]
    assert repeated == reported
    assert (await photos.seen_by_visitors())["photo"] == (200, 240)
    ((name, item),) = (await queued(site, photos)).items()
    assert (name, item["causes"], item["reports"][0]["reason"]) == ("photo", ["report"], MARKUP)
    assert await site.api.status(item["pictures"]["original"]) == 200
    assert list(await queued(site, photos, "report")) == ["photo"]
    assert not await queued(site, photos, "detection,appeal")

    assert (await photos.judge("photo", "approve"))["report_count"] == 0
    await photos.report("photo", reference="4711")  # a late repetition
    assert not await queued(site, photos)
    *_, report, decision = await events_until(site, photos.ids["photo"], "photo.approved")
    assert (report.type, report.by, report.reports[0].reference) == (
        "photo.reported",
        "operator",
        "4711",
    )
    assert (decision.reports, decision.report_count) == (report.reports, 1)


async def test_refused_appeal_is_recorded_with_its_statement(site: Site, owner: str) -> None:
    own = site.library(await site.api.token(owner))
    photos = replace(own, api=site.api)
    await own.upload("photo")
    assert (await photos.report("photo", 409, kind="appeal"))["code"] == "not_appealable"
    await photos.judge("photo", "reject", reason="quokka", statement="Rule 4")
    await photos.report("photo", kind="appeal", reason="It is a statue")
    assert list(await queued(site, photos, "appeal")) == ["photo"]

    refused = await photos.judge("photo", "reject", reason="quokka again", statement=MARKUP)
    assert await photos.judge("photo", "reject", reason="a retry") == refused
    assert not await queued(site, photos)
    (decision,) = (await site.api.json(f"/review/decisions?id={photos.ids['photo']}"))["items"]
    assert [each["statement"] for each in decision["photo"]["decisions"]] == ["Rule 4", MARKUP]
    seen = await own.status("photo")
    assert seen["moderation"]["statement"] == MARKUP
    assert "quokka" not in json.dumps(seen)


async def test_owner_learns_nothing_of_reports(site: Site, owner: str) -> None:
    own = site.library(await site.api.token(owner))
    await own.upload("photo")
    await own.report("photo", 403, reason="mine")
    await replace(own, api=site.api).report("photo", reason="quokka", reference="quokka", hold=True)
    seen = [await own.status("photo"), await own.api.json("/photos")]
    async with own.api.stream(f"/ws/{own.ids['photo']}?since=0") as stream:
        seen += [message.json() async for message in stream]
    assert len(seen) == 2 + seen[0]["revision"]
    assert "quokka" not in json.dumps(seen)
    assert "report" not in json.dumps(seen).replace('"held_by_report": false', "")


@pytest.mark.timeout(1800)  # 20,000 requests take many minutes beside the other long tests
@pytest.mark.parametrize("count", [300, pytest.param(10_000, marks=pytest.mark.long)])
async def test_many_reports_give_one_item_of_bounded_size(site: Site, count: int) -> None:
    photos = site.library()
    await photos.upload("photo")

    async def send(first: int) -> None:
        for number in range(first, count, 4):
            await photos.report("photo", reason="x" * 500, reference=str(number))

    await asyncio.gather(*(send(each % 4) for each in range(8)))  # each report twice
    await photos.report("photo", reference="25")
    held = await photos.report("photo", hold=True)
    assert (held["report_count"], len(held["reports"])) == (count + 1, 20)
    assert await photos.seen_by_visitors() == {"photo": (403, 240)}
    assert (await queued(site, photos))["photo"]["report_count"] == count + 1
    stored = await site.database.photos.find_one({"_id": photos.ids["photo"]})
    assert len(bson.encode(stored)) < 30_000

    await photos.judge("photo", "reject")
    *_, decision = await events_until(site, photos.ids["photo"], "photo.rejected")
    assert (decision.report_count, len(decision.reports)) == (count + 1, 20)
    assert (await photos.report("photo", reference="25"))["report_count"] == 0


async def test_deletions_and_restores_say_who_made_them(site: Site, owner: str) -> None:
    own = site.library(await site.api.token(owner))
    photos = replace(own, api=site.api)
    await own.upload("photo")
    await own.remove("/photos/{photo}")
    *_, event = await events_until(site, own.ids["photo"], "photo.deleted")
    assert (event.by, event.by_owner, event.job) == ("operator", True, None)
    await photos.restore("photo")
    job = await site.run_job("delete", ids=[own.ids["photo"]])
    timeline = (await photos.status("photo"))["timeline"][-3:]
    assert [(each["by"], each["by_owner"], each.get("job")) for each in timeline] == [
        ("operator", True, None),
        ("operator", False, None),
        ("operator", False, job["id"]),
    ]
    assert {each["key_id"] for each in timeline} == {job["key_id"]}
    assert "operator" not in json.dumps(await own.status("photo"))

    await photos.remove(f"/owners/{owner}")
    assert "operator" not in json.dumps(await photos.status("photo"))
