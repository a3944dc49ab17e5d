"""Record the examples of the API's documentation from a real run.

``python tests/generators/record_examples.py`` starts the whole pipeline on embedded servers, sends
the requests below, and writes the responses to ``examples.json`` in the package, by operation id
and status.
"""

import asyncio
import io
import json
import re
import socket
import subprocess
from collections.abc import Mapping
from importlib.resources import files
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import aiohttp
from PIL import Image

from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.roles import ROLES, run_roles
from photo_pipeline.runtime.settings import read_settings

LINE: Final = 100
SAMPLES: Final = Path(__file__).parents[2] / "samples"
TARGET: Final = Path(str(files("photo_pipeline") / "api/contract/examples.json"))
GATED: Final = (
    '[gallery]\ndescription = "Photos that detection flags wait for review."\ngate = "hold"\n'
)


def as_text(value: Any, indent: str = "") -> str:
    """Return *value* as JSON; what fits into a line stays in one."""
    text = json.dumps(value, ensure_ascii=False)
    if len(indent + text) <= LINE or not isinstance(value, dict | list):
        return text
    inner = indent + " "
    if isinstance(value, list):
        lines = [as_text(item, inner) for item in value]
        return "[\n" + ",\n".join(inner + line for line in lines) + f"\n{indent}]"
    lines = [f"{json.dumps(key)}: {as_text(item, inner)}" for key, item in value.items()]
    return "{\n" + ",\n".join(inner + line for line in lines) + f"\n{indent}}}"


def with_exposure(photo: Path) -> bytes:
    """Return the file with an exposure, so that the examples show all fields of ``camera``."""
    tags = ("-ExposureTime=1/250", "-FNumber=2.8", "-ISO=400", "-FocalLength=35")
    command = ["exiftool", *tags, "-out", "-", str(photo)]
    return subprocess.run(command, capture_output=True, check=True).stdout


class Recorder:
    """An API client that keeps the responses."""

    def __init__(self, http: aiohttp.ClientSession) -> None:
        self.http = http
        self.examples: dict[str, Any] = {}

    async def record(self, operation: str, method: str, path: str, **more: Any) -> Any:
        """Send a request and keep the body of its response."""
        async with self.http.request(method, path, **more) as response:
            body = await response.json()
            self.examples[f"{operation} {response.status}"] = body
            return body

    async def upload(self, name: str, data: bytes, **fields: str) -> str:
        """Upload a photo, wait for its outcome and return its id."""
        form = aiohttp.FormData()
        form.add_field("file", io.BytesIO(data), filename=name)
        for field, value in fields.items():
            form.add_field(field, value)
        photo = await self.record("uploadPhoto", "POST", "/upload/", data=form)
        await self.http.get(f"/status/{photo['id']}?wait=60")
        return str(photo["id"])


async def frames_of(http: aiohttp.ClientSession, path: str) -> list[Any]:
    """Return the frames of a stream that have arrived within a second of silence."""
    frames = []
    async with http.ws_connect(path) as stream:
        try:
            while (message := await stream.receive(timeout=1)).type is aiohttp.WSMsgType.TEXT:
                frames.append(json.loads(message.data))
        except TimeoutError:
            pass
    return frames


