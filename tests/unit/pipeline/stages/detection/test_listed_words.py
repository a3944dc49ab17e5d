"""``check`` and the log name the entries of ``review_words`` that no picture can match."""

import json
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from photo_pipeline.roles import presets_reload
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import Settings, read_settings
from photo_pipeline.site.check.run import checks
from support.waiting import until

MATCHABLE = [
    "free gift",
    "envío",
    "Straße",
    "giảm giá",
    "微信",
    "セール",
    "c#",
    "#ad",
    "bet.com",
    "5 €",
]
UNMATCHABLE = ["casino*", "casino # new", "# games", "words.txt", "казино", "δώρο", "카지노", "🎰"]


def _settings(folder: Path, words: list[str]) -> Settings:
    path = folder / "presets.toml"
    path.write_text(f"[shop]\ndetect.review_words = {json.dumps(words, ensure_ascii=False)}\n")
    return read_settings({"PHOTO_PRESETS_FILE": str(path)})


async def test_check_names_each_unmatchable_entry(tmp_path: Path) -> None:
    settings = _settings(tmp_path, MATCHABLE + UNMATCHABLE)
    finding = await dict(checks(["api"], settings))["review_words"]()
    assert finding.verdict is Severity.WARNING
    assert [each for each in MATCHABLE + UNMATCHABLE if repr(each) in finding.text] == UNMATCHABLE


async def test_check_accepts_matchable_entries(tmp_path: Path) -> None:
    finding = await dict(checks(["api"], _settings(tmp_path, MATCHABLE)))["review_words"]()
    assert finding.verdict is Severity.OK


async def test_entries_are_logged_at_the_start_and_after_a_reload(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(presets_reload, "CHECK_INTERVAL_S", 0.005)

    def logged() -> list[list[str]]:
        return [each["entries"] for each in logs if each["event"] == "presets.unmatchable_words"]

    with capture_logs() as logs:
        async with presets_reload.following_presets_file(_settings(tmp_path, ["bet*", "bet"])):
            assert logged() == [["bet*"]]
            _settings(tmp_path, ["казино"])
            await until(lambda: len(logged()) > 1)
    assert logged() == [["bet*"], ["казино"]]
