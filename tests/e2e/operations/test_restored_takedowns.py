"""Back up, take photos down and restore, with the commands of the manual."""

import json
import re
from contextlib import suppress
from dataclasses import replace
from typing import Any

import aiohttp
import bson
import pytest

from photo_pipeline.storage.mongo.client import open_database
from support.backups import ROLES, Library, Terminal, terminal_for_each_storage  # noqa: F401
from support.outcome_watcher import watching_outcomes
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import NO_TRASH, Fleet
from support.waiting import until

CROP = {"crop": [0, 0, 0.5, 1]}


async def take_down(photos: Library) -> None:
    await photos.upload("late", "late-rejected", "late-cropped", "late-deleted")
    await photos.upload("late-quokka", owner="wombat")
    for name in ("rejected", "late-rejected", "blocked-and-deleted"):
        await photos.judge(name, "reject", known="spam", reason="quokka")
    await photos.judge("undone", "reject", known="spam")
    for name in ("undone", "rejected-before"):
        await photos.judge(name, "approve")
    for name in ("cropped", "late-cropped"):
        await photos.change(name, edit=CROP)
    await photos.replace("replaced", 200)
    await photos.replace("replaced", 210)
    await photos.replace("late-cropped", 220)  # this resets the crop
    await photos.change("late-cropped", edit=CROP)
    await photos.replace("rejected", 230)
    await photos.judge("rejected", "reject", known="spam")  # now both files are blocked
    await photos.change("transferred", owner="grace")
    for name in ("deleted", "late-deleted", "blocked-and-deleted"):
        await photos.remove(f"/photos/{{{name}}}")
    await photos.remove("/photos/{erased-quokka}?erase=true")
    for owner in ("wombat", "grace"):
        await photos.api.json(f"/owners/{owner}", "PUT", json={"max_per_day": 0})
    await photos.remove("/owners/wombat")


@pytest.mark.parametrize("terminal", ["local", "s3"], indirect=True)  # CI runs this test on S3 too
async def test_nothing_comes_back_and_nothing_else_is_lost(terminal: Terminal) -> None:
    space, (back_up, restore, repair) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES, environment=NO_TRASH)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.api.json("/owners/wombat", "PUT", json={"name": "Ada quokka"})
        tokens = [await photos.api.token(owner) for owner in ("wombat", "grace", "alan")]
        await photos.upload("kept", "rejected", "undone", "rejected-before", "cropped", "deleted")
        await photos.upload("blocked-and-deleted", "erased-quokka", "replaced")
        await photos.change("replaced", edit=CROP)
        await photos.upload("owned-quokka", "transferred", owner="wombat")
        await photos.judge("rejected-before", "reject", known="spam")
        await terminal.run(back_up)
        await take_down(photos)
        before = await photos.seen_by_visitors()
        blocked = {entry["sha256"] for entry in (await photos.api.json("/known"))["items"]}
        assert {status for status, _ in before.values()} == {200, 403, 410}
        assert await service.terminate() == 0

        await terminal.run(restore)
        report = json.loads(await terminal.run("photo-pipeline verify --quick --json", status=1))
        reported = {each["photo_id"] for each in report["violations"] if each["what"] == "takedown"}
        assert {name for name, photo_id in photos.ids.items() if photo_id not in reported} == {
            *("kept", "transferred", "late", "late-cropped")
        }
        assert "; 0 violations" in await terminal.run(repair)
        assert await terminal.run("photo-pipeline recover") == "nothing to recover\n"

        url = (await fleet.start_api(ROLES)).url
        photos = replace(photos, api=replace(photos.api, url=url))
        assert await photos.seen_by_visitors() == before
        assert {entry["sha256"] for entry in (await photos.api.json("/known"))["items"]} == blocked
        statuses = [await replace(token, url=url).status("/photos") for token in tokens]
        assert statuses == [401, 401, 200]  # erased, banned, and neither
        assert (await photos.api.json("/owners/grace"))["max_per_day"] == 0

    gone = {photos.ids[name] for name, (status, _) in before.items() if status == 410}
    assert [file for file in space.files() if gone & set(file.parts)] == []
    originals = [file for file in space.files() if "originals" in file.parts]
    assert len(originals) == len(before) - len(gone)  # no replaced file is left
    stored = [f"{file.name}{file.read_bytes()}".encode() for file in space.recovery_records()]
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        for name in await database.list_collection_names():
            stored += [bson.encode(document) async for document in database[name].find()]
    assert [data for data in stored if b"quokka" in data or b"wombat" in data] == []


