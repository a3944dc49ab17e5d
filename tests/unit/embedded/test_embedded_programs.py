"""A data folder keeps the servers that made it, whatever the system has installed since."""

from dataclasses import replace
from pathlib import Path

import pytest

from photo_pipeline.embedded.mongod import MONGOD
from photo_pipeline.embedded.programs import choose_program, parse_series, recording_series
from photo_pipeline.embedded.rabbitmq import RABBITMQ, download_rabbitmq
from photo_pipeline.errors import EmbeddedServerError

DOWNLOADED = Path("downloaded")


def on_machine(kind, system, *, online=True):
    """Return *kind* on a machine that has the version *system*. A program's path is its version."""

    async def download():
        if not online:
            raise EmbeddedServerError("no network")
        return DOWNLOADED

    async def read_series(program):
        return parse_series(program.name)

    program = Path(system) if system else None
    return replace(kind, find_on_system=lambda: program, download=download, read_series=read_series)


async def start(kind, version, data, *, error=None):
    async with recording_series(kind, Path(version), data) as folder:
        folder.mkdir(exist_ok=True)
        if error:
            raise EmbeddedServerError(error)


@pytest.mark.parametrize(
    ("kind", "made_by", "system", "chosen"),
    [
        (RABBITMQ, None, None, "downloaded"),
        (RABBITMQ, None, "3.10.8", "3.10.8"),
        (RABBITMQ, "3.10.8", "3.10.25", "3.10.25"),
        (RABBITMQ, "3.9.13", "3.10.8", "3.10.8"),
        (RABBITMQ, "4.2.5", "3.10.8", "downloaded"),
        (RABBITMQ, "4.2.5", "4.3.0", "downloaded"),
        (MONGOD, "6.0.5", None, "downloaded"),
        (MONGOD, "7.0.34", "7.0.2", "7.0.2"),
        (MONGOD, "7.0.34", "8.3.7", "downloaded"),
        (MONGOD, "8.0.4", "unknown", "unknown"),
    ],
)
async def test_folder_gets_a_server_that_opens_it(tmp_path, kind, made_by, system, chosen):
    kind = on_machine(kind, system)
    if made_by:
        await start(kind, made_by, tmp_path)
    assert await choose_program(kind, tmp_path) == Path(chosen)


@pytest.mark.parametrize(
    ("kind", "made_by", "system", "message"),
    [
        (RABBITMQ, "3.10.8", None, r"RabbitMQ 3\.10.*Move .*/rabbitmq away.*pending webhooks"),
        (RABBITMQ, "4.0.5", "3.10.8", r"RabbitMQ 4\.0, which is not installed"),
        (MONGOD, "8.3.7", None, r"mongod of MongoDB 8\.3 first on PATH.*Do not delete"),
    ],
)
async def test_missing_server_gets_a_remedy(tmp_path, kind, made_by, system, message):
    kind = on_machine(kind, system)
    await start(kind, made_by, tmp_path)
    with pytest.raises(EmbeddedServerError, match=message):
        await choose_program(kind, tmp_path)


async def test_only_a_newer_server_replaces_a_failed_download(tmp_path):
    newer = on_machine(MONGOD, "8.0.4", online=False)
    await start(newer, "7.0.34", tmp_path)
    assert await choose_program(newer, tmp_path) == Path("8.0.4")
    with pytest.raises(EmbeddedServerError, match="no network"):
        await choose_program(on_machine(MONGOD, "6.0.5", online=False), tmp_path)


async def test_failed_start_blames_the_series_only_if_it_has_changed(tmp_path):
    kind = on_machine(RABBITMQ, None)
    await start(kind, "3.10.8", tmp_path)
    with pytest.raises(EmbeddedServerError, match=r"exited\n.*written by RabbitMQ 3\.10"):
        await start(kind, "4.0.5", tmp_path, error="exited\nan Erlang dump")
    with pytest.raises(EmbeddedServerError, match=r"^exited\ndisk full$"):
        await start(kind, "3.10.8", tmp_path, error="exited\ndisk full")


async def test_folder_without_a_record_gets_its_last_working_server(tmp_path):
    (tmp_path / "mongod").mkdir()
    (tmp_path / "mongod/mongod.log").write_text(
        '{"t":"10:45:55.629","attr":{"buildInfo":{"version":"7.0.34"}}}\n'
        '{"t":"10:45:56.001","msg":"Waiting for connections"}\n'
        '{"t":"11:02:10.113","attr":{"buildInfo":{"version":"8.3.7"}}}\n'
        '{"t":"11:02:11.520","msg":"Wrong mongod version"}\n'
    )
    assert await choose_program(on_machine(MONGOD, "8.3.7"), tmp_path) == DOWNLOADED


async def test_cache_path_with_a_space_is_refused_before_the_download(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "my cache"))
    with pytest.raises(EmbeddedServerError, match=r"path has ' '\. Set XDG_CACHE_HOME"):
        await download_rabbitmq()
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(("system", "remedy"), [(None, "Install .* apt-get"), ("3.9.13", "Move")])
async def test_package_is_the_first_remedy_only_without_rabbitmq(tmp_path, system, remedy):
    kind = on_machine(RABBITMQ, system)
    await start(kind, "3.10.8", tmp_path)
    with pytest.raises(EmbeddedServerError, match=rf"not installed\. {remedy}"):
        await choose_program(kind, tmp_path)
