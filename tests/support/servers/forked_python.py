"""Let a shell script run ``python -m MODULE`` as a fork, which saves the time of the imports.

The forks come from a small template of their own: the usual template loads models, and needs a
running event loop, which a test that waits for a shell lacks. Run as a module, this is that
template.
"""

import os
import runpy
import shlex
import socket
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from functools import cache
from importlib import import_module
from pathlib import Path

from support.paths import ROOT
from support.servers.template import QuickExit, serve_forks

MODULES = (
    "unittest.mock",
    "photo_pipeline.cli.commands",
    "photo_pipeline.cli.site_steps",
    "photo_pipeline.roles.presets_file",
    "photo_pipeline.site.init",
    "photo_pipeline.site.growing",
    "photo_pipeline.site.installation",
    "photo_pipeline.site.ports",
    "photo_pipeline.site.preparation",
)

_CLIENT = """
import json, os, socket, sys
path, option, module, *arguments = sys.argv[1:]
assert option == "-m", "only a module can be forked"
with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as template:
    template.connect(path)
    request = json.dumps([module, arguments, dict(os.environ), os.getcwd()])
    socket.send_fds(template, [request.encode()], [0, 1, 2])
    status = None
    while status is None:
        message = template.recv(1024)
        if not message:
            sys.exit(f"the template has ended before {module} {arguments}")
        _, status = json.loads(message)
sys.exit(status if status >= 0 else 128 - status)
"""

_running = ExitStack()


@cache
def forked_python() -> Path:
    """Return a program that takes ``-m MODULE ARGUMENT...``, and start its template.

    The fork has the standard streams, variables and working folder of that program, and ends with
    it. PYTHONPATH and other variables that Python reads at its start have no effect.
    """
    folder = Path(_running.enter_context(tempfile.TemporaryDirectory()))
    path = str(folder / "socket")
    _start_template(path)
    program = folder / "python"
    client = shlex.join([sys.executable, "-ISc", _CLIENT, path])
    program.write_text(f'#!/bin/sh\nexec {client} "$@"\n')
    program.chmod(0o755)
    return program


def end_forked_python() -> None:
    _running.close()


def _start_template(path: str) -> None:
    channel, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    folders = (ROOT / "src", ROOT / "tests")
    with theirs, socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(path)
        listener.listen()  # a client can connect at once, and then waits for the imports
        template = subprocess.Popen(
            [sys.executable, "-P", "-m", __name__, str(listener.fileno())],
            stdin=theirs,
            pass_fds=[listener.fileno()],
            cwd=ROOT,  # the test's folder may be removed
            env={"HOME": "/nonexistent", "PYTHONPATH": os.pathsep.join(map(str, folders))},
        )
    _running.callback(template.wait)
    _running.callback(channel.close)  # ends the template


def main() -> None:
    quick_exit = QuickExit()
    listener = socket.socket(fileno=int(sys.argv[1]))
    for name in MODULES:
        import_module(name)
    module = serve_forks(listener)
    try:
        runpy.run_module(module, run_name="__main__", alter_sys=True)
    except SystemExit as ending:
        quick_exit.status = ending.code
        raise


if __name__ == "__main__":
    main()
