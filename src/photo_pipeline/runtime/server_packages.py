"""Recognize an installation that has only the client's dependencies, and name the remedy."""

from importlib.util import find_spec
from typing import Final

SERVER_MODULES: Final = ("aio_pika", "cyclopts", "icu4py", "motor", "numpy", "PIL", "structlog")
"""A sample of the server's packages. An application may have some of them, but hardly all."""

FIXTURE_REMEDY: Final = (
    "add the extra testing to the client's line in your development requirements: "
    "photo-pipeline[testing] @ git+URL@COMMIT#subdirectory=deploy/client"
)
SERVICE_REMEDY: Final = (
    "for commands, install the service in its own environment, from a clone of the repository: "
    'pip install ".[detect,embedded]"; for tests, add the extra testing to the client\'s line'
)


def missing_server_packages() -> str | None:
    """Return a message if the server's packages are not installed, or else None."""
    missing = [name for name in SERVER_MODULES if find_spec(name) is None]
    if not missing:
        return None
    return f"this installation lacks the server's packages, such as {missing[0]}"
