"""Store verdicts, their undo history, reports, the blocklist, and what happens to owners."""

from released.pictures import sample
from released.scenario.library import PERSON, Photos
from support.waiting import until

IN_REVIEW = (
    *("held", "flagged", "phone_number", "reported", "reported_in_trash"),
    "rejected",  # by its appeal
    "with_thresholds",  # its rules could not run
)
"""The photos that wait for a moderator in the end."""


async def judge(photos: Photos) -> None:
    """Let the gate hold photos; approve and reject some, and fill the blocklist."""
    cat = sample("cat-small.jpg")
    person = sample("photographer-gray.jpg")
    await photos.add("held", person, preset="held")
    await photos.add("approved", person, preset="held")
    await photos.add("rejected", sample("coffee-gps.jpg"), owner="ada")
    await photos.add("flagged", cat, preset="inspected", owner="ada")
    await photos.add("phone_number", cat, preset="no-contacts", caption="Call 202-555-0143")
    await photos.finish("held", "approved", "rejected", "flagged", "phone_number")

    await photos.judge("rejected", "reject", known="takedown", **PERSON)
    await photos.report("rejected", kind="appeal", reason="I took it myself")
    for verdict in ("reject", "undecided"):
        await photos.judge("held", verdict, **PERSON)
    await photos.judge("approved", "approve", **PERSON)
    entry = {"label": "spam", "pictures": [{"sha256": "0" * 64}]}
    await photos.api.json("/known", "POST", json=entry)


async def overrule_decisions(photos: Photos) -> None:
    """Approve two rejected photos, one of them after an appeal, and undo the other approval."""
    await photos.add("appeal_approved", sample("rocket-adobe-rgb.jpg"))
    await photos.add("approval_undone", sample("cat-small.jpg"))
    await photos.finish("appeal_approved", "approval_undone")

    rejection = {"reason": "an advert", "statement": "We do not allow adverts.", **PERSON}
    await photos.judge("appeal_approved", "reject", known="advert", **rejection)
    await photos.report("appeal_approved", kind="appeal", reason="It sells nothing")
    await photos.judge("appeal_approved", "approve", **PERSON)

    await photos.judge("approval_undone", "reject", **rejection)
    for verdict in ("approve", "undecided"):
        await photos.judge("approval_undone", verdict, **PERSON)


async def handle_incidents(photos: Photos) -> None:
    """Report and dismiss; then preserve, reject and delete a photo with a copy."""
    for name in ("reported", "dismissed"):
        await photos.add(name, sample("cat-small.jpg"))
    for name in ("preserved", "copy"):
        await photos.add(name, sample("astronaut.jpg"))
    await photos.finish("reported", "dismissed", "preserved", "copy")

    for name in ("reported", "dismissed"):
        await photos.report(name, reason="This is my cat", reference="ticket-1", hold=True)
    await photos.judge("dismissed", "dismiss", **PERSON)
    await photos.judge("preserved", "reject", copies=True, preserve_until="2099-12-31", **PERSON)

    async def copy_is_rejected() -> bool:
        return (await photos.status("copy"))["moderation"]["verdict"] == "rejected"

    await until(copy_is_rejected)
    await photos.remove("/photos/{preserved}")


async def manage_owners(photos: Photos) -> None:
    """Give an owner a quota and another's photo; ban that other owner, and erase a third."""
    cat = sample("cat-small.jpg")
    await photos.add("transferred", cat, owner="eve")
    await photos.add("erased", cat, owner="bob", caption="Bob's cat")
    await photos.finish("transferred", "erased")

    await photos.api.json("/owners/ada", "PUT", json={"max_photos": 100})
    await photos.change("transferred", owner="ada")
    await photos.api.json("/owners/eve", "PUT", json={"max_per_day": 0})
    await photos.remove("/owners/bob")
