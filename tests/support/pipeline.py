"""Run a tiny pipeline with fake stages, files and broker."""

import hashlib
from collections.abc import Mapping, Sequence
from typing import Any

import pytest

from photo_pipeline.domain.messages.bodies import (
    OUTCOMES,
    OutcomeEvent,
    _outcome,
    first_message,
    status_events,
)
from photo_pipeline.domain.photo import Photo, new_photo_id, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import photo_deleted, photo_done
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Picture, Stage
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.imaging.content_credentials.manifest import Certificate
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.pipeline.worker.consumer import StageConsumer
from photo_pipeline.pipeline.worker.execution.stage_runner import StageRunner
from photo_pipeline.pipeline.worker.failures import Failures
from photo_pipeline.pipeline.worker.first_runs import FirstRuns
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.pipeline.worker.recorder import Recorder
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.blobs import original_key
from photo_pipeline.storage.mongo.access.credentials import MongoShares, MongoTokens
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from support.fakes.blobs import FakeBlobs
from support.fakes.executor import InlineExecutor
from support.fakes.faults import FaultInjector, ProcessKilled
from support.fakes.jobs import NoJobs
from support.fakes.missing_queries import WithoutQueries
from support.fakes.owners import FakeOwners, FakeTokens
from support.fakes.photos import FakePhotos
from support.fakes.publisher import FakePublisher
from support.fakes.stores import FakeBlocklist, FakeStagePauses
from support.mongo_stores import RealJobs, RealPhotos

WAYS = ("separate", "fused", "slow")
"""Run each stage in its own process, or all in one; there also so slowly that everything is
recorded as soon as it happens."""
FUSED = pytest.mark.parametrize("fused", [False, True, "slow"], ids=WAYS)

TRACE = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"
DELAYS_S = (1.0, 2.0, 3.0)


class Tiny(Parameters):
    """Text to append to the result."""

    suffix: str = ""


def tiny_stage(reads: str, writes: str) -> Stage[Tiny]:
    """Return a stage that reverses its input."""

    def transform(inputs: Mapping[str, bytes], parameters: Tiny) -> Output:
        data = inputs[reads][::-1] + parameters.suffix.encode()
        picture = Picture(name=writes, data=data, width=1, height=1, format="jpeg")
        return Output(pictures=(picture,), facts={"bytes": len(data)})

    return Stage(
        version=1,
        parameters=Tiny,
        transform=transform,
        reads=lambda _: (reads,),
        writes=lambda _: (writes,),
        in_every_preset=True,
    )


STAGES: Mapping[str, Stage[Any]] = {
    "first": tiny_stage(ORIGINAL, "one"),
    "second": tiny_stage("one", "two"),
    "third": tiny_stage("one", "three"),
}


def recorded(original: bytes) -> dict[str, Any]:
    """Return the fields of a photo with this *original*; workers refuse any other file."""
    return {"bytes": len(original), "sha256": hashlib.sha256(original).hexdigest()}


def make_photo(
    pipeline: Sequence[str] = tuple(STAGES), *, background: bool = False, **changes: Any
) -> Photo:
    """Return a photo as it is after an upload."""
    photo_id = new_photo_id()
    photo = new_photo(
        id=photo_id,
        filename="photo.jpg",
        format="jpeg",
        content_type="image/jpeg",
        **recorded(b"photo"),
        width=1,
        height=1,
        preset=Preset(name="default", stages={name: {} for name in pipeline}),
        pipeline=tuple(pipeline),
        original=original_key(photo_id, "photo.jpg"),
        trace=Trace(TRACE),
        background=background,
    )
    return photo.model_copy(update=changes)


def outcome_event(photo: Photo) -> OutcomeEvent:
    """Return the latest outcome of *photo*, which must have one."""
    latest_first = reversed(status_events(photo))
    event = next(each for each in latest_first if each.type in OUTCOMES)
    return _outcome(photo, event)


def make_outcome() -> OutcomeEvent:
    """Return the outcome event of a new photo that is done."""
    photo = make_photo()
    done = {
        "status": PhotoStatus.DONE,
        "revision": 2,
        "timeline": (*photo.timeline, photo_done(at=utc_now()).entry),
    }
    return outcome_event(photo.model_copy(update=done))


