"""Install and restore a site in a real cluster, as the Kubernetes manual says."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import yaml

from photo_pipeline.embedded.seaweedfs import BUCKET, CREDENTIALS
from support.deployment.containers import read_compose
from support.deployment.installation import (
    MANUAL,
    PUBLISH,
    RESTORE,
    SLOW_S,
    Installation,
    new_installation,
)
from support.deployment.machines import printed_keys
from support.manual import blocks, section
from support.paths import ROOT

INIT, PREPARE, _, START, _ = range(5)
"""The shell blocks of the section "Install"."""
S3_PORT: Final = 8333
MONITOR_PORT: Final = 8080

_VISIT: Final = """
import sys, urllib.request
try:
    print(urllib.request.urlopen(sys.argv[1], timeout=10).status)
except OSError as error:
    print(getattr(error, "status", 0))
"""


@dataclass(frozen=True, slots=True)
class Provider:
    """An S3 server and a heartbeat monitor, in a namespace that outlives the sites."""

    installation: Installation

    @property
    def endpoint(self) -> str:
        return f"http://s3.{self.installation.namespace}:{S3_PORT}"

    def heartbeat_url(self, name: str) -> str:
        return f"http://monitor.{self.installation.namespace}:{MONITOR_PORT}/?site={name}"

    def heartbeats(self, name: str) -> int:
        return self.installation.kubectl("logs monitor").count(f"GET /?site={name} ")

    @property
    def network_policy(self) -> dict[str, Any]:
        """The policy that the components ask for, because these servers are not public."""
        labels = {"kubernetes.io/metadata.name": self.installation.namespace}
        egress = [{"to": [{"namespaceSelector": {"matchLabels": labels}}]}]
        return {
            "apiVersion": "networking.k8s.io/v1",
            "kind": "NetworkPolicy",
            "metadata": {"name": "provider"},
            "spec": {"podSelector": {}, "policyTypes": ["Egress"], "egress": egress},
        }


@contextmanager
def new_provider(folder: Path) -> Iterator[Provider]:
    s3 = read_compose(ROOT / "compose.yml", COMPOSE_PROFILES="s3")["services"]["s3"]
    variables = CREDENTIALS | {"S3_BUCKET": BUCKET}
    environment = [{"name": name, "value": value} for name, value in variables.items()]
    monitor = ["python", "-m", "http.server", str(MONITOR_PORT)]
    with new_installation(folder) as own:
        own.run(f"kubectl create namespace {own.namespace}")
        _serve(own, "s3", S3_PORT, image=s3["image"], args=s3["command"], env=environment)
        _serve(own, "monitor", MONITOR_PORT, image=own.image, command=monitor)
        own.kubectl(f"wait --for=condition=Ready pods --all --timeout={SLOW_S}s")
        yield Provider(own)


def _serve(installation: Installation, name: str, port: int, **container: object) -> None:
    """Start a pod with a folder /data, and a Service for its *port*."""
    container |= {
        "name": name,
        "readinessProbe": {"tcpSocket": {"port": port}, "failureThreshold": 30},
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    spec = {
        "containers": [container],
        "volumes": [{"name": "data", "emptyDir": {}}],
        "enableServiceLinks": False,  # SeaweedFS would read S3_PORT
        "terminationGracePeriodSeconds": 1,
    }
    metadata = {"name": name, "labels": {"server": name}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    (installation.folder / "pod.json").write_text(json.dumps(pod))
    installation.kubectl("create -f pod.json")
    installation.kubectl(f"expose pod {name} --port {port}")


@dataclass(slots=True)
class ClusterSite:
    """A site whose backups, and with *in_bucket* also its photos, are at *provider* as *name*."""

    cluster: Installation
    provider: Provider
    name: str
    in_bucket: bool = False
    keys: dict[str, str] = field(default_factory=dict)

    @property
    def overlay(self) -> Path:
        return self.cluster.folder / "my-photos/kustomization.yaml"

    @property
    def folder(self) -> Path:
        return self.overlay.with_name("site")

    def write_overlay(self) -> None:
        text = self.cluster.localize(blocks("yaml", section(MANUAL, "Install"))[0])
        overlay = yaml.safe_load(text)
        name, _, tag = self.cluster.image.rpartition(":")
        overlay["images"][0] |= {"newName": name, "newTag": tag}
        overlay["resources"].append("provider.json")
        if self.in_bucket:
            overlay["components"].insert(0, "../deploy/components/s3")
            url = f"s3://{BUCKET}/{self.name}?endpoint={self.provider.endpoint}"
            literals = [f"PHOTO_STORAGE_URL={url}"]
            settings = {"name": "photo-pipeline", "behavior": "merge", "literals": literals}
            overlay["configMapGenerator"] = [settings]
        self.overlay.parent.mkdir(exist_ok=True)
        self.overlay.write_text(yaml.safe_dump(overlay))
        self.overlay.with_name("provider.json").write_text(json.dumps(self.provider.network_policy))

    def append(self, file: str, *lines: str) -> None:
        with (self.folder / file).open("a") as opened:
            opened.writelines(f"{line}\n" for line in lines)

    def write_folder(self) -> None:
        repository = f"{self.provider.endpoint}/{BUCKET}/backups-of-{self.name}"
        init = self.cluster.commands("Install", INIT)
        output = self.cluster.run(init.replace("s3.example.net/photo-backups", repository))
        self.keys = printed_keys(output)
        self.append(
            "settings.env", f"BACKUP_HEARTBEAT_URL={self.provider.heartbeat_url(self.name)}"
        )
        key = [f"{name}={value}" for name, value in CREDENTIALS.items()]
        self.append("backup.env", *key)
        if self.in_bucket:
            self.append("settings.env", *(line.replace("AWS_", "PHOTO_S3_", 1) for line in key))

    def prepare_namespace(self) -> None:
        commands = self.cluster.commands("Install", PREPARE).splitlines()
        needed = [line for line in commands if not (self.in_bucket and "volumes.yaml" in line)]
        self.cluster.run("\n".join(needed))

    def start(self) -> str:
        """Return what the first backup and the check print."""
        output = self.cluster.run(self.cluster.commands("Install", START))
        return output.rpartition("condition met\n")[2]

    def install(self) -> str:
        self.cluster.check_out()
        self.write_overlay()
        self.write_folder()
        self.prepare_namespace()
        return self.start()

    def apply_folder(self) -> None:
        self.cluster.run(self.cluster.commands("Change").splitlines()[0])

    def restore_commands(self, lost: ClusterSite) -> str:
        """Keep only the backup.env of *lost*, and return the commands that restore that site."""
        copy = shutil.copy(lost.folder / "backup.env", self.cluster.folder)
        shutil.rmtree(self.folder, ignore_errors=True)
        return self.cluster.localize(RESTORE).replace("~/backup.env", copy)

    def publish(self) -> str:
        return self.cluster.run(self.cluster.localize(PUBLISH))

    def cronjob(self) -> Any:
        (found,) = self.cluster.get("cronjob photo-backup")
        return found

    @contextmanager
    def visitor(self) -> Iterator[Any]:
        """Yield a function that returns the status of a path at the Service `api`; 0 for none."""
        cluster = self.cluster
        cluster.start_pod("visitor", cluster.command_template(), "sleep", "infinity")

        def visit(path: str) -> int:
            return int(cluster.kubectl(f"exec visitor -- python -c '{_VISIT}' http://api{path}"))

        try:
            yield visit
        finally:
            cluster.kubectl("delete pod visitor")
