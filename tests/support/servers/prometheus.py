"""Run a local Prometheus with the manual's configuration, and servers that it can scrape."""

import asyncio
import math
import re
import subprocess
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest.mock import patch

import aiohttp
import yaml

from photo_pipeline.embedded import rabbitmq_node
from photo_pipeline.embedded.ports import LOOPBACK
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from support.manual import blocks, page, section
from support.paths import ROOT
from support.servers.ports import own_ports
from support.waiting import until

SET_UP = section(page("operations/monitoring"), "Set up Prometheus")

Targets = list[dict[str, Any]]
"""The ``static_configs`` of a job."""


@dataclass(frozen=True, slots=True)
class Prometheus:
    """A running Prometheus, which scrapes and evaluates its rules every second."""

    url: str
    http: aiohttp.ClientSession
    started_at: float

    async def get(self, path: str, **parameters: Any) -> Any:
        async with self.http.get(f"{self.url}/api/v1/{path}", params=parameters) as response:
            assert response.status == 200, await response.text()
            return (await response.json())["data"]

    async def values(self, query: str, by: str = "") -> dict[str | None, float]:
        """Return the current result of *query*, by the value of the label *by*."""
        found = await self.get("query", query=query)
        return {each["metric"].get(by): float(each["value"][1]) for each in found["result"]}

    async def has_data(self, query: str) -> bool:
        """Return whether a graph of *query* since the start would have a point."""
        found = await self.get(
            "query_range", query=query, start=self.started_at, end=time.time(), step=1
        )
        values = (float(value) for series in found["result"] for _, value in series["values"])
        return any(map(math.isfinite, values))


def _configure(folder: Path, targets: Mapping[str, Targets]) -> None:
    """Follow the manual, with other *targets* for each job. Alerts fire without their delay."""
    (folder / "deploy").symlink_to(ROOT / "deploy")
    (extract_rules,) = blocks("sh", SET_UP)
    subprocess.run(["sh", "-c", extract_rules], cwd=folder, check=True)
    configuration = yaml.safe_load(blocks("yaml", SET_UP)[0])
    (rules,) = (folder / name for name in configuration["rule_files"])
    rules.write_text(re.sub(r"(?m)^ +for: .*\n", "", rules.read_text()))
    jobs = {job["job_name"]: job for job in configuration["scrape_configs"]}
    configuration["scrape_configs"] = [
        {**jobs.get(name, {"job_name": name}), "static_configs": of_job}
        for name, of_job in targets.items()
    ]
    configuration["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    (folder / "prometheus.yml").write_text(yaml.safe_dump(configuration))


@asynccontextmanager
async def running_prometheus(
    folder: Path, targets: Mapping[str, Targets]
) -> AsyncIterator[Prometheus]:
    """Scrape only the *targets*, by the names of their jobs. Other jobs are another team's."""
    folder.mkdir()
    _configure(folder, targets)
    address = f"{LOOPBACK}:{next(own_ports())}"
    log = folder / "prometheus.log"
    with log.open("wb") as output:
        process = await asyncio.create_subprocess_exec(
            *("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data"),
            f"--web.listen-address={address}",
            cwd=folder,
            stderr=output,
        )

    def is_ready() -> bool:
        assert process.returncode is None, log.read_text()
        return "Server is ready to receive web requests" in log.read_text()

    try:
        await until(is_ready)
        async with aiohttp.ClientSession() as http:
            yield Prometheus(f"http://{address}", http, time.time())
    finally:
        if process.returncode is None:
            process.kill()
        await process.wait()


@asynccontextmanager
async def servers_with_metrics(folder: Path, port: int) -> AsyncIterator[EmbeddedServers]:
    """Run embedded servers whose RabbitMQ serves its metrics on *port*."""
    write_configuration = rabbitmq_node._write_configuration

    def write_with_plugin(conf: Path, *arguments: Any) -> None:
        write_configuration(conf, *arguments)
        (conf / "enabled_plugins").write_text("[rabbitmq_prometheus].\n")
        with (conf / "rabbitmq.conf").open("a") as file:
            file.write(f"prometheus.tcp.ip = {LOOPBACK}\nprometheus.tcp.port = {port}\n")

    with patch.object(rabbitmq_node, "_write_configuration", write_with_plugin):
        async with embedded_servers(folder) as servers:
            yield servers
