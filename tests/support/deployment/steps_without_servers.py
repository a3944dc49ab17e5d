"""Run a step of ``./photo-pipeline`` on a machine with free ports, where every bucket key is right.

The folder that BACKED_UP_SITE names stands for the backup's copy of ``site``.
"""

import os
import shutil
import sys
from contextlib import ExitStack
from unittest.mock import AsyncMock, patch

from photo_pipeline.cli.site_steps import main

SITE = "photo_pipeline.site"


async def copy_site(_backup_env, target) -> None:
    without_secrets = shutil.ignore_patterns("backup.env")
    shutil.copytree(
        os.environ["BACKED_UP_SITE"], target, ignore=without_secrets, dirs_exist_ok=True
    )


def replacements(step: str) -> dict[str, object]:
    """Return only what *step* needs, because each replacement imports its module."""
    free_ports = {"psutil.net_connections": lambda _kind: []}
    bucket = {f"{SITE}.questions.open_blobs": lambda _url: AsyncMock()}
    return {
        "install": free_ports | bucket | {f"{SITE}.installation.check_repository": AsyncMock()},
        "fetch-site": {f"{SITE}.installation.extract_site_files": copy_site},
        "prepare": {f"{SITE}.refusals.is_own_address": lambda _address: True},
        "check-ports": {} if os.environ.get("REAL_PORTS") else free_ports,
        "plan-move": bucket,
    }.get(step, {})


if __name__ == "__main__":
    with ExitStack() as stack:
        for target, replacement in replacements(sys.argv[1]).items():
            stack.enter_context(patch(target, replacement))
        sys.exit(main())
