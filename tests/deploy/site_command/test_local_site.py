"""``install --local`` asks nothing, and its site can go public later."""

from pathlib import Path

import pytest

from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.clone import BACKUP_SETTINGS
from photo_pipeline.site.local import is_local_site
from support.deployment.machines import printed_keys
from support.deployment.recorded_clone import RecordedClone, apply_settings, new_clone
from support.manual import blocks, page, section

SECTION = section(page("start/going-live"), "Try it on this machine")
INSTALL = blocks("sh", SECTION)[0]
REPOSITORY, PUBLIC = blocks("ini", SECTION)


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> RecordedClone:
    """Override the fixture of conftest.py. The first attempt finds its port taken."""
    clone = new_clone(tmp_path_factory.mktemp("local"))
    failed = clone.run(INSTALL, FAIL_AT="*check-ports*")
    clone.add_settings("API_PORT=8100")
    result = clone.succeed(INSTALL)

    assert len(printed_keys(result.output)) == 4
    assert printed_keys(result.output) == printed_keys(failed.output)
    assert "Open http://localhost:8100," in result.output
    assert not any(call.endswith(" backup") for call in result.calls)
    return clone


def test_site_has_keys_and_only_local_ports(clone: RecordedClone) -> None:
    services = clone.services()

    assert {"caddy", "nightly"}.isdisjoint(services)
    ports = [port for each in services.values() for port in each.get("ports", ())]
    assert {port["host_ip"] for port in ports} == {"127.0.0.1"}
    settings = read_settings(services["api"]["environment"])
    assert settings.http.public_url.text == "http://localhost:8100"
    assert settings.access.api_keys_file == Path("/run/site/keys")
    assert settings.store.trash_s


def test_site_goes_public_only_with_a_repository(clone: RecordedClone) -> None:
    volumes = clone.services()["api"]["volumes"]
    assert is_local_site()
    clone.add_settings(PUBLIC)
    assert not is_local_site()  # so `upgrade` demands a backup
    with pytest.raises(SettingsError, match="nightly needs a repository"):
        apply_settings()

    BACKUP_SETTINGS.write_text(BACKUP_SETTINGS.read_text() + REPOSITORY)
    services = apply_settings()

    assert "https://photos.example.org" in services["caddy"]["command"]
    assert services["nightly"]["environment"]["RESTIC_REPOSITORY"].startswith("s3:")
    assert services["api"]["volumes"] == volumes


def test_local_site_with_a_repository_is_backed_up(clone: RecordedClone) -> None:
    BACKUP_SETTINGS.write_text(REPOSITORY)
    assert not is_local_site()


def test_upgrade_needs_no_backup(clone: RecordedClone, tmp_path: Path) -> None:
    clone.publish_release(tmp_path / "origin")
    result = clone.succeed("./photo-pipeline upgrade")
    assert not any(call.endswith(" backup") for call in result.calls)


@pytest.mark.parametrize(
    ("arguments", "remedy"),
    [
        ("--local --url https://photos.example.org", "leave out --local"),
        ("--url https://photos.example.org", "needs --url and --backup"),
    ],
)
def test_public_url_needs_a_backup(tmp_path: Path, arguments: str, remedy: str) -> None:
    result = new_clone(tmp_path).run(f"./photo-pipeline install {arguments}")
    assert remedy in result.output
    assert not (tmp_path / "site").exists()
