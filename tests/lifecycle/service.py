"""Run all roles in this process, and use them only as their users do.

The service and its callers share one event loop, which runs while a caller waits. So the steps of
the state machine are plain functions, and a restart of the roles takes a fraction of a second.
"""

import asyncio
import hashlib
import io
import json
import logging
import os
import shutil
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import (
    AsyncExitStack,
    ExitStack,
    asynccontextmanager,
    contextmanager,
    redirect_stderr,
    redirect_stdout,
    suppress,
)
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import AsyncMock, patch

import aiohttp
import pymongo
import structlog
import uvloop
from aiohttp import web
from PIL import Image

from lifecycle.model import BACK_END, MAX_QUEUED, MODERATOR, OPERATOR, VISITOR
from lifecycle.outside import Cache, Receiver, Response
from lifecycle.presets import EDITED, EDITIONS, Choice, Gets
from lifecycle.shortcuts import frozen_objects, taking_shortcuts
from photo_pipeline import roles as roles_module
from photo_pipeline.api.endpoints.pictures import sizing
from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.verify.run import verify
from photo_pipeline.cli.submit.command import submit
from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.domain.messages.bodies import SizeMessage
from photo_pipeline.pipeline import extensions, purging
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.webhooks import purge as purge_webhook
from photo_pipeline.pipeline.webhooks import receiver as webhook_receiver
from photo_pipeline.pipeline.worker import on_demand
from photo_pipeline.pipeline.worker.consumer import StageConsumer
from photo_pipeline.pipeline.worker.on_demand import Sizes
from photo_pipeline.reconcile import outbox
from photo_pipeline.reconcile.jobs import deferred_uploads, erasure
from photo_pipeline.reconcile.jobs import runner as job_runner
from photo_pipeline.reconcile.jobs.runner import JobRunner
from photo_pipeline.roles import presets_reload, reconcile, run_roles
from photo_pipeline.runtime import periodic
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.storage import inventory
from photo_pipeline.storage.identity import comparison
from photo_pipeline.storage.mongo.access import resumable_uploads
from support import flagging_stage
from support.models import USUAL_NSFW_MODEL
from support.ocr_model import ocr_model_folder
from support.plate_model import plate_model_folder
from support.servers.processes import Space
from support.waiting import DEADLINE_S

SCOPES = {BACK_END: "upload,read,edit", MODERATOR: "review", OPERATOR: "upload,read,review,operate"}
RETRY_DELAYS_S = (0.02, 0.03)
ATTEMPTS = len(RETRY_DELAYS_S) + 1
FIRST_PAUSE_S, MAX_PAUSE_S = 0.01, 0.2
MAX_SKIPPED_S = 3.0  # see ``wait_for_next_run``; longer intervals stay as they are
WORKERS = ("resize", "inspect", "watermark", "detect")
OTHER_ROLES = ("api", "notify", "archive", "reconcile")

CONSTANTS = {
    (sizing, "_REPEAT_AFTER_S"): (0.2,) * 300,
    (deferred_uploads, "ANNOUNCE_INTERVAL_S"): 2.9,  # below MAX_SKIPPED_S
    (erasure, "ARCHIVE_STEP_S"): 0.01,
    (job_runner, "INTERVAL_S"): 0.01,
    (purging, "BULK_INTERVAL_S"): 0.05,
    (purging, "LEASE_S"): 0.1,  # a backup has the lease of a process that has ended since
    (outbox, "MIN_AGE_S"): 0.1,
    (presets_reload, "CHECK_INTERVAL_S"): 0.2,
    (reconcile, "EXPIRY_INTERVAL_S"): 1.0,  # below MAX_SKIPPED_S
    (comparison, "CHECK_INTERVAL_S"): 86_400.0,  # the workers outlast a restore
    (inventory, "MIN_AGE"): timedelta(0),  # of the files that ``recover`` looks at
    (resumable_uploads, "IDLE_AFTER_S"): 86_400.0,  # the model has no clock
    # A repeated purge could hide that a later one is missing.
    (purge_webhook, "REPEAT_AFTER_S"): 0.0,
    (webhook_receiver, "MAX_TIMEOUTS"): 10**6,  # so that every attempt reaches the receiver
}
"""Delays and limits that no setting changes."""


