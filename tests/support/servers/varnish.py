"""Run a local Varnish with the configuration in ``deploy/varnish``."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

from photo_pipeline.embedded.ports import is_free
from support.paths import ROOT
from support.waiting import until

VARNISHD: Final = "/usr/sbin/varnishd"
FASTLY_RULES: Final = Path(__file__).with_name("fastly.vcl")


def copy_configuration(folder: Path, api_port: int, rules: Path | None = None) -> None:
    """Copy the configuration or other *rules* to *folder*; replace nothing but the API's port."""
    shutil.copytree(ROOT / "deploy/varnish", folder)
    main = folder / "default.vcl"
    main.write_text((rules or main).read_text().replace('"8000"', f'"{api_port}"'))


@asynccontextmanager
async def running_varnish(
    folder: Path, *, api_port: int, port: int, purge_port: int, rules: Path | None = None
) -> AsyncIterator[None]:
    """Serve the API at *api_port* on *port* of localhost."""
    copy_configuration(folder, api_port, rules)
    main, log = folder / "default.vcl", folder / "output.log"
    with log.open("wb") as output:
        process = await asyncio.create_subprocess_exec(
            # Without a jail, because its user could not enter the test's folder.
            *(VARNISHD, "-j", "none", "-F", "-n", str(folder / "state"), "-T", "none"),
            *("-f", str(main), "-a", f"127.0.0.1:{port}", "-a", f"purge=127.0.0.1:{purge_port}"),
            stdout=output,
            stderr=output,
        )

    def listening() -> bool:
        assert process.returncode is None, log.read_text()
        return "Child starts" in log.read_text() and not is_free(purge_port)

    try:
        await until(listening)
        yield
    finally:
        if process.returncode is None:
            process.terminate()
        await process.wait()
