"""Renditions of a preset with ``serve = "signed"``, from real roles."""

import asyncio
import hmac
import json
import re
import time
from collections.abc import Mapping
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.signing_secret import read_or_create_secrets
from support.outcome_watcher import watching_outcomes
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, Space
from support.waiting import until
from support.webhook_receiver import receiving

PHOTO = SAMPLES / "cat-small.jpg"
PRESETS = (
    '[members]\nserve = "signed"\nresize.sizes = [320, 160]\nwatermark = false\ndetect = false\n'
)
OLD, NEW = "the-old-secret-of-this-test", "the-new-secret-of-this-test"


@pytest.fixture
def presets(tmp_path: Path) -> Mapping[str, str]:
    path = tmp_path / "presets.toml"
    path.write_text(PRESETS)
    return {"PHOTO_PRESETS_FILE": str(path)}


def unsigned(url: str) -> str:
    return re.sub(r"&exp=\d+&sig=\w+", "", url)


async def refusal(fleet: Fleet, url: str) -> str | None:
    """Return the code with which the API refuses a picture, or None if it serves it."""
    async with fleet.http.get(url) as response:
        if response.status == 200:
            assert response.content_type == "image/jpeg"
            return None
        assert response.status == 403
        return str((await response.json())["code"])


async def test_a_picture_is_served_with_a_valid_signature_only(
    fleet: Fleet, presets: Mapping[str, str]
) -> None:
    environment = {**presets, "PHOTO_SIGNING_SECRETS": NEW}
    api = await fleet.start_api("api,workers", environment=environment)
    photo_id = await fleet.upload(api, PHOTO, preset="members")
    document = await fleet.outcome(api, photo_id)
    large, small = (api.url + each["url"] for each in document["renditions"])
    assert large != unsigned(large)
    for target in (
        large,
        small,
        *(api.url + url for url in re.findall(r"/\S+", document["srcset"]["jpeg"])),
    ):
        assert await refusal(fleet, target) is None

    async with fleet.http.get(large) as response:
        data, etag = await response.read(), response.headers["ETag"]
        cached = re.fullmatch(
            r"private, max-age=(\d+), must-revalidate", response.headers["Cache-Control"]
        )
    assert cached
    expiry = int(re.findall(r"exp=(\d+)", large)[0])
    assert abs(int(cached[1]) - (expiry - time.time())) < 60
    async with fleet.http.head(large) as response:
        assert (response.status, response.content_length) == (200, len(data))
    async with fleet.http.get(large, headers={"Range": "bytes=10-19"}) as response:
        assert (response.status, await response.read()) == (206, data[10:20])
    async with fleet.http.get(large, headers={"If-None-Match": etag}) as response:
        assert response.status == 304

    past = f"/photos/{photo_id}/320?exp={int(time.time()) - 1}"
    signature = hmac.new(NEW.encode(), past.encode(), "sha256").hexdigest()
    assert await refusal(fleet, f"{api.url}{past}&sig={signature}") == "signature_expired"
    for target in (
        unsigned(large),
        large.replace("/320?", "/160?"),
        large.replace(f"exp={expiry}", f"exp={expiry + 1}"),
        f"{api.url}{past}&sig={'0' * 64}",
    ):
        assert await refusal(fleet, target) == "invalid_signature", target

    public = await fleet.outcome(api, await fleet.upload(api, PHOTO))
    for_visitors = [each for each in public["renditions"] if not each.get("reserved")]
    assert "sig=" not in json.dumps(public | {"renditions": for_visitors})
    assert await refusal(fleet, api.url + for_visitors[0]["url"]) is None


async def test_every_reader_gets_working_urls(
    fleet: Fleet, presets: Mapping[str, str], tmp_path: Path
) -> None:
    async with receiving() as receiver:
        environment = {
            **presets,
            "PHOTO_SIGNING_SECRETS": NEW,
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "a secret of webhooks",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
            "PHOTO_ARCHIVE_URL": str(tmp_path / "archive"),
        }
        api = await fleet.start_api("all", environment=environment)
        photo_id = await fleet.upload(api, PHOTO, preset="members")
        document = await fleet.outcome(api, photo_id)
        (call,) = await until(lambda: receiver.received("/hook"))
    found: dict[str, Any] = {"webhook": json.loads(call.body)["photo"]}
    async with fleet.http.get(f"{api.url}/photos") as response:
        (found["list"],) = (await response.json())["items"]
    async with fleet.http.ws_connect(f"{api.url}/ws/{photo_id}") as stream:
        found["stream"] = (await stream.receive_json())["photo"]
    async with fleet.http.ws_connect(f"{api.url}/ws") as stream:
        (found["stream of all"],) = (await stream.receive_json())["photos"]
    since = document["created_at"].replace("+", "%2B")
    async with fleet.http.ws_connect(f"{api.url}/ws?photos=true&since={since}") as stream:
        while "photo" not in (frame := await stream.receive_json(timeout=30)):
            continue
        found["change"] = frame["photo"]
    async with fleet.http.get(f"{api.url}/events/{photo_id}") as response:
        (data,) = re.findall(r"^data: (.*)$", await response.text(), flags=re.MULTILINE)
        found["events"] = json.loads(data)["photo"]
    for name, photo in found.items():
        for rendition in photo["renditions"]:
            assert await refusal(fleet, api.url + rendition["url"]) is None, name

    def archived() -> list[Path]:
        return [*(tmp_path / "archive").glob("**/status.json")]

    (path,) = await until(archived)
    kept = json.loads(path.read_text())
    assert [each["url"] for each in kept["renditions"]] == [
        unsigned(each["url"]) for each in document["renditions"]
    ]
    assert "sig=" not in path.read_text()


