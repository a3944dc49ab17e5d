"""A dismissed report changes nothing, and only an approval or a dismissal ends a hold."""

import bson
import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.editing import with_edit
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.storage.operations import reporting
from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]


CHANGING = ("revision", "updated_at", "timeline")


async def state(site: FakeSite) -> dict:
    document = await site.json("GET", "/photos/{}")
    return {name: value for name, value in document.items() if name not in CHANGING}


async def ignored(site: FakeSite, **report: object) -> list[str]:
    document = await site.json("POST", "/photos/{}/reports", json=report)
    return [each["field"] for each in document.get("ignored", ())]


async def give_verdict(site: FakeSite, verdict: str | None) -> None:
    if verdict == "approve":
        await site.report()
    if verdict:
        await site.review(verdict=verdict, statement="for the owner")


async def replace_file(site: FakeSite) -> None:
    assert await site.replace_file(site.operator) == 202
    await site.world.run()


@pytest.mark.parametrize("hold", [False, True])
@pytest.mark.parametrize("verdict", [None, "approve", "reject"])
async def test_dismissed_report_changes_nothing(site: FakeSite, verdict, hold) -> None:
    await give_verdict(site, verdict)
    before = await state(site)

    await site.report(hold=hold)
    await site.review(verdict="dismiss")

    assert await state(site) == before
    event = site.world.publisher.outcomes[-1]
    assert (event.type, event.report_count) == ("photo.dismissed", 1)


async def test_owner_does_not_learn_of_a_dismissal(site: FakeSite) -> None:
    await site.report()
    await site.review(verdict="dismiss")

    document = await site.owner.json(f"/photos/{site.photo.id}")

    assert [entry["type"] for entry in document["timeline"][-2:]] == ["photo.edited"] * 2


async def test_dismissal_does_not_exempt_from_the_blocklist(site: FakeSite) -> None:
    await site.report(hold=True)
    await site.review(verdict="dismiss")
    entries = {"label": "spam", "pictures": [{"sha256": site.photo.sha256}]}
    await site.json("POST", "/known", json=entries)

    await site.json("POST", "/photos/{}/reprocess", 202)

    assert not await site.is_served()


async def test_report_does_not_hide_a_blocklist_match_from_review(site: FakeSite) -> None:
    entries = {"label": "spam", "pictures": [{"sha256": site.photo.sha256}]}
    await site.json("POST", "/known", json=entries)
    await site.json("POST", "/photos/{}/reprocess", 202)
    await site.world.run()

    assert await site.report(hold=True) == 200

    waiting = await site.json("GET", "/review?cause=detection")
    assert [item["id"] for item in waiting["items"]] == [site.photo.id]


async def test_dismissed_appeal_keeps_the_rejection_and_its_blocklist_entry(site: FakeSite) -> None:
    await site.review(verdict="reject", known="spam")
    await site.report(kind="appeal")

    await site.review(verdict="dismiss")

    assert not await site.is_served()
    assert len((await site.json("GET", "/known"))["items"]) == 1
    assert (await site.json("GET", "/review"))["items"] == []


async def test_dismissal_does_not_extend_an_approval_to_a_new_file(site: FakeSite) -> None:
    await give_verdict(site, "approve")
    await site.report(hold=True)
    await replace_file(site)

    await site.review(verdict="dismiss")

    assert not await site.is_served()


async def test_dismissal_without_reports_keeps_the_revision(site: FakeSite) -> None:
    revision = (await site.json("GET", "/photos/{}"))["revision"]

    await site.review(verdict="dismiss")

    assert (await site.json("GET", "/photos/{}"))["revision"] == revision


