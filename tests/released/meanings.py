"""Observe which photos requests select, which texts a replacement keeps, and what receivers get.

``pin.py`` calls ``meanings.py SOURCE FILE``. The package of the release is in SOURCE.
``e2e/upgrades/test_released_meanings.py`` compares today's processes with these files. After adding
a case, pin every release again. The cases with tags, verdicts and the trash are in scenarios.py.
"""

import asyncio
import io
import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.parse import parse_qsl

from aiohttp import ClientSession, FormData
from PIL import Image

from photo_pipeline.tools.embedded.servers import embedded_servers
from released.scenarios import observe_scenarios
from support.owners import Caller
from support.paths import SAMPLES
from support.servers.processes import Fleet, new_space
from support.waiting import until
from support.webhook_receiver import Call, Receiver, receiving

PRESETS = "[default]\nresize.sizes = [160]\nwatermark = false\ndetect = false\n"
PHOTOS = {
    "Party -1.jpg": {"caption": "Lake at -20 degrees", "folder": "2019/Été"},
    "Party -2.jpg": {"caption": "Lake in May", "folder": "2019"},
    "Party -final.jpg": {"caption": "Lake in June", "folder": "2019 b", "batch": "7"},
    "winter.jpg": {"caption": "Pond at -5°C", "metadata": '{"order": 7}'},
    "summer.jpg": {"caption": "Pond in summer", "metadata": '{"order": 70}'},
    "IMG-2041.jpg": {"caption": "Regatta, red boat", "keywords": "Favourites"},
    "IMG-2042.jpg": {"caption": "Regatta, red sails", "creator": "Ann Lee"},
    "IMG-2043.jpg": {"caption": "Regatta", "batch": "70"},
    "harbour 4k.jpg": {"caption": "Harbour in 3D, 2019-07"},
    "harbour.jpg": {"caption": "Harbour on 35mm film, 1970s"},
}
SEARCHES = (
    *("q=regatta", "q=REGAT red", "q=IMG-2041", "q=041", "q=ete", "q=regatta - red"),
    *("q=Party -1.jpg", 'q="Party -1.jpg"', "q=Lake at -20 degrees", "q=pond -5°C"),
    *('q="Party -final.jpg"', "q=regatta -favourite", 'q=regatta -"red boat"'),
    *('q=regatta -"2041"', 'q=regatta "-favourite"', "q=regatta -2041"),
    *("q=harbour -4k", "q=harbour -35mm", "q=harbour -3d", "q=harbour -1970s"),
    *("q=harbour -2019-07", 'q=harbour -"4k"'),
    *("folder=2019", "folder=2019/Été", "batch=7", "metadata.order=7", "creator=ann lee"),
    *("owner=ada&status=done", "owner=Ada", "preset=default&q=pond", "preset=defualt"),
)
REFUSED = "refused"
CONSTANT_FIELDS = ("type", "owner", "status", "preset", "filename", "caption", "folder")
"""These fields of an event are compared by value, and all others by their type."""
PURGE_PATH = "/slow-purge"  # the receiver responds only after all photos are deleted
XMP = b"""<x:xmpmeta xmlns:x="adobe:ns:meta/">
<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:dc="http://purl.org/dc/elements/1.1/"
 xmlns:Iptc4xmpExt="http://iptc.org/std/Iptc4xmpExt/2008-02-29/"
 xmlns:photoshop="http://ns.adobe.com/photoshop/1.0/" photoshop:DateCreated="2019-07-14T10:30:00">
<dc:description><rdf:Alt><rdf:li xml:lang="x-default">At the lake</rdf:li></rdf:Alt>
</dc:description>
<dc:creator><rdf:Seq><rdf:li>Ann Lee</rdf:li></rdf:Seq></dc:creator>
<dc:rights><rdf:Alt><rdf:li xml:lang="x-default">(c) Ann Lee</rdf:li></rdf:Alt></dc:rights>
<Iptc4xmpExt:PersonInImage><rdf:Bag><rdf:li>Bo Example</rdf:li></rdf:Bag>
</Iptc4xmpExt:PersonInImage>
</rdf:Description></rdf:RDF></x:xmpmeta>"""
TEXTS = ("title", "caption", "creator", "copyright", "taken_at", "details")
"""The title comes from the upload's form, and all others from the file that is replaced."""


async def observe(fleet: Fleet, source: Path, folder: Path) -> dict[str, Any]:
    """Start the processes in *source*, and return the result of each case by its name."""
    (folder / "presets.toml").write_text(PRESETS)
    async with receiving() as receiver, ClientSession() as http:
        environment = {
            "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "a-secret-of-this-test",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
            "PHOTO_PURGE_URLS": receiver.url + PURGE_PATH,
            "PHOTO_PURGE_TOKEN": "token",
        }
        roles = "api,resize,notify,reconcile"
        process = await fleet.start_api(roles, source=source, environment=environment)
        api = Caller(http, process.url)
        ids = {name: await _upload(api, name) for name in PHOTOS}
        await until(lambda: receiver.received("/hook", len(ids)))
        await until(lambda: _listed(api, {"q": "regatta"}))  # reconcile has created the index
        results = {}
        for search in SEARCHES:
            terms = dict(parse_qsl(search))
            results[f"list {search}"] = await _listed(api, terms)
            results[f"delete {search}"] = await _to_delete(api, terms, ids)
        results |= await _received(api, receiver, list(ids.values()))
        results |= await _replaced(api, "a replacement")
        results |= await _replaced(api, "keep_texts=false", keep_texts="false")
        contract = await api.json("/openapi.json")
        await process.terminate()
    if "/photos/{id}/restore" in contract["paths"]:  # since 0.5.0
        results |= await observe_scenarios(fleet, source, folder)
    return results


