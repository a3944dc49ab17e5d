"""The commands of "Go live" run as printed, behind Caddy, with the backups in S3.

If `install` does not choose Caddy's container, the test runs its own Caddy with site/Caddyfile.
"""

import asyncio
import json
import os
import re
import shutil
import ssl
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from photo_pipeline.embedded.ports import LOOPBACK, free_ports
from photo_pipeline.embedded.seaweedfs import BUCKET
from photo_pipeline.site.ports import is_taken
from support.backups import Library
from support.deployment.machines import Machine, new_project, printed_keys, reachable_at
from support.guides import as_live_command, has_outputs
from support.manual import blocks, page, section
from support.owners import Caller
from support.paths import ROOT
from support.servers.compose_stack import run, show
from support.servers.s3 import S3Server, s3_server
from support.waiting import until

PAGE = page("start/going-live")
INSTALL, LOCAL, GO_PUBLIC, LOOK, UP, OTHER_COMMANDS, *_ = blocks("sh", PAGE)
(IMPORT,) = re.findall(r".* submit .*", OTHER_COMMANDS)
REPOSITORY, PUBLIC = blocks("ini", PAGE)

RESTORE_PAGE = page("operations/restore")
(REHEARSE,) = blocks("sh", section(RESTORE_PAGE, "Rehearse a restore"))
RESTORE, *_ = blocks("sh", section(RESTORE_PAGE, "Restore a lost server"))
PUBLISH, *_ = blocks("sh", section(RESTORE_PAGE, "After a restore"))
(RESTORE_VOLUMES,) = re.findall(r"`(\S+ recover --from-backup latest)`", RESTORE_PAGE)
(FILL_ARCHIVE,) = set(re.findall(r"`(\S+ archive --missing)`", RESTORE_PAGE))

HOST = "photos.localhost"  # Caddy asks no public authority for this name's certificate
OWN_PROXY_VARIABLE = "COMPOSE_CHECK_OWN_PROXY"
"""If it is set, the site's URL gets a port, so that `install` leaves ports 80 and 443 alone."""
CADDY_OPTIONS = """\
{{
	admin off
	default_bind 127.0.0.1
	http_port {http_port}
	https_port {https_port}
	skip_install_trust
}}
"""
ROOT_CERTIFICATE = "caddy/pki/authorities/local/root.crt"
PATIENCE_S = 600


class OnLoopback(aiohttp.ThreadedResolver):
    async def resolve(self, host, port=0, family=0):
        return await super().resolve(LOOPBACK, port, family)


@dataclass(frozen=True)
class Proxy:
    """The site's proxy. The ports and the folder are those of the test's own Caddy."""

    machine: Machine
    folder: Path
    api_port: int
    http_port: int
    https_port: int

    @asynccontextmanager
    async def visit(self, key: str) -> AsyncIterator[Caller]:
        """Yield a caller that trusts the proxy's certificate, and finds HOST on loopback."""
        async with AsyncExitStack() as stack:
            if "caddy" in await self.machine.running_services():
                url = f"https://{HOST}"
                read_root = f"docker compose exec -T caddy cat /data/{ROOT_CERTIFICATE}"
            else:
                await stack.enter_async_context(self._own_caddy())
                url = f"https://{HOST}:{self.https_port}"
                read_root = f"cat {self.folder}/{ROOT_CERTIFICATE}"
            root = await until(lambda: self.machine.shell(f"{read_root} || true"), interval_s=1)
            context = ssl.create_default_context(cadata=root)
            connector = aiohttp.TCPConnector(ssl=context, resolver=OnLoopback(), force_close=True)
            http = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))

            async def has_certificate() -> bool:
                with suppress(aiohttp.ClientConnectionError):
                    assert await Caller(http, url).status("/photos") == 401
                    return True
                return False

            await until(has_certificate, interval_s=1)
            yield Caller(http, url, key)

    @asynccontextmanager
    async def _own_caddy(self) -> AsyncIterator[None]:
        options = CADDY_OPTIONS.format(http_port=self.http_port, https_port=self.https_port)
        block = (self.machine.checkout / "site/Caddyfile").read_text()
        caddyfile = self.folder / "Caddyfile"
        caddyfile.write_text(options + block.replace(":8000", f":{self.api_port}"))
        folder = str(self.folder)
        caddy = await asyncio.create_subprocess_exec(
            *("caddy", "run", "--config", caddyfile, "--adapter", "caddyfile"),
            env={"PATH": os.environ["PATH"], "HOME": folder, "XDG_DATA_HOME": folder},
        )
        try:
            yield
        finally:
            caddy.terminate()
            await caddy.wait()


