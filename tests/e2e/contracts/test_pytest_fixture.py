"""The fixture ``photo_pipeline`` in an application's own run of pytest."""

import asyncio
import os
import re
import subprocess
import sys
from pathlib import Path

import psutil

from support.late_models import late_installation
from support.manual import blocks, page, section
from support.mock_hub import mock_hub
from support.models import USUAL_NSFW_MODEL
from support.paths import ROOT

INI = """
[pytest]
asyncio_mode = auto
asyncio_default_fixture_loop_scope = function
filterwarnings = error
"""
APPLICATION_TESTS = '''
import asyncio
import urllib.request

import pytest

from photo_pipeline.client import Client, RefusedError, sign_url, verify_webhook
from photo_pipeline.testing import Options, Service

SEEN = {}
PRESETS = """
[small]
serve = "signed"
resize.sizes = [100]
watermark.renditions = ["100"]
detect.rendition = "100"
"""


def test_sync(photo_pipeline: Service):
    photo = photo_pipeline.add_photo(metadata={"album": "a"})
    assert (photo.status, photo.moderation.verdict) == ("done", "passed")
    assert photo.detection["detectors"]["tags"]["reason"].startswith("turned off")
    with urllib.request.urlopen(photo.renditions[-1].url) as response:
        assert len(response.read()) == photo.renditions[-1].bytes
    webhook = photo_pipeline.wait_for_webhook(photo.id)
    event = verify_webhook(webhook.body, webhook.headers, photo_pipeline.webhook_secret)
    assert event.photo.metadata == {"album": "a"}
    with pytest.raises(TimeoutError, match="got: photo.done"):
        photo_pipeline.wait_for_webhook(photo.id, "photo.deleted", timeout_s=0)
    assert photo_pipeline.run(photo_pipeline.client.search(count=True)).total == 1
    SEEN.update(url=photo_pipeline.url, key=photo_pipeline.key)


class TestConfigured:
    @pytest.fixture
    async def receiver(self):
        calls = asyncio.Queue()
        server = await asyncio.start_server(lambda *call: calls.put_nowait(call), "127.0.0.1", 0)
        yield f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/hook", calls
        server.close()

    @pytest.fixture
    def photo_pipeline_options(self, receiver):
        return Options(
            settings={"PHOTO_MAX_UPLOAD_BYTES": 900_000},
            presets=PRESETS,
            keys={"reader": "read"},
            webhook_urls=[receiver[0]],
        )

    @pytest.mark.asyncio
    async def test_async_and_isolated(self, photo_pipeline, receiver):
        client = Client(**SEEN)
        assert (await client.search()).items == photo_pipeline.webhooks == []
        assert (await client.call("GET", "presets"))["max_upload_bytes"] == 900_000
        with pytest.raises(RefusedError, match="upload"):
            await Client(photo_pipeline.url, photo_pipeline.keys["reader"]).upload(b"x")
        photo = await client.wait((await client.upload(photo_pipeline.sample, preset="small")).id)
        url = sign_url(photo.renditions[0].url, photo_pipeline.signing_secret, lifetime_s=60)
        urllib.request.urlopen(url).close()
        reader, writer = await asyncio.wait_for(receiver[1].get(), 60)
        assert await reader.readline() == b"POST /hook HTTP/1.1\\r\\n"
        writer.close()


@pytest.mark.parametrize("photo_pipeline_options", [Options(presets="[a]\\nresize.sises = [1]")])
def test_misconfigured(photo_pipeline):
    pass
'''


WITHOUT_MODEL = """
import urllib.request

import pytest

from photo_pipeline.testing import Options


@pytest.mark.parametrize("photo_pipeline_options", [Options(settings={settings})])
def test_photo_is_served_unchecked(photo_pipeline):
    photo = photo_pipeline.add_photo()
    assert photo.moderation is None
    assert photo.detection["detectors"]["unsafe"]["status"] == "not_run"
    urllib.request.urlopen(photo.renditions[-1].url).close()
"""


def run_pytest(folder: Path, tests: str) -> str:
    (folder / "test_application.py").write_text(tests)
    (folder / "pytest.ini").write_text(INI)
    (folder / "conftest.py").write_text(
        f"from photo_pipeline.testing import launcher\nlauncher.DEFAULTS.update({USUAL_NSFW_MODEL})"
    )
    plugins = ("-p", "photo_pipeline.testing", "-p", "pytest_asyncio.plugin")
    environment = {
        **os.environ,
        "PYTEST_ADDOPTS": "",  # the application has no option --cost
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PHOTO_STAGE_TIMEOUT_S": "the fixture must not inherit this",
    }
    command = [sys.executable, "-m", "pytest", *plugins, "--basetemp", folder / "tmp"]
    result = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    return result.stdout + result.stderr


def test_application_tests_get_a_service_each(tmp_path: Path) -> None:
    guide = (ROOT / "docs" / "guides/build-an-app.md").read_text()
    (example,) = re.findall(r"```python\n(import pytest.*?)```", guide, flags=re.DOTALL)
    (tmp_path / "test_guide.py").write_text(example)
    reference = page("reference/python-client")
    program, *_ = blocks("python", section(reference, "Flask, Django and other synchronous code"))
    (test,) = blocks("python", section(reference, "Test with the fixture"))
    (tmp_path / "photo_service.py").write_text(program)
    (tmp_path / "test_photo_service.py").write_text(test)
    output = run_pytest(tmp_path, APPLICATION_TESTS)
    assert "4 passed, 1 error" in output, output
    assert "photo_pipeline cannot start: photo-pipeline exited" in output
    assert "sises" in output.partition("cannot start")[2]
    folders = (process.info["cwd"] or "" for process in psutil.process_iter(["cwd"]))
    assert not [folder for folder in folders if folder.startswith(str(tmp_path))]


async def test_fixture_serves_photos_while_the_hub_refuses_the_nsfw_model(tmp_path: Path) -> None:
    settings = late_installation(tmp_path, {}, has_open_nsfw=False)
    async with mock_hub() as hub:
        tests = WITHOUT_MODEL.format(settings=settings | hub.environment(tmp_path))
        output = await asyncio.to_thread(run_pytest, tmp_path, tests)
    assert "1 passed" in output, output


def test_missing_rabbitmq_is_named_without_a_traceback(tmp_path: Path) -> None:
    tests = (
        "import dataclasses, sys\n"
        "from photo_pipeline.embedded import servers\n"
        "servers.RABBITMQ = dataclasses.replace(servers.RABBITMQ, find_on_system=lambda: None)\n"
        "sys.modules['rattler'] = None\n"
        "def test_it(photo_pipeline): pass\n"
    )
    output = run_pytest(tmp_path, tests)
    assert "not installed: rabbitmq-server" in output
    assert "(pip install '.[embedded]' in the clone)\n" in output
    assert "launcher.py" not in output
