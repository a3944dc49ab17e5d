"""On-demand sizes stay within their budget, and have stand-ins while no worker runs."""

import asyncio
from io import BytesIO
from itertools import product
from pathlib import Path

import pytest
from PIL import Image

from photo_pipeline.domain.rules.sizes.on_demand import WIDTHS
from photo_pipeline.storage.blobs import is_size
from photo_pipeline.storage.sizes import BUDGET_FACTOR, MIN_BUDGET_BYTES
from support.paths import SAMPLES
from support.servers.processes import Fleet, Space
from support.sizes import fetch_size
from support.waiting import until

FORMATS = {"jpg": "JPEG", "png": "PNG", "webp": "WEBP", "avif": "AVIF"}
RATIOS = ("", "-1x1", "-4x3", "-16x9")


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    (tmp_path / "presets.toml").write_text("[default]\ndetect = false")
    return {"PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}


async def test_stored_crop_stands_in_while_no_worker_runs(
    fleet: Fleet, environment: dict[str, str]
) -> None:
    worker = await fleet.start("resize,watermark", environment=environment)
    api = await fleet.start_api(environment=environment)
    photo_id = await fleet.upload(api, SAMPLES / "cat-small.jpg")
    await fleet.outcome(api, photo_id)
    photo_url = f"{api.url}/photos/{photo_id}"
    stored = await fetch_size(fleet.http, f"{photo_url}/w256-16x9.jpg")
    await worker.terminate()
    async with fleet.http.get(f"{photo_url}/w160-16x9") as response:
        assert (await response.read(), response.headers["Cache-Control"]) == (stored, "no-store")
    for name in ("w160-1x1", "w160-16x9.png"):
        async with fleet.http.get(f"{photo_url}/{name}") as response:
            assert response.status == 503


@pytest.mark.long  # hundreds of sizes
@pytest.mark.timeout(3600)
async def test_every_public_size_is_served_within_the_budget(
    fleet: Fleet, space: Space, environment: dict[str, str]
) -> None:
    api = await fleet.start_api("api,resize,watermark", environment=environment)
    photo_id = await fleet.upload(api, SAMPLES / "dandelion-16mp.jpg")
    await fleet.outcome(api, photo_id)
    own_bytes = sum(file.stat().st_size for file in space.files() if isinstance(file, Path))
    budget = max(MIN_BUDGET_BYTES, BUDGET_FACTOR * own_bytes)
    connections = asyncio.Semaphore(6)  # as a browser has

    async def view(width: int, ratio: str, extension: str) -> int:
        async with connections:
            data = await fetch_size(
                fleet.http, f"{api.url}/photos/{photo_id}/w{width}{ratio}.{extension}"
            )
        assert Image.open(BytesIO(data)).format == FORMATS[extension]
        return len(data)

    served = await asyncio.gather(*(view(*size) for size in product(WIDTHS, RATIOS, FORMATS)))
    assert sum(served) > 2 * budget

    def is_within_budget() -> bool:
        files = [file for file in space.files() if isinstance(file, Path)]
        sizes = [file for file in files if is_size(file.relative_to(space.storage).as_posix())]
        return 0 < sum(file.stat().st_size for file in sizes) <= budget

    await until(is_within_budget)
