"""Let the release hand out keys, tokens, a session, upload URLs and signed URLs."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from released.pictures import sample
from released.scenario.library import Photos
from support import tus
from support.owners import Caller

CENTURY_S = 100 * 365 * 86_400
IDEMPOTENCY_KEY = "of-a-release"
SIGN_URL = f"""
import sys
from photo_pipeline.client import sign_url
print(sign_url(*sys.argv[1:], lifetime_s={CENTURY_S}))
"""


def make_key(source: Path, *arguments: str) -> dict[str, str]:
    return json.loads(_run_python(source, "-m", "photo_pipeline", "key", *arguments, "--json"))


def sign(source: Path, path: str, secret: str) -> str:
    """Sign *path* with the release's client, for longer than the API would."""
    return _run_python(source, "-c", SIGN_URL, path, secret).strip()


def _run_python(source: Path, *arguments: str) -> str:
    environment = {**os.environ, "PYTHONPATH": str(source)}
    return subprocess.check_output([sys.executable, *arguments], env=environment, text=True)


async def hand_out(photos: Photos) -> dict[str, Any]:
    """Create each credential that the database keeps, and return what its holder has."""
    api = photos.api
    cat = sample("cat-small.jpg")
    await photos.add("repeated", cat, key=IDEMPOTENCY_KEY)
    used = await api.json("/uploads", "POST", 201, json={"preset": "small"})
    status, body = await api.upload(cat, path=used["url"])
    assert status == 202, body
    photos.ids["from_page"] = used["id"]
    await photos.finish("repeated", "from_page")

    unused = await api.json("/uploads", "POST", 201, json={"preset": "small", "private": True})
    owner = await api.token("ada", scopes=["upload", "read"], private=True)
    return {
        "idempotency_key": IDEMPOTENCY_KEY,
        "address": unused,
        "token": owner.secret,
        "cookie": await _sign_in(api),
        "resumable_upload": await _interrupt_an_upload(api),
    }


async def _sign_in(api: Caller) -> dict[str, str]:
    """Start a session, and return its cookie."""
    async with api.request("POST", "/session") as response:
        return {name: morsel.value for name, morsel in response.cookies.items()}


async def _interrupt_an_upload(api: Caller) -> str:
    """Send the first bytes of a resumable upload, and return its path."""
    headers = {
        **tus.VERSION,
        **tus.BYTES,
        "Upload-Length": str(len(tus.CAT)),
        "Upload-Metadata": tus.metadata(filename="resumed.jpg", preset="small"),
    }
    async with api.request("POST", "/tus/", headers=headers, data=tus.CAT[:1000]) as response:
        assert response.status == 201, await response.text()
        return response.headers["Location"]
