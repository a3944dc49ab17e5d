"""compose.yml as it is, in a real container engine: `make compose-check`."""

import asyncio
import functools
import json
import os
import sys
import time
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.embedded.ports import free_ports
from support.deployment.containers import read_compose
from support.paths import ROOT, SAMPLES
from support.servers.compose_stack import Stack, run, show
from support.servers.external_broker import BROKER_VARIABLE
from support.servers.processes import Fleet
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
LARGE = SAMPLES / "dandelion-16mp.jpg"
LOAD = 60  # large photos: more than can finish while containers are being killed
SLOW_S = 300  # two CPUs for twenty containers
BROKER_TESTS = (
    "tests/integration/broker/test_broker.py",
    "tests/integration/broker/test_fakes.py",
    "tests/e2e/pipeline/test_pipeline.py",
)


def _credentials() -> tuple[str, str]:
    environment = read_compose(ROOT / "compose.yml")["services"]["rabbitmq"]["environment"]
    return environment["RABBITMQ_DEFAULT_USER"], environment["RABBITMQ_DEFAULT_PASS"]


async def _up(stack: Stack, *arguments: str, files: tuple[str, ...] = ("compose.yml",)) -> None:
    up = functools.partial(stack.up, "--no-build", *arguments, within_s=SLOW_S, files=files)
    await asyncio.to_thread(up)


async def test_every_container_is_healthy_and_not_root(stack: Stack) -> None:
    assert stack.unhealthy() == {}
    services = Counter(
        c["Config"]["Labels"]["com.docker.compose.service"] for c in stack.containers()
    )
    assert [services[name] for name in PIPELINE] == [3, 2, 2]
    for container in stack.containers():
        user = run("docker", "exec", container["Id"], "id", "--user").strip()
        assert user != "0", container["Name"]


async def test_samples_are_processed(stack: Stack, client: Fleet) -> None:
    paths = sorted(p for p in SAMPLES.iterdir() if p.suffix not in (".json", ".md"))
    started = time.monotonic()
    ids = [await client.upload(stack, path) for path in paths]
    documents = await client.outcomes(stack, ids, within_s=SLOW_S)
    show(f"{len(ids)} samples done after {time.monotonic() - started:.1f} s")
    assert [d["status"] for d in documents] == ["done"] * len(ids)
    for document in documents:
        for rendition in document["renditions"]:
            async with client.http.get(f"{stack.url}{rendition['url']}") as response:
                assert response.status == 200
                assert len(await response.read()) == rendition["bytes"]


async def test_single_photo_is_processed(stack: Stack, client: Fleet) -> None:
    started = time.monotonic()
    document = await client.outcome(stack, await client.upload(stack, PHOTO))
    show(f"one photo done after {time.monotonic() - started:.2f} s")
    assert document["status"] == "done"


async def test_search_finds_a_photo_by_description(stack: Stack, client: Fleet) -> None:
    cup = await client.upload(stack, SAMPLES / "coffee-gps.jpg")
    await client.outcome(stack, cup)

    async def found() -> bool:
        query = {"about": "a cup of coffee"}
        async with client.http.get(f"{stack.url}/photos", params=query) as response:
            assert response.status == 200
            return cup in {item["id"] for item in (await response.json())["items"]}

    await until(found, within_s=60)


async def test_own_presets_are_used_and_reloaded(
    stack: Stack, client: Fleet, tmp_path: Path
) -> None:
    tmp_path.chmod(0o755)
    presets = tmp_path / "presets.toml"

    async def drawn() -> str:
        photo_id = await client.upload(stack, PHOTO, preset="own", creator="मीरा")
        return (await client.outcome(stack, photo_id))["facts"]["watermark"]["text"]

    async def reloaded() -> bool:
        return await drawn() == "Photo: मीरा"

    presets.write_text('[own]\nwatermark.text = "© {creator}"\n')
    mounted = replace(stack, environment={**stack.environment, "PRESETS_DIR": str(tmp_path)})
    await _up(mounted, files=("compose.yml", "deploy/compose/presets.yml"))
    try:
        assert await drawn() == "© मीरा"  # in a font that only the image has
        presets.write_text('[own]\nwatermark.text = "Photo: {creator}"\n')
        await until(reloaded, within_s=60)
    finally:
        await _up(stack)


async def test_varnish_caches_and_purges(stack: Stack, client: Fleet) -> None:
    (port,) = free_ports(1)
    settings = {"CACHE_PORT": str(port), "PHOTO_GATED_MAX_AGE_S": "1d"}
    cached = replace(stack, environment={**stack.environment, **settings})
    await _up(cached, files=("compose.yml", "deploy/compose/varnish.yml"))
    try:
        photo = await client.outcome(stack, await client.upload(stack, PHOTO))
        # The large clean renditions have signed URLs, which no shared cache keeps.
        (thumbnail,) = (each for each in photo["renditions"] if each["name"] == "320")
        url = f"http://127.0.0.1:{port}{thumbnail['url']}"

        async def view() -> tuple[int, str]:
            async with aiohttp.request("GET", url) as response:
                await response.read()
                return response.status, response.headers["X-Cache"]

        async def purged() -> bool:
            return await view() == (410, "MISS")

        assert [await view(), await view()] == [(200, "MISS"), (200, "HIT")]
        async with client.http.delete(f"{stack.url}/photos/{photo['id']}") as response:
            assert response.status == 202
        await until(purged, within_s=60)
    finally:
        await _up(stack, "--remove-orphans")