@asynccontextmanager
async def heartbeat_monitor(address: str) -> AsyncIterator[tuple[str, list[str]]]:
    """Yield a URL at *address*, and the growing list of the paths that were requested."""
    paths: list[str] = []

    async def record(request: web.BaseRequest) -> web.Response:
        paths.append(request.path)
        return web.Response()

    async with RawTestServer(record, host=address) as server:
        yield str(server.make_url("/ping")), paths


def clone(folder: Path) -> Path:
    """Copy the files that git tracks, and the models for the image."""
    for name in run("git", "ls-files", "-z").rstrip("\0").split("\0"):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, folder / name)
    shutil.copytree(ROOT / "deploy/models", folder / "deploy/models", dirs_exist_ok=True)
    return folder


def bridge_address() -> str:
    """Return an address of this machine that containers reach."""
    (bridge,) = json.loads(run("docker", "network", "inspect", "bridge"))
    subnet = bridge["IPAM"]["Config"][0]["Subnet"]
    return re.sub(r"\d+/\d+$", "1", subnet)


async def check_status(machine: Machine) -> None:
    status = await machine.shell(LOOK)
    assert re.search(r"^api +Up .*\(healthy\)", status, flags=re.MULTILINE), status
    report = await machine.shell("./photo-pipeline check")
    show(report)
    subjects = {"access", "backup"}
    warnings = report.partition("\nwarnings: ")[2].strip().split(", ")
    assert subjects.isdisjoint(warnings)
    assert re.search(r"^backup +ok ", report, flags=re.MULTILINE)  # only a public site is checked


async def run_other_commands(machine: Machine, api: Caller) -> None:
    await machine.shell("install -D samples/cat-small.jpg /srv/library/cat.jpg")
    output = await machine.shell(f"exec 2>&1\n{OTHER_COMMANDS}{IMPORT}")
    journal = (machine.checkout / "import.jsonl").read_text().splitlines()
    (photo_id,) = {json.loads(line)["id"] for line in journal}
    (key,) = re.findall(r"once: (photo_\S+)", output)
    assert await replace(api, secret=key).status(f"/status/{photo_id}") == 200


async def follow_guides(machine: Machine, keys: dict[str, str], api_port: int) -> None:
    """Two guides run as printed. They call the API's port, because curl distrusts our proxy."""
    answers = [keys[name] for name in ("website", "visitor", "moderator", "admin")]
    for name in ("deletion", "handle-incidents"):
        guide = page(f"guides/{name}")
        command = as_live_command(guide, f"http://{LOOPBACK}:{api_port}")
        printed = await machine.shell(command, *answers)
        assert has_outputs(guide, printed), printed


async def misspell_a_setting(machine: Machine) -> None:
    look = "docker compose ps --quiet | sort; cat .env"
    before = await machine.shell(look)
    await machine.shell("echo PHOTO_OWNER_MAX_PER_DAI=5 >>site/settings.env")
    assert "PHOTO_OWNER_MAX_PER_DAY" in await machine.refusal(UP)
    assert await machine.shell(look) == before
    await machine.shell("sed -i /_PER_DAI=/d site/settings.env")


async def back_up_at_night(machine: Machine) -> None:
    """Do in the container `nightly` what it waits for."""
    assert "03:17 UTC" in await machine.shell("./photo-pipeline logs nightly")
    show(await machine.shell("docker compose exec -T nightly photo-pipeline backup"))


