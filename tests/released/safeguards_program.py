"""Print what a back end gets from a site with safeguards, through the client in PYTHONPATH.

``safeguards.py`` calls ``safeguards_program.py URL KEY PHOTO``. The cases cover the rules of 0.8,
and the requests that only later rules restrict.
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


async def _upload_with_restrictions(site: Client, url: str, file: Path) -> Results:
    draft = await _upload(site, file, private=True)
    token = await site.create_token("ada", preset="default")
    named = await _upload(Client(url, token.token), file, form={"preset": "signed"})
    misnamed = site.upload(file, form={"is_private": "true"})
    return {
        "a draft has signed URLs": "exp=" in draft.renditions[0].url,
        "a token's upload that names a signed preset": [named.preset, named.public],
        "an upload with a misnamed field": await _response(misnamed),
    }


async def _select_all_photos(site: Client, url: str, key: str) -> Results:
    results = {}
    for action in ("delete", "hide", "empty_trash", "unhide", "restore"):
        job = site.call("POST", "jobs", body={"action": action, "photos": {}})
        results[f"{action} without terms"] = await _response(job)
    results["unhide by owner"] = await _response(site.unhide_all(owner="ada"))
    results["restore by owner"] = await _response(site.restore_all(owner="ada"))

    for start_job in (site.hide_all, site.unhide_all):
        confirmed = await start_job(confirm=True)
        ended = await site.wait_for_job(confirmed.id)
        results[f"confirmed {ended.action}"] = ended.done

    created = await site.call(
        "POST", "jobs", body={"action": "reprocess", "photos": {}, "to": "smaller"}
    )
    ended = await site.wait_for_job(created["id"])
    results["another preset without terms"] = ended.done

    everything = {"photos": {}}
    prepared = site.call("POST", "downloads", body=everything)
    results["a prepared download without terms"] = await _response(prepared)
    headers = {"Authorization": f"Bearer {key}"}
    download = aiohttp.request("POST", f"{url}/photos/download", json=everything, headers=headers)
    async with download as response:
        await response.read()
        results["a download without terms"] = response.status
    return results


async def _ban(site: Client, url: str, file: Path) -> Results:
    photo = await _upload(site, file, owner="eve")
    earlier = Client(url, (await site.create_token("eve")).token)
    await site.set_owner("eve", max_per_day=0)
    later = Client(url, (await site.create_token("eve")).token)
    forwarded = await _upload(site, file, owner="eve")
    return {
        "a ban: an earlier token reads": await _response(earlier.status(photo.id)),
        "a ban: a later token uploads": await _response(later.upload(file)),
        "a ban: a later token edits": await _response(later.update(photo.id, caption="Mine")),
        "a ban: a later token erases": await _response(later.delete(photo.id, erase=True)),
        "a ban: the key's upload is public": forwarded.public,
    }


async def _use(url: str, key: str, file: Path) -> Results:
    site = Client(url, key)
    return {
        **await _upload_with_restrictions(site, url, file),
        **await _select_all_photos(site, url, key),
        **await _ban(site, url, file),
    }


if __name__ == "__main__":
    api_url, api_key, photo_path = sys.argv[1:]
    json.dump(asyncio.run(_use(api_url, api_key, Path(photo_path))), sys.stdout)
