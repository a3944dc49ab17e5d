"""A site of 0.8.0 is adopted, and no container gets another value."""

import random
import shutil
from pathlib import Path

import pytest

from photo_pipeline.errors import SettingsError
from photo_pipeline.site.clone import DOT_ENV, SETTINGS, DotEnv
from photo_pipeline.site.compose_files import OPTIONS
from photo_pipeline.site.env_file import EnvFile
from photo_pipeline.site.next_steps import Platform
from photo_pipeline.site.preparation import prepare
from support.deployment.containers import copy_deployment, read_compose
from support.deployment.recorded_clone import apply_settings, new_clone
from support.deployment.site import EACH_STAGE, MORE_WORKERS, PUBLISH, follow
from support.manual import DOCS

OPTION = "deploy/compose/option"
VISION = (DOCS / "example/vision.yml").read_text()
BUCKET = "PHOTO_STORAGE_URL='s3://photos?endpoint=https://s3.example.net&region=eu'"
FURTHER_MACHINE = r"""
tar --create --exclude='*backup.env*' site | tar --extract --directory=../photo-pipeline
grep -Ev '^(COMPOSE_FILE|MONGO_ROOT_PASSWORD|PGVECTOR_PASSWORD|PHOTO_API_KEY)=' .env \
  >../photo-pipeline/.env
files=compose.yml:deploy/compose/small.yml:deploy/compose/site.yml:deploy/compose/worker.yml
echo "COMPOSE_FILE=$files" >>../photo-pipeline/.env
"""
"""Writes the files that a further machine of such a site has."""


def lines(file: str, *texts: str) -> str:
    return "\n".join([f"cat >>{file} <<'END'", *texts, "END\n"])


CHANGES = {
    "none": "",
    "more workers": MORE_WORKERS,
    "each stage": MORE_WORKERS + EACH_STAGE,
    "default replicas": f"{OPTION} remove small.yml",
    "unused replicas": lines(".env", "DETECT_REPLICAS=5"),
    "concurrency without memory": lines("site/settings.env", "PHOTO_CONCURRENCY=2"),
    "concurrency of stages": lines("site/settings.env", "PHOTO_CONCURRENCY=2") + EACH_STAGE,
    "ignored lines": lines(
        "site/settings.env", "PLATES=yes", "RESIZE_REPLICAS=2", "API_PORT=1", "PIPELINE_MEMORY=1g"
    ),
    "ports and models": lines(".env", "API_PORT: 8001", "PLATES=yes", "PHOTO_UNSAFE_MODEL=a/b"),
    "api processes": lines(".env", "PHOTO_API_PROCESSES=2", "API_MEMORY=3g"),
    "bucket": lines("site/settings.env", BUCKET) + f"{OPTION} add bucket.yml",
    "bucket in pipeline.env": lines("pipeline.env", BUCKET) + f"{OPTION} add bucket.yml",
    "three files": lines(".env", "PHOTO_ALLOWED_LABELS=a", "PHOTO_TDM_POLICY_URL=https://a.example")
    + lines("pipeline.env", "PHOTO_ALLOWED_LABELS=b", "PHOTO_TRASH_S=1d"),
    "no effect in .env": lines(".env", "PHOTO_REJECT_REASONS=Spam", "TZ=Asia/Tokyo"),
    "quotes": lines(".env", "export PHOTO_WEBHOOK_SECRET='a$b c' # ours", "PHOTO_ASPECT_RATIOS="),
    "credentials": lines(".env", "PHOTO_C2PA_TRUST_FILE=./trust.pem"),
    "varnish": f"{OPTION} add varnish.yml",
    "purges in both files": lines(".env", "PHOTO_PURGE_URLS=https://a.example")
    + lines("site/settings.env", "PHOTO_PURGE_URLS=https://b.example")
    + f"{OPTION} add varnish.yml",
    "pgvector": f"{OPTION} remove small.yml; {OPTION} add pgvector.yml",
    "own check": f"cat >site/vision.yml <<'END'\n{VISION}END\n{OPTION} add site/vision.yml\n"
    + lines(".env", "OWN_STAGES=classifier"),
    "own file before site.yml": lines(
        "own.yml", "services: {api: {environment: {PHOTO_PRESETS_FILE: /x}}}"
    )
    + f"{OPTION} remove site.yml 2>&1; {OPTION} add own.yml site.yml",
    "own variables": "echo 'services: {own: {image: \"a:${TAG}${OWN_PASSWORD}\"}}' >site/own.yml\n"
    + lines(".env", "TAG=1", "OWN_PASSWORD=2")
    + lines("site/settings.env", "TAG=3")
    + f"{OPTION} add site/own.yml",
    "servers": PUBLISH,
    "unused address": lines(".env", "SERVERS_ADDRESS=10.0.0.1"),
    "project": lines(".env", "COMPOSE_PROJECT_NAME=ours", "RABBITMQ_VERSION=4.2"),
}


def services_now() -> dict:
    return read_compose(folder=Path.cwd(), COMPOSE_PROFILES="tools")["services"]


def effective(service: dict) -> dict[str, str]:
    """Return the variables of *service*, with the purge URLs as its entry point joins them."""
    variables = dict(service.get("environment", {}))
    urls = f"{variables.pop('ADDED_PURGE_URLS', '')} {variables.get('PHOTO_PURGE_URLS', '')}"
    variables["PHOTO_PURGE_URLS"] = " ".join(sorted(set(urls.split())))
    return variables


