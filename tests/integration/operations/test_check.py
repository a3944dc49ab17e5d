"""``photo-pipeline check`` on real servers, with correct and wrong settings."""

import asyncio
import json
import os
import sys
from asyncio.subprocess import PIPE, STDOUT, Process
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import aio_pika
import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from support.servers.commands import run_command
from support.servers.processes import Space
from support.waiting import DEADLINE_S
from support.webhook_receiver import receiving

WORDS = "correct horse battery staple"


async def _start(environment: Mapping[str, str], *arguments: str) -> Process:
    """Start the command with only *environment* as settings; its errors go to its output."""
    return await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline", "check", *arguments),
        env={k: v for k, v in os.environ.items() if not k.startswith("PHOTO_")} | environment,
        stdout=PIPE,
        stderr=STDOUT,
    )


async def _run(environment: Mapping[str, str], *arguments: str) -> tuple[int, str]:
    """Return exit status and output of the command, then its errors."""
    ended = await run_command("check", *arguments, environment=environment)
    return ended.status, ended.output + ended.errors


async def _check(environment: Mapping[str, str], role: str) -> tuple[int, dict[str, Any]]:
    status, output = await _run(environment, "--role", role, "--json")
    document = json.loads(output)
    assert document["ready"] is (status == 0)
    return status, document["checks"]


async def test_check_covers_everything_that_roles_need(space: Space) -> None:
    status, checks = await _check(space.environment, "all")
    assert status == 0, checks
    subjects = ["RabbitMQ", "MongoDB", "storage", "presets", "access", "stages", "NSFW model"]
    assert list(checks) == [*subjects, "search", "webhooks", "archive"]
    assert "failed" not in {check["verdict"] for check in checks.values()}
    assert "will declare the queues" in checks["RabbitMQ"]["text"]
    assert "clock skew 0.0 s" in checks["MongoDB"]["text"]


async def test_check_names_what_is_undone_on_a_public_site(space: Space, tmp_path: Path) -> None:
    (file := tmp_path / "settings.env").write_text("PHOTO_PUBLIC_URL=https://photos.example\n")
    environment = space.environment | {"PHOTO_SETTINGS_FILE": str(file)}

    status, output = await _run(environment | {"PHOTO_OPEN_TO_EVERYBODY": "yes"}, "--role", "api")

    assert status == 0, output
    assert "anyone who can reach https://photos.example can delete photos" in output
    assert "access, backup" in output.partition("\nwarnings: ")[2]


async def test_check_declares_no_queue_and_claims_no_storage(space: Space) -> None:
    await _check(space.environment, "monitor")
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        with pytest.raises(aio_pika.exceptions.ChannelNotFoundEntity):
            await channel.get_queue(f"{space.prefix}resize", ensure=True)
    assert space.files() == []
    assert not (space.storage / "storage-ids").exists()


async def test_each_line_has_a_remedy_without_servers(space: Space, closed_port: int) -> None:
    urls = {
        "PHOTO_AMQP_URL": f"amqp://me:{WORDS.replace(' ', '-')}@127.0.0.1:{closed_port}/",
        "PHOTO_MONGO_URL": f"mongodb://127.0.0.1:{closed_port}/photos?tlsCertificateKeyFilePassword=hush",
    }
    status, output = await _run(space.environment | urls, "--role", "monitor")
    assert status == 1
    assert f"RabbitMQ    failed   127.0.0.1:{closed_port}: connection refused" in output
    assert f"MongoDB     failed   127.0.0.1:{closed_port}: connection refused" in output
    assert f"storage     failed   {space.environment['PHOTO_STORAGE_URL']}: writable" in output
    assert "not compared with the database" in output
    assert "start RabbitMQ, or correct PHOTO_AMQP_URL" in output
    assert "start MongoDB, or correct PHOTO_MONGO_URL" in output
    assert f"amqp://me:****@127.0.0.1:{closed_port}/" in output
    assert "battery" not in output
    assert "hush" not in output
    assert "monitor: would not become ready" in output
    assert "\x1b" not in output


async def test_the_api_starts_without_rabbitmq(space: Space, closed_port: int) -> None:
    unavailable = {"PHOTO_AMQP_URL": f"amqp://127.0.0.1:{closed_port}/"}
    status, checks = await _check(space.environment | unavailable, "api")
    assert (status, checks["RabbitMQ"]["verdict"]) == (0, "warning")


