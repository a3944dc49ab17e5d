"""Generated requests cause no 5xx and no undocumented response.

Schemathesis derives them from the OpenAPI document that the API serves, so new operations are
tested automatically.
"""

import asyncio
import json
import sys
from asyncio.subprocess import PIPE, STDOUT
from pathlib import Path

import pytest

from support.paths import ROOT, SAMPLES
from support.readiness import until_readiness
from support.servers.processes import Fleet, RoleProcess

SEED = "20250601"
EXAMPLES = "40"  # for each operation
LIMIT_S = 900  # against hangs: a run needs about a minute of CPU time, and shares its core
PAUSE = "/queues/{stage}"

COMMAND = """
import gc
gc.set_threshold(100_000)  # by default, the collector scans the strategies again and again
from schemathesis.cli import schemathesis
schemathesis()
"""
ENVIRONMENT = {"HYPOTHESIS_STORAGE_DIRECTORY": str(ROOT / ".hypothesis"), "PYTHONUTF8": "1"}
"""Hypothesis keeps its tables of Unicode characters in that folder. Nothing is inherited, because
``requests`` searches all variables for proxies before each request."""

CONFIGURATION = """
[checks.missing_required_header]
expected-statuses = [400, 404, 412]  # tus prescribes 412 without Tus-Resumable

# No OPTIONS here: its `Allow` also has GET, which fetches a rendition of that name.
[[operations]]
include-path-regex = "^/photos/.id./(cover|reports|reprocess|restore|upload)$"
phases.coverage.unexpected-methods = ["put", "post", "delete", "patch", "trace"]
"""

CHECKS = (
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
    "unsupported_method",
    "allow_header_conformance",
    "missing_required_header",
)


@pytest.mark.timeout(LIMIT_S + 60)
@pytest.mark.parametrize("ids", [pytest.param("made up", marks=pytest.mark.long), "of a photo"])
async def test_no_request_causes_an_undocumented_response(
    fleet: Fleet, tmp_path: Path, ids: str
) -> None:
    environment = {"PHOTO_UNDERSTANDING": "search"}  # or else `about` and `similar` return 503
    api = await fleet.start_api("api,workers,search,reconcile", environment=environment)
    await fleet.until_connected(api)  # all checks pass, so the text model is loaded
    photo_id = await fleet.upload(api, SAMPLES / "cat-small.jpg")
    assert (await fleet.outcome(api, photo_id))["status"] == "done"
    async with fleet.http.get(f"{api.url}/openapi.json") as response:
        assert response.status == 200
        document = await response.json()
    _allow_visitor_view(document)
    (tmp_path / "openapi.json").write_text(json.dumps(document))
    # Streams of photos that wait before a paused stage would not end.
    operations: tuple[str, ...] = ("--exclude-path", PAUSE)
    (configuration := tmp_path / "schemathesis.toml").write_text(CONFIGURATION)
    if ids == "of a photo":
        configuration.write_text(f'{CONFIGURATION}[parameters]\n"path.id" = "{photo_id}"\n')
        operations = ("--include-path-regex", "{id}")
    status, report = await _run(api, tmp_path, *operations)
    sys.stdout.write(report)  # pytest shows it with a failure
    assert status == 0, "schemathesis found something; its report is among the captured output"
    if ids == "made up":
        status, report = await _run(api, tmp_path, "--include-path", PAUSE)
        assert status == 0, report
    await until_readiness(fleet.http, api.url, lambda found: found.is_ready)


def _allow_visitor_view(document: dict) -> None:
    """Add the results of ``view=visitor``, which the document describes only in words.

    It has no unions for them, because those would change the types of generated clients.
    """
    schemas = document["components"]["schemas"]
    schemas["VisitorPhoto"]["additionalProperties"] = False  # or any photo would match it
    visitor_photo = {"$ref": "#/components/schemas/VisitorPhoto"}
    for schema in schemas.values():
        photos = schema.get("properties", {}).get("items", {})
        if "`VisitorPhoto`" in photos.get("description", ""):
            photos["items"] = {"anyOf": [photos["items"], visitor_photo]}
    for path in ("/photos/{id}", "/status/{id}"):
        body = document["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]
        body["schema"] = {"anyOf": [body["schema"], visitor_photo]}


async def _run(api: RoleProcess, folder: Path, *operations: str) -> tuple[int, str]:
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-c", COMMAND, "run", "openapi.json", "--url", api.url),
        *("--checks", ",".join(CHECKS)),
        *("--seed", SEED, "--max-examples", EXAMPLES, "--generation-database", "none"),
        *("--workers", "1", "--continue-on-failure", "--no-color"),
        *("--request-timeout", "30", *operations),
        cwd=folder,
        env=ENVIRONMENT,
        stdout=PIPE,
        stderr=STDOUT,
    )
    try:
        output, _ = await asyncio.wait_for(process.communicate(), LIMIT_S)
    except TimeoutError:
        process.kill()
        await process.wait()
        raise
    assert process.returncode is not None
    return process.returncode, output.decode()
