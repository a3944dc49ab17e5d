"""A site of the last release is upgraded, and follows "Outgrow one server" while users upload.

As on a server, the upgrade removes the engine's older images of this project.

The second machine is another engine in a network namespace. It has no internet access, so it gets
the first machine's image instead of building its own.
"""

import asyncio
import os
import shutil
import time
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any
from uuid import uuid4

import aiohttp
import pytest
from PIL import Image

from photo_pipeline.embedded.ports import free_ports
from photo_pipeline.embedded.seaweedfs import CREDENTIALS
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.site_folder import BUCKET_COPY_VOLUME
from released.releases import RELEASES
from released.store_site import uncheckable_photo
from support.deployment.machines import (
    FIRST_ADDRESS,
    Machine,
    containers_cut_off,
    new_project,
    printed_keys,
    reachable_at,
    second_machine,
)
from support.deployment.site import BACK_UP, START, WRITE_FILES, add_program
from support.manual import blocks, page, section
from support.owners import Caller
from support.paths import ROOT, SAMPLES
from support.pictures import save
from support.redness_model import redness_model
from support.servers.compose_stack import run, show
from support.servers.network import Host
from support.servers.s3 import BACKUP_BUCKET, BACKUP_KEY, s3_server
from support.waiting import until

GROWING = blocks("sh", page("operations/growing"))
LOOK, MORE_WORKERS, EACH_STAGE, MOVE, DELETE_OLD, ADD_MACHINE, _ = GROWING
UPGRADE, *_ = blocks("sh", section(page("operations/upgrade"), "Upgrade with a pause"))
OWN_CHECK = page("guides/own-check")
IMAGE = "$(docker compose --file deploy/base/image.yml config --images)"
PATIENCE_S = 600
UPLOAD_INTERVAL_S = 10

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="a second engine needs root"),
    pytest.mark.timeout(7200),
]


@dataclass
class Site:
    first: Machine
    admin: Caller
    accepted: list[str] = field(default_factory=list)
    has_own_check: bool = False

    async def upload(self, data: bytes = b"", **fields: str) -> str:
        unique = Image.new("RGB", (400 + len(self.accepted), 300), "blue")
        status, body = await self.admin.upload(data or save(unique, "JPEG"), **fields)
        if status == 503:
            raise ConnectionError(body)
        assert status == 202, body
        self.accepted.append(body["id"])
        return body["id"]

    async def keep_uploading(self) -> None:
        while True:
            with suppress(aiohttp.ClientError, ConnectionError):
                await self.upload(owner=uuid4().hex)
            await asyncio.sleep(UPLOAD_INTERVAL_S)

    async def finished(self, photo_id: str) -> dict[str, Any]:
        async def outcome() -> Any:
            photo = await self.admin.json(f"/status/{photo_id}?wait=5")
            return photo["status"] not in ("queued", "processing") and photo

        photo = await until(outcome, within_s=PATIENCE_S)
        assert photo["status"] == "done", photo
        return photo

    async def is_served(self, photo_id: str) -> bool:
        with suppress(aiohttp.ClientError):
            return await replace(self.admin, secret="").status(f"/photos/{photo_id}/320") == 200
        return False

    @asynccontextmanager
    async def step(self, name: str) -> AsyncIterator[None]:
        """Report for how long visitors got no picture, and then check the site's promises."""
        down_s = 0.0

        async def watch() -> None:
            nonlocal down_s
            while True:
                started = time.monotonic()
                await asyncio.sleep(0.5)
                if not await self.is_served(self.accepted[0]):
                    down_s += time.monotonic() - started

        async with run_in_background(watch()):
            yield
            await until(lambda: self.is_served(self.accepted[0]), interval_s=0.5)
        show(f"{name}: down for {down_s:.0f} s; {len(self.accepted)} uploads so far")
        await self.assert_intact()

    async def assert_intact(self) -> None:
        await self.assert_serves_only_public_photos()
        assert (await self.admin.upload(uncheckable_photo(), privat="true"))[0] == 400
        await self.assert_cron_backs_up()

    async def assert_cron_backs_up(self) -> None:
        (line,) = (await self.first.shell("cat ../crontab")).splitlines()
        await self.first.shell(line.removeprefix("17 3 * * * "))
        await self.first.shell("rm ../heartbeat")  # fails if the line has sent none

    async def assert_serves_only_public_photos(self) -> None:
        public = await self.upload()
        restricted = [await self.upload(private="true"), await self.upload(uncheckable_photo())]
        if self.has_own_check:
            restricted.append(await self.upload((SAMPLES / "cat-small.jpg").read_bytes()))
        for photo_id in (public, *restricted):
            await self.finished(photo_id)
            assert await self.is_served(photo_id) is (photo_id == public)
        assert await replace(self.admin, secret="").status("/photos") == 401

    async def burst(self, count: int = 12) -> list[str]:
        return [await self.upload() for _ in range(count)]

    async def finishers(self, ids: list[str]) -> Counter[str]:
        """Return how many of the photos each container has finished."""
        workers = [(await self.finished(each))["stages"][-1]["worker"] for each in ids]
        return Counter(worker.partition("-")[0] for worker in workers)

    async def consumers(self) -> int:
        return (await self.admin.json("/queues"))["stages"][0]["consumers"]


