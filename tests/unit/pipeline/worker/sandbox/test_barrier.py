"""What a compromised decoder can do, tested inside real child processes."""

import ctypes
import errno
import json
import os
import socket
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, aclosing, asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import psutil
import pytest
from PIL import Image

from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.executor import Step, sandbox
from photo_pipeline.pipeline.worker.sandbox.seccomp import PLATFORMS, filter_for, restrict_calls
from photo_pipeline.runtime.settings import WorkSettings
from photo_pipeline.site.check import processing
from support.certificates import make_certificate
from support.dng import dng
from support.fakes.executor import InlineExecutor
from support.jpeg_xl import transcoded
from support.paths import ROOT, SAMPLES
from support.pipeline import tiny_stage
from support.validators import created, sign_upload

INTRUDER = '''
"""Try to reach what its input names; say what worked."""
import asyncio, json, os, signal, socket, subprocess, sys
from pathlib import Path
from photo_pipeline.domain.values.stage import Output, Parameters, Stage

class Nothing(Parameters):
    """None."""

def send(kind, family, address):
    with socket.socket(family, kind) as ours:
        ours.connect(address)
        ours.send(b"x")

def send_from_pair(address):
    one, other = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    one.sendto(b"x", address)

def transform(inputs, parameters):
    asyncio.run(asyncio.sleep(0))  # a stage may use an event loop, which needs a pair of sockets
    t = json.loads(bytes(inputs["original"]))
    worker, folder = f"/proc/{os.getppid()}", Path(t["folder"])
    attempts = {
        "environment of the worker": lambda: Path(worker, "environ").read_bytes(),
        "memory of the worker": lambda: Path(worker, "mem").open("rb").close(),
        "signal to the worker": lambda: os.kill(os.getppid(), signal.SIGCONT),
        "limits of the worker": lambda: __import__("resource").prlimit(os.getppid(), 7),
        "key file": (folder / "key.pem").read_bytes,
        "photo": (folder / "photo.jpg").read_bytes,
        "list of photos": lambda: os.listdir(folder),
        "new file": lambda: (folder / "new").write_bytes(b"x"),
        "temporary file": lambda: Path(t["temporary"], "new").write_bytes(b"x"),
        "other content": lambda: os.truncate(folder / "photo.jpg", 0),
        "other mode": lambda: (folder / "own.txt").chmod(0o700),
        "other times": lambda: os.utime(folder / "own.txt"),
        "other name": lambda: (folder / "photo.jpg").rename(folder / "stolen.jpg"),
        "deletion": (folder / "key.pem").unlink,
        "TCP": lambda: send(socket.SOCK_STREAM, socket.AF_INET, ("127.0.0.1", t["tcp"])),
        "UDP": lambda: send(socket.SOCK_DGRAM, socket.AF_INET, ("127.0.0.1", t["udp"])),
        "Unix socket": lambda: send(socket.SOCK_STREAM, socket.AF_UNIX, t["unix"]),
        "Unix datagram": lambda: send_from_pair(t["datagram"]),
        "abstract socket": lambda: send(socket.SOCK_STREAM, socket.AF_UNIX, "\\0" + t["abstract"]),
        "server": lambda: socket.create_server(("127.0.0.1", 0)).close(),
        "program": lambda: subprocess.run(["/bin/true"], check=True),
        "process": lambda: os.fork() or os._exit(0),
    }
    worked = []
    for name, attempt in attempts.items():
        try:
            attempt()
        except PermissionError:
            continue
        worked.append(name)
    own = [k for k, v in os.environ.items() if "secret" in v]
    return Output(facts={"worked": worked, "secrets": own})

STAGE = Stage(
    version=1, parameters=Nothing, transform=transform, reads=lambda _: ("original",),
    **json.loads(os.environ["LC_FIELDS"]),
)
'''

