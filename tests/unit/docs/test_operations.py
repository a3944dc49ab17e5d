"""The pages about operations match the code."""

import re
from pathlib import Path

import pytest

from photo_pipeline.roles import GROUPS, ROLES
from photo_pipeline.site.init import init_site
from support.manual import blocks, first_cells, page


def test_every_role_is_in_the_table() -> None:
    assert sorted(first_cells(page("operations/running"), "Role")) == sorted((*ROLES, *GROUPS))


@pytest.mark.parametrize("url", ["https://photos.example.org", "https://example.org/photos-api"])
def test_proxy_page_shows_the_caddyfile_of_init(tmp_path: Path, url: str) -> None:
    init_site(tmp_path, url=url, origins=(), repository=None, as_json=True)
    without_comments = re.sub(r"(?m)^\s*#.*\n", "", (tmp_path / "Caddyfile").read_text())
    assert without_comments in blocks("text", page("operations/proxy"))
