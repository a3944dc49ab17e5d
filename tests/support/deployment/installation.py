"""Run the commands of the Kubernetes manual in a real cluster."""

import asyncio
import base64
import json
import os
import re
import shutil
import signal
import subprocess
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final
from uuid import uuid4

import aiohttp

from photo_pipeline.embedded.ports import free_ports
from support.deployment.manifests import DEPLOY, IMAGE, SINGLE_NODE
from support.manual import blocks, page, section
from support.paths import ROOT
from support.servers.compose_stack import show
from support.waiting import until

MANUAL: Final = page("operations/kubernetes")
RESTORING: Final = section(page("operations/restore"), "Restore a cluster")
RESTORE, PUBLISH = blocks("sh", RESTORING)
TRIAL: Final = f"deploy/{SINGLE_NODE}"
UNSAFE_MODEL_VARIABLE: Final = "CLUSTER_CHECK_UNSAFE_MODEL"
"""Names the image's NSFW model, if it lacks the default one."""
SLOW_S: Final = 600
"""The deadline for anything that starts pods."""

_NAMESPACE: Final = re.compile(r"(?<=-n )photo-pipeline|(?<=namespace[: ]) ?photo-pipeline")


@dataclass(frozen=True, slots=True)
class Installation:
    """A namespace in the cluster of the current context, and a checkout to work in."""

    namespace: str
    folder: Path
    image: str

    def localize(self, text: str) -> str:
        """Replace the manual's namespace in *text* with ours."""
        return _NAMESPACE.sub(lambda m: m[0].replace("photo-pipeline", self.namespace), text)

    def check_out(self, deploy: Path = DEPLOY) -> None:
        """Copy the manifests, with our namespace and image."""
        own = self.folder / "deploy"
        shutil.rmtree(own, ignore_errors=True)
        shutil.copytree(deploy, own)
        for file in (*own.rglob("*.yaml"), *own.rglob("make-secret"), *own.rglob("image.yml")):
            text = self.localize(file.read_text())
            if file.name == "image.yml":
                text = re.sub(r":-.*}", f":-{self.image}}}", text)
            if file.name == "namespace.yaml":
                text = text.replace(" name: photo-pipeline", f" name: {self.namespace}")
            file.write_text(text)
        shutil.copy(ROOT / "Makefile", self.folder)  # it names the image
        settings = own / "base/settings.env"
        model = f"PHOTO_UNSAFE_MODEL={os.environ.get(UNSAFE_MODEL_VARIABLE, '')}\n"
        settings.write_text(settings.read_text().replace("PHOTO_UNSAFE_MODEL=\n", model))

    def check_out_release(self, commit: str) -> None:
        archive = subprocess.check_output(["git", "archive", commit, "deploy"], cwd=ROOT)
        with TemporaryDirectory() as folder:
            subprocess.run(["tar", "--extract"], input=archive, cwd=folder, check=True)
            self.check_out(Path(folder, "deploy"))

    def commands(self, heading: str, index: int = 0) -> str:
        """Return a shell block of the manual."""
        return self.localize(blocks("sh", section(MANUAL, heading))[index])

    def attempt(self, script: str, *, stop_at_error: bool = True) -> subprocess.CompletedProcess:
        options = ["-e", "-o", "pipefail"] if stop_at_error else []
        return subprocess.run(
            ["bash", *options, "-c", script],
            cwd=self.folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=2 * SLOW_S,
        )

    def run(self, script: str) -> str:
        """Run *script*, which must succeed, and return its standard output."""
        result = self.attempt(script)
        assert result.returncode == 0, f"{script}\n{result.stdout}\n{result.stderr}"
        assert "PodSecurity" not in result.stderr, result.stderr
        return result.stdout

    def kubectl(self, arguments: str) -> str:
        return self.run(f"kubectl -n {self.namespace} {arguments}")

    def get(self, arguments: str) -> list[Any]:
        found = json.loads(self.kubectl(f"get {arguments} -o json"))
        return found.get("items", [found])

    def role_pods(self) -> dict[str, Any]:
        """Return the pods of the roles that are not being deleted, by role."""
        return {
            pod["metadata"]["labels"]["app.kubernetes.io/component"]: pod
            for pod in self.get("pods --selector pod-template-hash")
            if "deletionTimestamp" not in pod["metadata"]
        }

    def wait_until_ready(self) -> None:
        self.kubectl(f"rollout status statefulset --timeout={SLOW_S}s")
        self.kubectl(f"rollout status deployment --timeout={SLOW_S}s")
        self.kubectl(f"wait --for=condition=Available deployment --all --timeout={SLOW_S}s")

    def api_key(self) -> str:
        """Return the key of deploy/run-job."""
        (secret,) = self.get("secret photo-api-keys")
        return base64.b64decode(secret["data"]["admin"]).decode()

    def run_job(self, arguments: str) -> str:
        return self.run(f"deploy/run-job -n {self.namespace} {arguments}")

    def start_pod(self, name: str, template: Any, *command: str) -> None:
        """Run *command* in a pod like *template*."""
        pod = {"apiVersion": "v1", "kind": "Pod", **template}
        pod["metadata"]["name"] = name
        pod["spec"]["restartPolicy"] = "Never"
        (container,) = pod["spec"]["containers"]
        container["command"] = command
        container["resources"]["requests"]["memory"] = "64Mi"
        (self.folder / "pod.json").write_text(json.dumps(pod))
        self.kubectl("create -f pod.json")
        self.kubectl(f"wait --for=condition=Ready pod/{name} --timeout={SLOW_S}s")

    def command_template(self) -> Any:
        (commands,) = self.get("deployment commands")
        return commands["spec"]["template"]

    @asynccontextmanager
    async def api(
        self, key: str | None = None, *, probe: str = "/readyz"
    ) -> AsyncIterator[aiohttp.ClientSession]:
        """Forward a port as the manual does, and yield a client for it once *probe* succeeds."""
        (port,) = free_ports(1)
        (forward,) = re.findall(r"kubectl .* port-forward .*", self.localize(MANUAL))
        forward = forward.replace("service/api 8000", f"service/api {port}")
        headers = {"Authorization": f"Bearer {key or self.api_key()}"}
        process = await asyncio.create_subprocess_shell(
            forward, stdout=subprocess.DEVNULL, start_new_session=True
        )
        try:
            async with aiohttp.ClientSession(f"http://127.0.0.1:{port}", headers=headers) as http:

                async def ready() -> bool:
                    assert process.returncode is None, forward
                    try:
                        async with http.get(probe) as response:
                            return response.ok
                    except aiohttp.ClientConnectionError:
                        return False

                await until(ready, within_s=SLOW_S)
                yield http
        finally:
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGTERM)
            await process.wait()


@contextmanager
def new_installation(folder: Path) -> Iterator[Installation]:
    """Yield an installation whose namespace does not exist yet, and delete it afterwards."""
    image = os.environ.get("PIPELINE_IMAGE") or IMAGE
    installation = Installation(f"photo-check-{uuid4().hex[:8]}", folder, image)
    context = installation.run("kubectl config current-context").strip()
    show(f"\ncontext {context}, namespace {installation.namespace}, image {image}")
    try:
        yield installation
    finally:
        namespace = installation.namespace
        show(installation.attempt(f"kubectl -n {namespace} get pods").stdout)
        installation.run(f"kubectl delete namespace {namespace} --ignore-not-found")
