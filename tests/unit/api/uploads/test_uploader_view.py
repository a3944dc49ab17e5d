"""What the token of an upload URL reveals about its photo."""

import json
from datetime import timedelta

from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.access.api_keys.keys import (
    Keyring,
    key_line,
    make_key,
    make_token,
    parse_keys,
)
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import (
    Photo,
    PhotoError,
    StageError,
    StageSlot,
    TimelineEntry,
    utc_now,
)
from photo_pipeline.domain.values.moderation import Flag, Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import EventType, PhotoStatus, StageStatus
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo.access.credentials import StoredUploadUrl
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.pipeline import World, make_photo

KEY = make_key()
SECRETS = (
    "worker-7",
    "ada@example.org",
    "too much skin",
    "0.8317",
    "10.1.2.3",
    "unsafe.onnx",
    "weapon",
)


def _rejected_photo() -> Photo:
    now = utc_now()
    error = StageError(code="store_unavailable", message="MongoDB: 10.1.2.3", retryable=True)
    slot = StageSlot(
        status=StageStatus.FAILED,
        worker="worker-7",
        error=error,
        facts={
            "unsafe": {"score": 0.8317, "band": "block"},
            "detectors": {"objects": {"status": "missing", "reason": "no unsafe.onnx"}},
            "rules": [{"name": "weapon", "score": 0.9}],
            "flags": [{"kind": "rule", "name": "weapon"}],
            "labels": [{"name": "beach", "score": 0.9}],
        },
    )
    queued = TimelineEntry(at=now, type=EventType.PHOTO_QUEUED)
    failed = TimelineEntry(
        at=now, type=EventType.STAGE_FAILED, stage="detect", worker="worker-7", error=error
    )
    ended = TimelineEntry(at=now, type=EventType.PHOTO_FAILED, stage="detect", error=error)
    judged = TimelineEntry(
        at=now, type=EventType.PHOTO_REJECTED, by="ada@example.org", reason="too much skin"
    )
    return make_photo(
        ("detect",),
        status=PhotoStatus.FAILED,
        revision=4,
        stages={"detect": slot},
        timeline=(queued, failed, ended, judged),
        error=PhotoError(code=error.code, message=error.message, stage="detect"),
        moderation=Moderation(
            gate=Gate.HOLD,
            verdict=Verdict.REJECTED,
            score=0.8317,
            band="block",
            reason="too much skin",
            by="ada@example.org",
            at=now,
            flags=(Flag(kind="rule", name="weapon"),),
        ),
    )


async def test_token_shows_the_verdict_but_no_internal_details(world: World) -> None:
    photo, (token, digest) = _rejected_photo(), make_token()
    await world.photos.insert(photo)
    keys = parse_keys(key_line("reader", [Scope.READ], KEY))
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(keys))
    app = api_over(world, access=access)
    await app[SERVICES].stores.upload_urls.add(
        StoredUploadUrl(
            photo_id=photo.id,
            token=digest,
            preset=None,
            metadata={},
            max_bytes=1,
            expires_at=utc_now() + timedelta(hours=1),
        )
    )
    async with TestClient(TestServer(app)) as client:

        async def read(path: str, **headers: str) -> str:
            async with client.get(f"{path}?token={token}", headers=headers) as response:
                assert response.status == 200
                return await response.text()

        async def frames(**headers: str) -> str:
            path = f"/ws/{photo.id}?token={token}"
            async with (
                client.ws_connect(path, headers=headers) as snapshot,
                client.ws_connect(f"{path}&since=0", headers=headers) as changes,
            ):
                return "".join([str(m.data) for each in (snapshot, changes) async for m in each])

        paths = [f"/{route}/{photo.id}" for route in ("status", "photos", "events")]
        operator = {"Authorization": f"Bearer {KEY}"}
        full = [*[await read(path, **operator) for path in paths], await frames(**operator)]
        assert all(secret in text for text in full for secret in SECRETS)
        seen = [*[await read(path) for path in paths], await frames()]
        assert [secret for text in seen for secret in SECRETS if secret in text] == []
        shown = StatusDocument.model_validate_json(seen[0])
        async with client.head(f"/status/{photo.id}?token={token}") as response:
            tag = response.headers["ETag"]
        async with client.get(
            f"/status/{photo.id}?token={token}", headers={"If-None-Match": tag, **operator}
        ) as response:
            assert response.status == 200  # with a key it is another document
    assert shown.status is PhotoStatus.FAILED
    assert shown.error == PhotoError(
        code="store_unavailable", message=StoreUnavailableError.meaning(), stage="detect"
    )
    assert shown.moderation is not None
    assert shown.moderation.verdict is Verdict.REJECTED
    assert shown.detection == {"labels": [{"name": "beach", "score": 0.9}]}
    assert [entry.type for entry in shown.timeline] == [entry.type for entry in photo.timeline]
    assert json.loads(seen[0])["metadata"] == photo.metadata