async def clone(machine: Machine, commit: str) -> None:
    run("git", "clone", "--quiet", str(ROOT), str(machine.checkout))
    shutil.copytree(ROOT / "deploy/models", machine.checkout / "deploy/models", dirs_exist_ok=True)
    await machine.shell(f"git reset --quiet --hard {commit}")


async def go_live(machine: Machine) -> str:
    """Let the last release adopt a site of 0.8.0 without Caddy; return the key `admin`."""
    output = await machine.shell(WRITE_FILES + START + BACK_UP)
    await machine.shell("./photo-pipeline up")
    return printed_keys(output)["admin"]


async def upgrade(machine: Machine) -> None:
    """The site keeps its settings, and gets neither a second proxy nor a second nightly backup."""
    passwords = await machine.shell("grep PASSWORD= .env")
    port = await machine.shell("grep ^API_PORT= site/settings.env")
    show(await machine.shell(UPGRADE))
    assert await machine.shell("grep PASSWORD= .env") == passwords
    assert await machine.shell("grep ^API_PORT= site/settings.env") == port
    assert await machine.running_services() == {"api", "rabbitmq", "mongo"}
    await machine.shell("./photo-pipeline jobs")  # with the key `console`


async def add_machine(first: Machine, second: Machine) -> None:
    """Let `ssh` lead to the other engine, which loads the image and skips its build."""
    engine = second.environment["DOCKER_HOST"]
    await first.shell(f'docker save "{IMAGE}" | docker --host {engine} load')
    docker = f'case "$*" in *" build api") ;; *) exec {shutil.which("docker")} "$@" ;; esac'
    add_program(second.checkout, "docker", docker)
    variables = f"DOCKER_HOST={engine} PATH={second.checkout}/programs:$PATH"
    add_program(first.checkout, "ssh", f'cd {second.checkout.parent} && shift && {variables} "$@"')
    await first.shell(f"PATH=$PWD/programs:$PATH\n{ADD_MACHINE}")
    await second.shell("./photo-pipeline status")


async def add_own_check(machine: Machine) -> None:
    await machine.shell(blocks("sh", OWN_CHECK)[0])
    package = machine.checkout / "checks"
    (presets,) = blocks("toml", OWN_CHECK)
    project = package / "pyproject.toml"
    project.write_text(project.read_text().partition("vision =")[0])
    (package / "photo_checks/classifier.onnx").write_bytes(redness_model())
    copy, start, *_ = blocks("sh", section(OWN_CHECK, "Install it on a site in Docker"))
    await machine.shell(copy + start)
    preset = presets.partition("[asked]")[0].replace("[classified]", "[default]")
    (machine.checkout / "site/presets.toml").write_text(preset)


async def bucket_copy(machine: Machine) -> str:
    """Return the paths of the files in the backup's copy of the bucket."""
    find = "docker compose run --rm -T --no-deps --entrypoint find backup"
    return await machine.shell(f"{find} {BUCKET_COPY_VOLUME} -type f")


async def delete_bucket_copy(site: Site) -> None:
    machine = site.first
    await machine.shell("echo BACKUP_PHOTOS=elsewhere >>site/backup.env")
    await machine.shell("./photo-pipeline up")
    await machine.shell("./photo-pipeline backup")
    assert await bucket_copy(machine) == ""
    await site.assert_intact()
    assert await site.is_served(site.accepted[0])


