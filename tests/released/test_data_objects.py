"""No object that holds the data of a release leaves the manifests, or can be pruned."""

import shutil
from pathlib import Path

import pytest

from released.data_objects import data_lines, separate_objects
from released.releases import lines_of
from support.deployment.manifests import DEPLOY, OVERLAYS, SINGLE_NODE

RELEASED = lines_of("data_objects.txt")


def test_released_objects_are_still_in_the_manifests() -> None:
    assert RELEASED - set(data_lines(DEPLOY)) == set()


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_objects_outside_the_kustomization_cannot_be_pruned(overlay: str) -> None:
    objects = separate_objects(DEPLOY, overlay)
    assert objects
    for metadata in (thing["metadata"] for thing in objects):
        assert "app.kubernetes.io/part-of" not in metadata.get("labels", {})
        annotations = metadata["annotations"]
        assert annotations["argocd.argoproj.io/sync-options"] == "Prune=false,Delete=false"
        assert annotations["kustomize.toolkit.fluxcd.io/prune"] == "disabled"


@pytest.mark.slow
def test_dropped_claims_and_renamed_template_are_noticed(tmp_path: Path) -> None:
    deploy = shutil.copytree(DEPLOY, tmp_path / "deploy")
    (deploy / SINGLE_NODE / "volumes.yaml").unlink()
    mongodb = deploy / SINGLE_NODE / "mongodb/mongodb.yaml"
    mongodb.write_text(mongodb.read_text().replace("name: data", "name: db"))
    assert RELEASED - set(data_lines(deploy)) == {
        f"{SINGLE_NODE} PersistentVolumeClaim photos",
        f"{SINGLE_NODE} PersistentVolumeClaim archive",
        f"{SINGLE_NODE} StatefulSet photo-pipeline/mongodb claims data",
    }
