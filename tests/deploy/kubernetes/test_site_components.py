"""The components site and backup give a cluster the folder of `init`, and back it up."""

import subprocess
from pathlib import Path

import pytest
import yaml

from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.site_folder import BUCKET_COPY_VOLUME
from photo_pipeline.site.init import write_site
from support.deployment.containers import copy_deployment
from support.deployment.manifests import (
    SITE,
    SITE_IN_S3,
    SITES,
    SMALL_SITE,
    backup_job,
    commands,
    environment,
    mount_of,
    named,
    roles,
    strings,
    workloads,
)
from support.paths import ROOT
from support.programs import kubectl


@pytest.mark.parametrize("folder", SITES)
def test_roles_and_commands_have_the_settings_of_the_folder(folder: str, tmp_path: Path) -> None:
    site = tmp_path / "site"
    write_site(site, url="https://own.example.org", origins=(), repository=None)
    (tmp_path / "amqp-url").write_text("amqp://user:word@rabbitmq:5672/")
    (tmp_path / "mongo-url").write_text("mongodb://user:word@mongodb/photos")
    for workload in (*roles(folder).values(), commands(folder), backup_job(folder)):
        variables = environment(folder, workload, tmp_path)
        assert variables["PHOTO_SETTINGS_FILE"] == f"{mount_of(workload, 'site')}/settings.env"
        settings = read_settings(variables | {"PHOTO_SETTINGS_FILE": str(site / "settings.env")})
        assert settings.http.public_url.text == "https://own.example.org"
        assert settings.process.presets_file == Path(mount_of(workload, "site"), "presets.toml")
        assert settings.store.trash_s


@pytest.mark.parametrize("folder", SITES)
def test_roles_need_the_folder_and_see_its_changes(folder: str) -> None:
    for workload in roles(folder).values():
        (volume,) = (each for each in workload.pod["volumes"] if each["name"] == "site")
        assert volume["secret"] == {"secretName": "photo-site", "defaultMode": 0o440}
        assert not [each for each in workload.main["volumeMounts"] if "subPath" in each]


@pytest.mark.parametrize("folder", SITES)
def test_only_the_backup_has_its_password_and_its_volume(folder: str) -> None:
    for workload in workloads(folder):
        names = set(strings(workload.pod))
        assert ("photo-backup" in names) is (workload.name == "photo-backup")
        assert (str(BUCKET_COPY_VOLUME) in names) is (workload.name == "photo-backup")


@pytest.mark.parametrize("folder", SITES)
def test_backup_has_what_the_other_components_give_to_commands(folder: str) -> None:
    job = backup_job(folder)
    template = commands(folder)
    assert {each["image"] for each in job.containers} == {template.main["image"]}
    missing = [each["name"] for each in template.pod["volumes"] if each not in job.pod["volumes"]]
    assert sorted(missing) == ["api-keys", "site"]
    volumes = {each["name"] for each in job.pod["volumes"]}
    assert {mount["name"] for each in job.containers for mount in each["volumeMounts"]} == volumes
    assert ("photos" in volumes) is (folder != SITE_IN_S3)


def test_backup_runs_as_in_compose_and_never_twice() -> None:
    nightly = yaml.safe_load((ROOT / "deploy/compose/nightly.yml").read_text())
    *_, time = nightly["services"]["nightly"]["command"]
    hour, minute = map(int, time.split(":"))
    spec = named(SITE, "CronJob", "photo-backup")["spec"]
    assert (spec["schedule"], spec["timeZone"]) == (f"{minute} {hour} * * *", "Etc/UTC")
    assert spec["concurrencyPolicy"] == "Forbid"
    job = backup_job(SITE_IN_S3)
    assert job.main["command"] == ["photo-pipeline", "backup"]
    lock_folder = environment(SITE_IN_S3, job, Path())["TMPDIR"]
    mounts = {each["mountPath"]: each["name"] for each in job.main["volumeMounts"]}
    assert mounts[lock_folder] == "backup"


def test_commands_reach_the_api_without_its_public_service() -> None:
    url = environment(SMALL_SITE, commands(SMALL_SITE), Path())["PHOTO_URL"]
    own = named(SMALL_SITE, "Service", url.removeprefix("http://"))
    public = named(SMALL_SITE, "Service", "api")
    assert own is not public
    assert own["spec"] == public["spec"]


def test_backup_needs_the_site(tmp_path: Path) -> None:
    copy_deployment(tmp_path)
    overlay = "resources: [deploy/base]\ncomponents: [deploy/components/backup]\n"
    (tmp_path / "kustomization.yaml").write_text(overlay)
    command = [kubectl(), "kustomize", tmp_path]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "PHOTO_SETTINGS_FILE" in result.stderr