async def cut_off_in_mid_work(site: Site, host: Host, worker: str) -> None:
    ids = await site.burst(24)

    async def is_working() -> bool:
        photos = [await site.admin.json(f"/status/{each}") for each in ids]
        return worker in str(photos)

    async def is_back() -> bool:
        return await site.consumers() == 2

    await until(is_working, interval_s=0.2)
    with containers_cut_off(host):
        started = time.monotonic()
        await site.finishers(ids + await site.burst())
        show(f"all photos had finished {time.monotonic() - started:.0f} s after the cut")
        assert await site.consumers() == 1
    started = time.monotonic()
    await until(is_back, within_s=PATIENCE_S, interval_s=1)
    show(f"the machine was back after {time.monotonic() - started:.0f} s")


async def grow(site: Site, second: Machine, host: Host) -> None:
    first = site.first
    async with site.step("upgrade"):
        await upgrade(first)
    async with site.step("own check"):
        await add_own_check(first)
        await first.shell("./photo-pipeline up")
        site.has_own_check = True
    assert len((await first.shell("docker compose ps --quiet")).split()) == 3
    assert '"stage":"resize"' in await first.shell("unset -f curl\n" + LOOK)
    async with site.step("more workers"):
        await first.shell(MORE_WORKERS)
    async with site.step("bucket"):
        await first.shell(MOVE, *CREDENTIALS.values())
        await first.shell(DELETE_OLD)
    assert site.accepted[0] in await bucket_copy(first)
    async with site.step("second machine"):
        await add_machine(first, second)
    worker = (await second.shell("docker compose exec -T api hostname")).strip()
    assert len(await site.finishers(await site.burst())) == 2
    async with site.step("cut"):
        await cut_off_in_mid_work(site, host, worker)
    assert worker in await site.finishers(await site.burst())
    await second.shell("docker compose down")
    async with site.step("each stage by itself, and a container for backups"):
        await first.shell("echo SITE_OPTIONS=nightly >>site/settings.env")
        await first.shell(EACH_STAGE)
    assert "nightly" in await first.running_services()
    assert len((await first.shell("docker compose ps --quiet detect")).split()) == 2


async def test_site_is_upgraded_and_grows(tmp_path: Path) -> None:
    api_port, management_port = free_ports(2)
    environment = new_project()
    async with AsyncExitStack() as stack:
        host, engine = await stack.enter_async_context(second_machine())
        s3 = await stack.enter_async_context(s3_server(tmp_path / "s3"))
        await until(lambda: s3.writable(BACKUP_BUCKET))
        address = await stack.enter_async_context(reachable_at(FIRST_ADDRESS, s3.endpoint))
        connector = aiohttp.TCPConnector(force_close=True)
        http = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))
        values = {
            "s3.example.net/photo-backups": f"http://{address}/{BACKUP_BUCKET}",
            "photos https://s3.example.net": f"photos/site http://{address}",
            "10.0.0.1": FIRST_ADDRESS,
            ":8000": f":{api_port}",
        }
        first = Machine(tmp_path / "first", environment, values)
        second = Machine(tmp_path / "photo-pipeline", environment | {"DOCKER_HOST": engine}, values)
        for machine, commit in ((first, RELEASES[-1].name), (second, "HEAD")):
            await clone(machine, commit)
            stack.push_async_callback(machine.shell, "docker compose down --volumes")
            stack.push_async_callback(machine.shell, "docker compose logs >containers.log")

        values["YOUR_KEY_ID"], values["YOUR_SECRET"] = BACKUP_KEY.values()
        await first.choose_ports(api_port, management_port)
        values["YOUR_ADMIN_KEY"] = await go_live(first)
        site = Site(first, Caller(http, f"http://127.0.0.1:{api_port}", values["YOUR_ADMIN_KEY"]))
        await site.assert_serves_only_public_photos()
        await site.assert_cron_backs_up()

        async with run_in_background(site.keep_uploading()):
            await grow(site, second, host)

        await site.finishers(site.accepted)
        show(await first.shell("./photo-pipeline verify --quick"))
        await delete_bucket_copy(site)
