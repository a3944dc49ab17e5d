"""The README's names and deployments match the code. tests/e2e/manual runs its other commands."""

import re

import yaml

from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.runtime.settings import SECTIONS
from support.manual import PAGES, blocks, page, section
from support.paths import ROOT

README = PAGES["README.md"]
DEPLOY = section(README, "Deploy")


def test_named_queues_are_quorum_queues() -> None:
    delays_s = SECTIONS["broker"]().retry_delays_s
    topology = build_topology(Names(), retry_delays_s=delays_s)
    kinds = {queue.name: queue.arguments["x-queue-type"] for queue in topology.queues}
    text = section(README, "The pipeline").partition("\n### ")[0]
    assert {kinds[name] for name in re.findall(r"`(.+?)`", text)} == {"quorum"}
    assert {f"{delays_s[0]:g}", f"{delays_s[-1] / 60:g}"} <= set(re.findall(r"\d+", text))


def test_commands_for_results_and_retries_are_those_of_the_quickstart() -> None:
    _, *shown = blocks("sh", section(README, "The pipeline"))
    commands = "".join(shown).splitlines()
    tested = "".join(blocks("sh", page("start/quickstart"))).splitlines()
    assert len(commands) == 4
    assert set(commands) <= set(tested)


def test_compose_has_the_scaled_stage_and_the_management_user() -> None:
    services = yaml.safe_load((ROOT / "compose.yml").read_text())["services"]
    (stage,) = re.findall(r"--scale (\w+)=", DEPLOY)
    assert stage in services
    user = services["rabbitmq"]["environment"]["RABBITMQ_DEFAULT_USER"]
    assert f"`{user}`" in DEPLOY


def test_kubernetes_command_is_that_of_the_manual() -> None:
    *_, command = blocks("sh", DEPLOY)
    assert command in section(page("operations/kubernetes"), "Install")