def assert_same(before: dict, after: dict) -> None:
    assert after.keys() == before.keys()
    anywhere = {
        name for each in before.values() for name, value in effective(each).items() if value
    }
    for name, old in before.items():
        new = after[name]
        assert new.get("deploy") == old.get("deploy"), name
        if old.get("deploy", {}).get("replicas") == 0:
            continue
        assert {**new, "environment": None} == {**old, "environment": None}, name
        old_values, new_values = effective(old), effective(new)
        for variable in old_values.keys() | new_values.keys():
            if not variable.startswith(("PHOTO_", "AWS_", "RESTIC_", "RABBITMQ_DEF", "MONGO_")):
                continue
            if variable == "PHOTO_PURGE_URLS" and name not in ("api", "notify"):
                continue  # no other role purges
            if variable == "PHOTO_CONCURRENCY" and old["command"] == ["--role", "api"]:
                continue  # it has no stage
            if variable in old_values:
                assert new_values.get(variable) == old_values[variable], (name, variable)
            else:  # the role has no use for it, and another one already had it
                assert not new_values[variable] or variable in anywhere, (name, variable)
                assert variable != "PHOTO_CONCURRENCY" or name == "backup"


def assert_adopted_unchanged() -> None:
    before = services_now()
    passwords = {name: value for name, value in DotEnv.read().own.values.items() if "PASS" in name}
    old_env = DOT_ENV.read_text()

    prepare()
    assert_same(before, services_now())  # if the checks fail, this is what stays
    assert_same(before, apply_settings())

    settings = SETTINGS.read_text()
    assert passwords.items() <= DotEnv.read().own.values.items()
    assert not passwords.keys() & EnvFile.read(SETTINGS).values.keys()
    prepare()
    assert SETTINGS.read_text() == settings
    DOT_ENV.write_text(old_env)  # as after a crash between the two writes
    assert_same(before, apply_settings())


@pytest.mark.parametrize("change", CHANGES)
def test_adoption_changes_no_value(old_site: Path, change: str) -> None:
    follow(old_site, CHANGES[change])
    assert_adopted_unchanged()


@pytest.mark.long
@pytest.mark.parametrize("seed", range(30))
def test_adoption_of_several_changes_changes_no_value(old_site: Path, seed: int) -> None:
    generator = random.Random(seed)  # noqa: S311  # seeded
    chosen = generator.sample(sorted(CHANGES.keys() - {"own file before site.yml"}), 5)
    follow(old_site, "\n".join(CHANGES[name] for name in chosen))
    assert_adopted_unchanged()


def test_adopted_site_states_each_decision_once(old_site: Path) -> None:
    follow(old_site, f"{MORE_WORKERS}{CHANGES['bucket']}; {OPTION} add varnish.yml")

    apply_settings()

    settings = EnvFile.read(SETTINGS)
    assert settings.get("SITE_OPTIONS") == "varnish"  # neither a second proxy nor a second backup
    assert "PIPELINE_MEMORY" not in settings
    assert all(name.endswith(("PASSWORD", "API_KEY")) for name in DotEnv.read().own.values)


def test_options_that_were_just_written_are_added(old_site: Path) -> None:
    follow(old_site, f"{OPTION} add varnish.yml; echo SITE_OPTIONS=nightly >>site/settings.env")
    assert {"varnish", "nightly"} <= apply_settings().keys()


@pytest.mark.parametrize(
    "change", ["each stage", "varnish", "servers", "own check", "api processes"]
)
def test_released_lines_keep_working_after_the_adoption(old_site: Path, change: str) -> None:
    apply_settings()
    follow(old_site, CHANGES[change])
    before = services_now()
    assert_same(before, apply_settings())


def test_published_public_address_stays_with_a_warning(
    old_site: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    follow(old_site, PUBLISH + "sed -i s/10.0.0.1/203.0.113.7/ .env")
    for _ in range(2):
        assert apply_settings()["mongo"]["ports"][0]["host_ip"] == "203.0.113.7"
        assert "SERVERS_ADDRESS is not private" in capsys.readouterr().err


def test_settings_file_outside_the_clone_is_refused(old_site: Path) -> None:
    follow(old_site, "echo PIPELINE_ENV_FILE=/etc/pipeline.env >>.env")
    with pytest.raises(SettingsError, match="outside the clone"):
        prepare()


def test_further_machine_stays_a_worker(old_site: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    worker = old_site.with_name("photo-pipeline")
    worker.mkdir()
    copy_deployment(worker)
    follow(old_site, MORE_WORKERS + PUBLISH + FURTHER_MACHINE)
    monkeypatch.chdir(worker)
    keys = Path("site/keys").read_text()

    assert_adopted_unchanged()

    assert [each["command"] for each in services_now().values()] == [["--role", "workers"]]
    assert Path("site/keys").read_text() == keys


def test_backup_of_0_8_0_is_restored_with_its_options(old_site: Path, tmp_path: Path) -> None:
    changes = ("each stage", "varnish", "own check", "servers", "project")
    follow(old_site, "\n".join(CHANGES[name] for name in changes))
    nightly = (old_site / "crontab").read_text().removeprefix("17 3 * * * ")
    follow(old_site, f"curl() {{ :; }}; cd() {{ :; }}; {nightly}")
    before = read_compose(folder=old_site)["services"]
    saved = shutil.copy(old_site / "site/backup.env", tmp_path)
    new = new_clone(tmp_path / "new")

    new.succeed(
        f"./photo-pipeline install --from-backup {saved}", BACKED_UP_SITE=str(old_site / "site")
    )

    after = new.services()
    assert after.keys() == before.keys()
    assert after["resize"]["command"] == ["--role", "resize,classifier"]
    assert "ports" not in after["mongo"]  # the address was the lost server's
    assert after["rabbitmq"]["image"].endswith(":4.4-management")
    assert read_compose(folder=new.folder)["name"] == "photo-pipeline"
    own_steps = Platform.docker(EnvFile.read(new.folder / SETTINGS).get(OPTIONS)).own_steps
    assert "this server makes no backups" in own_steps[-1]
