"""``check`` names what is undone on a site with a public URL."""

from pathlib import Path

import pytest

from photo_pipeline.runtime.finding import Severity, failed, ok, warning
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.report import CheckReport
from photo_pipeline.site.check.run import checks
from photo_pipeline.site.check.settings_list import list_settings

SUBJECTS = ("caching",)
PURGED = {"PHOTO_PURGE_URLS": "http://127.0.0.1:6092"}
GATED = 'default = { gate = "hold", watermark = false }'


async def warnings(folder: Path, presets: str = "", **variables: str) -> set[str]:
    (file := folder / "presets.toml").write_text(presets)
    environment = {"PHOTO_PUBLIC_URL": "https://photos.example", "PHOTO_PRESETS_FILE": str(file)}
    found = dict(checks(["api"], read_settings(environment | variables)))
    return {each for each in SUBJECTS if (await found[each]()).verdict is Severity.WARNING}


@pytest.mark.parametrize("url", ["", "http://localhost:8000", "https://[::1]/photos"])
def test_trial_gets_no_such_checks(url: str) -> None:
    found = dict(checks(["api"], read_settings({"PHOTO_PUBLIC_URL": url})))
    assert found.keys().isdisjoint(SUBJECTS)


async def test_defaults_get_no_warning(tmp_path: Path) -> None:
    assert await warnings(tmp_path) == set()


@pytest.mark.parametrize(
    ("presets", "variables", "warns"),
    [
        (GATED, PURGED, True),
        ('shop.gate = "hold"', PURGED, True),
        (GATED, PURGED | {"PHOTO_GATED_MAX_AGE_S": "1d"}, False),
        (GATED, PURGED | {"PHOTO_GATED_MAX_AGE_S": "0"}, False),
        (GATED, {}, False),
        ("", PURGED, True),
        ('default.gate = "off"', PURGED, False),
    ],
)
async def test_cdn_that_may_keep_nothing_gets_a_warning(tmp_path, presets, variables, warns):
    assert ("caching" in await warnings(tmp_path, presets, **variables)) is warns


def test_report_ends_with_its_warnings(capsys: pytest.CaptureFixture[str]) -> None:
    report = CheckReport(as_json=False)
    report.finding("access", warning("open", "close it"))
    report.finding("gate", ok("none"))
    report.finding("trash", warning("none", "set it"))

    assert report.finish(["api"]) == 0
    assert capsys.readouterr().out.endswith("api: can start\nwarnings: access, trash\n")


def test_brief_report_has_only_what_needs_attention(capsys: pytest.CaptureFixture[str]) -> None:
    report = CheckReport(as_json=False, brief=True)
    report.settings(list_settings(read_settings({}), {}))
    report.finding("MongoDB", failed("unavailable", "start it"))
    report.finding("gate", ok("none"))
    report.finding("trash", warning("none", "set it"))

    assert report.finish(["api"]) == 1
    assert [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()] == [
        "MongoDB failed unavailable",
        "to fix: start it",
        "trash warning none",
        "to fix: set it",
        "checks: 1 ok, 1 with a warning, 1 failed",
    ]
