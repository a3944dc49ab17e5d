"""Install the client and the service as the manual says, with packages from the index."""

import asyncio
import json
import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import aiohttp
import pytest
from uv import find_uv_bin

from support.manual import blocks, page, section
from support.models import USUAL_NSFW_MODEL
from support.paths import ROOT, SAMPLES
from support.servers.processes import NO_GATE, Fleet

pytestmark = pytest.mark.long

REFERENCE = page("reference/python-client")
PROGRAM, DJANGO_VIEWS, FLASK_VIEWS, _ = blocks(
    "python", section(REFERENCE, "Flask, Django and other synchronous code")
)
(TEST,) = blocks("python", section(REFERENCE, "Test with the fixture"))
UV = find_uv_bin()
SERVER_PACKAGES = {"aio-pika", "motor", "numpy", "pillow", "pymongo"}
CLIENT_TESTS = (
    "tests/unit/client",
    "--ignore=tests/unit/client/test_installation.py",
    "--deselect=tests/unit/client/test_sync_client.py::test_mypy",
    "tests/e2e/contracts/test_client.py",
    "tests/e2e/contracts/test_client_transports.py",
)

DJANGO_SITE = """
import django
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.urls import path
from types import SimpleNamespace

databases = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
apps = ["django.contrib.auth", "django.contrib.contenttypes"]
settings.configure(
    DEBUG=True, ROOT_URLCONF=__name__, SECRET_KEY="-", DATABASES=databases, INSTALLED_APPS=apps
)
django.setup()

import views

def upload(request):
    user_id = request.GET.get("user")
    request.user = SimpleNamespace(pk=user_id, is_authenticated=user_id is not None)
    connection.cursor().execute("SELECT 1")  # refused while another greenlet runs an event loop
    return views.upload(request)

urlpatterns = [path("upload", upload), path("webhook", views.webhook)]
app = get_wsgi_application()
"""
DJANGO_FIELDS = """
import sys
from pathlib import Path
import django
from django.conf import settings
from django.core.files import File
from django.db import models
from photo_pipeline.client import SyncClient

client = SyncClient(sys.argv[1])
samples = Path(sys.argv[2])
settings.configure(MEDIA_ROOT=samples)
django.setup()

class Listing(models.Model):
    image = models.ImageField()

    class Meta:
        app_label = "shop"

def upload(field):
    return client.picture(client.upload(field).id, "original")

cat = (samples / "cat-small.jpg").read_bytes()
unread, measured = (Listing(image="cat-small.jpg").image for _ in range(2))
assert measured.width
assert upload(unread) == upload(measured) == cat
assert unread.closed and measured.closed
assert unread.read() == cat

with open(samples / "astronaut.jpg", "rb") as file:
    unsaved = Listing(image=File(file, "cat-small.jpg")).image
    assert upload(unsaved) == unsaved.read() != cat
try:
    upload(unsaved)
except ValueError:
    pass
else:
    sys.exit("the stored file with the same name was uploaded")
"""
FLASK_SITE = """
from flask import request, session
from views import app

app.secret_key = "-"
app.before_request(lambda: session.update(user_id=request.args.get("user")))
"""