async def record(http: aiohttp.ClientSession) -> dict[str, Any]:
    """Send every request whose response is shown in the documentation."""
    api = Recorder(http)
    dogs = with_exposure(SAMPLES / "dogs-orientation-6.jpg")
    photo = await api.upload(
        "dogs.jpg",
        dogs,
        focal_point="0.5,0.4",
        metadata='{"album": "Summer"}',
        alt_text="Two spaniels look out of a window",
        folder="Summer/day 1",
        batch="order-7",
        owner="ada",
    )
    accepted = api.examples["uploadPhoto 202"]

    smaller = io.BytesIO()
    with Image.open(io.BytesIO(dogs)) as image:
        image.reduce(2).save(smaller, "WEBP", exif=image.getexif())
    await api.upload("dogs-small.webp", smaller.getvalue())
    await api.upload("dogs-copy.jpg", dogs)
    await api.record("listDuplicates", "GET", f"/photos/{photo}/duplicates")
    await api.record("listSimilarPhotos", "GET", f"/photos/{photo}/similar?limit=1")
    await api.record("getStatus", "GET", f"/status/{photo}")
    await api.record("listPhotos", "GET", "/photos?limit=1")
    await api.record("listBatches", "GET", "/batches?id=order-7")
    await api.record("listDays", "GET", "/days?zone=Europe/Berlin")
    await api.record("listLabels", "GET", "/labels?prefix=d")
    presets = await api.record("getPresets", "GET", "/presets")
    presets["presets"] = [each for each in presets["presets"] if each["default"]]
    await record_owners(api)
    await record_operation(api)

    api.examples["streamStatus"] = await frames_of(http, f"/ws/{photo}?since=1")
    api.examples["streamAll"] = (await frames_of(http, f"/ws?since={accepted_at(api)}"))[:2]
    async with http.get(f"/events/{photo}?since=1") as response:
        api.examples["streamEvents 200"] = "\n\n".join((await response.text()).split("\n\n")[:3])

    await record_review(api)

    for number in range(3):
        await api.upload(f"cut-{number}.jpg", dogs[: 20_000 + number])
    while len((await api.record("", "GET", "/dead"))["items"]) < 3:  # reconcile files them
        await asyncio.sleep(0.2)
    listed = await api.record("listDeadLetters", "GET", "/dead?limit=1")
    letter = listed["items"][0]["id"]
    await api.record("getDeadLetter", "GET", f"/dead/{letter}")
    group = {"fingerprint": listed["items"][0]["fingerprint"]}
    await api.record("replayDeadLetters", "POST", "/dead/replay", json={**group, "dry_run": True})
    await api.record("replayDeadLetter", "POST", f"/dead/{letter}/replay")
    listed = (await api.record("", "GET", "/dead"))["items"]
    await api.record("discardDeadLetter", "DELETE", f"/dead/{listed[-1]['id']}")
    await api.record("replayDeadLetters", "POST", "/dead/replay", json=group)
    while not (await api.record("", "GET", "/dead"))["items"]:  # they fail again
        await asyncio.sleep(0.2)
    await api.record("discardDeadLetters", "POST", "/dead/discard", json=group)

    await api.record("reprocessPhoto", "POST", f"/photos/{photo}/reprocess")
    await http.get(f"/status/{photo}?wait=60")
    form = aiohttp.FormData()
    form.add_field(
        "file", io.BytesIO((SAMPLES / "cat-small.jpg").read_bytes()), filename="retouched.jpg"
    )
    await api.record("replaceOriginal", "PUT", f"/photos/{photo}/original", data=form)
    await http.get(f"/status/{photo}?wait=60")
    await api.record("deletePhoto", "DELETE", f"/photos/{photo}")
    api.examples["uploadPhoto 202"] = accepted
    del api.examples[" 200"]
    return api.examples


async def record_jobs(http: aiohttp.ClientSession) -> dict[str, Any]:
    """Process all photos again, and wait for the end."""
    api = Recorder(http)
    again = {"action": "reprocess", "photos": {"status": "done"}}
    for _ in range(2):
        job = await api.record("createJob", "POST", "/jobs", json=again)
    await api.record("changeJob", "POST", f"/jobs/{job['id']}", json={"state": "paused"})
    await api.record("listJobs", "GET", "/jobs?limit=1")
    await api.record("getJob", "GET", f"/jobs/{job['id']}")
    while (await api.record("", "GET", "/jobs/1"))["left"]:
        await asyncio.sleep(0.2)
    await api.record("eraseOwner", "DELETE", "/owners/ada")
    del api.examples[" 200"]
    return api.examples


async def record_review(api: Recorder) -> None:
    """Decide about held photos."""
    drum = (SAMPLES / "drum-orientation-5.jpg").read_bytes()
    fields = {"preset": "gallery", "owner": "ada"}
    flagged = [await api.upload(f"drum-{n}.jpg", drum, **fields) for n in range(2)]
    report = {"reason": "This is my drum", "reference": "ticket-4711"}
    await api.record("reportPhoto", "POST", f"/photos/{flagged[0]}/reports", json=report)
    await api.record("listReview", "GET", "/review?limit=1")
    verdict = {"verdict": "approve", "by": "ada", "reason": "a glass of wine"}
    other = {"verdict": "reject", "by": "ada"}
    await api.record("", "POST", f"/review/{flagged[1]}", json=other)
    await api.record("reviewPhoto", "POST", f"/review/{flagged[0]}", json=verdict)
    await api.record("listDecisions", "GET", "/review/decisions?limit=1")
    blocked = {"label": "list-a", "pictures": [{"hash": "9c3a5f1e07d2b648"}]}
    await api.record("addKnown", "POST", "/known", json=blocked)
    await api.record("", "POST", f"/review/{flagged[1]}", json={**other, "known": "spam"})
    await api.record("listKnown", "GET", "/known?limit=1")
    await api.record("removeKnown", "DELETE", f"/known/{flagged[1]}")
    await api.record("removeKnownWithLabel", "DELETE", "/known?label=list-a")


