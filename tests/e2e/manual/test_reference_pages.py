"""The commands and code of the reference pages, run as printed."""

import json
import re
from pathlib import Path

from support.guides import Reader
from support.manual import blocks, page, section
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess


async def run_commands(reader: Reader, api: RoleProcess, text: str) -> str:
    """Run the shell blocks of *text* against *api*, and return what they print."""
    script = "".join(blocks("sh", text)).replace("http://localhost:8000", api.url)
    assert script
    return await reader.run(f"PHOTO_URL={api.url}\n{script}")


async def test_examples_of_the_http_api_work(fleet: Fleet, tmp_path: Path) -> None:
    api = await fleet.start_api("api,workers")
    reader = Reader(fleet, tmp_path, forks=True)
    text = page("reference/uploads") + page("reference/editing") + page("reference/http-api")
    out = await run_commands(reader, api, text)
    plain, first, repeat = re.findall(r'"id":"([^"]+)","status":"queued"', out)[:3]
    assert plain != first == repeat
    assert '"items":[{"id":"order-7"' in out
    assert re.findall(r'^data: {"type": ?"([\w.]+)"', out, re.MULTILINE)[-1] == "photo.done"

    photo_id = reader.variables["ID"]
    (edit,) = map(json.loads, blocks("json", section(text, "Rotate, flip and crop")))
    async with fleet.http.patch(f"{api.url}/photos/{photo_id}", json=edit) as response:
        assert response.status == 200, await response.text()
    document = await fleet.outcome(api, photo_id)
    assert (document["edit"], document["alt_text"]) == (edit["edit"], "A cup of coffee")

    async with fleet.http.delete(f"{api.url}/photos/{photo_id}") as response:
        assert response.status == 202
    async with fleet.http.ws_connect(f"{api.url}/ws/{photo_id}?since=0") as stream:
        types = [frame.json()["type"] async for frame in stream]
    assert (types[0], types.count("photo.done"), types[-1]) == ("photo.queued", 2, "photo.deleted")

    out = await run_commands(reader, api, page("reference/owners"))
    assert json.loads(out)["max_bytes"] == 5_000_000_000


async def test_examples_of_jobs_work(fleet: Fleet, tmp_path: Path) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text("[web]\nresize.sizes = [320]\n")
    archive = (tmp_path / "archive").as_uri()
    environment = {"PHOTO_PRESETS_FILE": str(presets), "PHOTO_ARCHIVE_URL": archive}
    api = await fleet.start_api("api,workers,subscribers,reconcile", environment=environment)
    ids = []
    for fields in ({"preset": "web"}, {"folder": "library/1890"}, {"owner": "ada"}):
        ids.append(await fleet.upload(api, SAMPLES / "cat-small.jpg", **fields))
        await fleet.outcome(api, ids[-1])

    reader = Reader(fleet, tmp_path, forks=True)
    out = await run_commands(reader, api, page("reference/jobs"))
    results = [line for line in out.splitlines() if line.endswith(" 0 left")]
    *others, emptied, read, missing = results
    assert others == ["1 done, 0 failed, 0 skipped, 0 left"] * 4, out
    assert emptied == "1 done, 0 failed, 0 skipped, 0 left"
    assert read == "0 done, 0 failed, 2 skipped, 0 left"  # new photos have their metadata
    assert " 0 failed, " in missing  # the archive may have copied the photos already
    jobs = re.findall(r'"action":"(\w+)".*?"state":"(\w+)","total":1,', out)
    assert [action for action, _ in jobs] == ["reprocess"], out
    documents = [await fleet.outcome(api, photo_id) for photo_id in ids[:2]]
    documents.append(await fleet.status(api, ids[2]))
    assert [(each["status"], each["preset"]) for each in documents] == [
        *[("done", "web")] * 2,
        ("deleted", "default"),
    ]
