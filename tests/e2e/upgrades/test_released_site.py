"""A site from the ``init`` of a release still runs, and its backup can be restored.

``tests/released/store_site.py`` describes the pinned files.
"""

import json
from dataclasses import replace
from functools import partial
from hashlib import sha256
from pathlib import Path

import pytest

from released.archives import SITE_ARCHIVE, SITE_HOME, extract
from released.releases import latest_first, older, since
from released.responses import MIGRATED_FIELDS, find_changes, hash_or_status, without_fields
from released.store_site import ORIGIN, URL, file_hashes, small_photo, uncheckable_photo
from support.backups import Library
from support.owners import Caller, http_session
from support.servers.processes import Fleet, Space
from support.snapshots import RESTORE, Server


@pytest.fixture(params=latest_first(since("466932f")))
def home(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """Unpack the site of a release, and change only the folder that its settings name."""
    home = tmp_path / "home"
    extract(request.param / SITE_ARCHIVE, home)
    for path in home.glob("site/*.env"):
        path.write_text(path.read_text().replace(str(SITE_HOME), str(home)))
    return home


@pytest.fixture
def environment(home: Path) -> dict[str, str]:
    return {"PHOTO_SETTINGS_FILE": str(home / "site/settings.env")}


@pytest.fixture
def keys(home: Path) -> dict[str, str]:
    return json.loads((home / "init.json").read_text())["keys"]


async def test_site_keeps_its_keys_gate_and_trash(
    fleet: Fleet, environment: dict[str, str], keys: dict[str, str]
) -> None:
    api = await fleet.start_api("all", environment=environment)
    cat = small_photo("cat-small.jpg")
    async with http_session() as http:
        visitor = Caller(http, api.url)
        website = Caller(http, api.url, keys["website"])
        moderator = Caller(http, api.url, keys["moderator"])
        admin = Caller(http, api.url, keys["admin"])
        assert await visitor.status("/photos") == 401
        assert (await visitor.upload(cat))[0] == 401
        assert (await moderator.upload(cat))[0] == 403
        assert (await website.upload(cat, preset="web"))[0] == 403  # it may have no gate
        assert (await admin.upload(cat, preset="web"))[0] == 202
        async with website.request("GET", "/photos", headers={"Origin": ORIGIN}) as response:
            assert response.headers["Access-Control-Allow-Origin"] == ORIGIN

        passed = await _upload(website, cat, verdict="passed")
        held = await _upload(await website.token("ada"), uncheckable_photo(), verdict="review")
        assert await visitor.status(f"/photos/{passed}/320") == 200
        assert await visitor.status(f"/photos/{held}/320") == 403
        approval = {"verdict": "approve"}
        assert await website.status(f"/review/{held}", "POST", json=approval) == 403
        await moderator.json(f"/review/{held}", "POST", json=approval)
        assert await visitor.status(f"/photos/{held}/320") == 200

        await website.json(f"/photos/{passed}", "DELETE", 202)
        assert await visitor.status(f"/photos/{passed}/320") == 410
        await website.json(f"/photos/{passed}/restore", "POST", 202)
        assert await visitor.status(f"/photos/{passed}/320") == 200


@pytest.mark.parametrize("home", latest_first(since("543e70e")), indirect=True)
async def test_site_keeps_its_gates_and_its_key_for_visitors(
    fleet: Fleet, environment: dict[str, str], keys: dict[str, str]
) -> None:
    api = await fleet.start_api("api", environment=environment)
    async with http_session() as http:
        admin = Caller(http, api.url, keys["admin"])
        assert await admin.status("/jobs", "POST", json={"action": "hide", "photos": {}}) == 400
        presets = (await admin.json("/presets"))["presets"]
        assert {preset["gate"] for preset in presets} == {"hold"}
        visitor = Caller(http, api.url, keys["visitor"])
        assert await visitor.status("/photos") == 200
        assert (await visitor.upload(uncheckable_photo()))[0] == 403


async def _upload(caller: Caller, picture: bytes, *, verdict: str) -> str:
    """Upload a picture that must get *verdict*, and return the photo's id."""
    status, body = await caller.upload(picture)
    assert status == 202, body
    photo = await Library(caller, {"new": body["id"]}).status("new")
    assert photo["moderation"]["verdict"] == verdict
    return photo["id"]


@pytest.mark.usefixtures("photos_in_files")
async def test_backup_is_restored_whole(
    fleet: Fleet, space: Space, home: Path, environment: dict[str, str], keys: dict[str, str]
) -> None:
    contents = json.loads((home / "contents.json").read_text())
    restored = await Server(space).run(*RESTORE, **environment, RESTIC_CACHE_DIR=f"{home}/cache")
    assert "completely" in restored.output
    assert contents["files"].items() <= file_hashes(space).items()

    migrated_ids = [old["id"] for name, old in contents["photos"].items() if name == "watermarked"]
    lasting = partial(without_fields, fields=MIGRATED_FIELDS, ids=migrated_ids)
    api = await fleet.start_api("api", environment=environment)
    async with http_session() as http:
        admin = Caller(http, api.url, keys["admin"])
        for path, old in contents["lists"].items():
            assert find_changes(lasting(old), await admin.json(path), path) == []
        if revoked := contents.get("revoked_token"):  # by a ban
            assert await replace(admin, secret=revoked).status("/photos") == 401
        if share_token := contents.get("share_token"):  # a restore ends every share
            assert await replace(admin, secret=share_token).status("/photos") == 401
        visitor = replace(admin, secret="")
        statuses = {}
        for name, old in contents["photos"].items():
            new = await admin.json(f"/status/{old['id']}")
            assert find_changes(lasting(old), new, name) == []
            statuses[name] = await visitor.status(f"/photos/{old['id']}/320")
        public = {"public", "covered", "watermarked"} & statuses.keys()  # earlier sites lack some
        restricted = {"hidden": 403, "rejected": 403, "held": 403}
        assert statuses == {"public": 200, **dict.fromkeys(public, 200), **restricted}
        unchanged = [contents["photos"][name] for name in public - {"watermarked"}]
        renditions = [each for photo in unchanged for each in photo["renditions"]]
        for rendition in renditions:
            async with visitor.request("GET", rendition["url"].removeprefix(URL)) as response:
                assert sha256(await response.read()).hexdigest() == rendition["sha256"]
        if photo := contents["photos"].get("watermarked"):
            hashes = {each["name"]: each["sha256"] for each in photo["renditions"]}
            shown = await hash_or_status(visitor, f"/photos/{photo['id']}/800")
            assert shown == hashes["800-watermarked"]


@pytest.mark.usefixtures("photos_in_files")
@pytest.mark.parametrize("home", older("7a24534"), indirect=True)
async def test_backup_is_migrated_although_the_site_has_run_already(
    fleet: Fleet, space: Space, home: Path, environment: dict[str, str]
) -> None:
    photo = json.loads((home / "contents.json").read_text())["photos"]["watermarked"]
    renditions = {rendition["name"]: rendition for rendition in photo["renditions"]}
    server = Server(space)
    for _ in range(2):  # the second restore replaces a database that is migrated
        await server.run(*RESTORE, "--yes", **environment, RESTIC_CACHE_DIR=f"{home}/cache")
        api = await fleet.start_api("api", environment=environment)
        async with http_session() as http:
            visitor = Caller(http, api.url)
            for linked, shown in (("800", "800-watermarked"), ("320", "320")):
                path = renditions[linked]["url"].removeprefix(URL)
                async with visitor.request("GET", path) as response:
                    assert sha256(await response.read()).hexdigest() == renditions[shown]["sha256"]
        await api.terminate()
        await server.forget_stopped_roles()
