"""A fake of the service, which plays prepared histories of photos.

New tests use the real API, ``api_over(World(mongodb=True))``, unless they need scripted faults.
"""

import json
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from pathlib import Path
from typing import Any

from aiohttp import BodyPartReader, web
from aiohttp.test_utils import TestServer

from photo_pipeline.api.uploading.file_names import decode_file_name, plain_name
from photo_pipeline.cli.submit.batch import submit_each
from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.result import SubmitResult
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.cli.submit.upload import SubmitOptions
from photo_pipeline.domain.photo import (
    Photo,
    PhotoError,
    Rendition,
    StageError,
    StageSlot,
    TimelineEntry,
)
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.status import EventType, PhotoStatus, StageStatus
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.errors import MissingScopeError
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl

PICTURE = bytes(500)  # every rendition
BEGIN = datetime(2026, 1, 1, tzinfo=UTC)
STEPS = {
    "queued": EventType.PHOTO_QUEUED,
    "started": EventType.STAGE_STARTED,
    "done": EventType.STAGE_DONE,
    "retrying": EventType.STAGE_RETRYING,
    "failed": EventType.STAGE_FAILED,
    "DONE": EventType.PHOTO_DONE,
    "FAILED": EventType.PHOTO_FAILED,
    "DELETED": EventType.PHOTO_DELETED,
}
STATUS_AFTER = {
    EventType.STAGE_STARTED: StageStatus.RUNNING,
    EventType.STAGE_DONE: StageStatus.DONE,
    EventType.STAGE_RETRYING: StageStatus.RETRYING,
    EventType.STAGE_FAILED: StageStatus.FAILED,
}
FIRST_ID = "01890a5d-ac96-774b-bcce-000000000000"
CRASHED = StageError(code="decoder_crashed", message="The process [died].", retryable=True)

STAGES = ("resize", "detect")
GOOD = "queued resize:started resize:done detect:started detect:done DONE"
RETRIED = (
    "queued resize:started resize:retrying resize:started resize:done "
    "detect:started detect:done DONE"
)
BAD = "queued resize:started resize:retrying resize:started resize:failed FAILED"
UNENDED = "queued resize:started"
DELETED = "queued resize:started DELETED"


def life(steps: str) -> list[TimelineEntry]:
    """Parse a timeline of words ``stage:event``, one every 100 ms."""
    entries = []
    for number, step in enumerate(steps.split()):
        stage, _, what = step.rpartition(":")
        bad = what in {"retrying", "failed", "FAILED"}
        entries.append(
            TimelineEntry(
                at=BEGIN + timedelta(milliseconds=100 * number),
                type=STEPS[what],
                stage=stage or None,
                error=CRASHED if bad else None,
            )
        )
    return entries


def photo_after(photo_id: str, filename: str, entries: Sequence[TimelineEntry]) -> Photo:
    """Return the photo after the changes in *entries*."""
    slots = {"resize": StageSlot(queued_at=BEGIN), "detect": StageSlot()}
    status, error, finished_at = PhotoStatus.QUEUED, None, None
    for entry in entries:
        match entry.type:
            case EventType.PHOTO_DONE:
                status, finished_at = PhotoStatus.DONE, entry.at
            case EventType.PHOTO_FAILED:
                status, finished_at = PhotoStatus.FAILED, entry.at
                error = PhotoError(code=CRASHED.code, message=CRASHED.message, stage="resize")
            case EventType.PHOTO_DELETED:
                status = PhotoStatus.DELETED
            case EventType.PHOTO_QUEUED:
                pass
            case _:
                assert entry.stage
                slots[entry.stage] = slot_after(slots[entry.stage], entry)
                status = PhotoStatus.PROCESSING
    return Photo(
        id=photo_id,
        status=status,
        revision=len(entries),
        filename=filename,
        format="jpeg",
        content_type="image/jpeg",
        bytes=3,
        sha256="0" * 64,
        width=40,
        height=30,
        preset=Preset(name="web", stages={}),
        pipeline=tuple(slots),
        original="originals/x",
        traceparent="",
        created_at=BEGIN,
        updated_at=entries[-1].at,
        finished_at=finished_at,
        stages=slots,
        timeline=tuple(entries),
        error=error,
    )