@pytest.mark.long
@pytest.mark.parametrize("terminal", ["local"], indirect=True)
@pytest.mark.parametrize("old_database", [False, True])
async def test_lost_replacement_comes_from_the_archive(
    terminal: Terminal, old_database: bool
) -> None:
    space, (back_up, restore, _) = terminal.space, terminal.steps()
    space.environment["PHOTO_ARCHIVE_URL"] = (terminal.folder / "archive").as_uri()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(f"{ROLES},archive")
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("replaced")
        await terminal.run(back_up)
        await photos.replace("replaced", 200)
        await until(lambda: list(terminal.folder.glob("archive/**/photo.png")))
        assert await service.terminate() == 0
        for file in space.files():
            file.unlink()

        await terminal.run(restore if old_database else restore.splitlines()[1])
        await terminal.run("photo-pipeline recover")
        photos = replace(photos, api=replace(photos.api, url=(await fleet.start_api(ROLES)).url))
        assert await photos.seen_by_visitors() == {"replaced": (200, 200)}


@pytest.mark.parametrize("terminal", ["local"], indirect=True)
async def test_replaced_picture_stays_away_if_the_new_file_is_lost(terminal: Terminal) -> None:
    space, (back_up, restore, _) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("replaced")
        await terminal.run(back_up)
        await photos.replace("replaced", 200)
        assert await service.terminate() == 0
        for file in space.files():
            file.unlink()
        await terminal.run(restore)
        output = await terminal.run(
            "photo-pipeline recover; photo-pipeline verify --quick || [ $? = 2 ]"
        )
        assert f"{photos.ids['replaced']}: made private, because its new file is lost" in output
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == {"replaced": (403, 240)}
        assert await photos.api.status(f"/photos/{photos.ids['replaced']}/160") == 200


@pytest.mark.parametrize("terminal", ["local"], indirect=True)
async def test_no_picture_is_more_public_after_a_restore(terminal: Terminal) -> None:
    space, (back_up, restore, _) = terminal.space, terminal.steps()
    presets = terminal.folder / "presets.toml"
    known = presets.read_text()
    presets.write_text(known + '[retired]\nserve = "signed"\ndetect = false\nwatermark = false\n')
    async with Fleet(space) as fleet, http_session() as http, watching_outcomes(space) as watcher:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("kept", "private", "retired", "blocked", "deleted")
        token = await photos.api.token("wombat")
        await terminal.run(back_up)
        await photos.reprocess("private", "private")
        await photos.reprocess("retired", "retired")
        picture = {"sha256": (await photos.status("blocked"))["sha256"]}
        await photos.api.json("/known", "POST", json={"label": "spam", "pictures": [picture]})
        await photos.reprocess("blocked", "default")
        await photos.reprocess("kept", "default")
        await photos.remove("/photos/{deleted}")
        await photos.remove("/owners/wombat")
        before = await photos.seen_by_visitors()
        assert await service.terminate() == 0
        presets.write_text(known)
        await terminal.run(restore)
        restored_files = space.files()

        # A supervisor starts the roles before anybody has run `recover`.
        service = await fleet.start_api(ROLES, ready=False)
        photos = photos.at(service.url)

        async def readiness() -> Any:
            with suppress(aiohttp.ClientError):
                async with photos.api.request("GET", "/readyz") as response:
                    text = await response.text()
                    return "photo-pipeline recover" in text and response.status

        assert await until(readiness) == 503
        for path in ("/photos", "/status/{private}", "/photos/{deleted}/160", "/photos/{kept}/160"):
            assert await photos.api.status(path.format_map(photos.ids)) == 503
        assert await replace(token, url=service.url).status("/photos") == 503
        assert "recover" in await terminal.run("photo-pipeline check --role api", status=1)
        assert space.files() == restored_files

        output = await terminal.run("photo-pipeline recover", status=1)
        assert "photos held for review because their preset is unknown: 1" in output
        await until(lambda: _is_served(photos.api, "/photos"))
        assert await photos.seen_by_visitors() == before
        assert (await photos.status("private"))["preset"] == "private"
        assert (await photos.status("blocked"))["moderation"]["verdict"] == "blocked"
        assert "'retired'" in (await photos.status("retired"))["moderation"]["reason"]
        assert await replace(token, url=service.url).status("/photos") == 401
        assert await terminal.run("photo-pipeline recover") == "nothing to recover\n"

        await photos.reprocess("kept", "default")  # its revisions are those of the lost run
        events = []

        async def has_three_outcomes() -> bool:
            events.extend(e for e in await watcher.events() if e.photo_id == photos.ids["kept"])
            return len({event.at for event in events}) == 3

        await until(has_three_outcomes)
        assert len({event.revision for event in events}) == 2
        assert len({event.event_id for event in events}) == 3


