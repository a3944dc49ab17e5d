"""Render the Kubernetes manifests in deploy/ with kustomize."""

import os
import re
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import yaml

from support.paths import ROOT
from support.programs import kubectl

DEPLOY: Final = ROOT / "deploy"
IMAGE: Final[str] = re.findall(r":-(.*)}", (DEPLOY / "base/image.yml").read_text())[0]
SINGLE_NODE: Final = "overlays/single-node"
PRODUCTION: Final = "overlays/production"
OVERLAYS: Final = (SINGLE_NODE, PRODUCTION)
RENDERED: Final = ("base", *OVERLAYS)
ENCRYPTED: Final = "overlays/production + tls"
OWN_SERVERS: Final = "base + autoscaling + monitoring + tls"
IN_S3: Final = "overlays/production + s3"
SIGNED: Final = "overlays/production + credentials + trust-list + check"
ON_PGVECTOR: Final = "overlays/production + pgvector"
SMALL_SITE: Final = "overlays/single-node + site + backup"
SITE: Final = "overlays/production + site + backup"
SITE_IN_S3: Final = "overlays/production + tls + s3 + site + check + backup"
SITES: Final = (SMALL_SITE, SITE, SITE_IN_S3)
VARIANTS: Final = (ENCRYPTED, OWN_SERVERS, IN_S3, SIGNED, ON_PGVECTOR, *SITES)
"""The same with optional components, as somebody would combine them."""
S3_SETTINGS: Final = (
    "PHOTO_STORAGE_URL=s3://my-bucket/photos?region=eu-central-1",
    "PHOTO_ARCHIVE_URL=s3://my-bucket/archive?region=eu-central-1",
)

NAME: Final = "app.kubernetes.io/name"
COMPONENT: Final = "app.kubernetes.io/component"
COMMANDS: Final = "commands"
PIPELINE_POD: Final = {NAME: "photo-pipeline"}

Object = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Workload:
    """One of our Deployments, StatefulSets or Jobs."""

    manifest: Object

    @property
    def name(self) -> str:
        return str(self.manifest["metadata"]["name"])

    @property
    def labels(self) -> Mapping[str, str]:
        labels: Mapping[str, str] = self.manifest["spec"]["template"]["metadata"]["labels"]
        return labels

    @property
    def pod(self) -> Object:
        pod: Object = self.manifest["spec"]["template"]["spec"]
        return pod

    @property
    def containers(self) -> list[Object]:
        return [*self.pod.get("initContainers", []), *self.pod["containers"]]

    @property
    def main(self) -> Object:
        (container,) = self.pod["containers"]
        found: Object = container
        return found


@cache
def render(folder: str) -> tuple[Object, ...]:
    """Return the objects of a kustomization below deploy/, with components if it names some."""
    base, *components = folder.split(" + ")
    with tempfile.TemporaryDirectory() as own:
        # kustomize takes no absolute paths.
        start = os.path.relpath(DEPLOY, Path(own).resolve())
        overlay = {
            "apiVersion": "kustomize.config.k8s.io/v1beta1",
            "kind": "Kustomization",
            "namespace": "photo-pipeline",
            "resources": [f"{start}/{base}"],
            "components": [f"{start}/components/{name}" for name in components],
        }
        if "s3" in components:
            settings = {"name": "photo-pipeline", "behavior": "merge", "literals": [*S3_SETTINGS]}
            overlay["configMapGenerator"] = [settings]
        Path(own, "kustomization.yaml").write_text(yaml.safe_dump(overlay))
        target = own if components else DEPLOY / base
        return kustomize(Path(target))


def kustomize(folder: Path) -> tuple[Object, ...]:
    """Return the objects of the kustomization in *folder*."""
    run = subprocess.run(
        [kubectl(), "kustomize", folder], capture_output=True, text=True, check=False
    )
    assert run.returncode == 0, run.stderr
    assert not run.stderr, run.stderr  # kustomize reports deprecations here
    return tuple(yaml.load_all(run.stdout, yaml.CSafeLoader))


def in_bytes(quantity: str) -> int:
    number, unit = re.fullmatch(r"(\d+)(Mi|Gi)", quantity).groups()
    return int(number) << {"Mi": 20, "Gi": 30}[unit]


def in_cores(quantity: str) -> float:
    return int(quantity[:-1]) / 1000 if quantity.endswith("m") else float(quantity)


def instructions(component: str) -> str:
    """Return the comment at the top of a component, which says how to use it."""
    text = (DEPLOY / "components" / component / "kustomization.yaml").read_text()
    return text.partition("apiVersion")[0]


def of_kind(folder: str, *kinds: str) -> list[Object]:
    """Return the rendered objects of these kinds."""
    return [thing for thing in render(folder) if thing["kind"] in kinds]


def named(folder: str, kind: str, name: str) -> Object:
    """Return the rendered object of this kind and name."""
    (found,) = (thing for thing in of_kind(folder, kind) if thing["metadata"]["name"] == name)
    return found


def workloads(folder: str) -> list[Workload]:
    """Return all workloads that need no operator."""
    found = [Workload(thing) for thing in of_kind(folder, "Deployment", "StatefulSet")]
    return [*found, backup_job(folder)] if folder in SITES else found


def roles(folder: str) -> dict[str, Workload]:
    """Return the Deployments of the roles by name."""
    deployments = map(Workload, of_kind(folder, "Deployment"))
    ours = (w for w in deployments if PIPELINE_POD.items() <= w.labels.items())
    return {w.name: w for w in ours if w.name != COMMANDS}


def commands(folder: str) -> Workload:
    """Return the template for the Jobs of deploy/run-job."""
    return Workload(named(folder, "Deployment", COMMANDS))


def backup_job(folder: str) -> Workload:
    """Return the Job of the component backup."""
    cronjob = named(folder, "CronJob", "photo-backup")
    return Workload(cronjob["spec"]["jobTemplate"] | {"metadata": cronjob["metadata"]})


def claims(overlay: str) -> list[Object]:
    """Return the volume claims that the user applies before the overlay."""
    return list(yaml.safe_load_all((DEPLOY / overlay / "volumes.yaml").read_text()))


def environment(folder: str, workload: Workload, secrets: Path) -> dict[str, str]:
    """Return the variables of a role's container, with its secrets as files below *secrets*.

    Leave out values from optional Secrets and ConfigMaps, as if these did not exist.
    """
    variables: dict[str, str] = {}
    for source in workload.main.get("envFrom", []):
        if source["configMapRef"].get("optional"):
            continue
        variables |= named(folder, "ConfigMap", source["configMapRef"]["name"])["data"]
    mount = mount_of(workload, "secrets")
    for variable in workload.main.get("env", []):
        if "value" in variable:
            value = variable["value"]
            variables[variable["name"]] = value.replace(mount, str(secrets))
        else:
            assert variable["valueFrom"]["secretKeyRef"]["optional"], variable
    return variables


def mount_of(workload: Workload, volume: str) -> str:
    """Return the mount path of a volume in the main container."""
    (path,) = (m["mountPath"] for m in workload.main["volumeMounts"] if m["name"] == volume)
    return str(path)


def strings(thing: Any) -> Iterator[str]:
    """Yield every string in a rendered object."""
    if isinstance(thing, str):
        yield thing
    elif isinstance(thing, dict | list | tuple):
        for value in thing.values() if isinstance(thing, dict) else thing:
            yield from strings(value)