def slot_after(slot: StageSlot, entry: TimelineEntry) -> StageSlot:
    """Return the stage after another change; each stage writes one rendition of 500 bytes."""
    changes: dict[str, Any] = {"status": STATUS_AFTER[entry.type], "error": entry.error}
    if entry.type is EventType.STAGE_STARTED:
        changes |= {"attempts": slot.attempts + 1, "started_at": entry.at}
    if entry.type is EventType.STAGE_DONE:
        name = f"{entry.stage}-40"
        made = Rendition(
            name=name,
            stage=entry.stage,
            format="webp",
            content_type="image/webp",
            width=40,
            height=30,
            bytes=500,
            sha256=sha256(PICTURE).hexdigest(),
            key=name,
        )
        changes |= {"finished_at": entry.at, "renditions": (made,)}
    return slot.model_copy(update=changes)


@dataclass
class Fake:
    """The fake service: the history of each photo by file name, and the received requests."""

    lives: dict[str, str] = field(default_factory=dict)
    refusals: dict[str, list[web.Response]] = field(default_factory=dict)
    cuts: int = 0  # number of requests for the status without a response
    grows: bool = False  # each status document is one revision later
    down: bool = False  # accepts uploads, but responds to nothing else
    hasty: bool = False  # refuses an upload after its first bytes
    lost: int = 0  # number of responses to uploads that get lost
    closes: bool = False  # stops listening at the first upload
    names: dict[str, str] = field(default_factory=dict)
    keys: list[str] = field(default_factory=list)
    fields: dict[str, dict[str, str]] = field(default_factory=dict)  # by photo, as they were sent
    batches: list[str] = field(default_factory=list)  # of all uploads
    sums: dict[str, str] = field(default_factory=dict)  # SHA-256 by photo
    searches: int = 0
    may_search: bool = True
    may_read: bool = True  # false: the key has only the scope upload
    versions: dict[str, str] = field(default_factory=dict)  # of presets that were changed
    bytes: dict[str, int] = field(default_factory=dict)
    polls: int = 0
    waits: list[float] = field(default_factory=list)  # how long each poll waits for the outcome
    url: str = ""
    first_number: int = 0  # of its photo ids, so that two services can have different ones
    stop_listening: Callable[[], Awaitable[None]] | None = None

    photos: dict[str, str] = field(default_factory=dict)  # by idempotency key
    public_url: PublicUrl = UNKNOWN
    downloads: int = 0
    reprocessed: list[str] = field(default_factory=list)
    may_reprocess: bool = True

    async def list_presets(self, _: web.Request) -> web.Response:
        names = ("default", "print-proof", "web")
        versions = {name: self.versions.get(name, _version(name)) for name in names}
        presets = [
            {"name": name, "version": version, "default": name == "default"}
            for name, version in versions.items()
        ]
        return web.json_response({"presets": presets})

    async def upload(self, request: web.Request) -> web.Response:
        self.keys.append(request.headers["Idempotency-Key"])
        if self.closes and self.stop_listening and request.transport:
            await self.stop_listening()
            request.transport.abort()
        name, fields, received = "", dict[str, str](), sha256()
        async for part in await request.multipart():
            assert isinstance(part, BodyPartReader)
            if part.name == "batch":
                self.batches.append(await part.text())
                continue
            if part.name != "file":
                fields[part.name or ""] = await part.text()
                continue
            name, size = part.filename or "", 0
            if self.hasty:
                await part.read_chunk(65536)
                return problem(415, "unsupported_format")
            while chunk := await part.read_chunk(65536):
                size += len(chunk)
                received.update(chunk)
            self.bytes[name] = size
        if self.lost and request.transport:
            self.lost -= 1
            request.transport.abort()
        if waiting := self.refusals.get(name):
            return waiting.pop(0)
        key = request.headers["Idempotency-Key"]  # not keys[-1]: others may have come meanwhile
        repeated = key in self.photos
        number = self.first_number + len(self.names)
        photo_id = self.photos.setdefault(key, f"01890a5d-ac96-774b-bcce-{number:012}")
        if not repeated:
            self.names[photo_id], self.fields[photo_id] = name, fields
            self.sums[photo_id] = received.hexdigest()
        headers = {"Idempotency-Replayed": "true"} if repeated else {}
        return web.json_response({"id": photo_id, "status": "queued"}, status=202, headers=headers)

    async def search(self, request: web.Request) -> web.Response:
        self.searches += 1
        if not (self.may_search and self.may_read):
            return problem(403, MissingScopeError.code)
        found = [
            {
                "id": photo_id,
                "status": "done",
                "filename": plain_name(decode_file_name(self.names[photo_id])),
                "preset": self.fields[photo_id].get("preset", "default"),
                "folder": self.fields[photo_id].get("folder"),
            }
            for photo_id in reversed(self.names)
            if self.sums[photo_id] == request.query.get("sha256")  # it has no former files
            and self.lives.get(self.names[photo_id]) != DELETED
        ]
        return web.json_response({"items": found, "next_cursor": None})

    async def rendition(self, _: web.Request) -> web.Response:
        self.downloads += 1
        return web.Response(body=PICTURE)

    async def reprocess(self, request: web.Request) -> web.Response:
        if not self.may_reprocess:
            return problem(403, MissingScopeError.code)
        self.reprocessed.append(name := self.names[request.match_info["id"]])
        self.lives[name] = GOOD
        return web.json_response({}, status=202)

    async def correct_upload(self, _: web.Request) -> web.Response:
        """Respond as for texts that the photo has already."""
        return web.json_response({"changed": [], "kept": []})

    async def edit(self, request: web.Request) -> web.Response:
        """Respond with the photo, and keep no change."""
        photo = self.photo(request.match_info["id"])
        return web.Response(text=status_document(photo, self.public_url).model_dump_json())

    def photo(self, photo_id: str, revision: int | None = None) -> Photo:
        if photo_id not in self.names:
            raise web.HTTPNotFound(
                text=json.dumps({"code": "unknown_photo", "detail": "There is no such photo."})
            )
        entries = life(self.lives.get(self.names[photo_id], GOOD))
        photo = photo_after(photo_id, self.names[photo_id], entries[:revision])
        sent = self.fields[photo_id]
        return photo.model_copy(
            update={
                "preset": Preset(name=sent.get("preset", "default"), stages={}),
                "metadata": json.loads(sent.get("metadata", "{}")),
                "alt_text": sent.get("alt_text"),
            }
        )

    async def status(self, request: web.Request) -> web.Response:
        self.polls += 1
        self.waits.append(float(request.query["wait"]))
        if not self.may_read:
            return problem(403, MissingScopeError.code)
        if self.down:
            return problem(503, "store_unavailable")
        if self.polls <= self.cuts and request.transport:
            request.transport.abort()
        revision = max(1, self.polls - self.cuts) if self.grows else None
        photo = self.photo(request.match_info["id"], revision)
        return web.Response(text=status_document(photo, self.public_url).model_dump_json())


