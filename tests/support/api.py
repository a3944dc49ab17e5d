"""Build the API on the stores of a ``World``, with a fake broker."""

from collections.abc import Iterable
from functools import cache, partial
from types import SimpleNamespace
from typing import Any, Never, cast
from unittest.mock import patch

from aiohttp import web
from aiohttp.test_utils import TestClient

from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.rules import RULES
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.server import app as server_app
from photo_pipeline.api.server.app import make_app
from photo_pipeline.api.server.routes import routes, rules
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.pictures.served_photos import ServedPhotos
from photo_pipeline.api.services.recent import RecentResponses
from photo_pipeline.api.streaming.change_feed import ChangeFeed
from photo_pipeline.api.streaming.hints import HintRouter
from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.api.streaming.throughput import StageThroughput
from photo_pipeline.domain.messages.bodies import TrialAnswer
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.errors import SearchUnavailableError, TrialUnansweredError
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.pipeline.broker.topology import Names, Topology
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.access.credentials import MongoShares
from photo_pipeline.storage.mongo.access.resumable_uploads import MongoResumableUploads
from photo_pipeline.storage.mongo.deferred_uploads import MongoDeferredUploads
from photo_pipeline.storage.mongo.events.deliveries import MongoRetries
from photo_pipeline.storage.mongo.events.purges import MongoPurges, PurgeBacklog
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.stores import Stores
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.picture_records import FakePictureRecords
from support.fakes.stores import (
    FakeBatches,
    FakeDeliveries,
    FakeDownloads,
    FakeIdempotencyKeys,
    FakeSessions,
    FakeSizeUses,
    FakeStagePauses,
    FakeUploadCounts,
    FakeUploadUrls,
)
from support.paths import SAMPLES
from support.pipeline import STAGES, World

Client = TestClient[Any, Any]
PHOTO = (SAMPLES / "cat-small.jpg").read_bytes()
SETTINGS = read_settings(
    {
        "PHOTO_MAX_UPLOAD_BYTES": "100000",
        "PHOTO_MAX_UPLOADS": "3",
        "PHOTO_STORAGE_RESERVE_BYTES": "1000000",
        "PHOTO_MAX_PIXELS": "1000000",
        "PHOTO_STAGE_TIMEOUT_S": "1",
    }
)
LIMITS = SETTINGS.http


async def _idle_queues(queues: Iterable[str]) -> dict[str, QueueCount]:
    return dict.fromkeys(queues, QueueCount(ready=0, consumers=1))


async def _no() -> bool:
    return False


async def _nothing_there(*_: object) -> int:
    return 0


async def _no_response(*_: object) -> TrialAnswer:
    raise TrialUnansweredError


async def _no_search(_: object) -> Never:
    raise SearchUnavailableError


async def _return(result: object, /, *_: object, **__: object) -> object:
    return result


def _stub(protocol: type, **results: object) -> Any:
    """Return an object whose methods return their *results*, or else None.

    Creating an ``AsyncMock`` of each protocol would take longer than building the whole API.
    """
    names = (name for name in dir(protocol) if not name.startswith("_"))
    return SimpleNamespace(**{name: partial(_return, results.get(name)) for name in names})


@cache
def _resources() -> tuple[web.AbstractResource, ...]:
    router = web.UrlDispatcher()
    router.add_routes(routes(all_endpoints()))
    return tuple(router.resources())


def _make_app(services: Services, access: AccessControl, **more: Any) -> web.Application:
    """Call ``make_app``, but reuse the routes, which have no state and take most of its time."""
    if "public_url" in more:  # its path adds routes
        return make_app(services, access, **more)
    with patch.object(server_app, "routes", lambda _endpoints: []):
        app = make_app(services, access, **more)
    for resource in _resources():
        app.router.register_resource(resource)
    return app


def api_over(
    world: World,
    keys: FakeIdempotencyKeys | None = None,
    access: AccessControl | None = None,
    plans: Plans | None = None,
    records: FakePictureRecords | None = None,
    settings: Settings | None = None,
    **more: Any,
) -> web.Application:
    """Return the API for *world*, as a new process would build it; *more* goes to ``make_app``."""
    change_feed = ChangeFeed(world.photos)
    return _make_app(
        Services(
            settings=settings or SETTINGS,
            all_stores=Stores(
                photos=world.photos,
                owners=world.owners,
                tokens=world.tokens,
                shares=world.shares or _stub(MongoShares),
                deliveries=FakeDeliveries(),
                idempotency=keys or FakeIdempotencyKeys(world.injector),
                sessions=FakeSessions(),
                upload_urls=FakeUploadUrls(),
                upload_counts=FakeUploadCounts(),
                downloads=FakeDownloads(),
                size_uses=FakeSizeUses(),
                batches=FakeBatches(),
                dead_letters=FakeDeadLetters(),
                jobs=world.jobs,
                blocklist=world.blocklist,
                # These are tested with MongoDB only.
                resumable_uploads=_stub(MongoResumableUploads),
                erasures=_stub(MongoErasures),
                purges=_stub(MongoPurges, backlog=PurgeBacklog(), count_of=0),
                retries=_stub(MongoRetries, counts={}),
                search_progress=_stub(MongoSearchProgress, lacks_changes_before=False),
                deferred_uploads=_stub(MongoDeferredUploads, must_defer=False),
                health_reports=_stub(MongoHealthReports, failed_checks=[]),
            ),
            served=ServedPhotos(records or FakePictureRecords(world.photos, world.shares)),
            blobs=world.blobs,
            remove_dead_messages=_nothing_there,
            ask_worker=_no_response,
            ask_search=_no_search,
            stage_pauses=FakeStagePauses(),
            publisher=world.publisher,
            hint_router=HintRouter(world.photos, change_feed),
            change_feed=change_feed,
            summaries=cache(partial(RecentSummaries, world.photos)),
            throughput=StageThroughput(),
            names=Names(),
            topology=Topology(exchanges=(), queues=()),
            has_archive=_no,
            needs_recovery=_no,
            count_queues=_idle_queues,
            plans=plans or Plans(make_presets({}, STAGES), STAGES),
            health=Health(),
            metrics=world.metrics,
        ),
        access or AccessControl(sessions=FakeSessions()),
        **more,
    )


def partial_app(photos: object = None, **services: object) -> web.Application:
    """Return an application without routes that has only *photos* and these *services*."""
    app = web.Application()
    services["stores"] = services["all_stores"] = SimpleNamespace(photos=photos)
    app[SERVICES] = cast("Services", SimpleNamespace(**{"recent": RecentResponses(), **services}))
    app[PUBLIC_URL] = PublicUrl()
    app[RULES] = rules(all_endpoints())
    return app


def multipart() -> bytes:
    """Return an upload of PHOTO, with the boundary ``b``."""
    head = b'--b\r\nContent-Disposition: form-data; name="file"; filename="cat.jpg"\r\n\r\n'
    return head + PHOTO + b"\r\n--b--\r\n"