class World:
    """Everything that survives a process: stores, queues and blobs.

    With *fused*, one process runs all stages, as with ``--role workers``; else each has its own.

    With *mongodb*, photos, owners, jobs and tokens are in the real stores. Lists, jobs, the trash,
    review and tokens need them. All such worlds share one database, which each new one empties.
    """

    def __init__(
        self,
        injector: FaultInjector | None = None,
        *,
        fused: bool | str = False,
        stages: Mapping[str, Stage[Any]] = STAGES,
        mongodb: bool = False,
    ) -> None:
        self.stages = stages
        self.fused = bool(fused)
        self.slow = fused == "slow"
        self.injector = injector or FaultInjector()
        if mongodb:
            self.photos = RealPhotos(self.injector)
            self.owners = MongoOwners(self.photos.database)
            self.jobs = RealJobs(self.photos.database)
            self.tokens = MongoTokens(self.photos.database)
            self.shares = MongoShares(self.photos.database)
        else:
            self.photos = FakePhotos(self.injector)
            self.owners = FakeOwners()
            self.jobs = NoJobs()
            self.tokens = FakeTokens()
            self.shares = None
        self.blobs = FakeBlobs(self.injector)
        self.publisher = FakePublisher(self.injector)
        self.executor = InlineExecutor(stages, injector=self.injector, slow=self.slow)
        self.failures = self.executor.failures
        self.signer: Certificate | None = None
        self.metrics = Metrics()
        self.pauses = Pauses(FakeStagePauses(), self.metrics)
        self.blocklist = FakeBlocklist()
        self.has_archive = False
        self.cuts = 0

    def use(self, injector: FaultInjector) -> None:
        """Replace the fault injector of all fakes."""
        self.injector = self.photos._injector = self.blobs._injector = injector
        self.publisher.injector = injector
        self.executor.injector = injector

    async def _has_archive(self) -> bool:
        return self.has_archive

    def consumer(self, name: str) -> StageConsumer:
        """Return a consumer, as a new process would build it."""
        publisher = self.publisher
        recorder = Recorder(photos=self.photos, publisher=publisher)
        stages = self.stages if self.fused else {name: self.stages[name]}
        outbox = Outbox(self.photos, self.blobs, publisher, WithoutQueries())
        return StageConsumer(
            name=name,
            runner=StageRunner(
                stages=stages,
                blobs=self.blobs,
                executor=self.executor,
                signer=self.signer,
                owners=self.owners,
            ),
            recorder=recorder,
            blocklist=self.blocklist,
            outbox=outbox,
            first_runs=FirstRuns(self.jobs, self.blocklist, outbox, "worker-1"),
            failures=Failures(
                recorder=recorder, publisher=publisher, worker="worker-1", retry_delays_s=DELAYS_S
            ),
            metrics=self.metrics,
            worker="worker-1",
            pauses=self.pauses,
            has_archive=self._has_archive,
            max_record_delay_s=-1 if self.slow else 60,
        )

    async def accept(self, photo: Photo) -> None:
        """Do what an upload does, without faults, which have their own test."""
        self.blobs.data[photo.original] = b"photo"
        await self.photos.without_faults().insert(photo)
        self._send(photo)

    def store_original(self, photo: Photo, original: bytes) -> None:
        """Give a photo in MongoDB another *original*, as if it had been uploaded with it."""
        with self.photos.editing(photo.id) as document:
            self.blobs.data[document["original"]] = original
            document.update(recorded(original))

    async def reprocess(
        self, photo_id: str, preset: Preset | None = None, from_stage: str | None = None
    ) -> Photo:
        """Do what a request for another run does, without faults."""
        self.requeue(photo_id, preset, from_stage)
        return self._stored(photo_id)

    def requeue(
        self, photo_id: str, preset: Preset | None = None, from_stage: str | None = None
    ) -> None:
        """Start another run at any moment of a test."""
        photo = self._stored(photo_id)
        change = rerun(
            photo,
            preset=preset or photo.preset,
            pipeline=tuple(self.stages),
            from_stage=from_stage,
            at=utc_now(),
        )
        assert self.photos._apply(photo_id, photo.run, change)
        self._send(self._stored(photo_id))

    def entomb(self, photo_id: str) -> None:
        """Write the tombstone of a deletion at any moment of a test."""
        photo = self._stored(photo_id)
        assert self.photos._apply(photo_id, photo.run, photo_deleted(photo, at=utc_now()))

    def _stored(self, photo_id: str) -> Photo:
        return self.photos._stored(photo_id)

    def erase(self, photo_id: str) -> None:
        """Erase the files of a photo at any moment of a test, as a deletion does."""
        for key in [key for key in self.blobs.data if f"/{photo_id}/" in key]:
            del self.blobs.data[key]

    def _send(self, photo: Photo) -> None:
        message = first_message(photo)
        self.publisher.queues[message.stage].append(message.encode())

    async def deliver(self, stage: str, body: bytes, *, redelivered: bool = False) -> bool:
        """Deliver once; return whether the message is settled, which a kill can prevent."""
        delivery = Delivery(
            body=body,
            headers={"traceparent": TRACE},
            message_id="m",
            correlation_id="c",
            redelivered=redelivered,
        )
        try:
            verdict = await self.consumer(stage)(delivery)
            with self.injector.effect("ack"):
                pass
        except ProcessKilled:
            self.cuts += 1
            # If the process dies after the ack has reached the broker, the message is settled too.
            return self.injector.names[-1] == "ack" and self.injector.cut_after
        return verdict is Settlement.ACK

    async def run(self, limit: int = 100) -> None:
        """Deliver until every queue is empty; redeliver messages that are not settled."""
        redelivered = False
        for _ in range(limit):
            waiting = [(name, queue) for name, queue in self.publisher.queues.items() if queue]
            if not waiting:
                return
            name, queue = waiting[0]
            body = queue[0]
            redelivered = not await self.deliver(name, body, redelivered=redelivered)
            if not redelivered:
                queue.popleft()
        raise AssertionError("the queues never became empty")


async def resizable_photo(world: World, **preset: object) -> Photo:
    """Return a finished photo of 1000 x 800 pixels, whose on-demand sizes are made of ``one``."""
    photo = make_photo(
        width=1000,
        height=800,
        preset=Preset(name="p", stages={name: {} for name in STAGES}, **preset),
    )
    await world.accept(photo)
    await world.run()
    photo = await world.photos.get(photo.id)
    slot = photo.stages["first"]
    shown = slot.renditions[0].model_copy(update={"in_srcset": True, "width": 1000, "height": 800})
    stages = {**photo.stages, "first": slot.model_copy(update={"renditions": (shown,)})}
    photo = photo.model_copy(update={"stages": stages})
    await world.photos.become(photo)
    return photo
