"""./photo-pipeline works on ordinary servers, and after incidents."""

import re
import stat
from pathlib import Path

import pytest

from photo_pipeline.cli.site_steps import UNUSED_DATABASE, WITH_PROBLEMS
from support.deployment.recorded_clone import ANSWERS, INSTALL, RecordedClone, new_clone
from support.paths import ROOT

UP = "./photo-pipeline up"
UPGRADE = "./photo-pipeline upgrade"


def test_stuck_broker_is_restarted_before_the_site(clone: RecordedClone) -> None:
    (clone.state / "stuck-broker").touch()
    result = clone.succeed(UP)
    assert result.has_order("preflight", "restart rabbitmq", "--remove-orphans")
    assert sum("preflight" in call for call in result.calls) == 2


def test_only_a_queue_that_fails_again_with_free_space_is_deleted(clone: RecordedClone) -> None:
    (clone.state / "queues").write_text("running\tdetect\ndown\tresize\n")
    (clone.state / "queues-until-restart").write_text("down\tprocessed_images.notify\n")
    (clone.state / "health").write_text("api healthy\nresize unhealthy\nresize unhealthy\n")
    assert UP in clone.succeed("./photo-pipeline status").output

    still_full = clone.run(UP, FAIL_AT="*check_local_alarms")
    assert "free some" in still_full.output
    result = clone.succeed(UP)

    deletions = [call for call in still_full.calls + result.calls if "delete_queue" in call]
    assert [call.split()[-1] for call in deletions] == ["resize"]
    assert "docker compose restart resize" in result.calls
    assert result.has_order(
        "restart rabbitmq", "delete_queue", "close_all_connections", "--remove-orphans"
    )


def test_only_an_unused_database_is_compared_with_the_backups(clone: RecordedClone) -> None:
    (clone.state / "preflight-status").write_text(str(UNUSED_DATABASE))
    refused = clone.run(UP, FAIL_AT="*backup refuse-lost-data")
    assert refused.status
    assert not refused.touched_containers

    (clone.state / "preflight-status").unlink()
    clone.succeed(UP, FAIL_AT="*backup refuse-lost-data")


def test_restore_publishes_nothing_before_up(clone: RecordedClone) -> None:
    restore = "./photo-pipeline recover --from-backup latest --yes"
    killed = clone.run(restore, FAIL_AT="*site_steps backup *", FAIL_WITH="137")
    assert killed.has_order("stop api nightly", "backup restore --from-backup latest --yes")
    assert not clone.is_running

    for command in (restore, restore, "./photo-pipeline recover --yes"):
        result = clone.succeed(command)
        started = result.calls[result.position("compose up")].split()
        assert "api" in started
        assert "caddy" not in started
        assert (clone.state / "address").read_text() == "127.0.0.2\n"
        assert "only for this machine" in result.output

    assert clone.run(restore, FAIL_AT="*backup restore *", FAIL_WITH=str(WITH_PROBLEMS)).status == 1
    assert "Repeat the takedowns" in clone.succeed("./photo-pipeline status").output
    assert "finish the restore first" in clone.run(UPGRADE).output
    clone.succeed(UP)
    assert (clone.state / "address").read_text() == "\n"
    clone.succeed("./photo-pipeline recover --yes")
    assert not clone.is_running


def test_exported_setting_is_named_without_its_value(clone: RecordedClone) -> None:
    exported = {
        "PHOTO_WEBHOOK_URLS": "https://app.example/secret-path",
        "API_PORT": "8100",
        "PHOTO_OWNER_MAX_PER_DAY": "1",  # site/settings.env overrides it
        "PHOTO_PURGE_URLS": "",
        "PHOTO_URL": "http://localhost:8000",  # only for clients
    }
    for command in (UP, "./photo-pipeline status"):
        output = clone.succeed(command, **exported).output
        names = re.findall(r"gets (\w+) from this shell.* move it to site/settings.env", output)
        assert names == ["API_PORT", "PHOTO_WEBHOOK_URLS"]
        assert "secret-path" not in output


def test_containers_can_read_their_files_after_a_strict_umask(clone: RecordedClone) -> None:
    compose_files = [ROOT / "compose.yml", *ROOT.glob("deploy/compose/*.yml")]
    texts = "".join(file.read_text() for file in compose_files)
    mounted = re.findall(r"\./(deploy/[^:]+):/", texts)
    copied = re.findall(
        r"^COPY (deploy/\S+) /opt/", (ROOT / "Containerfile").read_text(), re.MULTILINE
    )
    assert mounted
    assert copied

    clone.succeed("chmod -R go-rwx deploy; git add deploy; touch -d 2020-01-01 deploy/varnish/*")
    clone.succeed("./photo-pipeline logs")
    changed_at = Path(mounted[0]).stat().st_ctime_ns
    clone.succeed("./photo-pipeline logs")

    assert Path(mounted[0]).stat().st_ctime_ns == changed_at
    assert not clone.succeed("git diff-files --name-only").output  # or no rollback could begin
    for top in map(Path, mounted + copied):
        for path in (top, *top.rglob("*")):
            assert path.stat().st_mode & stat.S_IROTH, path
            assert path.is_file() or path.stat().st_mode & stat.S_IXOTH, path


@pytest.mark.parametrize("option", ["name=rootless", "name=userns"])
def test_only_a_new_site_is_refused_with_foreign_user_ids(
    clone: RecordedClone, tmp_path: Path, option: str
) -> None:
    options = f"[name=seccomp,profile=builtin {option}]"
    refused = new_clone(tmp_path / "new").run(INSTALL, ANSWERS, SECURITY_OPTIONS=options)
    assert "rootless Docker" in refused.output
    assert not any("build" in call for call in refused.calls)
    clone.succeed("./photo-pipeline backup", SECURITY_OPTIONS=options)


def test_stopped_site_can_be_checked(clone: RecordedClone) -> None:
    assert clone.succeed("./photo-pipeline stop").calls[-1] == "docker compose stop"
    assert not clone.is_running

    checked = clone.succeed("./photo-pipeline check --brief")
    assert checked.calls[-1].endswith("run --rm -T api check --role all --brief")
    assert UP in clone.run("./photo-pipeline jobs", FAIL_AT="* api jobs").output
    assert "\n  stop " in clone.run("./photo-pipeline down").output


def test_clone_at_a_tag_moves_to_the_newest_release(clone: RecordedClone, tmp_path: Path) -> None:
    clone.publish_release(tmp_path / "origin")
    clone.succeed("""
        git checkout --quiet --detach
        cd ../origin
        for tag in v0.9.1 v0.10.0 v0.11.0rc1; do
            git tag $tag
            git commit --quiet --allow-empty --message "after $tag"
        done
    """)
    refused = clone.run(UPGRADE)
    assert "neither on a branch nor at the tag" in refused.output
    assert not any("backup" in call for call in refused.calls)

    clone.succeed("git tag v0.9.0")
    result = clone.succeed(UPGRADE, FAIL_AT="docker tag sha256:*")  # a rebuild has dropped the id

    assert clone.succeed("git describe --tags").output == "v0.10.0\n"
    assert "docker tag photo-pipeline:running localhost/photo-pipeline:previous" in result.calls
