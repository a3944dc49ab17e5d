"""Data of every release is still readable: documents, pictures, dead letters, messages.

Processes of that release wrote ``tests/released/*/stored.tar.xz``: photos in every state, the
responses about them, and the messages that were still queued.
"""

import json
import os
import re
import tomllib
from asyncio import gather
from datetime import UTC, datetime, timedelta
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest
from aiohttp import ClientSession, FormData

from photo_pipeline.client import Client
from photo_pipeline.storage.mongo.client import Database
from released.releases import FOLDER, LATEST_FIRST, latest_first, older, since
from released.responses import MIGRATED_FIELDS, SIGNATURE, find_changes, without_fields
from released.stored import Stored
from support import manual
from support.mongosh import run_mongosh
from support.owners import Caller, http_session
from support.paths import SAMPLES
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.tus import CAT, TusClient
from support.waiting import until

CORRECTED = {(release, "for_sale"): ["for_sale.srcset.jpeg"] for release in ("4a95f8c", "69338d9")}
"""These releases offered the blurred copy of a picture without a watermark to everybody."""
MIGRATED_IN_LISTS = (*MIGRATED_FIELDS, "renditions")  # public lists lose the clean ones
SINCE_0_7 = latest_first(since("466932f"))


async def _ask(fleet: Fleet, api: RoleProcess, method: str, path: str, **more: Any) -> Any:
    async with fleet.http.request(method, f"{api.url}{path}", **more) as response:
        assert response.ok, await response.text()
        return await response.json()


async def _hash(fleet: Fleet, api: RoleProcess, path: str) -> str:
    async with fleet.http.get(f"{api.url}{path}") as response:
        return sha256(await response.read()).hexdigest()


async def _is_empty(database: Database, collection: str) -> bool:
    return await database[collection].find_one() is None


def _verdict(photo: dict[str, Any]) -> str | None:
    return photo["moderation"] and str(photo["moderation"]["verdict"])


async def _is_as_before(fleet: Fleet, api: RoleProcess, path: str, old: Any) -> bool:
    async with fleet.http.get(f"{api.url}{path}") as response:
        if response.status == 503:  # the list needs a migration
            return False
        assert response.ok, await response.text()
        return not find_changes(old, await response.json())


async def _has_search_keys(fleet: Fleet, api: RoleProcess) -> bool:
    async with fleet.http.get(f"{api.url}/photos?outdated=true") as response:
        return response.status != 503


async def test_everything_is_served_as_before(stored: Stored, fleet: Fleet, space: Space) -> None:
    api = await fleet.start_api("api,reconcile", environment=stored.settings)
    for name, old in stored.photos.items():
        new = await fleet.status(api, old["id"])
        lasting = without_fields(old, MIGRATED_FIELDS, stored.migrated_ids)
        assert find_changes(lasting, new, name) == CORRECTED.get((stored.release, name), [])
        for rendition in new["renditions"]:
            assert await _hash(fleet, api, rendition["url"]) == rendition["sha256"]
            if (credentials := rendition.get("credentials")) and (url := credentials["url"]):
                receipt = rendition["receipt"]["credentials"]
                assert await _hash(fleet, api, url) == receipt["sha256"]
        if (path := old["links"]["original"]) and old["status"] != "deleted":
            assert await _hash(fleet, api, path) == old["sha256"]
    for path, old in stored.responses["lists"].items():
        lasting = without_fields(old, MIGRATED_IN_LISTS, stored.migrated_ids)
        await until(partial(_is_as_before, fleet, api, path, lasting))
    listed = await _ask(fleet, api, "GET", "/photos?limit=200")
    kept = {old["id"] for old in stored.photos.values() if old["status"] != "deleted"}
    assert {item["id"] for item in listed["items"]} == {*kept, *stored.deferred_ids}
    by_people = {"approved", "rejected"}
    decided = [each for each in stored.photos.values() if _verdict(each) in by_people]
    decided = [each for each in decided if each["id"] in kept]
    decided.sort(key=lambda each: each["moderation"]["at"], reverse=True)
    decisions = (await _ask(fleet, api, "GET", "/review/decisions"))["items"]
    # Decisions on preserved photos and in the trash are listed too; the pinned lists cover them.
    moderations = [each["photo"]["moderation"] for each in decisions if each["photo"]["id"] in kept]
    assert moderations == [each["moderation"] for each in decided]
    assert len(decisions) == len(decided) + len(
        {"preserved", "rejected_in_trash"} & {*stored.photos}
    )
    path = f"/photos/{stored.photos['done']['id']}/duplicates"
    alike = await _ask(fleet, api, "GET", path)
    assert stored.photos["repeated"]["id"] in {each["id"] for each in alike["exact"]}
    if cookie := stored.responses.get("cookie"):
        del fleet.http.headers["Authorization"]
        assert (await _ask(fleet, api, "GET", "/session", cookies=cookie))["name"] == "stored"
    environment = space.environment | stored.settings | NO_UNDERSTANDING
    verified = await run_command("verify", environment=environment)
    assert verified.status == 0, verified


