"""Generate clients from ``/openapi.json`` as users do, and call a real API with them."""

import io
import json
import shutil
import subprocess
import sys
import urllib.request
import zipfile
from collections.abc import AsyncIterator, Iterator
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from pydantic import BaseModel

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import Client, Detection, StatusDocument
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.embedded.servers import EmbeddedServers
from support.node import NODE, node
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, new_space

KEY = make_key()
VISITOR_KEY = make_key()
PHOTO = SAMPLES / "photographer-gray.jpg"
TYPESCRIPT = ROOT / "tests" / "typescript"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("generated")


@pytest.fixture(scope="module")
async def url(servers: EmbeddedServers, folder: Path) -> AsyncIterator[str]:
    """Run a service whose key may only use the preset ``web``; save its OpenAPI document."""
    keys = (
        key_line("site", Scope, KEY, KeyLimits("web", None)),
        key_line("visitors", {Scope.READ}, VISITOR_KEY, KeyLimits(view="visitor")),
    )
    environment = {"PHOTO_API_KEYS": "\n".join(keys), "PHOTO_UNDERSTANDING": "tags"}
    async with Fleet(new_space(servers, folder)) as fleet:
        api = await fleet.start_api("api,workers", environment=environment)
        urllib.request.urlretrieve(f"{api.url}/openapi.json", folder / "openapi.json")  # noqa: S310
        yield api.url


@pytest.fixture(scope="module")
async def photo(url: str) -> StatusDocument:
    """The only photo with both the album Iceland and the order 7."""
    client = Client(url, KEY)
    await client.upload(SAMPLES / "cat-small.jpg", metadata={"album": "Iceland", "order": 8})
    uploaded = await client.upload(PHOTO, metadata={"album": "Iceland", "order": 7})
    return await client.wait(uploaded.id)


@pytest.fixture(scope="module")
def generated(url: str, folder: Path) -> Iterator[SimpleNamespace]:
    """Generate the Python client, and yield its modules."""
    (folder / "config.json").write_text('{"post_hooks": []}')  # they only format the code
    command = [Path(sys.executable).with_name("openapi-python-client"), "generate"]
    command += ["--path", "openapi.json", "--config", "config.json", "--meta", "none"]
    command += ["--output-path", "generated", "--fail-on-warning"]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (0, ""), result.stdout + result.stderr
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(folder)
        with import_module("generated").AuthenticatedClient(url, KEY) as client:
            yield SimpleNamespace(
                models=import_module("generated.models"),
                File=import_module("generated.types").File,
                call=lambda name, *path, **options: import_module(
                    f"generated.api.photos.{name}"
                ).sync(*path, client=client, **options),
            )


def test_python_client_uploads_filters_and_fetches(generated: SimpleNamespace) -> None:
    models, call = generated.models, generated.call
    body = models.UploadPhotoBody(
        file=generated.File(io.BytesIO(PHOTO.read_bytes()), "a.jpg"),
        metadata=models.UploadPhotoBodyMetadata.from_dict({"album": "a=b, c"}),
    )
    accepted = call("upload_photo", body=body)
    assert not accepted.ignored
    photo = call("get_status", accepted.id, wait=45)
    assert (photo.status, photo.preset) == ("done", "web")
    assert [item.id for item in call("list_photos", metadata="album=a=b, c").items] == [photo.id]
    assert call("list_photos", metadata=["album=a=b, c", "order=7"]).items == []
    assert call("get_original", photo.id).payload.read() == PHOTO.read_bytes()
    rendition = photo.renditions[0]
    assert len(call("get_rendition", photo.id, rendition.name).payload.read()) == rendition.bytes_
    download = models.DownloadBody.from_dict({"photos": {"ids": [photo.id]}})
    assert zipfile.ZipFile(call("download_photos", body=download).payload).namelist() == ["a.jpg"]


def test_python_client_has_typed_webhooks_and_detection(
    generated: SimpleNamespace, photo: StatusDocument
) -> None:
    event = OutcomeEvent(
        event_id="a:1",
        type="photo.done",
        photo_id="a",
        revision=1,
        at=photo.updated_at,
        photo=photo,
    )
    detection = generated.models.OutcomeEvent.from_dict(json.loads(event.encode())).photo.detection
    assert detection.unsafe.band == "ok"
    assert detection.tags[0].name == photo.detection["tags"][0]["name"]
    assert detection.codes == []
    assert detection.detectors["faces"].status == "run"


def test_schema_describes_every_detected_fact(photo: StatusDocument) -> None:
    def undescribed(value: object) -> list[str]:
        match value:
            case BaseModel():
                return [*value.model_extra, *undescribed(vars(value))]
            case dict():
                return undescribed(list(value.values()))
            case list():
                return [name for each in value for name in undescribed(each)]
        return []

    assert undescribed(Detection.model_validate(photo.detection)) == []


def _run_typescript(program: str, document_url: str, key: str, folder: Path) -> Any:
    """Compile *program* with the document's types, and return what its ``use`` returns."""
    urllib.request.urlretrieve(document_url, folder / "openapi.json")  # noqa: S310
    generator = TYPESCRIPT / "node_modules" / ".bin" / "openapi-typescript"
    command = [NODE, generator, "openapi.json", "-o", "api.d.ts"]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (0, "")  # it has its warnings there
    shutil.copy(TYPESCRIPT / program, folder / "usage.mts")
    (folder / "node_modules").symlink_to(ROOT / "node_modules")
    options = ("--strict", "--noEmit", "--target", "es2024", "--module", "preserve")
    node(ROOT / "node_modules/.bin/tsc", *options, "usage.mts", cwd=folder)
    url, _ = document_url.split("/openapi.json")
    call = f"import('./usage.mts').then((m) => m.use({url!r}, {key!r})).then(JSON.stringify)"
    return json.loads(node("-e", f"{call}.then(console.log)", cwd=folder))


def test_typescript_client_compiles_and_runs(
    url: str, tmp_path: Path, photo: StatusDocument
) -> None:
    assert _run_typescript("usage.ts", f"{url}/openapi.json", KEY, tmp_path) == {
        "ids": [photo.id],
        "verdict": photo.detection["sharpness"]["verdict"],
        "bytes": PHOTO.stat().st_size,
        "maxBytes": 1000,
    }


@pytest.mark.usefixtures("photo")
def test_typescript_client_for_visitors_has_true_types(url: str, tmp_path: Path) -> None:
    document_url = f"{url}/openapi.json?view=visitor"

    result = _run_typescript("visitor.ts", document_url, VISITOR_KEY, tmp_path)

    document = json.loads((tmp_path / "openapi.json").read_text())
    described = document["components"]["schemas"]["VisitorPhoto"]
    assert set(described["required"]) < set(result["fields"]) <= set(described["properties"])
    assert result["disposition"].startswith('attachment; filename="Harbour.')