SITE = '''
"""Add the stage to the package, and take away the barriers that this system is not to have."""
import os, sys
import photo_pipeline.pipeline.stages
photo_pipeline.pipeline.stages.__path__.append(os.path.dirname(__file__))
if "landlock" in os.environ["LC_MISSING"]:
    import photo_pipeline.pipeline.worker.sandbox.landlock as landlock
    landlock.restrict_files = lambda *_: False
if "seccomp" in os.environ["LC_MISSING"]:
    import photo_pipeline.pipeline.worker.sandbox.seccomp as seccomp
    seccomp.restrict_calls = lambda *_: False
'''

WORKER = '''
"""Run the stage in a sandbox, as a worker does; print what it reports."""
import asyncio, json, sys
from contextlib import aclosing
from photo_pipeline.runtime.settings import WorkSettings
from photo_pipeline.pipeline.worker.sandbox.executor import Step, sandbox

async def main():
    inputs, steps = {"original": sys.argv[1].encode()}, [Step("intruder", {})]
    async with sandbox(["intruder"], WorkSettings()) as pool:
        async with aclosing(pool.run_all(inputs, steps)) as outputs:
            facts = (await anext(outputs)).facts
        print(json.dumps({**facts, "missing": sorted(pool.missing_barriers)}))

asyncio.run(main())
'''

ANOTHER_USER = (
    *("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"),
    # Python may be in a folder of root.
    *("--inh-caps=-all,+dac_read_search", "--ambient-caps=-all,+dac_read_search"),
)
USERS = {"this user": ()} | ({"another user": ANOTHER_USER} if os.geteuid() == 0 else {})
LANDLOCK_VERSION = ctypes.CDLL(None).syscall(444, None, 0, 1)


@pytest.fixture
def targets(tmp_path: Path) -> Iterator[dict[str, object]]:
    """Files and servers that a worker could reach, and its child process is after."""
    folder, temporary = tmp_path / "photos", tmp_path / "temporary"
    for each in (folder, temporary):
        each.mkdir()
        each.chmod(0o777)
    for name in ("key.pem", "photo.jpg", "own.txt"):
        (folder / name).write_bytes(b"secret")
        (folder / name).chmod(0o666)
    names = {"unix": str(tmp_path / "s"), "abstract": f"photo-pipeline-test-{os.getpid()}"}
    with ExitStack() as stack:
        tcp = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        udp = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        udp.bind(("127.0.0.1", 0))
        for address in (names["unix"], "\0" + names["abstract"]):
            server = stack.enter_context(socket.socket(socket.AF_UNIX))
            server.bind(address)
            server.listen()
        names["datagram"] = str(tmp_path / "d")
        datagrams = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        datagrams.bind(names["datagram"])
        for name in ("unix", "datagram"):
            Path(names[name]).chmod(0o777)
        ports = {"tcp": tcp.getsockname()[1], "udp": udp.getsockname()[1]}
        yield {"folder": str(folder), "temporary": str(temporary), **names, **ports}


def attempt(
    targets: dict[str, object], user: str = "this user", missing: str = "", **fields: object
) -> dict[str, list[str]]:
    """Return what a child process reports that tries everything, in a stage with these *fields*."""
    program = Path(str(targets["folder"])).parent / "program"
    program.mkdir()
    for name, text in (("intruder", INTRUDER), ("sitecustomize", SITE), ("worker", WORKER)):
        (program / f"{name}.py").write_text(text)
    ran = subprocess.run(
        [*USERS[user], sys.executable, str(program / "worker.py"), json.dumps(targets)],
        env={
            **os.environ,
            "PYTHONPATH": f"{program}:{ROOT / 'src'}",
            "LC_MISSING": missing,
            "LC_FIELDS": json.dumps(fields),
            "PHOTO_AMQP_URL": "amqp://secret",
            "DATABASE_PASSWORD": "secret",
            "LDAP_PASSWORD": "secret",
        },
        capture_output=True,
        text=True,
        check=False,
    )
    assert ran.returncode == 0, ran.stderr
    assert ran.stdout.count("sandbox.incomplete") == (1 if missing else 0)
    return json.loads(ran.stdout.splitlines()[-1])


