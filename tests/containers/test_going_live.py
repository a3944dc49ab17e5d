"""The commands of "Go live" run as printed, behind Caddy, with the backups in S3.

Only the machine's own administration is left out: packages, systemd and cron.
"""

import asyncio
import json
import os
import re
import shlex
import shutil
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from uuid import uuid4

import aiohttp
import pytest

from photo_pipeline.tools.embedded.ports import LOOPBACK, free_ports
from photo_pipeline.tools.embedded.seaweedfs import BUCKET
from support.backups import Library
from support.deployment.machines import WITHOUT_ADMINISTRATION, reachable_at
from support.manual import blocks, page
from support.owners import Caller
from support.paths import ROOT
from support.servers.compose_stack import run, show
from support.servers.s3 import s3_server
from support.waiting import until

HOST = "photos.example.org"
COMMANDS = blocks("sh", page("start/going-live"))
*SET_UP, CHECK, ADD_KEY, JOBS, IMPORT, RESTORE_SITE, RESTORE_DATA = COMMANDS
NEW_ARCHIVE, FILL_ARCHIVE = re.findall(
    r"`(PHOTO_ARCHIVE_URL=.*?|docker .* --missing)`", page("start/going-live")
)
CADDY_OPTIONS = """\
{{
	admin off
	default_bind 127.0.0.1
	http_port {http_port}
	https_port {https_port}
	local_certs
	skip_install_trust
}}
"""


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


@asynccontextmanager
async def behind_caddy(caddyfile: Path, api_port: int) -> AsyncIterator[aiohttp.ClientSession]:
    """Run Caddy, and yield a client that trusts its certificate and finds HOST on loopback."""
    folder = caddyfile.parent
    caddyfile.write_text(caddyfile.read_text().replace(":8000", f":{api_port}"))
    caddy = await asyncio.create_subprocess_exec(
        *("caddy", "run", "--config", caddyfile, "--adapter", "caddyfile"),
        env={"PATH": os.environ["PATH"], "HOME": str(folder)},
    )
    try:
        await until(lambda: list(folder.rglob(f"{HOST}.crt")))
        context = ssl.create_default_context(cafile=next(folder.rglob("root.crt")))
        connector = aiohttp.TCPConnector(ssl=context, resolver=OnLoopback(), force_close=True)
        async with aiohttp.ClientSession(connector=connector) as http:
            yield http
    finally:
        caddy.terminate()
        await caddy.wait()


class OnLoopback(aiohttp.ThreadedResolver):
    async def resolve(self, host, port=0, family=0):
        return await super().resolve(LOOPBACK, port, family)


async def lose_archive(shell: Callable[[str], Awaitable[str]], photo_id: str) -> None:
    """Turn the archive on, lose all volumes, and restore the site with a new archive."""
    await shell("sed -i /^PHOTO_ARCHIVE_URL=/d site/settings.env")
    await shell("docker compose up --detach --wait")
    await shell(FILL_ARCHIVE)
    await shell("docker compose run --rm -T backup")
    await shell("docker compose down --volumes && rm .env")

    await shell(f"echo {NEW_ARCHIVE} >>site/settings.env")
    await shell(RESTORE_DATA)
    await shell(FILL_ARCHIVE)

    async def is_archived() -> bool:
        find = "find /var/lib/photo-pipeline/archive -ignore_readdir_race -name status.json"
        return photo_id in await shell(f"docker compose exec -T api {find}")

    await until(is_archived, within_s=120, interval_s=1)


@pytest.mark.usefixtures("image")
async def test_site_goes_live_and_returns_after_a_loss(tmp_path: Path) -> None:
    api_port, management_port, http_port, https_port = free_ports(4)
    caddyfile = tmp_path / "Caddyfile"
    caddyfile.write_text(CADDY_OPTIONS.format(http_port=http_port, https_port=https_port))
    environment = os.environ | {
        "COMPOSE_PROJECT_NAME": f"compose-check-{uuid4().hex[:8]}",
        "API_PORT": str(api_port),
        "MANAGEMENT_PORT": str(management_port),
    }
    checkout = clone(tmp_path / "first")
    own_values = {"/etc/caddy/Caddyfile": str(caddyfile), "/srv/library": f"{tmp_path}/library"}

    async def shell(commands: str) -> str:
        for printed, own in own_values.items():
            commands = commands.replace(printed, own)
        script = f"{WITHOUT_ADMINISTRATION}cd {shlex.quote(str(checkout))}\n{commands}"
        return await asyncio.to_thread(run, "sh", "-ec", script, environment=environment)

    async with (
        s3_server(tmp_path / "s3") as s3,
        reachable_at(bridge_address(), s3.endpoint) as address,
    ):
        own_values["s3.example.net/photo-backups"] = f"http://{address}/{BUCKET}/backups"
        own_values["YOUR_KEY_ID"], own_values["YOUR_SECRET"] = s3.environment.values()
        try:
            output = await shell("".join(SET_UP))
            keys = dict(re.findall(r"^  (\w+) +(photo_\S+)", output, flags=re.MULTILINE))
            report = await shell(CHECK)
            show(report)
            warnings = report.partition("\nwarnings: ")[2].split(", ")
            subjects = {"access", "safeguards", "watermark", "gate", "trash", "backup"}
            assert subjects.isdisjoint(warnings)
            own_values["YOUR_ADMIN_KEY"] = keys["admin"]
            await shell(ADD_KEY + JOBS)
            await shell("install -D samples/cat-small.jpg /srv/library/cat.jpg")
            await shell(IMPORT + IMPORT)
            journal = (tmp_path / "library/import.jsonl").read_text().splitlines()
            assert len({json.loads(line)["id"] for line in journal}) == 1

            async with behind_caddy(caddyfile, api_port) as http:
                url = f"https://{HOST}:{https_port}"
                assert await Caller(http, url).status("/photos") == 401
                photos = Library(Caller(http, url, keys["website"]), {})
                await photos.upload("public", "hidden", "deleted", owner="ada")
                await photos.change("hidden", private=True)
                await photos.remove("/photos/{deleted}")
                before = {name: await photos.status(name) for name in photos.ids}
                nightly = (tmp_path / "crontab").read_text().removeprefix("17 3 * * * ")
                show(await shell(nightly))
                assert (tmp_path / "heartbeat").exists()

                await shell("docker compose down --volumes")
                await shell("install -D site/backup.env ../second/site/backup.env")
                checkout = clone(tmp_path / "second")
                show(await shell(RESTORE_SITE + RESTORE_DATA))

                for name, document in before.items():
                    after = await photos.status(name)
                    for field in ("status", "owner", "private", "moderation", "sha256"):
                        assert after.get(field) == document.get(field)
                await photos.restore("deleted")
                for photo_id in photos.ids.values():
                    assert await photos.api.status(f"/photos/{photo_id}/original") == 200
                await shell("docker compose exec -T api photo-pipeline verify")
            await lose_archive(shell, photos.ids["public"])
        finally:
            await shell("docker compose down --volumes --remove-orphans")
