"""``init`` writes a site that is safe as it is."""

import json
import re
import shlex
import stat
import subprocess
from pathlib import Path

import pytest

from photo_pipeline.api.access.api_keys.key_file import read_keys
from photo_pipeline.api.access.api_keys.keys import digest_of
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.errors import SettingsError
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import SECTIONS, Settings, read_settings
from photo_pipeline.runtime.settings.restic import restic_environment
from photo_pipeline.site.check.run import checks
from photo_pipeline.site.init import init_site

URL = "https://photos.example.org"


def init(folder: Path, **options) -> None:
    defaults = {"url": URL, "origins": (), "repository": None, "as_json": True}
    assert init_site(folder, **defaults | options) == 0


def environment_of(folder: Path) -> dict[str, str]:
    return {"PHOTO_SETTINGS_FILE": str(folder / "settings.env")}


def settings_of(folder: Path) -> Settings:
    return read_settings(environment_of(folder))


async def test_site_has_keys_a_gate_and_a_trash(tmp_path: Path, capsys) -> None:
    init(tmp_path, origins=["https://example.org", "http://localhost:3000"])

    settings = settings_of(tmp_path)
    printed = json.loads(capsys.readouterr().out)["keys"]
    keys = {key.name: key for key in read_keys(settings.access.api_keys_file)}
    assert {name: key.digest for name, key in keys.items()} == {
        name: digest_of(printed[name]) for name in ("website", "visitor", "moderator", "admin")
    }
    assert keys["website"].limits.preset == "*"
    assert (keys["visitor"].scopes, keys["visitor"].limits.view) == ({"read"}, "visitor")
    assert read_plans(settings).presets.named("default").gate is Gate.HOLD
    assert settings.http.allowed_origins == ("https://example.org", "http://localhost:3000")
    assert settings.store.trash_s
    stored = "".join(file.read_text() for file in tmp_path.iterdir())
    assert not any(key in stored for key in printed.values())


def test_settings_file_repeats_no_default(tmp_path: Path) -> None:
    init(tmp_path, origins=["https://example.org"])
    written = settings_of(tmp_path)
    defaults = read_settings({})

    for name in SECTIONS:
        section = getattr(written, name)
        for field in section.model_fields_set:
            assert getattr(section, field) != getattr(getattr(defaults, name), field), field


async def test_appended_check_reaches_an_appended_preset(tmp_path: Path) -> None:
    init(tmp_path)
    with (tmp_path / "presets.toml").open("a") as file:
        file.write('detect.review_text = ["phone"]\n[avatar]\nresize.sizes = [256]\n')

    found = dict(checks(["api"], settings_of(tmp_path)))

    for name in ("default", "avatar"):
        finding = await found[f"preset {name}"]()
        assert finding.text == "gate hold, serve public, no watermark, detect.review_text"
    assert "preset web" not in found


async def test_check_shows_that_a_misnamed_table_shares_nothing(tmp_path: Path) -> None:
    init(tmp_path)
    file = tmp_path / "presets.toml"
    file.write_text(file.read_text().replace('["*"]', "[all]"))

    finding = await dict(checks(["api"], settings_of(tmp_path)))["preset default"]()

    assert finding.text == "gate hold, serve public, watermark"


def test_uncommented_watermark_restricts_the_large_clean_pictures(tmp_path: Path) -> None:
    init(tmp_path)
    file = tmp_path / "presets.toml"

    file.write_text(re.sub(r"(?m)^# (?=\S+ = |\[)", "", file.read_text()))

    presets = read_plans(settings_of(tmp_path)).presets
    default = presets.named("default")
    assert default.stages["watermark"]["text"] == "© Your name"
    assert default.visitor_renditions == ("640", "320", "2048-watermarked", "1280-watermarked")
    assert {presets.named(name).gate for name in presets.own_names} == {Gate.HOLD}
    assert presets.own_names == {"default"}
    assert not presets.warnings


def test_second_watermark_key_is_named_as_the_cause(tmp_path: Path) -> None:
    init(tmp_path)
    with (tmp_path / "presets.toml").open("a") as file:
        file.write('watermark.text = "A"')

    with pytest.raises(SettingsError, match=r"set twice.*watermark = false"):
        read_plans(settings_of(tmp_path))