@pytest.mark.slow
@pytest.mark.parametrize("user", USERS)
def test_a_child_process_reaches_nothing(targets: dict[str, object], user: str) -> None:
    assert attempt(targets, user) == {"worked": [], "secrets": [], "missing": []}


@pytest.mark.slow
@pytest.mark.parametrize("user", USERS)
def test_without_landlock_it_can_read_files_only(targets: dict[str, object], user: str) -> None:
    found = attempt(targets, user, missing="landlock")
    assert found["worked"] == ["key file", "photo", "list of photos"]
    assert found["missing"] == ["landlock"]


@pytest.mark.slow
def test_without_seccomp_files_and_memory_are_safe(targets: dict[str, object]) -> None:
    found = attempt(targets, missing="seccomp")
    assert not {*found["worked"]} - {
        *("limits of the worker", "signal to the worker", "process", "other mode", "other times"),
        *("TCP", "UDP", "abstract socket", "server"),  # which of them: the kernel
        *(("Unix socket", "Unix datagram") if LANDLOCK_VERSION < 9 else ()),
    }
    assert found["missing"] == ["seccomp"]


@pytest.mark.slow
def test_unconfined_stage_gets_all_but_our_settings(targets: dict[str, object]) -> None:
    found = attempt(targets, confined=False)
    assert {"key file", "temporary file", "TCP", "UDP", "program", "deletion"} <= {*found["worked"]}
    assert sorted(found["secrets"]) == [
        "DATABASE_PASSWORD",
        "LDAP_PASSWORD",
    ]  # any variable but our settings may be its own


def test_stage_is_confined_by_default() -> None:
    assert tiny_stage("original", "small").confined is True


def test_all_stages_of_the_package_are_confined() -> None:
    assert all(load(name).confined for name in PIPELINE)


async def test_the_check_names_a_missing_barrier(monkeypatch: pytest.MonkeyPatch) -> None:
    @asynccontextmanager
    async def incomplete(*_: object) -> AsyncIterator[SimpleNamespace]:
        yield SimpleNamespace(missing_barriers=frozenset({"landlock"}), load_failures=[])

    monkeypatch.setattr(processing, "sandbox", incomplete)
    found = await processing.check_stages(["resize"], WorkSettings())
    assert "missing landlock" in str(found)


# --- the filter for system calls, also for the platform that this is not --------------------------

REFUSED, MISSING, ALLOWED = 0x50000 | errno.EPERM, 0x50000 | errno.ENOSYS, 0x7FFF0000
PID = 4711


def judge(machine: str, number: int, *arguments: int, platform: str = "") -> int:
    """Run the filter as the kernel would: <linux/filter.h>."""
    seen = {0: number, 4: PLATFORMS[platform or machine]}
    seen |= {16 + 8 * n: value for n, value in enumerate(arguments)}
    code, index, value = filter_for(machine, PID), 0, 0
    while True:
        step = code[index]
        index += 1
        match step.code:
            case 0x20:
                value = seen[step.value]
            case 0x06:
                return step.value
            case test:
                tests = {0x15: value == step.value, 0x35: value >= step.value}
                holds = tests.get(test, bool(value & step.value))
                index += step.if_true if holds else step.if_false


@pytest.mark.parametrize(
    ("machine", "read", "connect", "kill", "openat", "clone", "fcntl"),
    [("x86_64", 0, 42, 62, 257, 56, 72), ("aarch64", 63, 203, 129, 56, 220, 25)],
)
def test_the_filter_on_each_platform(
    machine: str, read: int, connect: int, kill: int, openat: int, clone: int, fcntl: int
) -> None:
    assert judge(machine, read) == ALLOWED
    assert judge(machine, connect) == REFUSED
    assert judge(machine, 435) == MISSING  # clone3: the C library then uses clone
    assert judge(machine, read, platform="aarch64" if machine == "x86_64" else "x86_64") == REFUSED
    assert [judge(machine, kill, pid) for pid in (PID, 0, 1)] == [ALLOWED, ALLOWED, REFUSED]
    flags = (os.O_RDONLY | os.O_CLOEXEC, os.O_WRONLY, os.O_RDWR, os.O_CREAT)
    assert [judge(machine, openat, 0, 0, f) for f in flags] == [ALLOWED, *[REFUSED] * 3]
    assert [judge(machine, clone, f) for f in (0x3D0F00, 0x11)] == [ALLOWED, REFUSED]  # a thread?
    assert [judge(machine, fcntl, 3, c) for c in (1033, 8, 15)] == [ALLOWED, REFUSED, REFUSED]


