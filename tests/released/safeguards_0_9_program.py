"""Print what a back end gets from a site with the safeguards of 0.9, through the released client.

``safeguards.py`` calls ``safeguards_0_9_program.py URL KEY PHOTO``. The cases cover the rules of
0.9, and the requests that only later rules may restrict.
"""

import asyncio
import json
import sys
from collections.abc import Awaitable
from pathlib import Path
from typing import Any

import aiohttp

from photo_pipeline.client import Client, RefusedError

Results = dict[str, Any]
REGIONS = [(0.25, 0.25, 0.5, 0.25)]


async def _response(request: Awaitable[object]) -> str:
    """Return "accepted", or the code of the error."""
    try:
        await request
    except RefusedError as error:
        return error.problem_code
    return "accepted"


async def _upload(client: Client, file: Path, **fields: Any) -> Any:
    uploaded = await client.upload(file, **fields)
    return await client.wait(uploaded.id)


async def _is_public(site: Client, photo_id: str) -> bool:
    return (await site.wait(photo_id)).public


async def _select_all_photos(site: Client) -> Results:
    results = {}
    jobs = {"reprocess": {"to": "smaller"}, "read_metadata": {}}
    for action, fields in jobs.items():
        job = site.call("POST", "jobs", body={"action": action, "photos": {}, **fields})
        results[f"{action} without terms"] = await _response(job)
    for name, fields in (("without terms", {}), ("of all photos", {"all": True})):
        download = site.call("POST", "downloads", body={"photos": {}, **fields})
        results[f"a download {name}"] = await _response(download)
    return results


async def _change_the_preset_of_an_owner(site: Client, file: Path) -> Results:
    document = await _upload(site, file, owner="sam", preset="signed")
    body = {"action": "reprocess", "photos": {"owner": "sam"}, "to": "smaller"}
    job = await site.call("POST", "jobs", body=body)
    await site.wait_for_job(job["id"])
    return {"another preset by owner: public": await _is_public(site, document.id)}


async def _end_a_cover(site: Client, file: Path) -> Results:
    results = {}
    for name in ("uncovered", "replaced"):
        photo = await _upload(site, file)
        await site.cover(photo.id, REGIONS)
        results[f"before it is {name}: cover"] = (await site.wait(photo.id)).cover
        if name == "uncovered":
            await site.uncover(photo.id)
        else:
            changed = file.read_bytes() + b"\0"
            await site.replace(photo.id, changed, name=file.name)
        ended = await site.wait(photo.id)
        results[f"{name}: cover and public"] = [ended.cover, ended.public]
    return results


async def _name_a_preset(site: Client, url: str, key: str, file: Path) -> Results:
    user = Client(url, (await site.create_token("ada", preset="default")).token)
    stricter = user.upload(file, form={"preset": "signed"})
    results = {"a token's upload that names a signed preset": await _response(stricter)}
    misspelt = await _upload(user, file, form={"preset": "signd"})
    results["a token's upload that misspells a preset"] = [misspelt.preset, misspelt.public]
    for name, value in (("upload_preset", "signed"), ("preset", "undefined")):
        photo = await _upload(site, file, form={name: value})
        results[f"a key's upload with {name}={value}"] = [photo.preset, photo.public]

    form = aiohttp.FormData()
    form.add_field("file", file.read_bytes(), filename=file.name)
    headers = {"Authorization": f"Bearer {key}"}
    upload = aiohttp.request("POST", f"{url}/upload/?preset=signed", data=form, headers=headers)
    async with upload as response:
        photo = await site.wait((await response.json())["id"])
    results["a key's upload with a preset in the query"] = [photo.preset, photo.public]
    return results


async def _ban(site: Client, url: str, file: Path) -> Results:
    photo = await _upload(site, file, owner="eve")
    await site.set_owner("eve", max_per_day=0)
    await site.wait_for_job((await site.hide_all(owner="eve")).id)
    later = Client(url, (await site.create_token("eve")).token)
    forwarded = await _upload(site, file, owner="eve")
    results = {
        "a ban: a later token reads": await _response(later.status(photo.id)),
        "a ban: a later token edits": await _response(later.update(photo.id, caption="Mine")),
        "a ban: a later token erases": await _response(later.delete(photo.id, erase=True)),
        "a ban: the key's upload is public": forwarded.public,
    }
    await site.update(forwarded.id, private=False)
    results["a ban: the key publishes a photo"] = await _is_public(site, forwarded.id)
    await site.wait_for_job((await site.unhide_all(owner="eve", confirm=True)).id)
    results["a ban: a job publishes a photo"] = await _is_public(site, photo.id)
    return results


async def _use(url: str, key: str, file: Path) -> Results:
    site = Client(url, key)
    return {
        **await _change_the_preset_of_an_owner(site, file),
        **await _select_all_photos(site),
        **await _end_a_cover(site, file),
        **await _name_a_preset(site, url, key, file),
        **await _ban(site, url, file),
    }


if __name__ == "__main__":
    api_url, api_key, photo_path = sys.argv[1:]
    json.dump(asyncio.run(_use(api_url, api_key, Path(photo_path))), sys.stdout)