class Service:
    """The running service, with its cache and its webhook receiver."""

    def __init__(self, space: Space, loop: asyncio.AbstractEventLoop) -> None:
        self.cache, self.receiver = Cache(), Receiver()
        self.keys = {name: f"photo_{name}_{'0' * 32}" for name in SCOPES}  # and tokens, by owner
        self.errors: list[Mapping[str, Any]] = []  # log lines about unexpected exceptions
        self.storage = space.storage
        self.archive = space.storage.with_name("archive")
        self._saved_files = space.storage.with_name("backup")
        self._presets_file = space.storage.with_name("presets.toml")
        self._saved_documents: dict[str, list[Any]] = {}
        self._space, self._run = space, loop.run_until_complete
        self.paused: set[str] = set()
        self.has_trash = True
        self._defers = False
        self._roles = {role: AsyncExitStack() for role in OTHER_ROLES}
        self._detecting = asyncio.Event()
        self._detecting.set()
        self._sleeping: set[asyncio.Task[bool]] = set()

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        self.archive.mkdir(parents=True)
        self._write_presets(EDITIONS[0])
        async with AsyncExitStack() as stack:
            outside = await stack.enter_async_context(_serving(self.cache, self.receiver))
            self._variables = self._environment(outside)
            mongo = pymongo.MongoClient(self._space.environment["PHOTO_MONGO_URL"])
            self._database = stack.enter_context(mongo).get_default_database()
            self._http = await stack.enter_async_context(aiohttp.ClientSession())
            use_model_settings(self._settings.work, objects=False)  # as the command does
            await stack.enter_async_context(_roles(WORKERS, self._settings))
            stack.push_async_callback(self._stop, *OTHER_ROLES)
            stack.callback(self.receiver.come_back)
            stack.callback(self._detecting.set)
            await self._start(*OTHER_ROLES)
            yield

    def _environment(self, outside: str) -> dict[str, str]:
        hashes = {name: hashlib.sha256(key.encode()).hexdigest() for name, key in self.keys.items()}
        return {
            **self._space.environment,
            **USUAL_NSFW_MODEL,
            "PHOTO_API_KEYS": ";".join(f"{name} {SCOPES[name]} {hashes[name]}" for name in SCOPES),
            "PHOTO_ARCHIVE_URL": self.archive.as_uri(),
            "PHOTO_GATED_MAX_AGE_S": "3600",
            "PHOTO_OCR_MODEL": str(ocr_model_folder()),
            "PHOTO_PLATE_MODEL": str(plate_model_folder()),
            "PHOTO_PRESETS_FILE": str(self._presets_file),
            "PHOTO_PURGE_URLS": f"{outside}/purge",
            "PHOTO_PURGE_BATCH": "100",
            "PHOTO_STORAGE_RESERVE_BYTES": "0",
            "PHOTO_SUBSCRIBERS": "notify,archive",
            "PHOTO_UNDERSTANDING": "off",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
            "PHOTO_WEBHOOK_RETRY_DELAYS_S": ",".join(map(str, RETRY_DELAYS_S)),
            "PHOTO_WEBHOOK_SECRET": f"whsec_{'A' * 32}",
            "PHOTO_WEBHOOK_URLS": f"{outside}/webhook",
        }

    @property
    def _settings(self) -> Settings:
        trash_s = "" if self.has_trash else "0"  # an empty variable gives the default
        return read_settings(self._variables | {"PHOTO_TRASH_S": trash_s})

    # Roles

    async def _start(self, *roles: str) -> None:
        async def start(role: str) -> None:
            settings = self._settings
            if self._defers or role == "reconcile":  # no owner's quota reaches the default
                http = settings.http.model_copy(update={"owner_max_queued": MAX_QUEUED})
                settings = replace(settings, http=http)
            if url := await self._roles[role].enter_async_context(_roles([role], settings)):
                self._url = url

        await asyncio.gather(*map(start, roles))

    async def _stop(self, *roles: str) -> None:
        await asyncio.gather(*(self._roles[role].aclose() for role in roles))

    def pause(self, role: str) -> None:
        self.paused.add(role)
        if role == "detect":
            self._detecting.clear()
        else:
            self._run(self._stop(role))

    def resume(self, role: str) -> None:
        self.paused.remove(role)
        if role == "detect":
            self._detecting.set()
        else:
            self._run(self._start(role))

    def pausing_detect(self) -> Any:
        """Return a patch with which a paused ``detect`` acts like a suspended process of its own.

        Stopping the role would do too, but loading its models takes seconds.
        """
        real = StageConsumer.__call__

        async def consume(consumer: StageConsumer, delivery: Delivery) -> Settlement:
            if consumer.name == "detect":
                await self._detecting.wait()
            elif "detect" in self.paused:
                stages = dict(consumer.runner.stages)
                del stages["detect"]
                consumer = replace(consumer, runner=replace(consumer.runner, stages=stages))
            return await real(consumer, delivery)

        return patch.object(StageConsumer, "__call__", consume)

    def starving_jobs(self) -> Any:
        """Return a patch with which jobs find no spare capacity, as during a long import."""
        return patch.object(JobRunner, "_capacity", AsyncMock(return_value=0))

    def _restart_api(self) -> None:
        self._run(self._stop("api"))
        self._run(self._start("api"))

    def set_trash(self, *, on: bool) -> None:
        if on != self.has_trash:
            self.has_trash = on
            self._restart_api()

    def set_turns(self, *, on: bool) -> None:
        """Let the API defer uploads, or not. ``reconcile`` must be running to turn that on."""

        def is_announced() -> None:
            recently = datetime.now(UTC) - timedelta(seconds=5)
            announcement = {"_id": "deferred uploads", "at": {"$gt": recently}}
            assert self._database.installation.find_one(announcement)

        if on != self._defers:
            self._defers = on
            self._restart_api()
        if on:
            self.eventually(is_announced)

    # Presets

    def _write_presets(self, edition: str) -> None:
        text = Path(__file__).with_name("presets.toml").read_text()
        _, _, rest = text.partition(f"[{edition}]\n")
        table, _, _ = rest.partition("\n\n")
        self._presets_file.write_text(f"{text}\n[{EDITED}]\n{table}\n")

    def edit_presets(self, edition: str) -> dict[str, str]:
        """Change the presets file, and return the versions once the API has reloaded it."""

        def reloaded_versions() -> dict[str, str]:
            listed = self.call(OPERATOR, "GET", "/presets")["presets"]
            versions = {each["name"]: each["version"] for each in listed}
            assert versions[EDITED] == versions[edition]
            return versions

        self._write_presets(edition)
        return self.eventually(reloaded_versions)

    def choice_for(self, photo_id: str) -> Choice:
        """Describe the preset of a photo's latest run. No response shows a combined preset."""
        document = self._database.photos.find_one({"_id": photo_id})
        document |= (document.get("trash") or {}).get("fields", {})
        is_running = document["status"] in ("queued", "processing")
        candidate = document.get("candidate") if is_running else None
        preset = (candidate or document)["preset"]
        stages = preset["stages"]
        detect = stages.get("detect", {})
        checks = {
            Gets.UNJUDGED: detect,
            Gets.DOUBTFUL: detect.get("review") == 0,
            Gets.FLAGGED: detect.get("review_stages"),
            Gets.WITH_WORD: detect.get("review_words"),
            Gets.UNRULED: detect.get("rules"),
        }
        return Choice(
            name=preset["name"],
            version=preset["version"],
            credited=stages.get("watermark", {}).get("text") == "{creator}",
            wide_gamut=stages.get("resize", {}).get("wide_gamut", False),
            checks=Gets(sum(check.value for check, is_set in checks.items() if is_set)),
        )

    # Requests

    def request(self, caller: str, method: str, url: str, **options: Any) -> Response:
        return self._run(self._request(caller, method, url, **options))

    def call(self, caller: str, method: str, url: str, **options: Any) -> Any:
        """Return the JSON of a response that must be a success."""
        response = self.request(caller, method, url, **options)
        assert response.status < 300, f"{caller}: {method} {url}: {response.body!r}"
        return response.json()

    def get_all(self, requests: Iterable[tuple[str, str]]) -> list[Response]:
        """Send ``GET`` for each caller and URL at once, and follow no redirect."""

        async def get_all() -> list[Response]:
            sent = (self._request(who, "GET", url, allow_redirects=False) for who, url in requests)
            return await asyncio.gather(*sent)

        return self._run(get_all())

    async def _request(self, caller: str, method: str, url: str, **options: Any) -> Response:
        headers = {} if caller == VISITOR else {"Authorization": f"Bearer {self.keys[caller]}"}
        headers |= options.pop("headers", {})
        may_refuse = options.pop("may_refuse", False)
        async with self._http.request(method, self._url + url, headers=headers, **options) as sent:
            response = Response(sent.status, sent.headers, await sent.read())
        assert may_refuse or response.status < 500, (
            f"{caller}: {method} {url}: {response.body!r}; {self.errors}"
        )
        return response

    @contextmanager
    def waiting_for_size(self, url: str, step: str) -> Iterator[asyncio.Task[Response]]:
        """Request *url* as a visitor, and hold the worker before ``make`` or ``make_room``."""
        reached, released, finished = asyncio.Event(), asyncio.Event(), asyncio.Event()

        async def make(sizes: Sizes, request: SizeMessage) -> None:
            try:
                await (held if step == "make" else real["make"])(sizes, request)
            finally:
                finished.set()

        async def held(*arguments: Any) -> Any:
            reached.set()
            await released.wait()
            return await real[step](*arguments)

        async def begin() -> asyncio.Task[Response]:
            request = asyncio.create_task(self._request(VISITOR, "GET", url))
            await asyncio.wait_for(reached.wait(), DEADLINE_S)
            return request

        real = {"make": Sizes.make, "make_room": on_demand.make_room}
        make_room = held if step == "make_room" else real["make_room"]
        with (
            patch.object(Sizes, "make", make),
            patch.object(on_demand, "make_room", make_room),
            patch.object(sizing, "SIZE_TIMEOUT_S", DEADLINE_S),  # so that it gets no stand-in
        ):
            request = self._run(begin())
            try:
                yield request
            finally:
                released.set()
            self._run(asyncio.wait_for(finished.wait(), DEADLINE_S))
        self._run(request)

    def eventually[T](self, check: Callable[[], T]) -> T:
        """Let the service work until *check* raises no AssertionError."""
        deadline, pause_s = time.monotonic() + DEADLINE_S, FIRST_PAUSE_S
        while time.monotonic() < deadline:
            with suppress(AssertionError):
                return check()
            for sleep in self._sleeping:
                sleep.cancel()
            self._run(asyncio.sleep(pause_s))
            pause_s = min(pause_s * 1.5, MAX_PAUSE_S)
        return check()

    async def wait_for_next_run(self, stop: asyncio.Event, seconds: float) -> None:
        """Wait between two runs of a periodic task, but not while the test waits for a result.

        Short intervals would do too, but their queries would take a third of the CPU time.
        """
        sleep = asyncio.create_task(stop.wait())
        if seconds < MAX_SKIPPED_S:
            self._sleeping.add(sleep)
        try:
            await asyncio.wait([sleep], timeout=max(seconds, MAX_SKIPPED_S))
        finally:
            self._sleeping.discard(sleep)
            sleep.cancel()

    # Stored data

    def stored(self) -> Iterator[tuple[str, bytes]]:
        """Yield the place and the content of every document and every file."""
        for collection, documents in self._dump().items():
            for document in documents:
                yield f"{collection}/{document['_id']}", repr(document).encode()
        for folder in (self.storage, self.archive):
            for name, content in _read_files(folder):
                yield f"{folder.name}/{name}", content

    def parts_of(self, upload_url: str) -> list[Path]:
        """Return the files with the bytes of a resumable upload, which ``stored`` omits."""
        return list(self.storage.glob(f"tmp/*{upload_url.rpartition('/')[2]}*"))

    def originals(self, folder: Path) -> list[tuple[str, bytes]]:
        """Return the name and content of each original in the storage or the archive."""
        return list(_read_files(folder, only="original"))

    def lose_original(self, photo_id: str) -> None:
        """Remove a photo's originals from the storage, as a faulty disk or backup does."""
        for name, _ in self.originals(self.storage):
            if photo_id in name and not name.endswith(".json"):
                (self.storage / name).unlink()

    def has_blank_copyright(self, photo_id: str) -> bool:
        """Return whether ``recover`` hides the notice of any file, which no response shows."""
        path = "text_layers.sidecar.copyright"
        is_blank = [{path: ""}, {f"trash.fields.{path}": ""}]
        return bool(self._database.photos.find_one({"_id": photo_id, "$or": is_blank}))

    def job_has_begun(self, job_id: str) -> bool:
        return bool(self._database.jobs.find_one({"_id": int(job_id)})["active"])

    def expire_trash(self, photo_id: str) -> None:
        """Let the time in the trash end, wherever it is stored: time passes for a backup too."""
        past = datetime.now(UTC) - timedelta(seconds=1)
        in_trash = {"_id": photo_id, "trash.until": {"$gt": past}}
        self._database.photos.update_one(in_trash, {"$set": {"trash.until": past}})
        for saved in self._saved_documents.get("photos", ()):
            if saved["_id"] == photo_id and saved.get("trash"):
                saved["trash"]["until"] = past
        for folder in (self.storage, self._saved_files):
            for record in folder.glob(f"takedowns/*/{photo_id}.*.deleted.json"):
                record.write_text(json.dumps({"restorable_until": past.isoformat()}))

    def expire_preservation(self, photo_id: str) -> None:
        """Let a preservation end, wherever its date is stored."""
        past = datetime.now(UTC) - timedelta(seconds=1)
        self._database.photos.update_one({"_id": photo_id}, {"$set": {"preservation.until": past}})
        for saved in self._saved_documents.get("photos", ()):
            if saved["_id"] == photo_id and saved.get("preservation"):
                saved["preservation"]["until"] = past
        for folder in (self.storage, self._saved_files):
            for record in folder.glob(f"takedowns/*/{photo_id}.*.preserved.json"):
                record.write_text(json.dumps({"preserve_until": past.isoformat()}))

    def expire_uploads(self) -> None:
        """Let a day pass for all resumable uploads, but not for those in the backup."""
        past, database = datetime.now(UTC) - timedelta(seconds=1), self._database
        database.resumable_uploads.update_many({}, {"$set": {"expires_at": past}})
        has_holds = {"holds": {"$exists": True}}
        database.owners.update_many(has_holds, {"$set": {"holds.$[].until": past}})

    def _dump(self) -> dict[str, list[Any]]:
        names = self._database.list_collection_names()
        return {name: list(self._database[name].find()) for name in names}

    def _load(self, dump: Mapping[str, list[Any]]) -> None:
        """Do what ``mongorestore --drop`` does, but keep the indexes, which are slow to create.

        Unchanged documents never disappear, because the idle workers keep reading some.
        """
        for name, saved in dump.items():
            collection = self._database[name]
            documents = list(collection.find())
            if added := {repr(each["_id"]) for each in documents} - {repr(e["_id"]) for e in saved}:
                ids = [each["_id"] for each in documents if repr(each["_id"]) in added]
                collection.delete_many({"_id": {"$in": ids}})
            for document in saved:
                if document not in documents:
                    collection.replace_one({"_id": document["_id"]}, document, upsert=True)

    def back_up(self, *, delete: bool) -> None:
        """Copy MongoDB, then the photos. Without *delete*, the files of earlier backups stay."""
        self._saved_documents = self._dump()
        if delete:
            shutil.rmtree(self._saved_files, ignore_errors=True)
        _copy_files(self.storage, self._saved_files)

    def back_up_folder(self, name: str) -> None:
        """Replace one folder of the backup with its current content."""
        shutil.rmtree(self._saved_files / name, ignore_errors=True)
        _copy_files(self.storage / name, self._saved_files / name)

    def lose_storage(self) -> None:
        """Empty the storage, except for the file that lets the idle workers use it."""
        for child in self.storage.iterdir():
            if child.name != "storage-ids":
                shutil.rmtree(child)

    def restore(self) -> None:
        self._load(self._saved_documents)
        _copy_files(self._saved_files, self.storage, kept="upload.json")

    def note_installation(self) -> None:
        """Note the collections in which the roles describe themselves, which ``reset`` keeps."""

        def storages_are_claimed() -> None:
            records = repr(self._dump())
            assert self.storage.as_uri() in records
            assert self.archive.as_uri() in records

        self.eventually(storages_are_claimed)
        self._of_installation = {name for name, documents in self._dump().items() if documents}

    def reset(self) -> None:
        """Return to an empty library."""
        self.cache.down = False
        for role in sorted(self.paused):
            self.resume(role)
        self.set_trash(on=True)
        self.set_turns(on=False)
        # Otherwise ``reconcile`` could write recovery records for photos that it has just read.
        self.pause("reconcile")
        names = set(self._database.list_collection_names()) - self._of_installation
        self._load({name: [] for name in names})
        for folder in (self.storage, self.archive, self._saved_files):
            for child in folder.glob("*"):
                if child.name not in ("storage-ids", "tmp"):
                    shutil.rmtree(child, ignore_errors=True)
        self.receiver.come_back()
        self.receiver.attempts.clear()
        self.cache.entries.clear()
        self.errors.clear()
        self.resume("reconcile")

    @contextmanager
    def stopped(self) -> Iterator[None]:
        """Stop all roles but the workers, which are idle between steps, and slow to start."""
        self.receiver.fail()
        self._run(self._stop(*OTHER_ROLES))
        try:
            yield
        finally:
            if self.receiver.down:
                self.receiver.hang()
            self._run(self._start(*set(OTHER_ROLES) - self.paused))

    @contextmanager
    def started_too_early(self) -> Iterator[None]:
        """Run the stopped roles during the block, and check that they remove no file."""
        files = set(dict(_read_files(self.storage)))
        self._run(self._start(*set(OTHER_ROLES) - self.paused))
        try:
            yield
        finally:
            self._run(self._stop(*OTHER_ROLES))
        removed = files - set(dict(_read_files(self.storage)))
        assert not removed, f"{removed} were removed before the recovery"

    # Commands

    def verify(self) -> tuple[int, str]:
        """Return the exit status and the output of ``verify --quick``."""
        return self._command(
            verify(self._settings, photo_id=None, jobs=1, as_json=False, quick=True)
        )

    def recover(self, preset: str | None, **options: Any) -> tuple[int, str]:
        return self._command(recover(self._settings, preset=preset, **options))

    def submit(self, name: str, data: bytes, **options: Any) -> tuple[int, str]:
        """Return the exit status and the output of the operator's import of one file."""
        headers = {"X-API-Key": self.keys[OPERATOR]}
        with TemporaryDirectory() as folder:
            file = Path(folder, name)
            file.write_bytes(data)
            command = submit([file], url=self._url, headers=headers, background=True, **options)
            return self._command(command)

    def _command(self, command: Awaitable[int]) -> tuple[int, str]:
        with redirect_stdout(io.StringIO()) as output, redirect_stderr(output):
            return self._run(command), output.getvalue()

    def note_error(self, _logger: object, _level: str, line: Mapping[str, Any]) -> None:
        if line.get("exc_info"):
            self.errors.append(structlog.processors.format_exc_info(None, "", dict(line)))
        raise structlog.DropEvent


