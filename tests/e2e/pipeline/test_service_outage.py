"""A stage of another package waits for its service, which limits its rate for a minute."""

import asyncio
import json
import os
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from photo_pipeline.storage.mongo.client import Database
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

pytestmark = pytest.mark.long

PHOTO = SAMPLES / "cat-small.jpg"
PHOTOS = 100
SLOTS = 2
OUTAGE_S = 60
MAX_CALLS_PER_SLOT = 10
KEY = "sk-0123456789abcdef"

STAGE = '''
"""Send each picture to a service, and quote everything in errors."""
import os
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import ProxyHandler, build_opener

from photo_pipeline import sdk

class Question(sdk.Parameters):
    """None."""

def ask(inputs, parameters):
    url = f"{os.environ['VISION_URL']}?tenant=acme"
    try:
        build_opener(ProxyHandler({})).open(url, data=bytes(inputs["160"])).close()
    except HTTPError as error:
        message = f"{error.code} from {url} for {os.environ['VISION_API_KEY']}"
        if error.code == 429:
            raise sdk.ServiceUnavailableError(message, error.headers["Retry-After"]) from error
        raise sdk.PermanentError(message) from error
    return sdk.Output()

STAGE = sdk.Stage(
    version=1, parameters=Question, transform=ask, reads=lambda _: ("160",), confined=False,
    ingredients=lambda _: {"model": Path(__file__).with_name("model.txt").read_text()},
)
'''

PRESETS = """
[default]
gate = "hold"
vision = true
resize = { sizes = [], renditions = [{ name = "160", longest_side = 160, format = "jpeg" }] }
watermark.renditions = ["160"]
detect = { rendition = "160", review_stages = ["vision"] }
"""


@dataclass
class Service:
    """A mock that responds with ``status``, and notes the time of each call that it limits."""

    url: str = ""
    status: int = 200
    retry_after_s: int = 0
    limited_at: list[float] = field(default_factory=list)

    async def respond(self, request: web.Request) -> web.Response:
        await request.read()
        if self.status == 429:
            self.limited_at.append(time.monotonic())
        return web.Response(status=self.status, headers={"Retry-After": str(self.retry_after_s)})

    def most_calls_within(self, seconds: float) -> int:
        times = self.limited_at
        return max(sum(start <= at <= start + seconds for at in times) for start in times)


@pytest.fixture
async def service() -> AsyncIterator[Service]:
    service = Service()
    app = web.Application()
    app.router.add_post("/check", service.respond)
    async with TestServer(app, host="127.0.0.1") as server:
        service.url = str(server.make_url("/check"))
        yield service


@pytest.fixture
def environment(tmp_path: Path, service: Service) -> dict[str, str]:
    """Install the stage ``vision``, and return the variables of processes that have it."""
    about = tmp_path / "photo_vision-1.0.dist-info"
    about.mkdir()
    (about / "METADATA").write_text("Metadata-Version: 2.4\nName: photo-vision\nVersion: 1.0\n")
    (about / "entry_points.txt").write_text("[photo_pipeline.stages]\nvision = photo_vision\n")
    (tmp_path / "photo_vision.py").write_text(STAGE)
    (tmp_path / "model.txt").write_text("old")
    (tmp_path / "presets.toml").write_text(PRESETS)
    return {
        "PYTHONPATH": os.pathsep.join([str(tmp_path), str(ROOT / "src")]),
        "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml"),
        "PHOTO_CONCURRENCY": str(SLOTS),
        "VISION_URL": service.url,
        "VISION_API_KEY": KEY,
    }