async def test_secrets_are_rotated_replica_by_replica(
    fleet: Fleet, presets: Mapping[str, str], tmp_path: Path
) -> None:
    """Only the last replica without the old secret refuses its signatures."""
    file = tmp_path / "secrets"
    urls = []
    photo_id = ""
    for secrets in (OLD, f"{OLD}\n{NEW}", f"{NEW}\n{OLD}", NEW):
        file.write_text(f"{secrets}\n")
        environment = {**presets, "PHOTO_SIGNING_SECRETS_FILE": str(file)}
        api = await fleet.start_api("api,workers", environment=environment)
        photo_id = photo_id or await fleet.upload(api, PHOTO, preset="members")
        document = await fleet.outcome(api, photo_id)
        urls.append(document["renditions"][0]["url"])
        refused = [await refusal(fleet, api.url + url) for url in urls]
        if secrets == NEW:
            assert refused == ["invalid_signature", "invalid_signature", None, None]
        else:
            assert refused == [None] * len(urls)
        assert NEW not in api.log.read_text()


async def test_processes_share_a_stored_secret_until_an_api_has_the_setting(
    fleet: Fleet, presets: Mapping[str, str], space: Space
) -> None:
    async with (
        watching_outcomes(space) as watcher,
        open_database(space.environment["PHOTO_MONGO_URL"]) as database,
    ):
        api, other, worker = await asyncio.gather(
            fleet.start_api(environment={**presets, "PHOTO_API_PROCESSES": "2"}),
            fleet.start_api(environment=presets),
            fleet.start("workers", environment=presets),
        )
        photo_id = await fleet.upload(api, PHOTO, preset="members")
        document = await fleet.outcome(api, photo_id)
        (event,) = await until(watcher.events)
        urls = [document["renditions"][0]["url"], event.photo.renditions[0].url]
        for url, each in product(urls, (api, other)):
            assert "sig=" in url
            assert await refusal(fleet, each.url + url) is None
        (secret,) = await read_or_create_secrets(database)
        for process in (api, other, worker):
            await process.terminate()
            assert secret not in process.log.read_text()

        configured = await fleet.start_api(environment={**presets, "PHOTO_SIGNING_SECRETS": NEW})
        assert await refusal(fleet, configured.url + urls[0]) == "invalid_signature"

        async def is_deleted() -> bool:
            return not await database["installation"].find_one({"secrets": secret})

        await until(is_deleted)


async def test_documented_shop_example_works(fleet: Fleet, tmp_path: Path) -> None:
    page = (ROOT / "docs/reference/access.md").read_text(encoding="utf-8")
    (preset,) = re.findall(r"```toml\n(\[agency\]\n.*?)```", page, flags=re.DOTALL)
    (source,) = re.findall(r"```python\n(import hmac.*?)```", page, flags=re.DOTALL)
    shop: dict[str, Any] = {}
    exec(source, shop)  # noqa: S102  # of our own page
    path = tmp_path / "presets.toml"
    path.write_text(preset, encoding="utf-8")
    environment = {"PHOTO_PRESETS_FILE": str(path), "PHOTO_SIGNING_SECRETS": NEW}
    api = await fleet.start_api("api,workers", environment=environment)
    photo_id = await fleet.upload(api, PHOTO, preset="agency")
    document = await fleet.outcome(api, photo_id)
    assert document["status"] == "done", document["error"]

    previews = re.findall(r"/\S+", document["srcset"]["jpeg"])
    assert previews
    for url in previews:
        assert "-watermarked?v=" in url
        assert await refusal(fleet, api.url + url) is None
    clean = f"/photos/{photo_id}/320"
    assert await refusal(fleet, api.url + clean) == "invalid_signature"
    assert await refusal(fleet, api.url + shop["sign"](clean, NEW, 3600)) is None
    original = f"/photos/{photo_id}/original"
    async with fleet.http.get(api.url + shop["sign"](original, NEW, 3600)) as response:
        assert await response.read() == PHOTO.read_bytes()
    assert await refusal(fleet, api.url + shop["sign"](clean, NEW, -1)) == "signature_expired"
