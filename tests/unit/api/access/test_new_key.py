"""The output of ``photo-pipeline key``."""

import json
import sys

import pytest

from photo_pipeline.api.access.api_keys.key_file import print_new_key
from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import digest_of, parse_keys
from photo_pipeline.api.access.caller import Caller, Scope
from photo_pipeline.errors import SettingsError


def test_json_has_the_key_and_a_line_with_its_limits(capsys: pytest.CaptureFixture[str]) -> None:
    assert print_new_key("app", "upload", preset="community", max_per_day=5, as_json=True) == 0
    printed = json.loads(capsys.readouterr().out)
    (key,) = parse_keys(printed["line"])
    assert key.digest == digest_of(printed["key"])
    limits, key_id = KeyLimits("community", 5), key.digest.hex()[:8]
    assert key.caller == Caller("app", frozenset({Scope.UPLOAD}), limits=limits, key_id=key_id)


@pytest.mark.parametrize("terminal", [False, True])
def test_standard_output_never_has_the_key(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, terminal: bool
) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: terminal)
    assert print_new_key("app", "read", as_json=False) == 0
    stdout, stderr = capsys.readouterr()
    secret = stderr.splitlines()[0].split()[-1]
    assert [key.digest for key in parse_keys(stdout)] == [digest_of(secret)]
    assert secret not in stdout
    assert ("PHOTO_API_KEYS_FILE" in stderr) is terminal


@pytest.mark.parametrize(
    ("name", "scopes", "max_per_day", "reason"),
    [("a b", "read", None, "name"), ("a", "all", None, "--scope"), ("a", "read", 0, "max_per_day")],
)
def test_invalid_arguments_print_no_key(
    capsys: pytest.CaptureFixture[str], name: str, scopes: str, max_per_day: int | None, reason: str
) -> None:
    with pytest.raises(SettingsError, match=reason):
        print_new_key(name, scopes, max_per_day=max_per_day, as_json=False)
    assert capsys.readouterr() == ("", "")
