"""What the web UI must have in common with the command line."""

import re
from importlib.resources import files

from photo_pipeline.cli.submit.sources.skipping import SUFFIXES


def test_web_ui_and_submit_accept_the_same_extensions() -> None:
    script = (files("photo_pipeline") / "web/page/uploads/choose.js").read_text()
    listed = re.search(r"const EXTENSIONS = \[(.*?)\]", script, re.DOTALL)
    assert listed is not None
    assert {f".{suffix}" for suffix in re.findall(r"\w+", listed[1])} == SUFFIXES