@contextmanager
def running_service(space: Space) -> Iterator[Service]:
    with ExitStack() as stack:
        for (module, constant), value in CONSTANTS.items():
            stack.enter_context(patch.object(module, constant, value))
        stack.enter_context(taking_shortcuts(space.storage))
        stack.enter_context(_with_review_stage(space.storage.with_name("packages")))
        # A role expects to have its process to itself.
        stack.enter_context(patch.object(roles_module, "freeze_existing_objects"))
        stack.enter_context(patch.object(Image, "MAX_IMAGE_PIXELS", Image.MAX_IMAGE_PIXELS))
        runner = stack.enter_context(asyncio.Runner(loop_factory=uvloop.new_event_loop))
        service = Service(space, runner.get_loop())
        stack.enter_context(service.pausing_detect())
        for module in (periodic, job_runner):
            stack.enter_context(patch.object(module, "wait_for_stop", service.wait_for_next_run))
        structlog.configure(
            processors=[service.note_error],
            wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR),
        )
        stack.callback(structlog.reset_defaults)
        running = AsyncExitStack()
        runner.run(running.enter_async_context(service.running()))
        stack.callback(lambda: runner.run(running.aclose()))
        service.note_installation()
        stack.enter_context(frozen_objects())
        yield service


@contextmanager
def _with_review_stage(folder: Path) -> Iterator[None]:
    """Install the stage ``inspect`` for this process and its children."""
    flagging_stage.install(folder)
    paths = filter(None, (str(folder), os.environ.get("PYTHONPATH")))
    with (
        patch.dict(os.environ, PYTHONPATH=os.pathsep.join(paths)),
        patch.object(sys, "path", [str(folder), *sys.path]),
    ):
        extensions._entry_points.cache_clear()
        try:
            yield
        finally:
            extensions._entry_points.cache_clear()


