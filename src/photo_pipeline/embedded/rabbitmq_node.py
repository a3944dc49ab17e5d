"""Configure a RabbitMQ node in one folder, without epmd (Erlang's port mapper daemon)."""

import asyncio
import functools
import os
import re
import secrets
from collections.abc import Mapping, Sequence
from pathlib import Path

from photo_pipeline.embedded.launch import Launch, base_environment, stored_text
from photo_pipeline.embedded.ports import LOOPBACK

PORTS = 3  # AMQP, Erlang distribution, and an epmd port on which nothing listens
USER = "photo_pipeline"
FOLDERS = ("home", "log", "conf", "schema")
LOG = "log/rabbitmq.log"
AMQP_HEADER = b"AMQP\x00\x00\x09\x01"
METHOD_FRAME = b"\x01"  # the broker responds to the header with connection.start
PROBE_TIMEOUT_S = 2.0  # longer than a busy broker needs for one frame
# Acknowledged messages stay in memory until the write-ahead log is full: 512 MB by default.
MAX_WAL_BYTES = 64 * 2**20
# This path leads to the database through the node's working directory. It replaces the real path,
# which RabbitMQ 3.10 cannot always use: its quorum queues crash on characters beyond Latin-1, and
# its check of free disk space fails on a space and hangs on an apostrophe.
PLAIN_DATABASE = Path("/proc/self/cwd/mnesia")
# Matches a queue's data_dir: a string, or a list of code points if the path is not Latin-1.
QUEUE_FOLDER = re.compile(rb'(data_dir =>\s*)(?:"(?:[^"\\]|\\.)*"|\[[\d,\s]*\])')


def plan(scripts: Path, folder: Path, ports: Sequence[int]) -> Launch:
    """Configure a node in *folder* and return how to start it.

    *scripts* is the folder of RabbitMQ's own scripts. Raises OSError when *folder* is not writable.
    """
    amqp, *_ = ports
    for name in FOLDERS:
        (folder / name).mkdir(mode=0o700, parents=True, exist_ok=True)
    folder.chmod(0o700)
    # The database belongs to one node name, so the name stays when the ports change.
    node = stored_text(folder / "node", lambda: f"photo-pipeline-{secrets.token_hex(4)}@localhost")
    password = stored_text(folder / "password", lambda: secrets.token_hex(16))
    stored_text(folder / "home/.erlang.cookie", lambda: secrets.token_hex(16))
    _write_configuration(folder / "conf", amqp, password)
    _update_queue_folders(folder / "mnesia")
    return Launch(
        name="rabbitmq-server",
        url=f"amqp://{USER}:{password}@{LOOPBACK}:{amqp}/",
        command=[str(_unwrapped(scripts / "rabbitmq-server"))],
        environment=_environment(scripts, folder, node, ports),
        folder=folder,
        database=folder / "mnesia",
        log=folder / LOG,
        needs="Erlang",
        ports=ports,
        probe=functools.partial(speaks_amqp, LOOPBACK, amqp),
    )


def _unwrapped(script: Path) -> Path:
    """Bypass conda-forge's wrapper, whose change of directory would move PLAIN_DATABASE."""
    target = script.resolve()
    return target.with_name(script.name) if target.name == "rabbitmq-script-wrapper" else script


def _write_configuration(conf: Path, amqp: int, password: str) -> None:
    settings = {
        "listeners.tcp.1": f"{LOOPBACK}:{amqp}",
        # RabbitMQ reads these two settings only when it creates the database.
        "default_user": USER,
        "default_pass": password,
        # Detect a worker that hangs after 30 s; by default that takes three minutes.
        "heartbeat": "10",
        "disk_free_limit.absolute": "50MB",
        "raft.wal_max_size_bytes": str(MAX_WAL_BYTES),  # RabbitMQ 4.3 ignores it
        "log.console": "false",
        "log.file.level": "info",
        "log.file.rotation.size": str(10 * 2**20),
        "log.file.rotation.count": "2",
    }
    text = "".join(f"{key} = {value}\n" for key, value in settings.items())
    (conf / "rabbitmq.conf").write_text(text, encoding="ascii")
    # With the management plugin a clean stop takes 6 s instead of 1 s.
    (conf / "enabled_plugins").write_text("[].\n", encoding="ascii")
    # Without this file the scripts read /etc/rabbitmq/rabbitmq-env.conf.
    (conf / "rabbitmq-env.conf").write_text("", encoding="ascii")


