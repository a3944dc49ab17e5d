"""deploy/site-secrets turns the folder of `init` into Secrets."""

import base64
import io
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from photo_pipeline.api.access.api_keys.key_file import read_keys
from photo_pipeline.api.access.api_keys.keys import digest_of, key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.site import restore
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.site.init import init_site
from support.paths import ROOT


@pytest.fixture
def site(tmp_path: Path) -> Path:
    folder = tmp_path / "my photos/site"
    folder.parent.mkdir()
    folder.with_name("kustomization.yaml").touch()
    init_site(folder, url="https://example.org", origins=(), repository=None, as_json=True)
    return folder


def run(site: Path) -> subprocess.CompletedProcess:
    command = [ROOT / "deploy/site-secrets", site]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def secrets_of(site: Path) -> dict[str, dict[str, bytes]]:
    result = run(site)
    assert (result.returncode, result.stderr) == (0, "")
    return {
        secret["metadata"]["name"]: {k: base64.b64decode(v) for k, v in secret["data"].items()}
        for secret in yaml.safe_load_all(result.stdout)
    }


def console_key(site: Path) -> str:
    return secrets_of(site)["photo-api-keys"]["admin"].decode()


def names_by_digest(site: Path) -> dict[bytes, str]:
    return {key.digest: key.name for key in read_keys(site / "keys")}


def test_each_file_goes_into_its_secret(site: Path) -> None:
    (site / "1.png").write_bytes(bytes(range(256)))
    for copy in ("backup.env.bak", "backup.env~", "console.key.old"):
        (site / copy).write_text("a secret")

    secrets = secrets_of(site)

    def content(*names: str) -> dict[str, bytes]:
        return {name: (site / name).read_bytes() for name in names}

    assert secrets["photo-site"] == content("1.png", "presets.toml", "settings.env")
    assert secrets["photo-backup"] == content("backup.env")
    assert secrets["photo-api-keys"]["keys"] == (site / "keys").read_bytes()
    assert secrets_of(site) == secrets


def test_console_key_is_private_and_may_operate(site: Path) -> None:
    digest = digest_of((site / "console.key").read_text().strip())
    assert digest_of(console_key(site)) == digest
    (key,) = (each for each in read_keys(site / "keys") if each.digest == digest)
    assert key.scopes == set(Scope) - {Scope.EDIT}
    assert (site / "console.key").stat().st_mode & 0o077 == 0


@pytest.mark.parametrize("loss", ["the file", "its line", "a comment"])
def test_folder_with_a_lost_or_revoked_console_key_is_still_applied(site: Path, loss: str) -> None:
    keys = site / "keys"
    if loss == "the file":
        (site / "console.key").unlink()
    else:
        *lines, own = keys.read_text().splitlines()
        keys.write_text("\n".join(lines if loss == "its line" else [*lines, f"# {own}"]))

    before = keys.read_bytes()

    result = run(site)

    assert result.returncode == 0
    assert f"into {site}/console.key" in result.stderr
    secrets = {each["metadata"]["name"]: each["data"] for each in yaml.safe_load_all(result.stdout)}
    assert secrets["photo-api-keys"] == {"keys": base64.b64encode(before).decode()}


def test_restored_folder_gets_a_new_console_key(site: Path, tmp_path: Path, monkeypatch) -> None:
    async def extract_site_files(_settings: object, folder: Path) -> None:
        for name in ("keys", "presets.toml", "settings.env"):
            shutil.copy(site / name, folder)

    monkeypatch.setattr(restore, "extract_site_files", extract_site_files)
    others = set(names_by_digest(site)) - {digest_of(console_key(site))}
    packed = io.BytesIO()
    restored = tmp_path / "restored"
    restored.mkdir()

    restore.pack_site(EnvFile(), packed)
    subprocess.run(["tar", "-xof", "-", "-C", restored], input=packed.getvalue(), check=True)

    assert console_key(restored) != console_key(site)
    assert set(names_by_digest(restored)) == {*others, digest_of(console_key(restored))}
    assert (restored / "console.key").stat().st_mode & 0o077 == 0


def test_folder_outside_an_overlay_has_no_key_in_plain_text(tmp_path: Path) -> None:
    init_site(tmp_path / "site", url="https://a.example", origins=(), repository=None, as_json=True)
    assert not (tmp_path / "site/console.key").exists()


def test_operator_may_choose_the_console_key(site: Path) -> None:
    with (site / "keys").open("a") as keys:
        keys.write(key_line("admin", [Scope.OPERATE], "photo_old"))
    (site / "console.key").write_bytes(b"photo_old\r\n")
    assert console_key(site) == "photo_old"


@pytest.mark.parametrize(("encoding", "newline"), [("utf-8-sig", "\r\n"), ("utf-8", "\n")])
def test_keys_from_an_editor_stay_valid(site: Path, encoding: str, newline: str) -> None:
    before = names_by_digest(site)
    keys = site / "keys"
    keys.write_text(f"# Zoë\n{keys.read_text().strip()}", encoding=encoding, newline=newline)
    assert digest_of(console_key(site)) in before
    assert names_by_digest(site) == before


@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        ("Inter[wght].ttf", b"", "rename"),
        ("my logo.png", b"", "rename"),
        ("logos/logo.png", b"", "cannot have a folder"),
        ("font.ttf", bytes(1 << 20), "1 MiB"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_refusal_names_the_cause_and_changes_nothing(site, name, content, cause) -> None:
    (site / name).parent.mkdir(exist_ok=True)
    (site / name).write_bytes(content)
    keys = (site / "keys").read_bytes()
    result = run(site)
    assert (result.returncode, result.stdout) == (2, "")
    assert cause in result.stderr
    assert (site / "keys").read_bytes() == keys


def test_folder_without_keys_is_refused(site: Path) -> None:
    (site / "keys").unlink()
    assert "lacks the file keys" in run(site).stderr


def test_setting_that_the_manifests_override_gets_a_warning(site: Path) -> None:
    with (site / "settings.env").open("a") as settings:
        settings.write("PHOTO_STORAGE_URL=s3://photos\n")
    result = run(site)
    assert result.returncode == 0
    assert "the manifests override PHOTO_STORAGE_URL" in result.stderr
