"""Install MongoDB's Database Tools from conda-forge into the folder that the argument names."""

import asyncio
import os
import sys

from rattler import VirtualPackage, install, solve

PACKAGE = "mongo-tools=100"


async def main(folder: str) -> None:
    packages = await solve(["conda-forge"], [PACKAGE], virtual_packages=VirtualPackage.detect())
    await install(packages, folder, show_progress=False)


asyncio.run(main(sys.argv[1]))
# A thread of rattler may still use the interpreter, and then aborts the process during shutdown.
os._exit(0)
