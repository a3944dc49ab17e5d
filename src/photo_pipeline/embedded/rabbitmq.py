"""Find, start, stop and inspect an embedded RabbitMQ."""

import functools
import os
import platform
import re
import shutil
from pathlib import Path

from photo_pipeline.embedded.conda_forge import install_program
from photo_pipeline.embedded.launch import run_tool
from photo_pipeline.embedded.process import Server, start_on_free_ports
from photo_pipeline.embedded.programs import Series, ServerKind, parse_series
from photo_pipeline.embedded.rabbitmq_node import LOG, PORTS, plan
from photo_pipeline.errors import EmbeddedServerError
from photo_pipeline.runtime.cache_folder import cache_folder

SERIES = Series(4, 2)
PACKAGE = f"rabbitmq-server={SERIES}"
# The exact build to install on each platform. Other platforms get the newest build of PACKAGE.
BUILDS = {
    ("Linux", "x86_64"): "rabbitmq-server=4.2.5 ha770c72_1"
    "[sha256=384e9342b759c00496f384287bd41d23ec0cc19349d7cdce9c833356493fe032]"
}
# The scripts of that package contain their own path without quotes.
UNUSABLE_IN_PATH = re.compile(r"[^\w/.@+-]", re.ASCII)
# Packages put the real scripts here. Debian puts a wrapper on PATH, which switches to the user
# rabbitmq or refuses to run.
PACKAGE_FOLDER = Path("/usr/lib/rabbitmq/bin")
OTHER_FOLDERS = (
    "/opt/rabbitmq/sbin",
    "/opt/homebrew/opt/rabbitmq/sbin",
    "/usr/local/opt/rabbitmq/sbin",
)


class RabbitMQ(Server):
    """An embedded broker.

    ``stop`` keeps durable queues and persistent messages. ``kill`` may lose quorum queues that were
    declared within the last second.
    """

    async def rabbitmqctl(self, *arguments: str) -> str:
        """Run ``rabbitmqctl --quiet`` with *arguments* and return its output.

        Raises EmbeddedServerError with that output when it fails or takes over a minute.
        """
        program = Path(self.launch.command[0]).with_name("rabbitmqctl")
        return await run_tool(
            program,
            "--quiet",
            *arguments,
            environment=self.launch.environment,
            folder=self.launch.folder,
        )


def find_rabbitmq() -> Path | None:
    """Return the folder with the scripts of the system's RabbitMQ."""
    folders = [PACKAGE_FOLDER]
    if home := os.environ.get("RABBITMQ_HOME"):
        folders.append(Path(home) / "sbin")
    if on_path := shutil.which("rabbitmq-server"):
        folders.append(Path(on_path).resolve().parent)
    folders.extend(map(Path, OTHER_FOLDERS))
    # The real script reads the file rabbitmq-env beside it; a wrapper has none.
    for folder in folders:
        is_real = (folder / "rabbitmq-env").is_file()
        if is_real and os.access(folder / "rabbitmq-server", os.X_OK):
            return folder
    return None


async def download_rabbitmq() -> Path | None:
    """Return the folder with the scripts of conda-forge's RabbitMQ, as ``install_program`` does.

    Raises EmbeddedServerError if that package cannot work on this machine.
    """
    cache = cache_folder()
    if unusable := UNUSABLE_IN_PATH.search(str(cache or "")):
        raise EmbeddedServerError(
            f"conda-forge's RabbitMQ cannot run in {cache}, because that path has {unusable[0]!r}. "
            "Set XDG_CACHE_HOME to another folder, or install the system's rabbitmq-server."
        )
    build = BUILDS.get((platform.system(), platform.machine()), PACKAGE)
    program = await install_program("rabbitmq-server", PACKAGE, build)
    return program.parent if program else None


async def _read_series(scripts: Path) -> Series | None:
    """Read the series from a file name, because asking rabbitmqctl takes a second."""
    home = (scripts / "rabbitmq-server").resolve().parents[1]
    application = next(home.glob("plugins/rabbit_common-*"), None)
    return parse_series(application.name) if application else None


RABBITMQ = ServerKind(
    name="RabbitMQ",
    folder_name="rabbitmq",
    find_on_system=find_rabbitmq,
    download=download_rabbitmq,
    download_opens=(SERIES,),
    read_series=_read_series,
    log_name=LOG,
    logged_before_version="Starting RabbitMQ ",
    logged_when_ready="started TCP listener",
    remedy="Move {folder} away, and start again. That loses no photo, and unfinished photos are "
    "queued again. It does lose dead letters and undelivered events, such as pending webhooks.",
    remedy_without_server="Install the system's package, which loses nothing: "
    "apt-get install rabbitmq-server. If that does not help, there is another way.",
)


async def start_rabbitmq(scripts: Path, folder: Path, first_port: int = 0) -> RabbitMQ:
    """Start a broker with all its files in *folder*, on ports from *first_port* on if given.

    Raises EmbeddedServerError when it does not start.
    """
    return await start_on_free_ports(
        RabbitMQ, PORTS, functools.partial(plan, scripts, folder), first_port
    )