def _update_queue_folders(database: Path) -> None:
    """Write PLAIN_DATABASE into the settings of each quorum queue in *database*.

    RabbitMQ 3.10 looks for a queue at the path in its settings. A stored queue may have the real
    path there, which is wrong once somebody has moved the data folder.
    """
    for file in database.glob("*/quorum/*/*/config"):
        node_folder = file.parent.parent
        data_dir = PLAIN_DATABASE / node_folder.relative_to(database)
        settings = file.read_bytes()
        updated = QUEUE_FOLDER.sub(rb'\g<1>"%s"' % bytes(data_dir), settings)
        if updated != settings:
            new = file.with_name("config.new")
            with new.open("wb") as output:
                output.write(updated)
                output.flush()
                os.fsync(output.fileno())  # without its settings a queue is lost
            new.replace(file)


def _environment(scripts: Path, folder: Path, node: str, ports: Sequence[int]) -> Mapping[str, str]:
    amqp, distribution, epmd = ports
    erlang_loopback = "{" + LOOPBACK.replace(".", ",") + "}"  # Erlang writes an address as a tuple
    arguments = [
        # If the Erlang VM starts with a node name, RabbitMQ does not launch epmd, a daemon that
        # would outlive it. Instead of asking epmd, the VM and rabbitmqctl use a fixed port.
        f"-sname {node} -erl_epmd_port {distribution}",
        f"-kernel inet_dist_listen_min {distribution} -kernel inet_dist_listen_max {distribution}",
        f"-kernel inet_dist_use_interface {erlang_loopback}",
        # The boot reads thousands of files. On virtual machines that wake processors slowly, it
        # took 12 s when Erlang slept after each file, and 4 s with short busy waiting. An idle
        # broker uses the same CPU time either way.
        "+sbwtdio short",
        # If a message's retry delay ends while RabbitMQ starts, its dead letter exchange may not
        # exist yet. Make RabbitMQ forward the message again after 5 s instead of 3 min.
        "-rabbit dead_letter_worker_publisher_confirm_timeout 5000",
        # The limit since RabbitMQ 4.3. With its name in rabbitmq.conf, 4.2 would not start.
        f"-rabbit quorum_wal_max_size_bytes {MAX_WAL_BYTES}",
    ]
    tool_arguments = [
        f"-erl_epmd_port {distribution} -dist_listen false",
        # Turn off busy waiting in rabbitmqctl. On busy processors a call then takes 3 s instead of
        # 18 s, and on idle processors 1.2 s instead of 0.8 s.
        "+sbwt none +sbwtdcpu none +sbwtdio none",
    ]
    return {
        **base_environment(scripts),
        # The Erlang cookie is in HOME.
        "HOME": str(folder / "home"),
        "RABBITMQ_CONF_ENV_FILE": str(folder / "conf/rabbitmq-env.conf"),
        "RABBITMQ_CONFIG_FILE": str(folder / "conf/rabbitmq"),
        "RABBITMQ_ADVANCED_CONFIG_FILE": str(folder / "conf/advanced.config"),
        "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "conf/enabled_plugins"),
        "RABBITMQ_MNESIA_BASE": str(PLAIN_DATABASE),
        "RABBITMQ_LOG_BASE": str(folder / "log"),
        "RABBITMQ_LOGS": str(folder / LOG),
        "RABBITMQ_PID_FILE": str(folder / "node.pid"),
        "RABBITMQ_GENERATED_CONFIG_DIR": str(folder / "schema"),
        "RABBITMQ_SCHEMA_DIR": str(folder / "schema"),
        "ERL_CRASH_DUMP": str(folder / "log/crash"),
        "ERL_CRASH_DUMP_SECONDS": "0",  # no crash dump: it takes long and contains all messages
        "RABBITMQ_NODENAME": node,
        "RABBITMQ_USE_LONGNAME": "false",
        "RABBITMQ_NODE_PORT": str(amqp),
        "RABBITMQ_NODE_IP_ADDRESS": LOOPBACK,
        "RABBITMQ_DIST_PORT": str(distribution),
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": " ".join(arguments),
        "RABBITMQ_CTL_ERL_ARGS": " ".join(tool_arguments),
        # The boot asks epmd here whether the node name is taken. Nothing may listen on this port:
        # our distribution port, for example, would make the boot wait for 10 s.
        "ERL_EPMD_PORT": str(epmd),
        "ERL_EPMD_ADDRESS": LOOPBACK,
        # This applies to every Erlang VM. Some rabbitmqctl commands, such as an unknown command,
        # start another VM that would launch epmd.
        "ERL_AFLAGS": "-start_epmd false",
        # This makes the script exec the node, so that the node keeps the script's pid.
        "RUNNING_UNDER_SYSTEMD": "true",
    }


async def speaks_amqp(host: str, port: int) -> bool:
    try:
        async with asyncio.timeout(PROBE_TIMEOUT_S):
            reader, writer = await asyncio.open_connection(host, port)
            try:
                writer.write(AMQP_HEADER)
                return await reader.read(1) == METHOD_FRAME
            finally:
                writer.close()
    except OSError:  # includes TimeoutError
        return False