@pytest.mark.parametrize(
    ("processes", "retry_after_s"),
    [(["resize,watermark,detect", "vision"], 20), (["resize,vision,watermark,detect"], 0)],
    ids=["separate", "fused"],
)
async def test_photos_wait_during_a_rate_limit_and_then_finish(
    fleet: Fleet,
    service: Service,
    environment: dict[str, str],
    tmp_path: Path,
    processes: list[str],
    retry_after_s: int,
) -> None:
    api = await fleet.start_api(environment=environment)
    workers = [await fleet.start(roles, environment=environment) for roles in processes]
    published = await fleet.upload(api, PHOTO)
    await fleet.outcome(api, published)
    assert await _is_served(fleet, api, published)

    service.status = 429
    service.retry_after_s = retry_after_s
    (tmp_path / "model.txt").write_text("new")  # otherwise the stage would reuse its result
    async with fleet.http.post(f"{api.url}/photos/{published}/reprocess") as response:
        assert response.status == 202, await response.text()
    waiting = [await fleet.upload(api, PHOTO) for _ in range(PHOTOS)]
    ends_at = time.monotonic() + OUTAGE_S
    while time.monotonic() < ends_at:
        assert await _is_served(fleet, api, published)
        assert not await _is_served(fleet, api, waiting[0])
        await asyncio.sleep(0.5)

    reason = await until(lambda: _reported_reason(fleet, api), interval_s=0.5)
    assert reason == f"429 from {service.url}?**** for ****"
    await fleet.until_ready(workers[-1])
    documents = [await fleet.status(api, photo_id) for photo_id in (published, *waiting)]
    assert {document["status"] for document in documents} <= {"queued", "processing"}
    assert "service_unavailable" in json.dumps(documents)
    calls = service.most_calls_within(OUTAGE_S)
    assert calls <= MAX_CALLS_PER_SLOT * SLOTS

    service.status = 200
    documents = [await fleet.outcome(api, each, 300) for each in (published, *waiting)]
    assert {document["status"] for document in documents} == {"done"}
    assert await _is_served(fleet, api, waiting[0])

    async def is_well() -> bool:
        return await _reported_reason(fleet, api) is None

    await until(is_well, interval_s=0.5)

    service.status = 400
    refused = await fleet.outcome(api, await fleet.upload(api, PHOTO))
    assert refused["error"]["code"] == "refused_by_stage"
    assert refused["error"]["message"] == f"400 from {service.url}?**** for ****"
    assert {stage["name"]: stage["attempts"] for stage in refused["stages"]}["vision"] == 1
    assert not await _is_served(fleet, api, refused["id"])
    assert KEY not in json.dumps(documents) + workers[-1].log.read_text()


async def test_outage_holds_only_the_photos_that_need_the_stage(
    fleet: Fleet, service: Service, environment: dict[str, str], database: Database, tmp_path: Path
) -> None:
    presets = (
        '[default]\ngate = "off"\ndetect.detectors = []\n'
        '[asked]\ngate = "hold"\nvision = true\n[signed]\ngate = "hold"\nserve = "signed"\n'
    )
    (tmp_path / "presets.toml").write_text(presets)
    (tmp_path / "photo_vision.py").write_text(STAGE.replace('"160"', '"320"'))
    environment |= {
        "PHOTO_OWNER_MAX_QUEUED": "10",
        "PHOTO_SIGNING_SECRETS": "a-secret-for-signed-urls",
    }
    api = await fleet.start_api("api,reconcile", environment=environment)
    await fleet.start("workers,reconcile", environment=environment)
    public = await fleet.upload(api, PHOTO)
    await fleet.outcome(api, public)

    service.status = 429
    service.retry_after_s = 20
    waiting = [
        await fleet.upload(api, PHOTO, preset="asked", **fields)
        for fields in ({"owner": "ada"}, {"background": "true"})
        for _ in range(40)
    ]
    others = [
        await fleet.upload(api, PHOTO, owner="ada"),
        await fleet.upload(api, PHOTO, background="true"),
    ]
    job = {"action": "reprocess", "to": "signed", "photos": {"ids": [public]}}
    async with fleet.http.post(f"{api.url}/jobs", json=job) as response:
        assert response.ok, await response.text()
    assert {each["status"] for each in await fleet.outcomes(api, others)} == {"done"}
    await until(lambda: database["jobs"].find_one({"state": "done", "done": 1}))

    service.status = 200
    assert {each["status"] for each in await fleet.outcomes(api, waiting)} == {"done"}


async def _is_served(fleet: Fleet, api: RoleProcess, photo_id: str) -> bool:
    async with fleet.http.get(f"{api.url}/photos/{photo_id}/160") as response:
        await response.read()
        return response.status == 200


async def _reported_reason(fleet: Fleet, api: RoleProcess) -> str | None:
    """Return the reason that Operations shows for the stage's service."""
    async with fleet.http.get(f"{api.url}/queues") as response:
        queues: dict[str, Any] = await response.json()
    reasons = {failure["check"]: failure["reason"] for failure in queues["failed_checks"]}
    return reasons.get("vision service")