def run(*command: object, cwd: Path, **variables: str) -> str:
    own = {name: value for name, value in os.environ.items() if name != "VIRTUAL_ENV"}
    environment = own | {"PYTEST_ADDOPTS": "", "UV_PYTHON": sys.executable} | variables
    result = subprocess.run(
        list(map(str, command)),
        cwd=cwd,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def installed(folder: Path) -> set[str]:
    listed = run(UV, "pip", "list", "--format=json", "--python=.venv", cwd=folder)
    return {each["name"].lower() for each in json.loads(listed)}


@pytest.fixture(scope="module")
def repository(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A repository with the current files, whether or not the checkout has committed them."""
    folder = tmp_path_factory.mktemp("repository")
    for name in ("src", "deploy/client"):
        shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, folder)
    git = ("git", "-c", "user.name=test", "-c", "user.email=test@example.org")
    for command in (("init",), ("add", "."), ("commit", "-m", "test"), ("tag", "COMMIT")):
        run(*git, *command, cwd=folder)
    return folder


@pytest.fixture(scope="module")
def lines(repository: Path) -> list[str]:
    """The manual's lines: the client, the client with the fixture, and pytest."""
    text = "".join(blocks("requirements", section(REFERENCE, "Installation")))
    url = f"file://localhost{repository}"  # pip 23 refuses a URL without a host
    return text.replace("https://example.org/photo-pipeline", url).splitlines()


@pytest.mark.parametrize("source", ["git", "wheel"])
def test_pip_installs_no_server_package(
    repository: Path, lines: list[str], tmp_path: Path, source: str
) -> None:
    run(sys.executable, "-m", "venv", ".venv", cwd=tmp_path)
    requirement = lines[0]
    if source == "wheel":
        run(".venv/bin/pip", "wheel", "--no-deps", repository / "deploy/client", cwd=tmp_path)
        (requirement,) = tmp_path.glob("*.whl")
    run(".venv/bin/pip", "install", requirement, cwd=tmp_path)
    (tmp_path / "photo_service.py").write_text(PROGRAM)
    run(".venv/bin/python", "-c", "import photo_service", cwd=tmp_path)
    assert not installed(tmp_path) & SERVER_PACKAGES


def test_uv_locks_the_client_beside_versions_that_the_server_excludes(
    lines: list[str], tmp_path: Path
) -> None:
    run(UV, "init", "--bare", "--name=site", cwd=tmp_path)
    run(UV, "add", lines[0], "rich<15", cwd=tmp_path)
    assert "photo-pipeline" in installed(tmp_path)
    assert not installed(tmp_path) & SERVER_PACKAGES


def test_extra_adds_the_fixture_only_for_development(lines: list[str], tmp_path: Path) -> None:
    (tmp_path / "photo_service.py").write_text(PROGRAM)
    (tmp_path / "test_photo_service.py").write_text(TEST)
    (tmp_path / "conftest.py").write_text(
        f"from photo_pipeline.testing import launcher\nlauncher.DEFAULTS.update({USUAL_NSFW_MODEL})"
    )
    run(UV, "init", "--bare", "--name=site", cwd=tmp_path)
    run(UV, "add", lines[0], cwd=tmp_path)
    run(UV, "add", "--dev", *lines[1:], cwd=tmp_path)
    assert "1 passed" in run(".venv/bin/pytest", cwd=tmp_path)
    run(UV, "sync", "--no-dev", cwd=tmp_path)
    assert not installed(tmp_path) & SERVER_PACKAGES


@pytest.mark.parametrize(
    ("framework", "views", "site", "options"),
    [
        ("django", DJANGO_VIEWS, DJANGO_SITE, ["--worker-class=gevent"]),
        ("flask", FLASK_VIEWS, FLASK_SITE, ["--worker-class=gevent", "--preload"]),
        ("flask", FLASK_VIEWS, FLASK_SITE, ["--workers=2", "--threads=2", "--preload"]),
    ],
    ids=["django-gevent", "flask-gevent-preload", "flask-threads"],
)
async def test_views_work_concurrently_under_gunicorn(
    fleet: Fleet, lines: list[str], tmp_path: Path, framework, views, site, options
) -> None:
    for name, text in (("photo_service", PROGRAM), ("views", views), ("wsgi", site)):
        (tmp_path / f"{name}.py").write_text(text)
    run(UV, "init", "--bare", "--name=site", cwd=tmp_path)
    run(UV, "add", lines[0], framework, "gunicorn[gevent]", cwd=tmp_path)
    api = await fleet.start_api("api,workers")

    def photo_form() -> aiohttp.FormData:
        form = aiohttp.FormData()
        form.add_field("photo", (SAMPLES / "cat-small.jpg").read_bytes(), filename="cat.jpg")
        return form

    async def upload_and_show() -> str:
        async with http.post(f"{url}/upload?user=7", data=photo_form()) as response:
            assert response.status == 200, await response.text()
            photo = await response.json()
        async with http.get(photo["urls"]["640"]) as picture:
            return picture.content_type

    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        gunicorn = await asyncio.create_subprocess_exec(
            *(".venv/bin/gunicorn", f"--bind=fd://{listener.fileno()}", *options, "wsgi:app"),
            cwd=tmp_path,
            env={"HOME": str(tmp_path), "PHOTO_URL": api.url, "PHOTO_WEBHOOK_SECRET": "secret"},
            pass_fds=[listener.fileno()],
        )
    try:
        async with aiohttp.ClientSession() as http:
            types = await asyncio.gather(*(upload_and_show() for _ in range(3)))
            assert all(each.startswith("image/") for each in types)
            async with http.post(f"{url}/webhook", data="{}") as unsigned:
                assert unsigned.status == 401
            signed_out = await http.post(f"{url}/upload", data=photo_form(), allow_redirects=False)
            assert signed_out.status == {"django": 302, "flask": 401}[framework]
            async with http.get(f"{api.url}/photos") as listed:
                assert [photo["owner"] for photo in (await listed.json())["items"]] == ["7"] * 3
    finally:
        gunicorn.terminate()
        await gunicorn.wait()


async def test_django_fields_are_uploaded_in_any_state(
    fleet: Fleet, lines: list[str], tmp_path: Path
) -> None:
    (tmp_path / "fields.py").write_text(DJANGO_FIELDS)
    run(UV, "init", "--bare", "--name=site", cwd=tmp_path)
    run(UV, "add", lines[0], "django", "pillow", cwd=tmp_path)
    api = await fleet.start_api("api", environment=NO_GATE)  # it serves originals without a worker
    command = (".venv/bin/python", "fields.py", api.url, SAMPLES)
    await asyncio.to_thread(run, *command, cwd=tmp_path)


def test_lowest_versions_pass_the_clients_tests(tmp_path: Path) -> None:
    requirements = ROOT / "deploy/client/pyproject.toml"
    install = (UV, "pip", "install", "--resolution=lowest-direct", "--target=lowest")
    run(*install, "--requirements", requirements, cwd=tmp_path)
    assert (tmp_path / "lowest/urllib3-2.2.2.dist-info").exists()
    pytest_command = (sys.executable, "-m", "pytest", f"--basetemp={tmp_path / 'tests'}")
    run(*pytest_command, *CLIENT_TESTS, cwd=ROOT, PYTHONPATH=str(tmp_path / "lowest"))


def test_git_url_of_the_root_installs_the_service(repository: Path, tmp_path: Path) -> None:
    run(sys.executable, "-m", "venv", ".venv", cwd=tmp_path)
    requirement = f"photo-pipeline[detect,embedded] @ git+file://localhost{repository}@COMMIT"
    run(".venv/bin/pip", "install", requirement, cwd=tmp_path)
    output = run(".venv/bin/photo-pipeline", "demo", cwd=tmp_path, **USUAL_NSFW_MODEL)
    assert "3 photos: 3 done" in output
