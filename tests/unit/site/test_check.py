"""What ``photo-pipeline check`` shows of settings."""

import socket
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import read_settings, setting_sources
from photo_pipeline.site.check import run as check_run
from photo_pipeline.site.check.run import checks, default_roles
from photo_pipeline.site.check.settings_list import hide_secrets, list_settings
from support.certificates import make_certificate
from support.models import change_model_settings


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("amqp://me:hush@a:1,b:2/v", "amqp://me:****@a:1,b:2/v"),
        ("amqp://me:hu:sh@a/", "amqp://me:****@a/"),
        ("mongodb://a,b/photos?replicaSet=rs0", "mongodb://a,b/photos?replicaSet=rs0"),
        (
            "mongodb://a/p?authSource=admin&x-token=hush",
            "mongodb://a/p?authSource=admin&x-token=****",
        ),
        ("mongodb://a/p?tlsCertificateKeyFile=/run/key.pem", None),
        ("mongodb://a/p?tlsCertificateKeyFilePassword=hush&w=1", None),
        (
            "s3://bucket/photos?access_key=hush&region=eu",
            "s3://bucket/photos?access_key=****&region=eu",
        ),
        ("file:///srv/photos", "file:///srv/photos"),
    ],
)
def test_urls_are_shown_without_secrets(url: str, shown: str | None) -> None:
    assert hide_secrets(url) == (shown or url.replace("hush", "****"))


@pytest.mark.parametrize("end", ["/hush", "?token=hush", "#hush", "?to=hush@hush"])
def test_purge_url_is_shown_with_only_its_host(end):
    environment = {"PHOTO_PURGE_URLS": f"https://cdn.example{end}"}
    listed = list_settings(read_settings(environment), setting_sources(environment))
    values = {each.variable: each.value for each in listed}
    assert values["PHOTO_PURGE_URLS"] == "https://cdn.example/****"


@pytest.mark.parametrize("seconds", ["2592000", "1234.125"])
def test_duration_is_listed_with_all_its_digits(seconds: str) -> None:
    environment = {"PHOTO_TRASH_S": seconds}
    listed = list_settings(read_settings(environment), setting_sources(environment))
    values = {each.variable: each.value for each in listed}
    assert values["PHOTO_TRASH_S"] == seconds


def test_every_setting_is_listed_with_its_source() -> None:
    environment = {
        "PHOTO_CONCURRENCY": "1",
        "PHOTO_ARCHIVE_ERASE": "yes",
        "PHOTO_RETRY_DELAYS_S": "",
        "PHOTO_STORAGE_RESERVE_BYTES": "1.5GB",
        "PHOTO_GROUP_SCOPES": "staff=read",
        "PHOTO_PURGE_URLS": "https://cdn.example/purge/hush?code=hush",
        "PHOTO_API_KEYS": f"website upload {'0' * 64}",
    }
    listed = {
        each.variable: (each.value, each.source)
        for each in list_settings(read_settings(environment), setting_sources(environment))
    }
    assert listed["PHOTO_CONCURRENCY"] == ("1", "environment")
    assert listed["PHOTO_ARCHIVE_ERASE"] == ("yes", "environment")
    assert listed["PHOTO_RETRY_DELAYS_S"] == ("5, 30, 120, 600", "default")
    assert listed["PHOTO_API_KEYS"] == ("****", "environment")
    assert listed["PHOTO_PURGE_URLS"] == ("https://cdn.example/****", "environment")
    assert listed["PHOTO_MAX_UPLOAD_BYTES"] == ("100MiB", "default")
    assert listed["PHOTO_STORAGE_RESERVE_BYTES"] == ("1500000000", "environment")
    assert listed["PHOTO_TOPOLOGY_PREFIX"] == ("empty", "default")
    assert listed["PHOTO_ARCHIVE_URL"] == ("not set", "default")


async def test_certificate_expiry_is_checked_and_shown(tmp_path: Path) -> None:
    for days, verdict in ((365, Severity.OK), (7, Severity.WARNING), (-0.5, Severity.FAILED)):
        files = make_certificate(tmp_path / str(days), days=days)
        settings = read_settings(files.environment)
        finding = await dict(checks(("resize",), settings))["certificate"]()
        assert finding.verdict is verdict
        assert f"{datetime.now(UTC) + timedelta(days=days):%Y-%m-%d}" in finding.text
    assert "certificate" not in dict(checks(("resize",), read_settings({})))


async def test_the_hosts_of_purge_urls_are_resolved(monkeypatch: pytest.MonkeyPatch) -> None:
    def unknown(*_: object) -> None:
        raise socket.gaierror(socket.EAI_NONAME, "unknown")

    settings = read_settings({"PHOTO_PURGE_URLS": "http://127.0.0.1:6092/hush"})
    check = dict(checks(("notify",), settings))["purges"]
    assert (await check()).verdict is Severity.OK
    monkeypatch.setattr(socket, "getaddrinfo", unknown)
    finding = await check()
    assert (finding.verdict, finding.text) == (Severity.WARNING, "127.0.0.1:6092: unknown")
    assert "purges" not in dict(checks(("api",), settings))


async def test_misspelt_allowed_label_is_reported() -> None:
    settings = read_settings({"PHOTO_ALLOWED_LABELS": "baboon, riffle"})
    with pytest.raises(SettingsError, match="PHOTO_ALLOWED_LABELS: 'riffle'"):
        await dict(checks(("api",), settings))["labels"]()


async def test_refused_formats_are_shown() -> None:
    settings = read_settings({"PHOTO_REFUSED_FORMATS": "heif jp2"})
    finding = await dict(checks(("api",), settings))["formats"]()
    assert finding.text == "uploads in these formats are refused: HEIC, JPEG 2000"
    assert "formats" not in dict(checks(("api",), read_settings({})))


@pytest.mark.parametrize(
    ("level", "verdict", "text"),
    [
        ("off", Severity.OK, "turned off"),
        ("tags", Severity.OK, "by description only with PHOTO_UNDERSTANDING=search"),
        ("search", Severity.WARNING, "waiting for the text model"),
    ],
)
async def test_search_reports_what_works_without_the_text_model(
    level: str, verdict: Severity, text: str, tmp_path: Path
) -> None:
    change_model_settings(models_dir=tmp_path)
    finding = await dict(checks(["search"], read_settings({"PHOTO_UNDERSTANDING": level})))[
        "search"
    ]()
    assert finding.verdict is verdict
    assert text in finding.text


@pytest.mark.parametrize(
    ("command", "roles"),
    [
        ("/opt/bin/python /opt/bin/photo-pipeline --role archive", "archive"),
        ("/sbin/docker-init -- photo-pipeline --role=resize,detect", "resize,detect"),
        ("python -m photo_pipeline --embedded --role api --data /data", "api"),
        ("photo-pipeline check", "all"),
        ("/usr/bin/another-program --role leader", "all"),
        ("/sbin/init", "all"),
        (None, "all"),
    ],
)
def test_roles_default_to_those_of_the_container(
    command: str | None, roles: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_run, "MAIN_COMMAND", tmp_path / "cmdline")
    if command:
        (tmp_path / "cmdline").write_text(f"{command} ".replace(" ", "\0"))
    assert default_roles() == roles