async def test_rabbitmq_refusals_are_explained(space: Space) -> None:
    url = space.environment["PHOTO_AMQP_URL"]
    start, _, host = url.rpartition("@")
    wrong = {"PHOTO_AMQP_URL": f"{start.rpartition(':')[0]}:wrong@{host}"}
    _, checks = await _check(space.environment | wrong, "monitor")
    assert "wrong user or password" in checks["RabbitMQ"]["text"]
    nowhere = {"PHOTO_AMQP_URL": f"{url.rstrip('/')}/nowhere"}
    _, checks = await _check(space.environment | nowhere, "monitor")
    assert "virtual host does not exist" in checks["RabbitMQ"]["text"]
    async with await aio_pika.connect(url) as connection:
        channel = await connection.channel()
        queue = await channel.declare_queue(f"{space.prefix}resize", durable=True)
        status, checks = await _check(space.environment, "monitor")
        await queue.delete()
    assert status == 1
    assert "PHOTO_TOPOLOGY_PREFIX" in checks["RabbitMQ"]["remedy"]


async def test_settings_show_their_source_and_hide_secrets(space: Space, tmp_path: Path) -> None:
    secret = tmp_path / "secret"
    secret.write_text(WORDS)
    async with receiving() as receiver:
        own = {
            "PHOTO_WEBHOOK_SECRET_FILE": str(secret),
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook/battery",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.0/8",
            "PHOTO_SIGNING_SECRETS": WORDS.replace(" ", "-"),
        }
        status, output = await _run(space.environment | own, "--role", "notify", "--json")
        assert not receiver.calls
    assert status == 0
    assert "battery" not in output
    document = json.loads(output)
    settings = document["settings"]
    assert settings["PHOTO_WEBHOOK_SECRET"] == {"value": "****", "source": f"file {secret}"}
    assert settings["PHOTO_SIGNING_SECRETS"]["value"] == "****"
    assert settings["PHOTO_MONGO_URL"]["source"] == "environment"
    assert settings["PHOTO_CONCURRENCY"] == {"value": "1", "source": "default"}
    assert "plain-text secret" in document["checks"]["webhooks"]["text"]
    own.pop("PHOTO_WEBHOOK_ALLOWED_NETWORKS")
    _, checks = await _check(space.environment | own, "notify")
    assert "PHOTO_WEBHOOK_ALLOWED_NETWORKS" in checks["webhooks"]["remedy"]


async def test_check_waits_for_transient_problems(servers: EmbeddedServers, space: Space) -> None:
    """Kubernetes operators create users after the server has started."""
    space.storage.parent.mkdir(parents=True, exist_ok=True)
    space.storage.write_text("a file where the folder should be")
    user, password = space.name, "late"
    host = space.environment["PHOTO_AMQP_URL"].rpartition("@")[2]
    environment = space.environment | {"PHOTO_AMQP_URL": f"amqp://{user}:{password}@{host}"}
    process = await _start(environment, "--role", "monitor", "--wait", "60s")
    assert process.stdout is not None
    reasons = []
    async for line in process.stdout:
        if line.startswith(b"waiting for "):
            reasons.append(line.decode())
            if "not a directory" in reasons[-1]:
                space.storage.unlink()
            if "wrong user or password" in reasons[-1]:
                await servers.rabbitmq.rabbitmqctl("add_user", user, password)
                await servers.rabbitmq.rabbitmqctl("set_permissions", user, ".*", ".*", ".*")
    assert await process.wait() == 0
    assert {reason.split()[2] for reason in reasons} == {"storage:", "RabbitMQ:"}
    assert len(reasons) == len(set(reasons))


async def test_check_does_not_wait_for_permanent_problems(
    space: Space, tmp_path: Path, closed_port: int
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text("[web]\nqualty = 3\n")
    environment = {
        "PHOTO_AMQP_URL": f"amqp://127.0.0.1:{closed_port}/",
        "PHOTO_PRESETS_FILE": str(presets),
    }
    async with asyncio.timeout(DEADLINE_S):
        arguments = ("--role", "api,monitor", "--wait", "1h")
        status, output = await _run(space.environment | environment, *arguments)
    assert status == 1
    assert "presets     failed" in output
    assert "RabbitMQ    failed" in output