def _version(preset: str) -> str:
    return Preset(name=preset, stages={}).version


@asynccontextmanager
async def serving(fake: Fake) -> AsyncIterator[Fake]:
    app = web.Application()
    app.add_routes(
        [
            web.get("/presets", fake.list_presets),
            web.post("/upload/", fake.upload),
            web.get("/photos", fake.search),
            web.get("/status/{id}", fake.status),
            web.get("/photos/{id}/{name}", fake.rendition),
            web.post("/photos/{id}/reprocess", fake.reprocess),
            web.patch("/photos/{id}", fake.edit),
            web.patch("/photos/{id}/upload", fake.correct_upload),
        ]
    )
    async with TestServer(app) as server:
        fake.url = str(server.make_url("")).rstrip("/")
        if server.runner:
            fake.stop_listening = next(iter(server.runner.sites)).stop
        yield fake


def files_in(folder: Path, *names: str) -> list[Path]:
    paths = [folder / name for name in names]
    for path in paths:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(b"abc")
    return paths


def problem(status: int, code: str, **headers: str) -> web.Response:
    body = {"title": "No", "status": status, "code": code, "detail": f"Because of {code}."}
    return web.json_response(
        body, status=status, content_type="application/problem+json", headers=headers
    )


async def run(paths: Sequence[Path], url: str, *, as_json: bool = False) -> int:
    return await submit(paths, url=url, as_json=as_json)


async def submit_files(
    paths: Sequence[Path], url: str, order: SubmitOptions | None = None, **options: Any
) -> list[SubmitResult]:
    """Submit *paths* as the command does, but return the results instead of printing them."""
    results: dict[int, SubmitResult] = {}
    await submit_each(
        PhotoFiles(paths), order or SubmitOptions({}), results.__setitem__, url=url, **options
    )
    return [results[index] for index in sorted(results)]
