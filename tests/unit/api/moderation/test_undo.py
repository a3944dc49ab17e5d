"""An undo returns to the state before that one decision, and publishes nothing that was held."""

from typing import Any

import pytest
from PIL import Image

from photo_pipeline.domain.photo import Erasure
from photo_pipeline.domain.rules.removal.erasure import erased_photo
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pictures import save
from support.recovery import record_recovery

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

UNDO = {"verdict": "undecided", "by": "bob"}


async def act(site: FakeSite, steps: str) -> None:
    for step in steps.split():
        match step:
            case "appeal" | "report":
                assert await site.report(kind=step) == 200
            case "hold":
                assert await site.report(hold=True) == 200
            case "crop":
                site.world.store_original(site.photo, save(Image.new("RGB", (64, 64))))
                await site.json("PATCH", "/photos/{}", json={"edit": {"crop": [0, 0, 0.5, 1]}})
                await site.world.run()
            case "caption":
                await site.json("PATCH", "/photos/{}", json={"caption": "new"})
            case "block":
                await decide(site, verdict="reject", known="spam")
            case "undo":
                await undo(site)
            case _:
                await decide(site, verdict=step)


async def review(site: FakeSite, **body: Any) -> dict[str, Any]:
    """Send *body* with the current revision."""
    revision = (await site.world.photos.get(site.photo.id)).revision
    return await site.json("POST", "/review/{}", json=body, headers={"If-Match": f'"{revision}"'})


async def decide(site: FakeSite, **body: Any) -> None:
    """Send a decision whose texts differ from those of all earlier ones."""
    revision = (await site.world.photos.get(site.photo.id)).revision
    texts = {name: f"{name} {revision}" for name in ("by", "reason", "statement")}
    await review(site, **body, **texts)


async def undo(site: FakeSite) -> str:
    return (await review(site, **UNDO))["moderation"]["verdict"]


async def state(site: FakeSite) -> dict[str, Any]:
    document = await site.json("GET", "/photos/{}")
    moderation = document["moderation"] or {"verdict": "passed"}
    entries = (await site.json("GET", "/known"))["items"]
    return {
        "served": await site.is_served(),
        "reports": document.get("reports"),
        "blocklist": [entry["label"] for entry in entries],
        **{name: moderation.get(name) for name in ("verdict", "by", "reason", "statement")},
    }


def forget_replaced_verdicts(site: FakeSite) -> None:
    """Give the stored decisions the form of earlier releases."""
    with site.world.photos.editing(site.photo.id) as document:
        for entry in document["timeline"]:
            entry.pop("replaced", None)


async def recover(site: FakeSite, backup) -> None:
    await site.world.photos.become(backup)
    recovery = record_recovery(site.services)
    await recovery.repeat(await recovery.missing.of_photo(site.photo.id))


HISTORIES = [
    "report",
    "hold",
    "reject appeal",
    "block appeal",
    "hold reject appeal",
    "reject appeal reject appeal",
    "reject approve",
    "report approve hold",
    "report approve crop",
    "reject approve crop",
]


@pytest.mark.parametrize("history", HISTORIES)
@pytest.mark.parametrize("decision", ["approve", "block"])
async def test_undo_restores_the_state_before_the_decision(
    site: FakeSite, history: str, decision: str
) -> None:
    await act(site, history)
    before = await state(site)
    await act(site, f"{decision} undo")
    assert await state(site) == before


async def test_undos_go_back_through_all_decisions(site: FakeSite) -> None:
    states = []
    for decision in ("reject", "block", "approve", "reject", "approve"):
        states.append(await state(site))
        await act(site, decision)
    for expected in reversed(states):
        await undo(site)
        assert await state(site) == expected


async def test_repeated_request_undoes_only_one_decision(site: FakeSite) -> None:
    await act(site, "reject appeal approve")
    first = await site.json("POST", "/review/{}", json=UNDO)
    second = await site.json("POST", "/review/{}", json=UNDO)
    assert second["revision"] == first["revision"]
    assert not await site.is_served()


