"""A site whose photos show a secret: a magenta patch.

It has the real API, stores, jobs and stages. The files and the broker are in memory, and simple
functions stand in for the models. It needs the marker mongodb.
"""

import copy
import io
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import cache
from hashlib import sha256
from pathlib import PurePosixPath
from typing import Any, NamedTuple

import aiohttp
import numpy as np
import pytest
from aiohttp.test_utils import TestServer
from PIL import Image, ImageDraw

from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.detectors.detector import Detector, Loaded
from photo_pipeline.detectors.models import PROBLEMS
from photo_pipeline.detectors.text.reader import Reading
from photo_pipeline.detectors.unsafe import UNSAFE
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.runs.job import JobAction
from photo_pipeline.domain.values.stage import Output
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.migrations.read_metadata import ReadMetadata
from photo_pipeline.pipeline.broker.deliveries import Delivery
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.subscribers.archive import Archive
from photo_pipeline.pipeline.worker.sandbox.executor import Step
from photo_pipeline.reconcile.dead_letters import DeadLetterRecorder
from photo_pipeline.reconcile.jobs.erasure import Erase
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.roles.archive_jobs import archive_photos
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.blobs import photo_prefixes
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from support.api import api_over
from support.fakes.blobs import FakeBlobs
from support.fakes.executor import InlineExecutor
from support.fakes.outbox import outbox_of
from support.fakes.site import job_actions
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World

STAGES = {name: load(name) for name in ("resize", "watermark", "detect")}
SIDE = 64
BACKGROUNDS = {"ordinary": (20, 120, 40), "brighter": (50, 160, 70), "doubtful": (20, 40, 160)}
SMALL = {"resize": {"sizes": [SIDE]}, "watermark": False}
DETECTION = {"rendition": str(SIDE), "detectors": ["unsafe", "faces"]}
RULE = DETECTION | {"rules": {"knife": ["a knife"]}}
PLAIN = SMALL | {"detect": DETECTION}
PRESETS = {
    "default": PLAIN,
    "open": PLAIN,
    "signed": PLAIN | {"serve": "signed"},
    "gated": PLAIN | {"gate": "hold"},
    "strict": PLAIN | {"gate": "hold", "detect": RULE | {"rule_thresholds": {"knife": 0.1}}},
    "lax": PLAIN | {"gate": "hold", "detect": RULE | {"rule_thresholds": {"knife": 0.9}}},
    "checked": PLAIN | {"gate": "hold", "detect": DETECTION | {"review_words": ["pills"]}},
    "blurred": PLAIN | {"detect": DETECTION | {"blur_faces": [str(SIDE)]}},
    "proof": PLAIN | {"watermark": {"text": "PROOF"}},
}
SETTINGS = {"PHOTO_SIGNING_SECRETS": "s" * 32, "PHOTO_TRASH_S": "1d"}


@cache
def picture(kind: str) -> bytes:
    """Return a file whose right half has the secret."""
    image = Image.new("RGB", (SIDE, SIDE), BACKGROUNDS[kind])
    ImageDraw.Draw(image).rectangle((44, 28, 51, 35), "magenta")
    stream = io.BytesIO()
    image.save(stream, "PNG")
    return stream.getvalue()


def find_secret(image: Image.Image) -> tuple[int, int, int, int] | None:
    red, green, blue = np.asarray(image.convert("RGB")).transpose(2, 0, 1)
    return Image.fromarray((red > 200) & (green < 60) & (blue > 200)).getbbox()


def _unsafe_score(image: Image.Image, _thresholds: object) -> float:
    _red, green, blue = np.asarray(image).mean(axis=(0, 1))
    return 0.5 if blue > green else 0.0


def _detect(detector: Detector, image: Image.Image, thresholds: Mapping[str, float]) -> Any:
    """Doubt blue pictures, see a faint knife everywhere, and take the secret for a face."""
    if detector is UNSAFE:
        return detector.infer(_unsafe_score, image, thresholds)
    if detector.name == "rules":  # the stage applies the thresholds
        return {"rules": [{"name": "knife", "score": 0.15}]}
    if detector.name == "text":
        return {"text": Reading([], is_complete=True)}
    if (secret := find_secret(image)) is None:
        return {"faces": []}
    left, top = secret[0] / image.width, secret[1] / image.height
    return {"faces": [{"box": [left - 0.1, top - 0.1, 0.33, 0.33], "score": 1.0}]}