async def _is_served(api: Caller, path: str) -> bool:
    return await api.status(path) == 200


@pytest.mark.parametrize("terminal", ["local"], indirect=True)
async def test_mistaken_deletion_can_be_left_out(terminal: Terminal) -> None:
    space, (back_up, restore, _) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES, environment=NO_TRASH)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("mistake", "rejected", "erased")
        job = {"action": "delete", "photos": {}, "state": "paused"}
        job = await photos.api.json("/jobs", "POST", 202, json=job)
        await terminal.run(back_up)
        await photos.upload("late")
        await photos.judge("rejected", "reject")
        await photos.remove("/photos/{mistake}")
        await photos.remove("/photos/{late}")
        await photos.remove("/photos/{erased}?erase=true")
        await photos.remove("/photos/{rejected}")
        assert await service.terminate() == 0

        await terminal.run(restore)
        report = await terminal.run("photo-pipeline recover --dry-run")
        assert "takedowns to reapply, deleted: 3" in report
        assert await terminal.run("photo-pipeline recover --dry-run") == report
        await terminal.run("photo-pipeline recover")  # the operator has not read the report
        assert [file for file in space.files() if "originals" in file.parts] == []

        first, *_, last = re.findall(r"\d{4}-[\d:.T-]+Z", report)
        await terminal.run(restore)
        output = await terminal.run(f"photo-pipeline recover --skip-deletions {first}..{last} 2>&1")
        assert "deletions skipped: 2" in output
        assert f"{photos.ids['late']}: stays deleted" in output
        service = await fleet.start_api(ROLES)
        assert (await photos.at(service.url).api.json(f"/jobs/{job['id']}"))["state"] == "stopped"
        assert await service.terminate() == 0
        await terminal.run(restore)
        await terminal.run("photo-pipeline recover")  # they are left out for good

        photos = photos.at((await fleet.start_api(ROLES)).url)
        seen = await photos.seen_by_visitors()
        assert seen == {
            "mistake": (200, 240),
            "rejected": (403, 240),
            "erased": (410, 0),
            "late": (410, 0),
        }


@pytest.mark.parametrize("terminal", ["local", "s3"], indirect=True)  # CI runs this test on S3 too
async def test_later_uploads_keep_their_owners_and_presets(terminal: Terminal) -> None:
    space, (back_up, restore, repair) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("early")
        await photos.upload("saved", owner="ada")
        await terminal.run(back_up)
        # aws s3 sync keeps the newer record only because both owners have the same length.
        await photos.change("saved", owner="eve")
        await photos.upload("signed", preset="private", owner="ada")
        await photos.upload("transferred", owner="ada")
        await photos.change("transferred", owner="bob")
        before = await photos.seen_by_visitors()
        assert await service.terminate() == 0

        await terminal.run(restore + repair)
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == before
        owners = {name: (await photos.status(name)).get("owner") for name in photos.ids}
        assert owners == {"early": None, "saved": "eve", "signed": "ada", "transferred": "bob"}
        assert (await photos.api.json("/owners/ada"))["photos"] == 1

        await photos.remove("/owners/ada")
        assert [file for file in space.files() if photos.ids["signed"] in file.parts] == []


@pytest.mark.parametrize("terminal", ["local"], indirect=True)
async def test_trash_survives_a_restore(terminal: Terminal) -> None:
    space, (back_up, restore, repair) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("restored", "rejected", "again")
        await photos.remove("/photos/{restored}")
        await photos.remove("/photos/{again}")
        await terminal.run(back_up)
        await photos.upload("late")
        await photos.restore("restored")
        await photos.restore("again")
        await photos.change("again", edit=CROP)
        await photos.judge("rejected", "reject")
        for name in ("rejected", "again", "late"):
            await photos.remove(f"/photos/{{{name}}}")
        before = await photos.seen_by_visitors()
        assert await service.terminate() == 0

        await terminal.run(restore)
        await terminal.run(repair)
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == before
        for name in photos.ids:
            await photos.restore(name)
        assert await photos.seen_by_visitors() == {
            "restored": (200, 240),
            "rejected": (403, 240),
            "again": (200, 120),
            "late": (200, 240),
        }