async def _upload(api: Caller, name: str) -> str:
    form = FormData({"owner": "ada", **PHOTOS[name]}, quote_fields=False)
    form.add_field("file", (SAMPLES / "cat-small.jpg").read_bytes(), filename=name)
    photo = await api.json("/upload/", "POST", 202, data=form)
    return photo["id"]


async def _listed(api: Caller, terms: dict[str, str]) -> list[str]:
    page = await api.json("/photos", params=terms)
    return sorted(photo["filename"] for photo in page["items"])


async def _to_delete(api: Caller, terms: dict[str, str], ids: Mapping[str, str]) -> list[str] | str:
    """Return the photos that a job would delete. A job only counts, so ask for each photo."""
    selected = []
    for name, photo_id in ids.items():
        body = {"action": "delete", "photos": {**terms, "id": photo_id}, "state": "paused"}
        async with api.request("POST", "/jobs", json=body) as response:
            if response.status == 400:
                return REFUSED
            job = await response.json()
        if job["total"]:
            selected.append(name)
    return sorted(selected)


async def _received(api: Caller, receiver: Receiver, ids: Sequence[str]) -> dict[str, Any]:
    """Delete all photos; describe the purges, and the webhooks of the first photo."""
    for photo_id in ids:
        await api.json(f"/photos/{photo_id}", "DELETE", 202)
    webhooks = await until(lambda: receiver.received("/hook", 2 * len(ids)))
    receiver.held.set()

    def batches() -> list[list[str]]:
        return [json.loads(call.body)["tags"] for call in receiver.to(PURGE_PATH)]

    await until(lambda: set().union(*batches()) == set(ids))
    first = receiver.to(PURGE_PATH)[0]
    results = {
        "purge: each request has one id": all(len(tags) == 1 for tags in batches()),
        "purge: Surrogate-Key has the ids": first.headers["Surrogate-Key"].split() == batches()[0],
        "purge: fields": sorted(json.loads(first.body)),
        **{f"purge: {name}": first.headers[name] for name in ("Authorization", "Content-Type")},
    }
    for call in webhooks:
        if json.loads(call.body)["photo_id"] == ids[0]:
            results.update(_webhook_parts(call))
    return results


async def _replaced(api: Caller, case: str, **fields: str) -> dict[str, Any]:
    """Replace a file that has texts by one without any; return the texts before and afterwards."""
    form = _picture_form("teal", XMP)
    form.add_field("title", "From the form")
    photo_id = (await api.json("/upload/", "POST", 202, data=form))["id"]

    async def finished(other_than: str = "") -> dict[str, Any] | None:
        photo = await api.json(f"/status/{photo_id}")
        return photo if photo["status"] == "done" and photo["sha256"] != other_than else None

    before = await until(finished)
    form = _picture_form("navy", b"", **fields)
    status = await api.status(f"/photos/{photo_id}/original", "PUT", data=form)
    if status in (404, 405):  # release 0.3.0 cannot replace a file
        return {}
    after = await until(lambda: finished(other_than=before["sha256"]))
    return {
        **{f"before {case}: {name}": before[name] for name in TEXTS},
        **{f"after {case}: {name}": after[name] for name in TEXTS},
    }


def _picture_form(colour: str, xmp: bytes = b"", **fields: str) -> FormData:
    file = io.BytesIO()
    Image.new("RGB", (200, 100), colour).save(file, "JPEG", xmp=xmp)
    form = FormData(fields)
    form.add_field("file", file.getvalue(), filename="lake.jpg")
    return form


def _webhook_parts(call: Call) -> Iterator[tuple[str, Any]]:
    event = json.loads(call.body)
    for name in call.headers:
        yield f"webhook {event['type']}: header {name.lower()}", True
    for prefix, fields in (("", event), ("photo.", event["photo"])):
        for name, value in fields.items():
            result = value if name in CONSTANT_FIELDS else type(value).__name__
            yield f"webhook {event['type']}: {prefix}{name}", result


async def _record(source: Path, home: Path) -> dict[str, Any]:
    async with (
        embedded_servers(home / "servers") as servers,
        Fleet(new_space(servers, home)) as fleet,
    ):
        return await observe(fleet, source, home)


if __name__ == "__main__":
    source, file = map(Path, sys.argv[1:])
    with TemporaryDirectory() as temporary:
        observed = asyncio.run(_record(source, Path(temporary)))
    file.write_text(json.dumps(observed, indent=1, ensure_ascii=False, sort_keys=True) + "\n")
