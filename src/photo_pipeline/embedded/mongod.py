"""Start an embedded, standalone mongod."""

import functools
import platform
import secrets
import shutil
from collections.abc import Sequence
from dataclasses import replace
from itertools import chain
from pathlib import Path

from photo_pipeline.embedded.conda_forge import install_program
from photo_pipeline.embedded.launch import Launch, base_environment, run_tool, stored_text
from photo_pipeline.embedded.ports import LOOPBACK
from photo_pipeline.embedded.process import Server, start_on_free_ports
from photo_pipeline.embedded.programs import Series, ServerKind, parse_series
from photo_pipeline.errors import EmbeddedServerError
from photo_pipeline.storage.mongo.installation.first_user import create_first_user

# The newest series that opens the data folders of MongoDB 6.0, which users may have.
SERIES = Series(7, 0)
PACKAGE = f"mongodb={SERIES}"
# The exact build to install on each platform. Other platforms get the newest build of PACKAGE. A
# build that is already installed is kept.
BUILDS = {
    ("Linux", "x86_64"): "mongodb=7.0.34 he2e579a_0"
    "[sha256=e2523cbf427a07a7a5293eba335c6ee44c506690d69591bec095ab679e97535d]"
}
PORTS = 1  # the number of ports that mongod needs
DATABASE = "photo_pipeline"
USER = "photo_pipeline"
LOG = "mongod.log"
CACHE_GB = 0.25  # mongod's minimum; its default is half of the machine's memory
# By default log files are 100 MB each and allocated ahead: 300 MB on disk for an empty database.
JOURNAL = "log=(prealloc=false,file_max=10MB)"
# A mongod on PATH may be version 8, whose per-CPU memory caches crash on Linux 6.19 to 7.0.13. They
# need the kernel feature rseq, so they stay off if glibc claims that feature first.
NO_PER_CPU_CACHES = {"GLIBC_TUNABLES": "glibc.pthread.rseq=1"}


def _find_on_path() -> Path | None:
    on_path = shutil.which("mongod")
    return Path(on_path) if on_path else None


async def _download() -> Path | None:
    build = BUILDS.get((platform.system(), platform.machine()), PACKAGE)
    return await install_program("mongod", PACKAGE, build)


async def _read_series(binary: Path) -> Series | None:
    environment = base_environment() | NO_PER_CPU_CACHES
    try:
        output = await run_tool(binary, "--version", environment=environment)
    except EmbeddedServerError:
        return None  # its start will explain why it cannot run
    _, _, version = output.partition("db version")  # warnings of libraries may come first
    return parse_series(version)


MONGOD = ServerKind(
    name="MongoDB",
    folder_name="mongod",
    find_on_system=_find_on_path,
    download=_download,
    download_opens=(Series(6, 0), SERIES),
    read_series=_read_series,
    log_name=LOG,
    logged_before_version='"buildInfo":{"version":',
    logged_when_ready='"Waiting for connections"',
    remedy="Put the mongod of MongoDB {series} first on PATH, and start again. "
    "Do not delete {folder}: it is the database of your photos.",
)


async def start_mongod(binary: Path, folder: Path, first_port: int = 0) -> Server:
    """Start *binary* with all its files in *folder*, and with a password in its URL.

    Raises EmbeddedServerError when it does not start, and StoreUnavailableError when it does not
    respond.
    """
    server = await start_on_free_ports(
        Server, PORTS, functools.partial(_plan_with_password, binary, folder), first_port
    )
    try:
        await create_first_user(server.url)
    except BaseException:
        await server.kill()
        raise
    return server


def _plan_with_password(binary: Path, folder: Path, ports: Sequence[int]) -> Launch:
    """Return how to start a server that other users of the machine cannot read or change."""
    launch = plan(binary, folder, ports)
    password = stored_text(folder / "password", lambda: secrets.token_hex(16))
    url = launch.url.replace("://", f"://{USER}:{password}@") + "&authSource=admin"
    return replace(launch, url=url, command=[*launch.command, "--auth"])


def plan(binary: Path, folder: Path, ports: Sequence[int]) -> Launch:
    (port,) = ports
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    log = folder / LOG
    options = {
        "--dbpath": str(folder / "db"),
        "--logpath": str(log),
        "--bind_ip": LOOPBACK,
        "--port": str(port),
        "--wiredTigerCacheSizeGB": str(CACHE_GB),
        "--wiredTigerEngineConfigString": JOURNAL,
        # Diagnostics for MongoDB's support grow to 200 MB.
        "--setParameter": "diagnosticDataCollectionEnabled=false",
    }
    flags = ["--logappend", "--quiet", "--nounixsocket"]
    return Launch(
        name="mongod",
        # Without directConnection the driver first looks for a replica set.
        url=f"mongodb://{LOOPBACK}:{port}/{DATABASE}?directConnection=true",
        command=[str(binary), *flags, *chain.from_iterable(options.items())],
        environment=base_environment() | NO_PER_CPU_CACHES,
        folder=folder,
        database=folder / "db",
        log=log,
        needs="the libraries of the packages libcurl4 and libssl3",
        ports=ports,
        processor="an x86-64 processor with AVX, or ARMv8.2-A, which a Raspberry Pi 4 lacks",
    )