async def rehearse(machine: Machine, s3: S3Server) -> None:
    def leftovers(kind: str, *options: str) -> str:
        names = ("--filter", "name=photo-pipeline-rehearsal")
        return run("docker", kind, "ls", "--quiet", *options, *names)

    async def objects() -> list[Any]:
        return await s3.store().list().collect_async()

    before = await objects()
    # All rehearsals of an engine have one project name, so ours would delete another.
    await until(lambda: not leftovers("container", "--all"), within_s=PATIENCE_S, interval_s=1)
    report = await machine.shell(REHEARSE)
    show(report)
    assert "the rehearsal has passed" in report
    assert "files restored with the right SHA-256" in report
    assert await objects() == before
    assert not leftovers("volume")


async def lose_server(machine: Machine, new_folder: Path) -> None:
    """Keep only backup.env, and continue in a new clone."""
    await machine.shell("cp site/backup.env ~/backup.env")
    await machine.shell("docker compose down --volumes")
    machine.checkout = clone(new_folder)


async def restore(machine: Machine, api_port: int) -> None:
    """No proxy reaches the restored site before `up`."""
    show(await machine.shell(RESTORE))
    assert not is_taken(api_port, LOOPBACK)
    assert await machine.running_services() == {"api", "rabbitmq", "mongo"}
    await machine.shell(PUBLISH)
    assert "nightly" in await machine.running_services()


async def compare(photos: Library, before: dict[str, Any]) -> None:
    for name, document in before.items():
        after = await photos.status(name)
        for field in ("status", "owner", "private", "moderation", "sha256"):
            assert after.get(field) == document.get(field)
    await photos.restore("deleted")
    for photo_id in photos.ids.values():
        assert await photos.api.status(f"/photos/{photo_id}/original") == 200
    visitor = replace(photos.api, secret="")
    assert await visitor.status(f"/photos/{photos.ids['public']}/320") == 200
    assert await visitor.status(f"/photos/{photos.ids['hidden']}/320") in (401, 403, 404)


async def lose_archive(machine: Machine, new_folder: Path, photo_id: str) -> None:
    """Turn the archive on, lose the server, and restore the site with a new archive."""

    async def is_archived() -> bool:
        find = "find /var/lib/photo-pipeline/archive -ignore_readdir_race -name status.json"
        return photo_id in await machine.shell(f"docker compose exec -T api {find}")

    await machine.shell("sed -i /^PHOTO_ARCHIVE_URL=/d site/settings.env")
    await machine.shell(UP + FILL_ARCHIVE)
    await machine.shell("./photo-pipeline backup")
    await lose_server(machine, new_folder)

    assert FILL_ARCHIVE in await machine.shell(RESTORE)
    await machine.shell(FILL_ARCHIVE)
    await until(is_archived, within_s=120, interval_s=1)