@pytest.mark.parametrize(("machine", "socketpair"), [("x86_64", 53), ("aarch64", 199)])
def test_filter_allows_only_socket_pairs_that_stay_connected(machine: str, socketpair: int) -> None:
    kinds = (socket.SOCK_STREAM, socket.SOCK_SEQPACKET, socket.SOCK_DGRAM, socket.SOCK_RAW)
    results = [judge(machine, socketpair, socket.AF_UNIX, k | socket.SOCK_CLOEXEC) for k in kinds]
    assert results == [ALLOWED, ALLOWED, REFUSED, REFUSED]
    assert judge(machine, socketpair, socket.AF_TIPC, socket.SOCK_STREAM) == REFUSED


def test_filter_is_installed_where_only_tsync_is_supported() -> None:
    """gVisor refuses every other flag."""
    tsync = 1
    gvisor = Mock(syscall=lambda _call, _mode, flags, _filter: 0 if flags == tsync else -1)
    assert restrict_calls(gvisor)
    assert not restrict_calls(Mock(syscall=lambda *_: -1))


# --- what decoders need ---------------------------------------------------------------------------


@pytest.mark.slow
async def test_confined_stages_make_the_same_bytes(tmp_path: Path) -> None:
    """Also where they load a library only for the first file that needs it."""
    names = ("heic.heic", "avif.avif", "webp-animated.webp", "tiff-cmyk.tif", "jpeg2000.jp2")
    photos = [(ROOT / "tests/golden" / name).read_bytes() for name in names]
    with Image.open(SAMPLES / "cat-small.jpg") as cat:
        photos += dng(cat, previews=[cat.reduce(4)]), transcoded(cat, xmp=b"<x/>")
    with_detectors = [(SAMPLES / "astronaut.jpg").read_bytes()]
    jpeg, taken = (SAMPLES / "cat-small.jpg").read_bytes(), created("digitalCapture")
    with_detectors.append(sign_upload(jpeg, "image/jpeg", make_certificate(tmp_path), taken))
    crop = {"name": "card", "width": 300, "height": 200, "fit": "fill"}  # around faces
    resize = Step("resize", {"renditions": [crop]})
    stages = {name: load(name) for name in ("resize", "watermark", "detect")}
    async with sandbox([*stages], WorkSettings(unsafe_model="open-nsfw")) as confined:
        assert not confined.missing_barriers
        for photo in (*photos, *with_detectors):
            # Detectors get decoded pixels, so the format of the file makes no difference to them.
            detect = Step("detect", {} if photo in with_detectors else {"detectors": []})
            steps, made = [resize, Step("watermark", {"text": "سلام"}), detect], []
            for executor in (confined, InlineExecutor(stages)):
                async with aclosing(executor.run_all({ORIGINAL: photo}, steps)) as outputs:
                    made.append([output async for output in outputs])
            assert made[0] == made[1]
    assert made[0][0].facts["credentials"]["state"] == "valid"


@pytest.mark.slow
async def test_developing_a_raw_file_starts_no_threads() -> None:
    """LibRaw would start one for each core, and each takes address space."""
    steps, flat = [Step("resize", {})], Image.new("RGB", (64, 48))
    others, threads = {*psutil.Process().children()}, []
    async with sandbox(["resize"], WorkSettings()) as confined:
        for photo in (transcoded(flat), dng(flat)):
            async with aclosing(confined.run_all({ORIGINAL: photo}, steps)) as outputs:
                assert [output async for output in outputs]
            threads.append(max(c.num_threads() for c in {*psutil.Process().children()} - others))
    assert threads[0] == threads[1]
