"""One decision takes down all copies of a photo, although processes are killed."""

import asyncio
from dataclasses import replace

import pytest

from photo_pipeline.client import Client
from support.owners import OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet, Space
from support.sites import configured
from support.waiting import until

PICTURE = save(gaussian_noise((64, 48), 40, 1).convert("RGB"), "JPEG")
OTHER = save(gaussian_noise((64, 48), 40, 2).convert("RGB"), "JPEG")
LONG = [pytest.mark.long, pytest.mark.timeout(3600)]  # on a busy machine, the job takes ten minutes


@pytest.mark.parametrize("count", [150, pytest.param(3000, marks=LONG)])
async def test_all_copies_are_rejected_once(space: Space, count: int) -> None:
    async with Fleet(configured(space)) as fleet, http_session() as http:
        service = await fleet.start_api("api")  # a photo can be rejected before it is processed
        api, client = Caller(http, service.url, OPERATOR), Client(service.url, OPERATOR)
        async with client:
            source = (await client.upload(PICTURE)).id
            other = (await client.upload(OTHER)).id
            copies = [(await client.upload(PICTURE, owner=str(n % 7))).id for n in range(count)]
            assert (await api.json(f"/photos/{source}/duplicates"))["exact_count"] == count
            decided = await client.decide(source, "reject", statement="Rule 4", copies=True)
            await client.delete(source, erase=True)
        service.kill()
        service = await fleet.start_api("api")
        api, client = replace(api, url=service.url), Client(service.url, OPERATOR)

        async def has_begun() -> bool:
            return (await client.job(decided.job)).done > 0

        reconcile = await fleet.start("reconcile")
        await until(has_begun)
        reconcile.kill()
        await fleet.start("reconcile")
        async with client:
            job = await client.wait_for_job(decided.job, timeout_s=1800)
            assert (job.total, job.done) == (count, count)
            for first in range(0, count, 50):
                photos = await asyncio.gather(*map(client.status, copies[first : first + 50]))
                for photo in photos:
                    assert (photo.moderation.verdict, photo.moderation.statement) == (
                        "rejected",
                        "Rule 4",
                    )
                    assert [entry.job for entry in photo.timeline[1:]] == [job.id]
            assert (await client.status(other)).moderation is None
