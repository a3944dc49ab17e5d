"""The client of every release reads a covered photo, its events, and a list with it.

Release 0.1.0 had no client for programs, and its models refuse every photo that was ever edited.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from PIL import Image

from released.releases import FOLDER, RELEASES, since, source_of
from support.fakes.site import FakeSite, fake_site  # noqa: F401
from support.pictures import save

pytestmark = [pytest.mark.mongodb, pytest.mark.slow]

IN_EVERY_RUN = (FOLDER / "a18915e", RELEASES[-1])  # 0.5.0 refuses unknown fields in ``edit``
READER = """
import json, sys
from photo_pipeline.domain import document, messages
try:
    from photo_pipeline.domain.views.summary import PhotoSummary
except ImportError:  # before 0.3.0
    from photo_pipeline.domain.summary import PhotoSummary

assert document.__file__.startswith(sys.argv[1]), document.__file__
models = {
    "documents": document.StatusDocument,
    "items": PhotoSummary,
    "outcomes": messages.OutcomeEvent,
    "status_events": messages.StatusEvent,
}
for kind, texts in json.load(sys.stdin).items():
    assert texts, kind
    for text in texts:
        models[kind].model_validate_json(text)
"""


@pytest.mark.parametrize(
    "release",
    [
        pytest.param(each, id=each.name, marks=[] if each in IN_EVERY_RUN else [pytest.mark.long])
        for each in since("69338d9")
    ],
)
async def test_client_reads_a_covered_photo(site: FakeSite, release: Path, tmp_path: Path) -> None:
    await site.world.blobs.write(site.photo.original, save(Image.new("RGB", (16, 16))))
    documents = []
    items = []
    for method, path, body in (
        ("POST", "/photos/{}/cover", {"regions": [[0, 0, 0.5, 0.5]]}),
        ("PATCH", "/photos/{}", {"edit": {"rotate": 90}}),
    ):
        documents.append(await site.json(method, path, json=body))
        await site.world.run()
        documents.append(await site.json("GET", "/status/{}"))
        items += (await site.json("GET", "/photos"))["items"]
    publisher = site.world.publisher
    assert publisher.outcomes[-1].photo.cover == [(0.5, 0, 0.5, 0.5)]
    received = {
        "documents": [json.dumps(document) for document in documents],
        "items": [json.dumps(item) for item in items],
        "outcomes": [event.encode().decode() for event in publisher.outcomes],
        "status_events": [event.encode().decode() for event in publisher.hints],
    }
    _read_with_client(source_of(release.name, tmp_path), received)


def _read_with_client(source: Path, received: dict[str, list[str]]) -> None:
    result = subprocess.run(
        [sys.executable, "-c", READER, source],
        input=json.dumps(received),
        env={**os.environ, "PYTHONPATH": str(source)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stderr