async def _served_to(visitor: Caller, document: dict[str, Any]) -> set[str]:
    """Return the names of the stored renditions that *visitor* gets."""
    served = set()
    for slot in document["stages"].values():
        for rendition in slot["renditions"]:
            path = f"/photos/{document['_id']}/{rendition['name']}"
            async with visitor.request("GET", path, allow_redirects=False) as response:
                if response.status == 200:
                    served.add(rendition["name"])
    return served


async def test_public_lists_exactly_what_a_visitor_gets(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api", environment=stored.settings)
    documents = stored.read("documents")["photos"]
    async with http_session() as http:
        visitor = Caller(http, api.url)
        served = {each["_id"]: await _served_to(visitor, each) for each in documents}
    public = {photo_id: names for photo_id, names in served.items() if names}
    others = served.keys() - public.keys()
    assert public
    assert others
    path = "/photos?status=queued,processing,done,failed,deleted&count=true&limit=200"
    page = await _ask(fleet, api, "GET", f"{path}&public=true")
    listed = {item["id"]: {each["name"] for each in item["renditions"]} for item in page["items"]}
    assert (listed, page["total"]) == (public, len(public))
    assert not SIGNATURE.search(json.dumps(page))
    page = await _ask(fleet, api, "GET", f"{path}&public=false")
    assert ({item["id"] for item in page["items"]}, page["total"]) == (others, len(others))


@pytest.mark.parametrize("stored", LATEST_FIRST, indirect=True)
async def test_photos_and_messages_resume(
    stored: Stored, fleet: Fleet, space: Space, database: Database
) -> None:
    api = await fleet.start_api("all", environment=stored.settings)
    ids = {name: photo["id"] for name, photo in stored.photos.items()}
    await stored.send_messages(space)
    assert (await fleet.outcome(api, ids["waiting"]))["status"] == "done"
    for photo_id in stored.deferred_ids:
        assert (await fleet.outcome(api, photo_id))["status"] == "done"
    if "hidden_late" in ids:

        def hiding_is_reported() -> bool:
            photo_id = ids["hidden_late"].encode()
            bodies = [call.body for call in stored.receiver.calls if photo_id in call.body]
            return [json.loads(body)["type"] for body in bodies] == ["photo.hidden"] * 2

        await until(hiding_is_reported)  # to both receivers
    if "credited_late" in ids:  # its pictures were to get a new creator
        old = stored.photos["credited_late"]["renditions"][0]
        new = (await fleet.outcome(api, ids["credited_late"]))["renditions"][0]
        assert new["sha256"] != old["sha256"]
    if "refused" in ids:  # by a listener's queue
        await until(lambda: _is_empty(database, "refused_events"))
    if "late" in ids:  # one receiver has been notified, the other has not

        def called() -> bool:
            calls = [call for call in stored.receiver.calls if ids["late"].encode() in call.body]
            return [call.path for call in calls] == ["/missed"]

        await until(called)
    (letter,) = stored.responses["lists"]["/dead"]["items"]
    await _ask(fleet, api, "POST", f"/dead/{letter['id']}/replay")
    revision = (await fleet.outcome(api, ids["failed"]))["revision"]
    assert revision > stored.photos["failed"]["revision"]
    verdict = {"verdict": "approve", "by": "an editor"}
    await _ask(fleet, api, "POST", f"/review/{ids['held']}", json=verdict)
    assert (await fleet.status(api, ids["held"]))["renditions"]
    path = f"/photos/{ids['done']}/reprocess"
    await _ask(fleet, api, "POST", path, json={"preset": "default"})
    assert len((await fleet.outcome(api, ids["done"]))["renditions"]) == 6
    (photo,) = stored.folder.glob(f"photos/originals/*/{ids['repeated']}/*")
    form = FormData({"file": photo.open("rb"), "preset": "small"})
    headers = {"Idempotency-Key": stored.responses["idempotency_key"]}
    again = await _ask(fleet, api, "POST", "/upload/", data=form, headers=headers)
    assert again["id"] == ids["repeated"]
    if upload_url := stored.responses.get("address"):
        form = FormData({"file": (SAMPLES / "cat-small.jpg").open("rb")})
        sent = await _ask(fleet, api, "POST", upload_url["url"], data=form)
        assert (await fleet.outcome(api, sent["id"]))["status"] == "done"
    deleted = ids["done"], ids["held"]
    await gather(*(_ask(fleet, api, "DELETE", f"/photos/{i}") for i in deleted))
    assert (await fleet.status(api, ids["done"]))["status"] == "deleted"


@pytest.mark.long
@pytest.mark.parametrize("stored", LATEST_FIRST, indirect=True)
async def test_one_job_adds_tags_and_changes_no_size_or_verdict(
    stored: Stored, fleet: Fleet, database: Database, tmp_path: Path
) -> None:
    environment = {**stored.settings, **stored.review_stage(), "PHOTO_UNDERSTANDING": "tags"}
    presets_text = Path(environment["PHOTO_PRESETS_FILE"]).read_text()
    if "watermark" not in tomllib.loads(presets_text)["held"]:  # its thumbnail would lose it
        presets_text = presets_text.replace("[held]\n", "[held]\nwatermark = true\n")
    if stored.has_legacy_defaults:  # the default gate would add verdicts
        presets_text += '\n[default]\ngate = "off"\n'
    presets_file = tmp_path / "presets.toml"
    presets_file.write_text(presets_text)
    environment["PHOTO_PRESETS_FILE"] = str(presets_file)
    api = await fleet.start_api("api,workers,reconcile", environment=environment)
    # The rules of the preset "thresholds" need the text model, so a job without it must fail them.
    photos = [photo for name, photo in stored.photos.items() if name != "with_thresholds"]
    presets = ",".join({photo["preset"] for photo in photos if photo["status"] == "done"})
    done = [photo["id"] for photo in photos if photo["status"] == "done" and photo["detection"]]
    before = [await fleet.status(api, photo_id) for photo_id in done]
    had_tags = "tags" in stored.photos["done"]["detection"]  # since 0.3.0
    key = {"PHOTO_API_KEY": stored.responses["key"]} if stored.responses.get("key") else {}
    terms = ("--status", "done", "--preset", presets)
    await until(partial(_has_search_keys, fleet, api))
    command = ("reprocess", *terms, "--from-stage", "detect", "--url", api.url)
    job = await run_command(*command, environment=key)
    assert job.status == 0, job
    for old in before:
        new = await fleet.status(api, old["id"])
        assert ("tags" in old["detection"]) == had_tags
        assert new["detection"]["tags"], old["preset"]
        assert (new["status"], _verdict(new)) == ("done", _verdict(old))
        assert not find_changes(old["stages"][:-1], new["stages"][:-1])
        kept = {r["name"]: r["sha256"] for r in old["renditions"] if r["stage"] != "detect"}
        assert kept.items() <= {r["name"]: r["sha256"] for r in new["renditions"]}.items()
    assert await database["vectors"].find_one({"_id": stored.photos["done"]["id"]})


@pytest.mark.parametrize("stored", latest_first(since("91d38d4")), indirect=True)
async def test_tokens_work_and_uploads_resume(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api,workers,reconcile", environment=stored.settings)
    async with http_session() as http:
        owner = Caller(http, api.url, stored.responses["token"])
        listed = await owner.json("/photos")
        own = {photo["id"] for photo in stored.photos.values() if photo["owner"] == "ada"}
        assert {item["id"] for item in listed["items"]} == own

        uploader = TusClient(Caller(http, api.url, stored.responses["key"]))
        path = stored.responses["resumable_upload"]
        offset = await uploader.offset(path)
        assert offset > 0
        response = await uploader.patch(path, offset, CAT[offset:])
    photo = await fleet.outcome(api, response.headers["Photo-Id"])
    assert (photo["status"], photo["sha256"]) == ("done", sha256(CAT).hexdigest())


@pytest.mark.parametrize("stored", latest_first(since("a18915e")), indirect=True)
async def test_trash_reports_and_preservation_continue(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api,reconcile", environment=stored.settings)
    ids = {name: photo["id"] for name, photo in stored.photos.items()}

    restored = await _ask(fleet, api, "POST", f"/photos/{ids['trashed']}/restore")
    assert (restored["status"], restored["caption"]) == ("done", "Kitty")
    rendition = restored["renditions"][0]
    assert await _hash(fleet, api, rendition["url"]) == rendition["sha256"]

    if photo_id := ids.get("reported_in_trash"):
        await _ask(fleet, api, "POST", f"/review/{photo_id}", json={"verdict": "dismiss"})
    for cause, name in (("report", "reported"), ("appeal", "rejected")):
        queue = await _ask(fleet, api, "GET", f"/review?cause={cause}")
        assert [item["id"] for item in queue["items"]] == [ids[name]]
    verdict = {"verdict": "approve", "by": "an editor"}
    await _ask(fleet, api, "POST", f"/review/{ids['reported']}", json=verdict)
    assert (await fleet.status(api, ids["reported"]))["renditions"]
    assert (await _ask(fleet, api, "GET", "/review?cause=report"))["items"] == []

    await _ask(fleet, api, "DELETE", f"/photos/{ids['preserved']}?erase=true")
    evidence = await _hash(fleet, api, f"/review/{ids['preserved']}/original")
    assert evidence == stored.photos["copy"]["sha256"]


@pytest.mark.parametrize("stored", latest_first(since("1336cac")), indirect=True)
async def test_owner_and_job_undo_only_their_own_changes(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api,resize,reconcile", environment=stored.settings)
    ids = {name: photo["id"] for name, photo in stored.photos.items() if photo["owner"] == "lena"}
    documents = {each["_id"]: each for each in stored.read("documents")["photos"]}

    async def public() -> set[str]:
        page = await _ask(fleet, api, "GET", "/photos?owner=lena&public=true")
        listed = {item["id"] for item in page["items"]}
        return {name for name, photo_id in ids.items() if photo_id in listed}

    async def published_by(action: str, **terms: str) -> set[str]:
        before = await public()
        body = {"action": action, "photos": terms, "state": "paused"}
        job = await _ask(fleet, api, "POST", "/jobs", json=body)
        await _ask(fleet, api, "POST", f"/jobs/{job['id']}", json={"state": "running"})
        await Client(api.url, stored.responses["key"]).wait_for_job(job["id"])
        return await public() - before

    async with http_session() as http:
        owner = Caller(http, api.url, stored.responses["owner_token"])
        for photo_id in ids.values():
            await owner.status(f"/photos/{photo_id}/restore", "POST")
            await owner.status(f"/photos/{photo_id}", "PATCH", json={"private": False})
    assert await public() == {"published_by_job", "hidden_by_owner", "trashed_by_owner"}

    deletion = str(documents[ids["trashed_by_job"]]["deletion_job"]["id"])
    assert await published_by("restore", deleted_by_job=deletion) == {"trashed_by_job"}
    by_others = ("key", "owner_and_key", "owner_and_job", "job_and_key", "two_jobs")
    assert await published_by("restore", owner="lena") == {f"trashed_by_{who}" for who in by_others}
    hidden = {"draft", "hidden_by_key", "hidden_by_job", "hidden_again", "hidden_in_trash"}
    assert await published_by("unhide", owner="lena") == hidden


@pytest.mark.parametrize("stored", SINCE_0_7, indirect=True)
async def test_undoing_a_hide_job_keeps_other_claims(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api,reconcile", environment=stored.settings)
    photo_id = stored.photos["claimed_by_job"]["id"]
    body = {"action": "unhide", "photos": {"hidden_by_job": stored.responses["hide_job"]}}
    undo = await _ask(fleet, api, "POST", "/jobs", json=body)
    await Client(api.url, stored.responses["key"]).wait_for_job(undo["id"])
    assert (await _ask(fleet, api, "GET", f"/jobs/{undo['id']}"))["kept"] == 2
    page = await _ask(fleet, api, "GET", "/photos?owner=nora&public=true")
    assert {item["id"] for item in page["items"]} == {photo_id, stored.photos["claim_undone"]["id"]}


@pytest.mark.parametrize("stored", SINCE_0_7, indirect=True)
async def test_visitors_and_owners_see_no_more_than_before(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api", environment=stored.settings)
    flagged = stored.photos["flagged"]
    assert [flag["name"] for flag in flagged["moderation"]["flags"]] == ["inspect/violence"]
    async with ClientSession() as http:  # the fleet's client expects the fields of the full view
        gallery = Caller(http, api.url, stored.responses["visitor_key"])
        page = await gallery.json("/photos")
        old = stored.responses["visitor_list"]
        assert not find_changes(without_fields(old, MIGRATED_IN_LISTS, stored.migrated_ids), page)
        assert not any("owner" in item for item in page["items"])
        assert await gallery.status(f"/photos/{flagged['id']}") == 404

        owner = Caller(http, api.url, stored.responses["token"])
        assert "violence" not in json.dumps(await owner.json(f"/photos/{flagged['id']}"))


@pytest.mark.usefixtures("photos_in_files")
@pytest.mark.parametrize("stored", SINCE_0_7, indirect=True)
async def test_recover_reads_the_records_of_uploads_and_bans(
    stored: Stored, fleet: Fleet, space: Space, database: Database
) -> None:
    lost = [stored.photos[name] for name in ("transferred", "draft")]
    await database["photos"].delete_many({"_id": {"$in": [photo["id"] for photo in lost]}})
    ban = await database["owners"].update_one({"_id": "eve"}, {"$unset": {"max_per_day": ""}})
    assert ban.modified_count == 1
    an_hour_ago = (datetime.now(UTC) - timedelta(hours=1)).timestamp()
    for path in space.files():  # recover skips the files of the last minute
        os.utime(path, (an_hour_ago, an_hour_ago))

    environment = space.environment | stored.settings | NO_UNDERSTANDING
    recovered = await run_command("recover", environment=environment)
    if stored.has_legacy_defaults:
        # The preset of both photos has today's defaults, so neither becomes public by itself.
        held = f"{stored.photos['draft']['id']}: held, because its preset 'small' is unknown or has"
        assert recovered.errors == f"{held} changed\n", recovered
    else:
        assert recovered.errors == "", recovered
    assert "owner 'eve': banned again" in recovered.output
    api = await fleet.start_api("api", environment=stored.settings)
    for old in lost:
        new = await fleet.status(api, old["id"])
        assert new["private"] == (stored.has_legacy_defaults or old["private"])
        for field in ("owner", "preset", "sha256"):
            assert new[field] == old[field], field


FORGET_CLAIMS, RETURN_PRESETS = manual.blocks("js", manual.page("operations/upgrade-older"))
"""The manual's scripts for a site that has once rolled back to 0.6.0, and to 0.5.0."""


@pytest.mark.parametrize("stored", [FOLDER / "466932f"], ids=["466932f"], indirect=True)
async def test_script_gives_photos_their_presets_back_after_a_rollback_to_0_5(
    stored: Stored, fleet: Fleet, database: Database
) -> None:
    await run_mongosh(database, Path(__file__).with_name("to_0_5_0.js").read_text())
    await run_mongosh(database, RETURN_PRESETS)

    api = await fleet.start_api("api", environment=stored.settings)
    await _ask(fleet, api, "POST", f"/photos/{stored.photos['hidden_in_trash']['id']}/restore")
    async with http_session() as http:
        visitor = Caller(http, api.url)
        for name in ("draft", "hidden_by_job", "hidden_in_trash"):
            path = f"/photos/{stored.photos[name]['id']}"
            assert await visitor.status(f"{path}/160") == 403, name
            published = await _ask(fleet, api, "PATCH", path, json={"private": False})
            assert published["preset"] == "small", name
            assert await visitor.status(f"{path}/160") == 200, name


@pytest.mark.parametrize("stored", older("466932f"), indirect=True)
async def test_script_forgets_the_claims_after_a_rollback_to_0_6(
    stored: Stored, fleet: Fleet, database: Database
) -> None:
    await run_mongosh(database, FORGET_CLAIMS)

    api = await fleet.start_api("api", environment=stored.settings)
    body = {"action": "unhide", "photos": {"hidden_by_job": stored.responses["hide_job"]}}
    assert (await _ask(fleet, api, "POST", "/jobs", json=body))["total"] == 0
    assert (await fleet.status(api, stored.photos["claimed_by_job"]["id"]))["private"]


@pytest.mark.parametrize("stored", older("4f10142"), indirect=True)
async def test_reprocessing_removes_the_false_copyright(stored: Stored, fleet: Fleet) -> None:
    api = await fleet.start_api("api,workers,reconcile", environment=stored.settings)
    key = {"PHOTO_API_KEY": stored.responses["key"]}
    await until(partial(_has_search_keys, fleet, api))
    command = ("reprocess", "--outdated", "--status", "done", "--url", api.url)
    job = await run_command(*command, environment=key)
    assert job.status == 0, job
    done = [photo for photo in stored.photos.values() if photo["status"] == "done"]
    watermarked = [photo for photo in done if "watermark" in photo["facts"]]
    assert "approved" in map(_verdict, watermarked)
    for old in watermarked:
        new = await fleet.status(api, old["id"])
        if old["preset"] == "held":  # it has only a thumbnail, and asks for no watermark
            assert "watermark" not in new["facts"]
        else:
            assert re.fullmatch(r"© \d{4}( Ann Lee)?", new["facts"]["watermark"]["text"])
        assert _verdict(new) == (_verdict(old) or "passed")  # the default gate has judged it
        new_by_name = {r["name"]: r for r in new["renditions"]}
        for before in (r for r in old["renditions"] if r["stage"] == "resize"):
            after = new_by_name[before["name"]]
            has_become_exact = (after["width"], after["height"]) == (160, 107)  # it had 106 rows
            assert after["sha256"] == before["sha256"] or has_become_exact
