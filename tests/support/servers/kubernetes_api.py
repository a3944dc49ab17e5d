"""Run a real Kubernetes API server and etcd on 127.0.0.1, with a few controllers and no node."""

import json
import os
import secrets
import subprocess
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from itertools import islice
from pathlib import Path

import aiohttp

from support.certificates import make_certificate
from support.programs import etcd, kube_apiserver, kubectl
from support.servers.ports import own_ports
from support.waiting import until

START_S = 240
CONTROLLERS = ("garbagecollector", "job", "serviceaccount")

KUBECTL = """#!/bin/sh
# No pod starts without nodes, so do not wait for one.
case " $* " in *" rollout status "* | *" wait "*) exit;; esac
exec "{kubectl}" "$@"
"""


@asynccontextmanager
async def kubernetes_api(folder: Path) -> AsyncIterator[dict[str, str]]:
    """Yield the environment variables with which ``kubectl`` reaches only this server."""
    port, client_port, peer_port = islice(own_ports(), 3)
    url = f"https://127.0.0.1:{port}"
    client_url = f"http://127.0.0.1:{client_port}"
    peer_url = f"http://127.0.0.1:{peer_port}"
    token = secrets.token_hex()
    (folder / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
    signer = make_certificate(folder)
    server_options = {
        "etcd-servers": client_url,
        "bind-address": "127.0.0.1",
        "advertise-address": "127.0.0.1",
        "endpoint-reconciler-type": "none",  # the others refuse a loopback address
        "secure-port": port,
        "cert-dir": folder,
        "token-auth-file": folder / "tokens.csv",
        "service-cluster-ip-range": "10.96.0.0/16",
        "service-account-issuer": url,
        "service-account-key-file": signer.chain,
        "service-account-signing-key-file": signer.key,
    }
    etcd_options = {
        "data-dir": folder / "etcd",
        "listen-client-urls": client_url,
        "advertise-client-urls": client_url,
        "listen-peer-urls": peer_url,
        "initial-advertise-peer-urls": peer_url,
        "initial-cluster": f"default={peer_url}",
    }
    server_program = kube_apiserver()
    with (
        _running(etcd(), etcd_options, folder),
        _running(server_program, server_options, folder) as server,
    ):
        async with aiohttp.ClientSession(headers={"Authorization": f"Bearer {token}"}) as http:

            async def ready() -> bool:
                assert server.poll() is None, (folder / "kube-apiserver.log").read_text()
                try:
                    async with http.get(f"{url}/readyz", ssl=False) as response:
                        return response.ok
                except aiohttp.ClientConnectionError:
                    return False

            await until(ready, within_s=START_S, interval_s=0.5)
        variables = _client_variables(folder, url, token)
        controller_options = {
            "kubeconfig": variables["KUBECONFIG"],
            "controllers": ",".join(CONTROLLERS),
            "leader-elect": "false",
            "secure-port": 0,
        }
        controllers = server_program.with_name("kube-controller-manager")
        with _running(controllers, controller_options, folder):
            yield variables


@contextmanager
def _running(program: Path, options: dict[str, object], folder: Path) -> Iterator[subprocess.Popen]:
    command = [program, *(f"--{name}={value}" for name, value in options.items())]
    with (
        (folder / f"{program.name}.log").open("w") as log,
        subprocess.Popen(command, stdout=log, stderr=log) as process,
    ):
        try:
            yield process
        finally:
            process.kill()


def _client_variables(folder: Path, url: str, token: str) -> dict[str, str]:
    cluster = {"server": url, "certificate-authority": str(folder / "apiserver.crt")}
    config = {
        "clusters": [{"name": "test", "cluster": cluster}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    (folder / "kubeconfig").write_text(json.dumps(config))
    (folder / "bin").mkdir()
    (folder / "bin/kubectl").write_text(KUBECTL.format(kubectl=kubectl()))
    (folder / "bin/kubectl").chmod(0o755)
    return {
        "KUBECONFIG": str(folder / "kubeconfig"),
        "KUBECACHEDIR": str(folder / "cache"),
        "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
    }