async def record_owners(api: Recorder) -> None:
    """Set up an owner, and create a token and a share."""
    await api.record("putOwner", "PUT", "/owners/ada", json={"name": "Ada", "max_photos": 1000})
    await api.record("getOwner", "GET", "/owners/ada")
    await api.record("listOwners", "GET", "/owners")
    await api.record("createToken", "POST", "/tokens", json={"owner": "ada", "scopes": ["read"]})
    await api.record("createShare", "POST", "/shares", json={"owner": "ada", "folder": "Summer"})


async def record_operation(api: Recorder) -> None:
    """Look at the running service as its operator does."""
    await api.record("getQueues", "GET", "/queues")
    await api.record("pauseStage", "POST", "/queues/detect", json={"paused": False})
    await api.record("getCounts", "GET", "/counts")
    await api.record("getHours", "GET", "/hours")
    await api.record("getLiveness", "GET", "/healthz")
    while "getReadiness 200" not in api.examples:  # a check may time out on a busy machine
        await api.record("getReadiness", "GET", "/readyz")


async def record_upload_url(http: aiohttp.ClientSession) -> dict[str, Any]:
    """Upload a photo as a web page does."""
    api = Recorder(http)
    upload_url = await api.record("createUploadAddress", "POST", "/uploads")
    form = aiohttp.FormData()
    form.add_field("file", (SAMPLES / "coffee-gps.jpg").read_bytes(), filename="coffee.jpg")
    await api.record("uploadToAddress", "POST", upload_url["url"], data=form)
    await http.get(f"/status/{upload_url['id']}?wait=60")
    return api.examples


def accepted_at(api: Recorder) -> str:
    """Return when the first photo was uploaded."""
    return str(api.examples["getStatus 200"]["created_at"]).replace("+", "%2B")


async def main() -> None:
    """Run the pipeline on embedded servers for as long as the requests take."""
    socket.gethostname = lambda: "worker-a"  # examples name no machine
    with TemporaryDirectory() as folder:
        data = Path(folder)
        (data / "presets.toml").write_text(GATED)
        async with embedded_servers(data) as servers:
            settings = read_settings(
                {
                    "PHOTO_AMQP_URL": servers.amqp_url,
                    "PHOTO_MONGO_URL": servers.mongo_url,
                    "PHOTO_STORAGE_URL": (data / "photos").as_uri(),
                    "PHOTO_PRESETS_FILE": str(data / "presets.toml"),
                    "PHOTO_HTTP_PORT": "0",
                    "PHOTO_UNSAFE_MODEL": "open-nsfw",  # it flags the drum, which Review needs
                }
            )
            stop, ready = asyncio.Event(), asyncio.get_running_loop().create_future()
            running = asyncio.create_task(
                run_roles(ROLES, settings, stop, on_ready=ready.set_result)
            )
            try:
                await asyncio.wait([ready, running], return_when=asyncio.FIRST_COMPLETED)
                async with aiohttp.ClientSession(ready.result()) as http:
                    examples = await record(http) | await record_upload_url(http)
                    examples |= await record_jobs(http)
                    await servers.mongod.stop()
                    api = Recorder(http)
                    while "getReadiness 503" not in api.examples:
                        await api.record("getReadiness", "GET", "/readyz")
                    examples |= api.examples
            finally:
                stop.set()
                await running
    TARGET.write_text(as_text(shorten(examples)) + "\n")


def shorten(value: Any, name: str = "") -> Any:
    """Shorten long lists and texts, and replace the process id in the names of workers."""
    if isinstance(value, Mapping):
        return {key: shorten(each, key) for key, each in value.items()}
    if isinstance(value, list):
        kept = value[:1] + value[1:][-1:] if name == "renditions" else value
        kept = value[-2:] if name == "items" else kept
        return [shorten(each) for each in kept]
    if name == "traceback":
        return f"…\n{value.strip().splitlines()[-1]}"
    if isinstance(value, str):
        text = re.sub(r"worker-a-\d+", "worker-a-17", value)
        text = re.sub(r"(?<=token[=_]|share_)[\w-]+", "Vb3…", text)
        return text[:60] if text.startswith("data:") else text
    return value


if __name__ == "__main__":
    asyncio.run(main())