async def test_subscribers_learn_that_the_photo_is_rejected_again(site: FakeSite) -> None:
    await act(site, "reject appeal approve undo")
    entry = (await site.json("GET", "/photos/{}"))["timeline"][-1]
    assert (entry["type"], entry["by"]) == ("photo.rejected", "bob")


@pytest.mark.parametrize("change", ["caption", "crop"])
async def test_approval_does_not_return_for_a_changed_photo(site: FakeSite, change: str) -> None:
    await act(site, f"report approve reject {change}")
    assert await undo(site) == "review"


async def test_dismissal_after_an_undo_brings_the_suspended_approval_back(site: FakeSite) -> None:
    await act(site, "report approve hold reject undo")
    await site.review(verdict="dismiss")
    assert (await state(site))["verdict"] == "approved"


async def test_undo_keeps_the_hold_of_a_removed_blocklist_entry(site: FakeSite) -> None:
    blocked = Moderation(gate=Gate.OFF, verdict=Verdict.BLOCKED, blocklist_label="spam")
    with site.world.photos.editing(site.photo.id) as document:
        document["moderation"] = blocked.model_dump()
    await act(site, "reject")
    assert await undo(site) == "blocked"


async def test_undo_in_the_trash_applies_after_the_restore(site: FakeSite) -> None:
    await act(site, "reject appeal approve")
    await site.delete(site.operator)
    await review(site, **UNDO)
    assert await site.restore(site.operator) == 202
    assert (await state(site))["verdict"] == "rejected"


@pytest.mark.parametrize(
    ("history", "verdict"),
    [
        ("reject", "passed"),
        ("report approve", "passed"),
        ("reject appeal approve", "rejected"),
        ("reject appeal reject", "rejected"),
        ("report approve reject", "approved"),
        ("report approve crop approve", "review"),
        ("report approve crop reject", "review"),
        ("reject undo approve", "review"),
    ],
)
async def test_undo_of_an_earlier_releases_decision(
    site: FakeSite, history: str, verdict: str
) -> None:
    await act(site, history)
    forget_replaced_verdicts(site)
    assert await undo(site) == verdict


@pytest.mark.parametrize(
    ("backed_up", "lost", "recovered", "undone"),
    [
        ("reject appeal approve", "undo", "rejected", "review"),
        ("reject appeal", "approve", "approved", "rejected"),
        ("reject", "appeal reject", "rejected", "rejected"),
        ("", "reject appeal reject", "rejected", "review"),
        ("report approve", "reject approve", "approved", "review"),
        ("report approve reject", "undo", "approved", "rejected"),
        ("reject appeal reject", "undo undo", "passed", "passed"),
    ],
)
async def test_recover_repeats_an_undo_and_lets_none_publish(
    site: FakeSite, backed_up: str, lost: str, recovered: str, undone: str
) -> None:
    await act(site, backed_up)
    backup = await site.world.photos.get(site.photo.id)
    await act(site, lost)
    await recover(site, backup)
    assert (await state(site))["verdict"] == recovered
    assert await undo(site) == undone


async def test_recover_repeats_the_blocklist_entry_of_an_undo(site: FakeSite) -> None:
    await act(site, "block appeal approve")
    backup = await site.world.photos.get(site.photo.id)
    await undo(site)
    await site.world.blocklist.remove(site.photo.id)
    await recover(site, backup)
    assert (await state(site))["blocklist"] == ["restored"]


async def test_owners_erasure_removes_what_a_decision_has_replaced(site: FakeSite) -> None:
    await act(site, "report approve reject")
    photo = await site.world.photos.get(site.photo.id)
    picture_hash = photo.version
    assert picture_hash in photo.model_dump_json(include={"timeline"})

    erased = erased_photo(photo, Erasure(job=1, by_owner=True))

    assert picture_hash not in erased.model_dump_json()
    assert erased.timeline[-1].reason == photo.moderation.reason
