"""Describe the objects of the Kubernetes manifests that hold data, one fact in each line."""

import sys
from collections.abc import Iterator
from pathlib import Path

import yaml

from support.deployment.manifests import OVERLAYS, Object, kustomize

SEPARATE_KINDS = ("Namespace", "PersistentVolumeClaim")
"""The kinds that may be outside a kustomization, because the upgrade page protects them."""

SERVER_KINDS = ("StatefulSet", "MongoDBCommunity", "RabbitmqCluster")


def separate_objects(deploy: Path, overlay: str) -> list[Object]:
    """Return the objects that the operator applies before *overlay*."""
    files = (deploy / "namespace.yaml", deploy / overlay / "volumes.yaml")
    texts = [file.read_text() for file in files if file.exists()]
    return [thing for text in texts for thing in yaml.safe_load_all(text)]


def data_lines(deploy: Path) -> Iterator[str]:
    """Yield the lines for all overlays in the folder *deploy*."""
    for overlay in OVERLAYS:
        objects = separate_objects(deploy, overlay)
        separate = [thing for thing in objects if thing["kind"] in SEPARATE_KINDS]
        for thing in (*separate, *kustomize(deploy / overlay)):
            for fact in _facts(thing):
                yield f"{overlay} {fact}"


def _facts(thing: Object) -> Iterator[str]:
    kind, metadata = thing["kind"], thing["metadata"]
    if kind in SEPARATE_KINDS:
        yield f"{kind} {metadata['name']}"
    elif kind in SERVER_KINDS:
        server = f"{kind} {metadata['namespace']}/{metadata['name']}"
        yield server
        stateful_set = thing["spec"].get("statefulSet", thing)
        for template in stateful_set["spec"].get("volumeClaimTemplates", []):
            yield f"{server} claims {template['metadata']['name']}"
    elif kind == "Deployment":
        for volume in thing["spec"]["template"]["spec"]["volumes"]:
            if claim := volume.get("persistentVolumeClaim"):
                yield f"mounts {metadata['namespace']}/{claim['claimName']}"


if __name__ == "__main__":
    source, target = map(Path, sys.argv[1:])
    target.write_text("\n".join(data_lines(source)))
