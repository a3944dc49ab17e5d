"""Install a package from conda-forge. Usage: install_from_conda_forge.py PACKAGE FOLDER.

``.ci/install-python`` runs this with the system's Python, which may be older than the project's.
"""

import asyncio
import os
import sys

from rattler import VirtualPackage, install, solve


async def main(package: str, folder: str) -> None:
    packages = await solve(["conda-forge"], [package], virtual_packages=VirtualPackage.detect())
    await install(packages, folder, show_progress=False)


asyncio.run(main(*sys.argv[1:]))
# A thread of rattler may still use the interpreter, and then aborts the process during shutdown.
os._exit(0)
