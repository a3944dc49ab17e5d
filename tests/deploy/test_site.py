"""site.yml runs the site that the commands of 0.8.0's manual write."""

import shutil
import stat
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.runtime.settings import read_settings
from support.deployment.containers import copy_deployment, read_compose, role_services
from support.deployment.site import RESTORE_DATA, follow, go_live, run_commands
from support.manual import PAGES, blocks, page
from support.paths import ROOT


@pytest.fixture(scope="module")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("checkout")
    go_live(folder)
    return folder


def services_of(checkout: Path, *, small: bool = True, **variables: str) -> dict[str, Any]:
    lines = (checkout / ".env").read_text().splitlines()
    files = lines[-1].removeprefix("COMPOSE_FILE=").split(":")
    paths = [checkout / name for name in files if small or "small" not in name]
    return role_services(read_compose(*paths, COMPOSE_PROFILES="tools", **variables)["services"])


@pytest.mark.parametrize("small", [True, False])
def test_every_role_gets_the_settings_of_the_site(checkout: Path, small: bool) -> None:
    for name, service in services_of(checkout, small=small).items():
        settings = read_settings(service["environment"])
        assert settings.http.public_url.text == "https://photos.example.org", name
        assert settings.store.trash_s == 7 * 86400
        assert settings.http.owner_max_queued == 10
        assert settings.access.signing_secrets
        assert not settings.access.open_to_everybody
        assert not settings.archive.archive_url
        (mount,) = (each for each in service["volumes"] if each["type"] == "bind")
        assert (mount["source"], mount["read_only"]) == (str(checkout / "site"), True)
        for file in (settings.access.api_keys_file, settings.process.presets_file):
            assert (checkout / "site" / file.relative_to(mount["target"])).exists()


def test_only_the_backup_gets_its_secrets(checkout: Path) -> None:
    services = services_of(checkout)
    backup = services.pop("backup")

    assert backup["environment"]["RESTIC_REPOSITORY"] == "s3:s3.example.net/photo-backups"
    assert backup["environment"]["AWS_ACCESS_KEY_ID"] == "YOUR_KEY_ID"
    assert set(backup["networks"]) == {"inside", "outside"}
    assert "deploy" not in backup  # small.yml gives the service that it extends no replicas
    assert backup["environment"]["RESTIC_PASSWORD"] not in str(services)
    assert "YOUR_SECRET" not in str(services)
    assert "docker compose run --rm -T backup" in (checkout / "crontab").read_text()


@pytest.mark.parametrize("status", [0, 1])
def test_only_a_successful_backup_sends_the_heartbeat(checkout: Path, status: int) -> None:
    nightly = (checkout / "crontab").read_text().removeprefix("17 3 * * * ")
    programs = f'docker() {{ return {status}; }}; curl() {{ echo "$@"; }}; '

    ended = run_commands(checkout, programs + nightly)

    assert ("YOUR_HEARTBEAT_URL" in ended.stdout) is (status == 0)


def test_restore_keeps_the_compose_options(tmp_path: Path) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    old.mkdir()
    go_live(old)
    follow(old, "deploy/compose/option remove small.yml")
    follow(old, "deploy/compose/option add varnish.yml pgvector.yml")
    follow(old, "printf '%s\\n' OWN_STAGES=classifier PLATES=yes PHOTO_UNSAFE_MODEL=a/b >>.env")
    follow(old, "echo PHOTO_API_KEY=photo_own >>.env")
    nightly = (old / "crontab").read_text().removeprefix("17 3 * * * ")
    follow(old, "curl() { :; }; " + nightly)
    shutil.copytree(old / "site", new / "site")
    copy_deployment(new)

    follow(new, "sudo() { :; }; " + RESTORE_DATA)

    before = read_compose(folder=old)["services"]
    after = read_compose(folder=new)["services"]
    assert after.keys() == before.keys()
    assert after["api"]["command"] == ["--role", "api"]
    assert after["resize"]["command"] == ["--role", "resize,classifier"]
    assert after["api"]["build"]["args"] == {"PLATES": "yes", "PHOTO_UNSAFE_MODEL": "a/b"}
    root_password = before["mongo"]["environment"]["MONGO_INITDB_ROOT_PASSWORD"]
    for secret in (root_password, "photo_own"):
        assert secret not in (new / "site/compose.env").read_text()


def test_settings_file_can_have_purges_and_a_second_key(checkout: Path, tmp_path: Path) -> None:
    own = {"PHOTO_PURGE_URLS": "https://cdn.example", "PHOTO_S3_ACCESS_KEY_ID": "photos"}
    copy = shutil.copytree(checkout, tmp_path / "copy")
    with (copy / "site/settings.env").open("a") as file:
        file.writelines(f"{name}={value}\n" for name, value in own.items())

    for service in services_of(copy).values():
        assert own.items() <= service["environment"].items()


def test_passwords_stay_out_of_reach(checkout: Path) -> None:
    assert stat.S_IMODE((checkout / ".env").stat().st_mode) == 0o600
    assert "/site" in (ROOT / ".gitignore").read_text().split()


def test_readme_shows_the_start_of_go_live() -> None:
    assert blocks("sh", page("start/going-live"))[0] in blocks("sh", PAGES["README.md"])


@pytest.mark.parametrize(
    "variable", ["PHOTO_API_KEYS", "PHOTO_API_KEYS_FILE", "PHOTO_TRUSTED_PROXIES"]
)
def test_access_settings_in_dot_env_reach_the_api(variable: str) -> None:
    services = read_compose(ROOT / "compose.yml", **{variable: "value"})["services"]
    assert services["api"]["environment"][variable] == "value"
