"""Install programs from conda-forge for systems that lack them."""

import asyncio
import fcntl
import importlib.util
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path

from photo_pipeline.errors import EmbeddedServerError
from photo_pipeline.runtime.cache_folder import cache_folder


async def install_program(
    program: str, package: str, build: str = "", *, plugins: Sequence[str] = ()
) -> Path | None:
    """Return the path of *program* in the user's cache, or None without the ``embedded`` extra.

    The first call downloads the program. *package* names the release series, such as
    ``mongodb=7.0``, and *build* pins an exact package with its checksum. The packages *plugins* go
    into the same folder. Raises EmbeddedServerError if the installation fails.
    """
    if importlib.util.find_spec("rattler") is None:  # it comes with the extra "embedded"
        return None
    parent = cache_folder()
    if parent is None:
        raise EmbeddedServerError(f"cannot install {program}: set HOME or XDG_CACHE_HOME")
    folder = parent / "-".join([package, *plugins]).replace("=", "-")
    complete = folder / "complete"  # this marker file is written after the installation
    if not complete.exists():
        try:
            parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            with (parent / f"{folder.name}.lock").open("w") as lock:
                await asyncio.to_thread(fcntl.flock, lock, fcntl.LOCK_EX)
                if not complete.exists():  # another process may have installed it meanwhile
                    print(f"installing {package} from conda-forge", file=sys.stderr)  # noqa: T201
                    shutil.rmtree(folder, ignore_errors=True)
                    await _install(program, [build or package, *plugins], folder)
                    complete.touch()
        except OSError as error:
            raise EmbeddedServerError(f"cannot install {program}: {error}") from error
    return folder / "bin" / program


async def _install(program: str, specs: Sequence[str], folder: Path) -> None:
    from rattler import VirtualPackage, install, solve  # noqa: PLC0415  # optional

    try:
        packages = await solve(["conda-forge"], specs, virtual_packages=VirtualPackage.detect())
        # Its progress bars would garble those of the models, which the demo downloads meanwhile.
        await install(packages, folder, show_progress=False)
    except Exception as error:  # rattler's errors have no common base class
        reason = " ".join(str(error).split()).rstrip(".")
        raise EmbeddedServerError(
            f"cannot install {program} from conda-forge: {reason}. "
            f"Try again, or install {program} yourself and put it on PATH."
        ) from error