async def _yes() -> bool:
    return True


async def _no() -> bool:
    return False


_outputs: dict[str, Output] = {}


class _RememberingExecutor(InlineExecutor):
    """Run each transform only once for all photos with the same pixels."""

    async def run(self, step: Step, known: Mapping[str, bytes]) -> Output:
        if self.failures[step.stage]:
            raise self.failures[step.stage].popleft()
        inputs = sorted((name, data.rstrip(b"\0")) for name, data in known.items())
        key = sha256(repr((step, inputs)).encode()).hexdigest()
        if key not in _outputs:
            _outputs[key] = await super().run(step, known)
        return _outputs[key]


@dataclass
class Subject:
    """A photo and its owner. A request names these values as ``{id}``, ``{owner}`` and so on."""

    owner: str
    padding: int  # makes its files unique
    preset: str
    file: str
    id: str = ""
    sha256: str = ""
    token: str = ""


class Request(NamedTuple):
    """A request by the ``owner``, or with a ``key``. *body* is JSON, or the kind of a picture."""

    caller: str
    method: str
    path: str
    body: Any = None
    has_seen: bool = False  # it has the photo's current revision in If-Match
    fails: bool = False  # its run ends in a dead letter


def _filled(value: Any, values: Mapping[str, Any]) -> Any:
    """Return *value* with the *values* of its placeholders."""
    match value:
        case dict():
            return {name: _filled(each, values) for name, each in value.items()}
        case list():
            return [_filled(each, values) for each in value]
        case str() if value.startswith("{") and value.endswith("}"):
            return values[value.strip("{}")]
        case str():
            return value.format_map(values)
    return value


