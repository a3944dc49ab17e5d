"""Print what a synchronous back end gets from a site with the safeguards of 0.10.

``safeguards.py`` calls ``safeguards_0_10_program.py URL KEY PHOTO``. The cases cover the rules of
0.10, and the requests that only later rules may restrict. They use the released ``SyncClient``.
"""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from photo_pipeline.client import RefusedError, SyncClient

Results = dict[str, Any]
REGIONS = [(0.25, 0.25, 0.5, 0.25)]


def _response(method: Callable[..., object], *arguments: Any, **keywords: Any) -> str:
    """Call *method*, and return "accepted" or the code of the error."""
    try:
        method(*arguments, **keywords)
    except RefusedError as error:
        return error.problem_code
    return "accepted"


def _upload(client: SyncClient, file: Path, **fields: Any) -> Any:
    uploaded = client.upload(file, **fields)
    return client.wait(uploaded.id)


def _state(site: SyncClient, photo_id: str) -> Results:
    photo = site.wait(photo_id)
    verdict = photo.moderation and photo.moderation.verdict
    return {"preset": photo.preset, "public": photo.public, "verdict": verdict}


def _change_a_preset(site: SyncClient, file: Path) -> Results:
    photo = _upload(site, file, owner="sam", preset="signed")
    by_owner = {"action": "reprocess", "photos": {"owner": "sam"}, "to": "smaller"}
    results = {"another preset by owner": _response(site.call, "POST", "jobs", body=by_owner)}

    site.reprocess(photo.id, preset="")
    results["reprocessing with an empty preset"] = _state(site, photo.id)

    by_preset = by_owner | {"photos": {"owner": "sam", "preset": "signed"}}
    job = site.call("POST", "jobs", body=by_preset)
    site.wait_for_job(job["id"])
    results["another preset by owner and preset"] = _state(site, photo.id)
    return results


def _end_a_cover(site: SyncClient, file: Path) -> Results:
    results = {}
    for name in ("uncovered", "replaced"):
        photo = _upload(site, file)
        site.cover(photo.id, REGIONS)
        results[f"before it is {name}"] = _state(site, photo.id)
        if name == "uncovered":
            site.uncover(photo.id)
        else:
            changed = file.read_bytes() + b"\0"
            site.replace(photo.id, changed, name=file.name)
        results[name] = _state(site, photo.id)
        site.decide(photo.id, "approve", revision=site.status(photo.id).revision)
        results[f"{name} and approved"] = _state(site, photo.id)
    return results


def _end_a_crop(site: SyncClient, file: Path) -> Results:
    photo = _upload(site, file)
    for edit in ({"crop": [0, 0, 0.5, 0.5]}, None):
        site.call("PATCH", "photos", photo.id, body={"edit": edit})
        site.wait(photo.id)
    return {"a crop is undone": _state(site, photo.id)}


def _name_a_preset(site: SyncClient, url: str, file: Path) -> Results:
    results = {}
    user = SyncClient(url, site.create_token("ada", preset="default").token)
    for preset in ("default", "smaller", "signd"):
        response = _response(user.upload, file, form={"preset": preset})
        results[f"a token's upload with preset={preset}"] = response
    for name, value in (("upload_preset", "signed"), ("preset", "undefined")):
        response = _response(site.upload, file, form={name: value})
        results[f"a key's upload with {name}={value}"] = response
    private = _response(site.upload, file, private=True, form={"upload_preset": "signed"})
    results["a key's private upload with upload_preset=signed"] = private
    token = _response(site.call, "POST", "tokens", query={"preset": "signed"}, body={"owner": "a"})
    results["a token with a preset in the query"] = token
    return results


def _ban(site: SyncClient, file: Path) -> Results:
    photo = _upload(site, file, owner="eve")
    site.set_owner("eve", max_per_day=0)
    hiding = site.wait_for_job(site.hide_all(owner="eve").id)

    site.call("PATCH", "photos", photo.id, body={"private": False, "caption": "Mine"})
    saved = site.wait(photo.id)
    results: Results = {"a ban: the key saves a listing": [saved.caption, saved.public]}

    site.wait_for_job(site.unhide_all(owner="eve", confirm=True).id)
    results["a ban: a job publishes a photo"] = site.wait(photo.id).public
    site.wait_for_job(site.unhide_all(hidden_by_job=hiding.id).id)
    results["a ban: the hiding is undone"] = site.wait(photo.id).public
    return results


def _read(site: SyncClient, file: Path) -> Results:
    with file.open("rb") as stream:
        uploaded = site.upload(stream, owner="ivy", caption="A cat")
    site.wait(uploaded.id, timeout_s=None)
    return {
        "a stream is uploaded whole": site.picture(uploaded.id, "original") == file.read_bytes(),
        "a search finds": [item.caption for item in site.search(owner="ivy").items],
    }


def _use(url: str, key: str, file: Path) -> Results:
    with SyncClient(url, key, timeout_s=120) as site:
        return {
            **_change_a_preset(site, file),
            **_end_a_cover(site, file),
            **_end_a_crop(site, file),
            **_name_a_preset(site, url, file),
            **_ban(site, file),
            **_read(site, file),
        }


if __name__ == "__main__":
    api_url, api_key, photo_path = sys.argv[1:]
    json.dump(_use(api_url, api_key, Path(photo_path)), sys.stdout)
