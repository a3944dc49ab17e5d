"""A preserved original outlasts whatever its owner or an operator does, until its date."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import Any
from uuid import uuid4

import pytest

from photo_pipeline.client import Client, RefusedError
from support.backups import ROLES, Library, Terminal, terminal_for_each_storage  # noqa: F401
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import NO_TRASH, Fleet, Space
from support.sites import Site, configured, new_owner, running_site  # noqa: F401
from support.waiting import until

FUTURE = "2099-01-31"


async def evidence(photos: Library, name: str) -> str:
    """Return the SHA-256 of the original that a moderator gets."""
    client = Client(photos.api.url, OPERATOR)
    return sha256(await client.reviewed_picture(photos.ids[name])).hexdigest()


async def let_date_pass(site: Site, photo_id: str) -> None:
    past = {"$set": {"preservation.until": datetime.now(UTC) - timedelta(minutes=1)}}
    await site.database.photos.update_one({"_id": photo_id}, past)


@pytest.mark.parametrize("end", ["expiry", "erasure", "erasure by token", "owner's erasure"])
async def test_removal_waits_for_the_date(site: Site, owner: str, end: str) -> None:
    own, word = site.library(await site.api.token(owner)), uuid4().hex
    photos = replace(own, api=site.api)
    await own.upload(word, caption=f"{word} caption")
    photo_id = own.ids[word]
    judged = await photos.judge(word, "reject", preserve_until=FUTURE)
    assert judged["preserve_until"] == "2099-02-01T00:00:00Z"
    assert "preserve_until" not in await own.status(word)
    with pytest.raises(RefusedError) as refusal:
        await own.replace(word, 200)
    assert refusal.value.problem_code == "preserved"

    if end == "expiry":
        await own.remove(f"/photos/{photo_id}")
        await site.expire(photo_id)
    else:
        path = f"/owners/{owner}" if end == "owner's erasure" else f"/photos/{photo_id}?erase=true"
        caller = own.api if end == "erasure by token" else site.api
        accepted = await caller.json(path, "DELETE", 202)
        job = await site.api.finished_job(accepted.get("job") or accepted["id"])
        assert (job["total"], job["skipped"], job["preserved"]) == (1, 1, 1)
    await photos.restore(word, 410)
    await photos.upload("marker")  # when this one has left the trash, the other was looked at
    await photos.remove("/photos/{marker}")
    await site.expire(photos.ids["marker"])
    await until(lambda: not site.files(photos.ids["marker"]))
    assert (await photos.seen_by_visitors())[word] == (410, 0)
    assert await site.api.status(f"/photos/{photo_id}/original") == 410
    assert await evidence(photos, word) == judged["sha256"]
    (decision,) = (await site.api.json(f"/review/decisions?id={photo_id}"))["items"]
    assert decision["photo"]["deleted_at"]
    assert decision["photo"]["owner"] == owner

    await let_date_pass(site, photo_id)
    assert await site.api.status(f"/review/{photo_id}/original") == 410
    await until(lambda: not site.files(photo_id))

    async def is_erased() -> bool:
        return not await site.has_word(f"{word} caption" if end == "expiry" else word)

    await until(is_erased)
    assert (await site.api.json(f"/review/decisions?id={photo_id}"))["items"] == []


async def test_photo_in_the_trash_can_be_preserved_and_released(site: Site, owner: str) -> None:
    own = site.library(await site.api.token(owner))
    photos = replace(own, api=site.api)
    await own.upload("photo")
    await photos.judge("photo", None, 400, preserve_until="2001-01-01")
    await own.remove("/photos/{photo}")
    late = await photos.judge("photo", "reject", preserve_until=FUTURE)
    assert (late["moderation"]["verdict"], late.get("ignored")) == ("rejected", None)
    await photos.remove("/photos/{photo}?erase=true")
    too_late = await photos.judge("photo", "approve", preserve_until=FUTURE)
    assert [each["field"] for each in too_late["ignored"]] == ["verdict"]
    await own.restore("photo", 410)
    assert await evidence(photos, "photo") == late["sha256"]
    await photos.judge("photo", None, preserve_until=None)

    async def is_erased() -> bool:
        return (await photos.status("photo"))["sha256"] == ""

    await until(is_erased)
    await photos.judge("photo", None, 410, preserve_until=FUTURE)


async def test_pending_replacement_fails_and_a_final_deletion_waits(space: Space) -> None:
    async with Fleet(configured(space, **NO_TRASH)) as fleet, http_session() as http:
        service = await fleet.start_api("api,reconcile")
        worker = await fleet.start("resize")
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("photo", "other")
        assert await worker.terminate() == 0
        client = Client(service.url, OPERATOR)
        await client.replace(photos.ids["photo"], await client.picture(photos.ids["other"], "160"))
        judged = await photos.judge("photo", "reject", preserve_until=FUTURE)
        await fleet.start("resize")
        assert (await photos.status("photo"))["replacement"]["error"]["code"] == "preserved"
        await photos.remove("/photos/{photo}")
        assert "restorable_until" not in await photos.status("photo")
        await photos.restore("photo", 410)
        assert await evidence(photos, "photo") == judged["sha256"]


async def test_evidence_and_holds_survive_a_restore(terminal: Terminal) -> None:
    space, (back_up, restore, repair) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("deleted", "replaced", "held", "released", "untouched")
        await photos.upload("erased", owner="wombat")
        await photos.judge("released", None, preserve_until=FUTURE)
        await terminal.run(back_up)
        await photos.upload("late", owner="wombat")
        await photos.replace("replaced", 200)
        await photos.report("held", hold=True)
        judged: dict[str, Any] = {}
        for name in ("deleted", "replaced", "erased", "late"):
            judged[name] = (await photos.judge(name, "reject", preserve_until=FUTURE))["sha256"]
        await photos.judge("released", None, preserve_until=None)
        await photos.remove("/photos/{deleted}")
        await photos.remove("/photos/{replaced}?erase=true")
        await photos.remove("/photos/{released}?erase=true")
        await photos.remove("/owners/wombat")
        before = await photos.seen_by_visitors()
        assert await service.terminate() == 0

        await terminal.run(restore)
        await terminal.run(repair)
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == before
        assert {name: await evidence(photos, name) for name in judged} == judged
        assert (await photos.status("released"))["sha256"] == ""
        await photos.judge("late", None, preserve_until=None)

        async def is_erased() -> bool:
            return (await photos.status("late"))["sha256"] == ""

        await until(is_erased)
