"""compose.yml with small.yml, in a real container engine."""

from dataclasses import replace
from pathlib import Path

import aiohttp

from support.deployment.containers import PER_ROLE
from support.manual import blocks, page
from support.paths import SAMPLES
from support.servers.compose_stack import Stack, run, show
from support.servers.processes import Fleet
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
SLOW_S = 300


def _archived(stack: Stack) -> str:
    return stack.compose("exec", "-T", "api", "find", "/var/lib/photo-pipeline/archive")


async def _process_samples(stack: Stack, client: Fleet) -> list[str]:
    """Process and search the samples, and show the memory that the containers then use."""
    paths = sorted(p for p in SAMPLES.iterdir() if p.suffix not in (".json", ".md"))
    ids = {path.name: await client.upload(stack, path) for path in paths}
    documents = await client.outcomes(stack, list(ids.values()), within_s=SLOW_S)
    assert {document["status"] for document in documents} == {"done"}

    async def found() -> bool:
        query = {"about": "a cup of coffee"}
        async with client.http.get(f"{stack.url}/photos", params=query) as response:
            return ids["coffee-gps.jpg"] in await response.text()

    await until(found, within_s=SLOW_S, interval_s=1)
    containers = [container["Id"] for container in stack.containers()]
    show(run("docker", "stats", "--no-stream", "--format", "{{.Name}} {{.MemUsage}}", *containers))
    return list(ids.values())


async def test_three_containers_process_search_and_archive(
    small_stack: Stack, client: Fleet
) -> None:
    assert len(small_stack.containers()) == 3
    first, *_ = await _process_samples(small_stack, client)
    await until(lambda: first in _archived(small_stack), within_s=SLOW_S)


async def test_switching_keeps_the_photos(small_stack: Stack, client: Fleet) -> None:
    first = await client.upload(small_stack, PHOTO)
    small_stack.up(within_s=SLOW_S, files=PER_ROLE)
    assert len(small_stack.containers()) == 15
    second, *_ = await _process_samples(small_stack, client)
    small_stack.up(within_s=SLOW_S)
    assert len(small_stack.containers()) == 3
    for photo in await client.outcomes(small_stack, [first, second], within_s=SLOW_S):
        async with client.http.get(small_stack.url + photo["renditions"][0]["url"]) as response:
            assert response.status == 200


async def test_pipeline_env_limits_uploads_and_turns_the_archive_off(
    small_stack: Stack, client: Fleet, tmp_path: Path
) -> None:
    earlier = await client.upload(small_stack, PHOTO)
    await until(lambda: earlier in _archived(small_stack), within_s=SLOW_S)
    own = tmp_path / "pipeline.env"
    own.write_text("PHOTO_ARCHIVE_URL=\nPHOTO_REFUSED_FORMATS=jpeg\n")
    environment = {**small_stack.environment, "PIPELINE_ENV_FILE": str(own)}
    stack = replace(small_stack, environment=environment)
    stack.up(within_s=SLOW_S)
    form = aiohttp.FormData()
    form.add_field("file", PHOTO.read_bytes(), filename=PHOTO.name)
    async with client.http.post(f"{stack.url}/upload/", data=form) as response:
        assert response.status == 415

    (free_space,) = (b for b in blocks("sh", page("operations/archive")) if "-delete" in b)
    stack.shell(free_space, tmp_path)
    assert earlier not in _archived(stack)

    small_stack.up(within_s=SLOW_S)  # the emptied archive can be turned on again
    later = await client.upload(small_stack, PHOTO)
    await until(lambda: later in _archived(small_stack), within_s=SLOW_S)