def test_only_the_owner_reads_the_password_of_the_backups(tmp_path: Path) -> None:
    init(folder := tmp_path / "new" / "site")

    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in (folder, *folder.iterdir())}
    readable = dict.fromkeys(("settings.env", "presets.toml", "keys", "Caddyfile"), 0o640)
    assert modes == {"site": 0o2750, "backup.env": 0o600, **readable}


def test_report_ends_with_the_password_of_the_backups(tmp_path: Path, capsys) -> None:
    init(tmp_path, as_json=False)

    output = capsys.readouterr().out
    assert output.count(" photo_") == 4
    assert f"{URL}/#/review" in output
    assert output.endswith("nobody can read your backups.\n")


def test_folder_with_files_is_refused(tmp_path: Path) -> None:
    (tmp_path / "keys").write_text("mine")

    with pytest.raises(SettingsError, match="not an empty folder"):
        init(tmp_path)

    assert [file.read_text() for file in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize(
    ("options", "named"),
    [({"url": "ftp://example.org"}, "--url"), ({"origins": ["*"]}, "--origin")],
)
def test_invalid_option_is_named_and_nothing_is_written(tmp_path: Path, options, named) -> None:
    with pytest.raises(SettingsError, match=f"^{named}: "):
        init(tmp_path / "site", **options)

    assert list(tmp_path.iterdir()) == []


def test_shell_reads_unusual_paths_as_the_service_does(tmp_path: Path) -> None:
    init(folder := tmp_path / "my $site #1 ü")

    script = f'. {shlex.quote(str(folder))}/settings.env; echo "$PHOTO_API_KEYS_FILE"'
    printed = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True)
    assert printed.stdout == f"{folder}/keys\n"
    assert settings_of(folder).access.api_keys_file == folder / "keys"


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        (URL, "photos.example.org { reverse_proxy 127.0.0.1:8000 }"),
        ("https://a.org:8443/b/", "a.org:8443 { redir /b /b/ reverse_proxy /b/* 127.0.0.1:8000 }"),
        ("http://intranet", "http://intranet { reverse_proxy 127.0.0.1:8000 }"),
    ],
)
def test_caddyfile_serves_the_url(tmp_path: Path, url: str, expected: str) -> None:
    init(tmp_path, url=url)

    lines = [line.strip() for line in (tmp_path / "Caddyfile").read_text().splitlines()]
    assert " ".join(line for line in lines if not line.startswith("#")) == expected


def test_restic_gets_its_variables_from_the_environment_or_the_file(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    init(folder := tmp_path / "site", repository="backups")
    environment = environment_of(folder)

    from_file = restic_environment(environment)
    overridden = restic_environment(environment | {"RESTIC_PASSWORD_FILE": "word"})

    assert from_file["RESTIC_REPOSITORY"] == str(tmp_path / "backups")
    assert len(from_file["RESTIC_PASSWORD"]) == 64
    assert overridden == {
        "RESTIC_REPOSITORY": str(tmp_path / "backups"),
        "RESTIC_PASSWORD_FILE": str(tmp_path / "word"),
    }


def test_missing_repository_is_named(tmp_path: Path) -> None:
    init(tmp_path)

    with pytest.raises(SettingsError, match=r"RESTIC_REPOSITORY is not set.*backup\.env"):
        restic_environment(environment_of(tmp_path))


@pytest.mark.parametrize(
    "name", ["u1@box.example.net:/backups", "s3.example.net/backups", "nas.lan:/b", "192.0.2.1/b"]
)
def test_repository_that_looks_like_a_server_is_refused(tmp_path: Path, name: str) -> None:
    with pytest.raises(SettingsError, match=r"s3: .* sftp: .* \./"):
        init(tmp_path, repository=name)

    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    "name", ["./nas.lan:/b", "../b", "/mnt/a.net/b", "~/b", "b.old", "local:a.net/b", "sftp:u@a:/b"]
)
def test_folders_and_back_ends_are_accepted(tmp_path: Path, name: str) -> None:
    init(tmp_path, repository=name)
