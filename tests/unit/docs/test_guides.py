"""What the start pages and guides quote exists in the code. tests/e2e/manual follows them."""

import re
import tomllib

from support.manual import PACKAGE, first_cells, page
from support.paths import ROOT

VALUES = "…|8000|rabbitmq-server"
"""What the code inserts into the quoted messages."""


def test_installation_lists_all_extras_for_users() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    extras = project["optional-dependencies"].keys() - {"bench", "dev", "docs"}
    assert set(first_cells(page("start/install"), "Extra")) == extras


def test_troubleshooting_quotes_real_messages() -> None:
    text = page("start/troubleshooting")
    source = "".join(path.read_text() for path in PACKAGE.rglob("*.py"))
    messages = re.findall(r"^### `(.*)`$", text, flags=re.MULTILINE)
    assert len(messages) > 5
    for message in messages:
        for part in re.split(VALUES, message):
            assert part.strip() in source, message
