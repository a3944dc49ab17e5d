"""Hold ``resize`` in the middle of a photo, by suspending its sandbox."""

import psutil

from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

LARGE = SAMPLES / "dandelion-16mp.jpg"


async def held_at_work(
    fleet: Fleet, api: RoleProcess, photos: int
) -> tuple[RoleProcess, list[str], list[psutil.Process]]:
    """Return a resize process in the middle of a photo, all photos, and its suspended sandbox.

    Polling alone would miss ``running``, which a quick stage never records.
    """
    stage = await fleet.start("resize", forked=False)
    children = psutil.Process(stage.pid).children()
    assert children
    for child in children:
        child.suspend()
    ids = [await fleet.upload(api, LARGE) for _ in range(photos)]

    async def running() -> bool:
        documents = [await fleet.status(api, i) for i in ids]
        return any(d["stages"][0]["status"] == "running" for d in documents)

    await until(running)
    return stage, ids, children
