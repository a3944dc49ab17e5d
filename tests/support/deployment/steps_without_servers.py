"""Run a step of ``./photo-pipeline`` on a machine with free ports, where every bucket key is right.

The folder that BACKED_UP_SITE names stands for the backup's copy of ``site``.
"""

import os
import shutil
import sys
from contextlib import AbstractContextManager, ExitStack
from unittest.mock import AsyncMock, patch

import psutil

from photo_pipeline.cli.site_steps import main
from photo_pipeline.site import installation, questions, refusals


async def copy_site(_backup_env, target) -> None:
    without_secrets = shutil.ignore_patterns("backup.env")
    shutil.copytree(
        os.environ["BACKED_UP_SITE"], target, ignore=without_secrets, dirs_exist_ok=True
    )


def patches(step: str) -> list[AbstractContextManager[object]]:
    free_ports = patch.object(psutil, "net_connections", lambda _kind: [])
    bucket = patch.object(questions, "open_blobs", lambda _url: AsyncMock())
    repository = patch.object(installation, "check_repository", AsyncMock())
    return {
        "install": [free_ports, bucket, repository],
        "fetch-site": [patch.object(installation, "extract_site_files", copy_site)],
        "prepare": [patch.object(refusals, "is_own_address", lambda _address: True)],
        "check-ports": [] if os.environ.get("REAL_PORTS") else [free_ports],
        "plan-move": [bucket],
    }.get(step, [])


if __name__ == "__main__":
    with ExitStack() as stack:
        for each in patches(sys.argv[1]):
            stack.enter_context(each)
        sys.exit(main())
