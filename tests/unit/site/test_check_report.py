"""``check`` reports what needs attention."""

import pytest

from photo_pipeline.runtime.finding import failed, ok, warning
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.report import CheckReport
from photo_pipeline.site.check.run import checks
from photo_pipeline.site.check.settings_list import list_settings


@pytest.mark.parametrize("url", ["", "http://localhost:8000", "https://[::1]/photos"])
def test_trial_gets_no_check_of_its_backup(url: str) -> None:
    assert "backup" not in dict(checks(["api"], read_settings({"PHOTO_PUBLIC_URL": url})))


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
