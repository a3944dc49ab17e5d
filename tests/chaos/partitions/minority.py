"""Observe what an API process serves while it is cut off together with the primary."""

import asyncio
import time
from functools import partial
from typing import Final

from chaos.partitions.installation import APIS, PATIENCE_S, PICTURE, Installation, report
from chaos.partitions.traffic import UNCONFIRMED, Takedown, Traffic, Upload
from photo_pipeline.api.services.pictures.served_photos import MAX_KEPT_AGE_S
from photo_pipeline.storage.mongo.picture_records import MAX_WRITE_AGE_S
from support.servers.network import cut_off
from support.waiting import until

MINORITY, MAJORITY = APIS
MAX_SERVED_S: Final = MAX_WRITE_AGE_S + MAX_KEPT_AGE_S


async def observe_minority(installation: Installation) -> None:
    """Report each change of the responses, until no picture is served any more."""
    traffic = Traffic(installation, seed=0)
    kept, deleted, unseen = [await traffic.process_photo(MAJORITY) for _ in range(3)]
    paths = {
        "picture": f"/photos/{kept.id}/{PICTURE}",
        "deleted picture": f"/photos/{deleted.id}/{PICTURE}",
        "original": f"/photos/{kept.id}/original",
        "status": f"/status/{kept.id}",
        "list": "/photos",
        "readiness": "/readyz",
    }
    seen: dict[str, list[tuple[int, str | None]]] = {name: [] for name in paths}

    async def observe(name: str) -> int:
        async with traffic.apis[MINORITY].request("GET", paths[name]) as response:
            result = response.status, response.headers.get("Cache-Control")
        if [result] != seen[name][-1:]:
            seen[name].append(result)
            report(f"{time.monotonic() - cut_at:5.1f} s  {name}: {result}")
        return response.status

    async def all_are(*statuses: int) -> bool:
        return set(await asyncio.gather(*map(observe, paths))) == set(statuses)

    async def delete() -> None:
        deletion = partial(traffic.take_down, MAJORITY, deleted, Takedown.DELETION)
        await until(deletion, within_s=PATIENCE_S, interval_s=1)
        report(f"{time.monotonic() - cut_at:5.1f} s  the majority side has deleted a photo")
        assert await traffic.upload(MINORITY) is None
        assert not await traffic.take_down(MINORITY, kept, Takedown.REJECTION)
        await until(partial(_is_unconfirmed, traffic, unseen))

    with cut_off([await installation.cluster.primary(), installation.hosts[MINORITY]]):
        cut_at = time.monotonic()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(delete())
            await until(partial(all_are, 503), within_s=MAX_SERVED_S + 60, interval_s=0.5)
    report(f"{time.monotonic() - cut_at:5.1f} s  healed")
    await until(partial(all_are, 200, 410), within_s=PATIENCE_S, interval_s=0.5)
    assert not traffic.violations, traffic.violations
    assert [status for status, _ in seen["deleted picture"]][-3:] == [200, 503, 410]
    assert (200, UNCONFIRMED) in seen["picture"]


async def _is_unconfirmed(traffic: Traffic, upload: Upload) -> bool:
    return await traffic.view(MINORITY, upload) == (200, UNCONFIRMED)