@pytest.mark.timeout(3600)
@pytest.mark.usefixtures("image")
async def test_site_goes_live_and_returns_after_a_loss(tmp_path: Path) -> None:
    api_port, management_port, http_port, https_port = free_ports(4)
    own_values = {
        "photos.example.org": f"{HOST}:{https_port}" if os.getenv(OWN_PROXY_VARIABLE) else HOST,
        "/srv/library": f"{tmp_path}/library",
        "~/backup.env": f"{tmp_path}/backup.env",
    }
    machine = Machine(clone(tmp_path / "first"), new_project(), own_values)
    proxy = Proxy(machine, tmp_path, api_port, http_port, https_port)
    bridge = bridge_address()

    async with AsyncExitStack() as stack:
        s3 = await stack.enter_async_context(s3_server(tmp_path / "s3"))
        address = await stack.enter_async_context(reachable_at(bridge, s3.endpoint))
        heartbeat_url, heartbeats = await stack.enter_async_context(heartbeat_monitor(bridge))
        own_values["s3.example.net/photo-backups"] = f"http://{address}/{BUCKET}/backups"
        stack.push_async_callback(machine.shell, "docker compose down --volumes --remove-orphans")
        stack.push_async_callback(machine.shell, "docker compose logs >containers.log")

        await machine.choose_ports(api_port, management_port)
        keys = printed_keys(await machine.shell(INSTALL, *s3.environment.values(), heartbeat_url))
        assert heartbeats == ["/ping"]
        await check_status(machine)

        async with proxy.visit(keys["website"]) as api:
            await run_other_commands(machine, api)
            await misspell_a_setting(machine)
            photos = Library(api, {})
            await photos.upload("public", "hidden", "deleted", owner="ada")
            await photos.change("hidden", private=True)
            await photos.remove("/photos/{deleted}")
            before = {name: await photos.status(name) for name in photos.ids}
        await follow_guides(machine, keys, api_port)
        heartbeats.clear()
        await back_up_at_night(machine)
        await rehearse(machine, s3)
        assert heartbeats == ["/ping"]  # of the backup, and not of the rehearsal

        await lose_server(machine, tmp_path / "second")
        await restore(machine, api_port)
        async with proxy.visit(keys["website"]) as api:
            await compare(replace(photos, api=api), before)
        await machine.shell("./photo-pipeline verify")

        await lose_archive(machine, tmp_path / "third", photos.ids["public"])


@pytest.mark.timeout(3600)
@pytest.mark.usefixtures("image")
async def test_local_site_goes_public_and_survives_the_loss_of_its_volumes(tmp_path: Path) -> None:
    api_port, management_port = free_ports(2)
    own_values = {"photos.example.org": HOST}
    if os.getenv(OWN_PROXY_VARIABLE):
        own_values["caddy nightly"] = "nightly"
    machine = Machine(clone(tmp_path / "site"), new_project(), own_values)

    async with AsyncExitStack() as stack:
        s3 = await stack.enter_async_context(s3_server(tmp_path / "s3"))
        address = await stack.enter_async_context(reachable_at(bridge_address(), s3.endpoint))
        own_values["s3.example.net/photo-backups"] = f"http://{address}/{BUCKET}/backups"
        own_values["YOUR_KEY_ID"], own_values["YOUR_SECRET"] = s3.environment.values()
        stack.push_async_callback(machine.shell, "docker compose down --volumes --remove-orphans")
        http = await stack.enter_async_context(aiohttp.ClientSession())

        await machine.choose_ports(api_port, management_port)
        keys = printed_keys(await machine.shell(LOCAL))
        visitor = Caller(http, f"http://{LOOPBACK}:{api_port}")
        photos = Library(replace(visitor, secret=keys["website"]), {})
        await photos.upload("first", owner="ada")

        await machine.shell(f"cat >>site/backup.env <<'END'\n{REPOSITORY}END")
        await machine.shell(f"cat >>site/settings.env <<'END'\n{PUBLIC}END")
        await machine.shell(GO_PUBLIC)
        await check_status(machine)
        await rehearse(machine, s3)

        await machine.shell("docker compose down --volumes")
        assert RESTORE_VOLUMES in await machine.refusal(UP)
        assert await machine.running_services() == {"rabbitmq", "mongo"}
        await machine.shell(RESTORE_VOLUMES)
        assert not is_taken(api_port, LOOPBACK)
        assert await machine.running_services() == {"api", "rabbitmq", "mongo"}
        await machine.shell("./photo-pipeline jobs")  # so the operator can repeat takedowns
        await machine.shell(UP)
        assert await visitor.status(f"/photos/{photos.ids['first']}/320") == 200

        await machine.shell("docker compose down --volumes")
        await machine.shell("docker compose up --detach --wait")  # an empty site
        await machine.shell(f"{RESTORE_VOLUMES} --yes")
        assert not is_taken(api_port, LOOPBACK)
        await machine.shell("./photo-pipeline jobs")