@dataclass
class RestrictedSite:
    world: World
    services: Services
    key: Caller
    _latest_job: str = ""

    async def upload(self, subject: Subject) -> None:
        data = self._file(subject, subject.file)
        subject.sha256 = sha256(data).hexdigest()
        status, accepted = await self.key.upload(data, owner=subject.owner, preset=subject.preset)
        assert status == 202, accepted
        subject.id = accepted["id"]
        await self.services.background.drain(60)
        await self.world.run()

    def _file(self, subject: Subject, kind: str) -> bytes:
        return picture(subject.file if kind == "same" else kind) + b"\0" * subject.padding

    async def send(self, request: Request, subjects: Sequence[Subject]) -> set[str]:
        """Send *request* for each of the *subjects*, and return the owners of the accepted ones.

        One job serves all subjects. Jobs and runs wait for ``settle``.
        """
        owners = [each.owner for each in subjects]
        if request.path.startswith(("/jobs", "/dead")):
            presets = sorted({each.preset for each in subjects})
            values = {"owners": owners, "presets": presets, "job": self._latest_job}
            accepted = owners if await self._send_to_all(request, values) else []
        else:
            accepted = [each.owner for each in subjects if await self._send_to_one(request, each)]
        await self.services.background.drain(60)
        if request.fails:
            self.world.executor.failures["resize"] += [UnreadableImageError()] * len(accepted)
        return set(accepted)

    async def _send_to_all(self, request: Request, values: Mapping[str, Any]) -> bool:
        path = _filled(request.path, values)
        async with self.key.request("POST", path, json=_filled(request.body, values)) as response:
            assert response.status < 500, await response.text()
            if path == "/jobs" and response.ok:
                self._latest_job = (await response.json())["id"]
            return response.ok

    async def _send_to_one(self, request: Request, subject: Subject) -> bool:
        caller = replace(self.key, secret=subject.token) if request.caller == "owner" else self.key
        options = {"json": _filled(request.body, vars(subject))}
        if isinstance(request.body, str):
            form = aiohttp.FormData()
            form.add_field("file", self._file(subject, request.body), filename="new.png")
            options = {"data": form}
        if request.has_seen:
            photo = await self.world.photos.get(subject.id)
            options["headers"] = {"If-Match": f'"{photo.revision}"'}
        path = _filled(request.path, vars(subject))
        async with caller.request(request.method, path, **options) as response:
            assert response.status < 500, await response.text()
            return response.ok

    async def settle(self) -> bool:
        """Finish all jobs and runs; return whether there were any."""
        world = self.world
        had_work = any(world.publisher.queues.values())
        await world.run()
        while jobs := await world.jobs.to_do():
            had_work = True
            await self._runner.advance(jobs[0], 100)
            await world.run()
        await self._record_dead_letters()
        return had_work

    @property
    def _runner(self) -> JobRunner:
        world = self.world
        photos = world.photos
        archive = Archive(
            archive=FakeBlobs(), photos=photos, blobs=world.blobs, metrics=world.metrics
        )
        actions = job_actions(world, self.services)
        actions[JobAction.ARCHIVE] = archive_photos(archive, photos, _no, PublicUrl())
        actions[JobAction.READ_METADATA] = ReadMetadata(
            outbox_of(world), world.executor.read_metadata
        )
        actions[JobAction.ERASE] = Erase(
            stores=self.services.all_stores,
            blobs=world.blobs,
            publisher=world.publisher,
            remove_dead_messages=self.services.remove_dead_messages,
            had_archive=_no,
            has_archive=_no,
        )
        return JobRunner(jobs=world.jobs, photos=photos, actions=actions, process="test")

    async def _record_dead_letters(self) -> None:
        for letter in self.world.publisher.dead.pop("resize", ()):
            record = DeadLetterRecorder(
                dead_letters=self.services.all_stores.dead_letters,
                photos=self.world.photos,
                remove_dead_messages=self.services.remove_dead_messages,
                metrics=self.world.metrics,
            )
            delivery = Delivery(
                body=letter.body,
                headers=dict(letter.headers),
                message_id=letter.message_id,
                correlation_id=None,
                redelivered=False,
                routing_key="resize",
            )
            await record(delivery)

    async def public_pictures(self, subject: Subject) -> dict[str, bytes]:
        """Return what a visitor gets of each picture that the photo has in the storage."""
        _, folder = photo_prefixes(subject.id)
        files = [PurePosixPath(key) for key in await self.world.blobs.keys_under(folder)]
        names = {file.stem for file in files if file.suffix != ".json"}
        pictures = {}
        for name in sorted(names):
            url = f"{self.key.url}/photos/{subject.id}/{name}"
            async with self.key.http.get(url, allow_redirects=False) as response:
                if response.status == 200:
                    pictures[name] = await response.read()
        return pictures

    def save(self) -> Any:
        """Return all data of the site."""
        database = self.world.photos._blocking.database
        documents = {name: list(database[name].find()) for name in database.list_collection_names()}
        return documents, dict(self.world.blobs.data), dict(self.world.blocklist.pictures)

    async def load(self, saved: Any) -> None:
        documents, files, blocklist = saved
        self.world.blocklist.pictures.update(blocklist)
        database = self.world.photos._blocking.database
        for name, collection in documents.items():
            if collection:
                database[name].insert_many(copy.deepcopy(collection))
        for key, data in files.items():
            await self.world.blobs.write(key, data)


@cache
def _plans() -> Plans:
    return Plans(make_presets(PRESETS, STAGES), STAGES)


@asynccontextmanager
async def restricted_site(
    monkeypatch: pytest.MonkeyPatch, **more: Any
) -> AsyncIterator[RestrictedSite]:
    """Yield a new site; *more* goes to ``api_over``."""
    monkeypatch.setattr(Detector, "loaded", lambda _: Loaded(None, None))
    monkeypatch.setattr(Detector, "detect", _detect)
    for detector in PROBLEMS:
        monkeypatch.setitem(PROBLEMS, detector, lambda: None)
    plans = _plans()
    world = World(mongodb=True, fused=True, stages=STAGES)
    world.executor = _RememberingExecutor(STAGES)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    options = {"access": access, "settings": read_settings(SETTINGS), "plans": plans}
    app = api_over(world, **(options | more))
    stores = replace(app[SERVICES].all_stores, erasures=MongoErasures(world.photos.database))
    app[SERVICES] = replace(app[SERVICES], all_stores=stores, has_archive=_yes)
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        yield RestrictedSite(world, app[SERVICES], Caller(http, str(server.make_url("")), OPERATOR))