@asynccontextmanager
async def _roles(roles: Iterable[str], settings: Settings) -> AsyncIterator[str | None]:
    """Run *roles*, and yield the URL of the API."""
    stop, ready = asyncio.Event(), asyncio.get_running_loop().create_future()
    task = asyncio.create_task(run_roles(roles, settings, stop, ready.set_result))
    try:
        await asyncio.wait((task, ready), return_when=asyncio.FIRST_COMPLETED)
        yield ready.result()
    finally:
        stop.set()
        await task


@asynccontextmanager
async def _serving(cache: Cache, receiver: Receiver) -> AsyncIterator[str]:
    app = web.Application()
    app.add_routes([web.post("/purge", cache.purge), web.post("/webhook", receiver.receive)])
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        yield f"http://127.0.0.1:{runner.addresses[0][1]}"
    finally:
        await runner.cleanup()


def _read_files(folder: Path, only: str = "") -> Iterator[tuple[str, bytes]]:
    for parent, _, names in os.walk(folder):
        for path in (Path(parent, name) for name in names):
            name = path.relative_to(folder).as_posix()
            if only in name and not name.startswith("tmp/"):
                with suppress(FileNotFoundError):  # the service keeps running
                    yield name, path.read_bytes()


def _copy_files(source: Path, target: Path, *, kept: str = "") -> None:
    """Do what ``rsync --archive`` does: replace what differs, and delete nothing.

    Existing files with the name *kept* stay, as in the manual's restore.
    """
    existing = dict(_read_files(target))
    for name, content in _read_files(source):
        if name in existing and Path(name).name == kept:
            continue
        if existing.get(name) != content:
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            (target / name).write_bytes(content)