@pytest.mark.parametrize("hold", [False, True])
async def test_approval_keeps_serving_the_original_of_a_crop(site: FakeSite, hold) -> None:
    photo = await site.world.photos.get(site.photo.id)
    await site.world.photos.become(
        with_edit(photo, PhotoEdit(crop=(0, 0, 0.5, 1)), None, at=utc_now())
    )

    await site.report(hold=hold)
    await site.review(verdict="approve")

    assert await site.send(site.owner, "GET", "/photos/{}/original") == 200


@pytest.mark.parametrize(
    "steps",
    [
        "reject hold",
        "hold reject appeal",
        "hold reject appeal reject",
        "hold reject appeal dismiss",
    ],
)
async def test_withdrawal_leaves_a_hold_in_force(site: FakeSite, steps: str) -> None:
    reports = {"hold": {"hold": True}, "appeal": {"kind": "appeal"}}
    for step in steps.split():
        await (site.report(**reports[step]) if step in reports else site.review(verdict=step))

    for _ in range(steps.count("reject")):
        body = {"verdict": "undecided", "by": "ada"}
        await site.json("POST", "/review/{}", json=body, headers={"If-Match": "*"})

    assert not await site.is_served()
    (item,) = (await site.json("GET", "/review"))["items"]
    assert item["reports"][0]["hold"]
    await site.review(verdict="dismiss")
    assert await site.is_served()


async def test_response_names_what_a_used_reference_has_prevented(site: FakeSite) -> None:
    assert await ignored(site, reference="7") == []

    assert await ignored(site, reference="7") == []
    assert await ignored(site, reference="7", hold=True) == ["hold"]
    await site.review(verdict="reject")
    assert await ignored(site, reference="7", kind="appeal") == ["kind"]


async def test_report_preserves_the_file_and_shortens_no_preservation(site: FakeSite) -> None:
    await site.report(preserve_until="2099-01-01T00:00Z")
    await site.report(preserve_until="2098-01-01T00:00Z")

    await site.delete(site.owner, "?erase=true")

    assert (await site.json("GET", "/photos/{}"))["preserve_until"].startswith("2099")
    assert await site.send(site.operator, "GET", "/review/{}/original") == 200


async def test_file_is_preserved_before_its_owner_can_notice_the_hold(site: FakeSite) -> None:
    preserved_at_hold = []

    async def on_hold(photo) -> None:
        preserved_at_hold.append(photo.preserve_until is not None)

    site.world.photos.on_takedown(on_hold)

    await site.report(hold=True, preserve_until="2099-01-01")

    assert preserved_at_hold == [True]


@pytest.mark.parametrize("verdict", [None, "reject"])
async def test_file_that_was_not_seen_is_not_preserved(site: FakeSite, verdict) -> None:
    revision = (await site.json("GET", "/photos/{}"))["revision"]
    seen = {"If-Match": f'"{revision}"'}
    await replace_file(site)

    body = {"verdict": verdict, "preserve_until": "2099-01-01", "by": "x"}
    document = await site.json("POST", "/review/{}", json=body, headers=seen)

    assert [each["field"] for each in document["ignored"]] == ["preserve_until"]
    assert "preserve_until" not in document


@pytest.mark.slow
@pytest.mark.parametrize("verdict", ["approve", "dismiss"])
@pytest.mark.parametrize("hold", [False, True])
async def test_reports_cannot_fill_the_status_document(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch, verdict: str, hold: bool
) -> None:
    monkeypatch.setattr(reporting, "MAX_LISTED_EVER", 2)
    monkeypatch.setattr(reporting, "MAX_HOLDS_EVER", 4)
    sizes = []

    for _ in range(6):
        await site.report(reason="x" * 2000, hold=hold)
        assert len((await site.json("GET", "/review"))["items"]) == 1
        await site.review(verdict=verdict)
        assert (await site.json("GET", "/review"))["items"] == []
        sizes.append(len(bson.encode(site.world.photos._documents[site.photo.id])))

    assert sizes[-1] == sizes[-2] < sizes[1] + 2000
    assert await ignored(site, hold=True) == (["hold"] if hold else [])