async def test_every_outcome_is_archived(stack: Stack, client: Fleet) -> None:
    photo_id = await client.upload(stack, PHOTO)
    assert (await client.outcome(stack, photo_id))["status"] == "done"
    (archive,) = stack.containers("archive")

    def kept() -> bool:
        folder = "/var/lib/photo-pipeline/archive"
        return photo_id in run("docker", "exec", archive["Id"], "find", folder)

    await until(kept, within_s=60)


async def test_docs_and_management_respond(stack: Stack, client: Fleet) -> None:
    async with client.http.get(f"{stack.url}/docs") as response:
        assert response.status == 200
    queues = f"{stack.management_url}/api/queues"
    ours = {"Authorization": aiohttp.encode_basic_auth(*_credentials())}
    async with client.http.get(queues, headers=ours) as response:
        assert response.status == 200
        kept = {q["name"]: q["type"] for q in await response.json() if q["durable"]}
    assert set(kept) >= set(PIPELINE)
    assert set(kept.values()) == {"quorum"}
    for stranger in ({}, {"Authorization": aiohttp.encode_basic_auth("guest", "guest")}):
        async with client.http.get(queues, headers=stranger) as response:
            assert response.status == 401


async def test_nothing_else_is_published(stack: Stack) -> None:
    published = {
        (inner, binding["HostIp"] == "127.0.0.1")
        for container in stack.containers()
        for inner, bindings in container["NetworkSettings"]["Ports"].items()
        for binding in bindings or []
    }
    assert published == {("8000/tcp", True), ("15672/tcp", True)}


async def test_a_stage_scales(stack: Stack) -> None:
    await _up(stack, "--scale", "resize=5")
    assert len(stack.containers("resize")) == 5
    await _up(stack)
    assert len(stack.containers("resize")) == 3


async def test_killed_containers_lose_nothing(stack: Stack, client: Fleet) -> None:
    ids = [await client.upload(stack, LARGE) for _ in range(LOAD)]

    async def in_the_middle() -> bool:
        documents = await asyncio.gather(*(client.status(stack, i) for i in ids))
        running = {s["name"] for d in documents for s in d["stages"] if s["status"] == "running"}
        return running >= {"resize"} and any(d["status"] == "done" for d in documents)

    await until(in_the_middle, within_s=SLOW_S)
    stack.kill("resize", limit=1)
    stack.kill("detect")
    assert not stack.containers("detect")
    documents = await asyncio.gather(*(client.status(stack, i) for i in ids))
    assert any(d["status"] != "done" for d in documents), "too late to be in the middle"
    # Like an operator's next command; after a crash the container restarts by itself.
    stack.compose("up", "--detach", "--no-build")
    documents = await client.outcomes(stack, ids, within_s=SLOW_S)
    assert [d["status"] for d in documents] == ["done"] * LOAD
    show(f"attempts of {LOAD} photos: {_attempts(documents)}")


def _attempts(documents: list[dict[str, Any]]) -> dict[str, dict[int, int]]:
    return {
        name: dict(
            Counter(s["attempts"] for d in documents for s in d["stages"] if s["name"] == name)
        )
        for name in PIPELINE
    }


@pytest.mark.parametrize("server", ["rabbitmq", "mongo"])
async def test_killed_server_recovers_its_data(stack: Stack, client: Fleet, server: str) -> None:
    before = await client.upload(stack, PHOTO)
    await client.outcome(stack, before)
    stack.kill(server)
    await _up(stack)
    assert (await client.status(stack, before))["status"] == "done"
    after = await client.upload(stack, PHOTO)
    assert (await client.outcome(stack, after, SLOW_S))["status"] == "done"


async def test_a_role_stops_with_status_0(stack: Stack) -> None:
    stack.compose("stop", "watermark", "api", "monitor")
    stopped = stack.compose("ps", "--all", "--format", "json", "watermark", "api", "monitor")
    assert {json.loads(line)["ExitCode"] for line in stopped.splitlines()} == {0}
    await _up(stack)


async def test_the_broker_tests_pass_against_this_rabbitmq(stack: Stack) -> None:
    """Run the broker tests against this RabbitMQ, whose version differs from the embedded one."""
    files = ("compose.yml", "tests/containers/amqp.yml")
    await _up(stack, "rabbitmq", files=files)
    address = stack.compose("port", "rabbitmq", "5672", files=files).strip()
    user, password = _credentials()
    version = run("docker", "exec", stack.containers("rabbitmq")[0]["Id"], "rabbitmqctl", "version")
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "pytest", "-q", *BROKER_TESTS),
        env=os.environ | {BROKER_VARIABLE: f"amqp://{user}:{password}@{address}/"},
        cwd=ROOT,
        stdout=asyncio.subprocess.PIPE,
    )
    output, _ = await process.communicate()
    show(f"RabbitMQ {version.strip()}: {output.decode().splitlines()[-1]}")
    assert process.returncode == 0, output.decode()
