"""A site's restore refuses what would lose or publish photos, and prints the next steps."""

from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from photo_pipeline.backup.repository import BackupSnapshot, Repository
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import BackupError
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.next_steps import Platform, describe_next_steps
from photo_pipeline.site.restore import restore_site

DOCKER = Platform.docker("caddy nightly")
KUBERNETES = Platform.kubernetes("gallery", "my photos")


def snapshot(name: str, *tags: str, day: int = 0, path: str = "/photos") -> BackupSnapshot:
    time = utc_now() + timedelta(day)
    tags = ("storage=abc", *tags)
    return BackupSnapshot(id=name, short_id=name, time=time, tags=tags, paths=(Path(path),))


TWO_SERVERS = [snapshot("1", "generation=1-a"), snapshot("2", "generation=0-0", day=2)]


@pytest.mark.parametrize(
    ("platform", "snapshots", "cause"),
    [
        (KUBERNETES, [snapshot("1", "photos=none")], "had its photos in a bucket"),
        (KUBERNETES, [snapshot("1", path="/bucket-copy/abc")], "had its photos in a bucket"),
        (KUBERNETES, TWO_SERVERS, "two servers"),
        (DOCKER, TWO_SERVERS, "two servers"),
    ],
)
async def test_restore_is_refused(platform, snapshots, cause, tmp_path, monkeypatch) -> None:
    repository = Mock(snapshots=AsyncMock(return_value=snapshots))  # quick tests lack restic
    monkeypatch.setattr(Repository, "from_environment", lambda: repository)
    settings = read_settings({"PHOTO_STORAGE_URL": tmp_path.as_uri()})
    with pytest.raises(BackupError, match=cause):
        await restore_site(settings, platform, None, yes=True)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("platform", [DOCKER, KUBERNETES])
@pytest.mark.parametrize("is_lost", [False, True])
def test_takedowns_come_before_the_publication(platform: Platform, is_lost: bool) -> None:
    steps = describe_next_steps(platform, lost_storage=is_lost, lost_archive=False)

    texts = ("revoked", "reject, hide, cover and delete again", "Stop here", platform.publish)
    positions = [steps.index(text) for text in texts]
    assert positions == sorted(positions)
    assert ("Unless the photo storage has survived" in steps) is not is_lost
    assert "archive" not in steps


def test_steps_of_a_cluster_have_its_namespace_and_overlay() -> None:
    steps = describe_next_steps(KUBERNETES, lost_storage=True, lost_archive=True)

    assert "deploy/site-secrets 'my photos/site' | kubectl -n gallery apply" in steps
    assert "kubectl -n gallery port-forward" in steps
    assert "kubectl apply -k 'my photos'" in steps
    assert "deploy/run-job -n gallery archive --missing" in steps


def test_steps_in_docker_name_a_missing_proxy_and_backup() -> None:
    bare = describe_next_steps(Platform.docker(""), lost_storage=True, lost_archive=False)
    complete = describe_next_steps(DOCKER, lost_storage=True, lost_archive=False)

    for step in ("add caddy", "Add nightly"):
        assert step in bare
        assert step not in complete
