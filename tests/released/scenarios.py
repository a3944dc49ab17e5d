"""The cases of ``meanings.py`` that take several steps: tags, verdicts, presets and the trash.

Each scenario has its own photos, and all run at once. A scenario asserts nothing that releases
disagree on: it returns what a program sees.
"""

import asyncio
import io
import json
import os
import subprocess
import sys
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from aiohttp import ClientSession
from PIL import Image, ImageOps

from support.owners import KEYS, OPERATOR, Caller
from support.paths import SAMPLES
from support.servers.processes import Fleet
from support.waiting import until

PRESETS = """
default = { resize.sizes = [160], watermark = false, detect = false }
proof = { serve = "signed", resize.sizes = [160, 96], watermark = false, detect = false }
watermarked = { resize.sizes = [160], detect = false }
signed = { serve = "signed", resize.sizes = [160], detect = false }
tagged = { watermark = false, detect.min_label = 0.99 }  # so that only tags match
gated = { gate = "hold", resize.sizes = [160] }
with-rule = { gate = "hold", resize.sizes = [160], detect.rules.weapon = ["a gun"] }
"""
CAT = SAMPLES / "cat-small.jpg"
DETAILS = {"dogs-orientation-6.jpg": "window", "astronaut.jpg": "flag", "coffee-gps.jpg": "spoon"}
"""Things beside the subject. Scores depend on the processor, so it is enough that one is found."""
ACCEPTED = "accepted"
Results = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Site:
    """An application with an API key, and the owner of all its photos with a token."""

    api: Caller
    owner: Caller

    async def queue(self, picture: bytes = b"", **fields: str) -> str:
        status, body = await self.api.upload(picture or CAT.read_bytes(), owner="lena", **fields)
        assert status == 202, body
        return body["id"]

    async def upload(self, picture: bytes = b"", **fields: str) -> str:
        photo_id = await self.queue(picture, **fields)
        assert (await self.outcome(photo_id))["status"] == "done"
        return photo_id

    async def upload_to_trash(self, **fields: str) -> str:
        """Upload a photo, and let its owner delete it."""
        photo_id = await self.upload(**fields)
        await self.owner.json(f"/photos/{photo_id}", "DELETE", 202)
        return photo_id

    async def outcome(self, photo_id: str) -> dict[str, Any]:
        async def ended() -> Any:
            photo = await self.api.json(f"/status/{photo_id}?wait=5")
            return photo["status"] not in ("queued", "processing") and photo

        return await until(ended)

    async def verdict(self, photo_id: str) -> str | None:
        moderation = (await self.outcome(photo_id))["moderation"]
        return moderation and moderation["verdict"]

    async def events(self, photo_id: str) -> list[str]:
        timeline = (await self.outcome(photo_id))["timeline"]
        return [entry["type"] for entry in timeline if entry["type"].startswith("photo.")]

    async def is_public(self, photo_id: str) -> bool:
        await self.outcome(photo_id)
        visitor = replace(self.api, secret="")
        return await visitor.status(f"/photos/{photo_id}/160") == 200

    async def owner_can_publish(self, photo_id: str) -> bool:
        await self.owner.status(f"/photos/{photo_id}/restore", "POST")
        return await self.is_public(photo_id)

    async def lists(self, path: str, photo_id: str) -> bool:
        items = (await self.api.json(path))["items"]
        return any(item.get("photo", item)["id"] == photo_id for item in items)

    async def post(self, path: str, **body: Any) -> str:
        """Return ACCEPTED, or the code of the error."""
        async with self.api.request("POST", path, json=body) as response:
            return ACCEPTED if response.ok else (await response.json())["code"]

    async def create_job(self, action: str, terms: dict[str, str], **fields: str) -> dict[str, Any]:
        body = {"action": action, "photos": terms, **fields}
        return await self.api.json("/jobs", "POST", 202, json=body)

    async def would_delete(self, photo_id: str, **terms: str) -> bool:
        job = await self.create_job("delete", {**terms, "id": photo_id}, state="paused")
        return bool(job["total"])

    async def run_job(self, action: str, terms: dict[str, str], **fields: str) -> dict[str, Any]:
        created = await self.create_job(action, terms, **fields)

        async def finished() -> Any:
            job = await self.api.json(f"/jobs/{created['id']}")
            return job["finished_at"] and job

        return await until(finished, interval_s=0.25)


async def observe_scenarios(fleet: Fleet, source: Path, folder: Path) -> Results:
    """Start the processes in *source*, and return the result of each case by its name."""
    presets = folder / "scenarios.toml"
    presets.write_text(PRESETS)
    environment = {
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_SIGNING_SECRETS": "a-signing-secret-of-this-test-alone",
        "PHOTO_TRASH_S": "7d",
        "PHOTO_UNDERSTANDING": "tags",
    }
    process = await fleet.start_api("api,reconcile", source=source, environment=environment)
    async with ClientSession() as http:
        api = Caller(http, process.url, OPERATOR)
        site = Site(api, await api.token("lena"))
        plain = await _restrict_queued(site, "watermarked")
        gated = await _restrict_queued(site, "gated")
        from_stage = await _restrict_queued(site, "watermarked", from_stage="watermark")
        await fleet.start("resize,watermark,detect", source=source, environment=environment)
        scenarios = {
            "restrict a queued photo": _finish_restriction(site, plain),
            "restrict a queued photo with a gate": _finish_restriction(site, gated),
            "restrict a queued photo from a stage": _finish_restriction(site, from_stage),
            "main tags": _select_by_subject(site),
            "detail tags": _select_by_details(site),
            "turned copy": _upload_turned_copy(site),
            "rule that cannot run": _add_rule_without_search(site),
            "101 reports": _flood_with_reports(site),
            "dismiss and hide": _dismiss_and_hide(site),
            "repeat an upload as private": _repeat_upload_as_private(site),
            "preserve in the trash": _preserve_in_trash(site),
            "report in the trash": _report_in_trash(site),
            "reject in the trash": _reject_in_trash(site),
            "ban in the trash": _ban_in_trash(site),
            "stricter preset in the trash": _reprocess_in_trash(site, "default", "proof"),
            "looser preset in the trash": _reprocess_in_trash(site, "proof", "default"),
            "undo a deletion": _undo_first_deletion(site),
            "client": _use_client(site, source),
        }
        observed = await asyncio.gather(*scenarios.values())
    return {
        f"{scenario}: {name}": value
        for scenario, results in zip(scenarios, observed, strict=True)
        for name, value in results.items()
    }


@dataclass(frozen=True, slots=True)
class Restriction:
    """A request for a signed preset that was sent while no worker ran."""

    photo_id: str
    body: dict[str, str]
    response: str


async def _restrict_queued(site: Site, preset: str, **fields: str) -> Restriction:
    photo_id = await site.queue(preset=preset)
    body = {"preset": "signed", **fields}
    response = await site.post(f"/photos/{photo_id}/reprocess", **body)
    return Restriction(photo_id, body, response)


async def _finish_restriction(site: Site, request: Restriction) -> Results:
    """Ask again after the run, if the error has advised that."""
    photo_id = request.photo_id
    if request.response == "not_finished":
        await site.outcome(photo_id)
        await site.post(f"/photos/{photo_id}/reprocess", **request.body)
    return {
        "response": request.response,
        "public": await site.is_public(photo_id),
        "held": await site.lists("/review", photo_id),
        "outcomes": (await site.events(photo_id)).count("photo.done"),
    }


async def _select_by_details(site: Site) -> Results:
    by_label, by_word, spared, listed = [], [], [], []
    for sample, word in DETAILS.items():
        photo_id = await site.upload(_without_texts(sample), preset="tagged")
        by_label.append(await site.would_delete(photo_id, label=word))
        by_word.append(await site.would_delete(photo_id, q=word))
        spared.append(not await site.would_delete(photo_id, q=f"-{word}"))
        listed.append(await site.lists(f"/photos?label={word}", photo_id))
    return {
        "label deletes": any(by_label),
        "q deletes": any(by_word),
        "an exclusion spares": any(spared),
        "label lists": any(listed),
    }


async def _select_by_subject(site: Site) -> Results:
    photo_id = await site.upload(preset="tagged")
    return {"label deletes": await site.would_delete(photo_id, label="cat")}


async def _upload_turned_copy(site: Site) -> Results:
    sample = "rocket-adobe-rgb.jpg"
    photo_id = await site.upload(_without_texts(sample), preset="gated")
    await site.post(f"/review/{photo_id}", verdict="reject", known="spam")
    copy = await site.upload(_without_texts(sample, degrees=90), preset="gated")
    return {"verdict": await site.verdict(copy)}


def _without_texts(sample: str, degrees: int = 0) -> bytes:
    """Return a small copy of a sample without its caption, which searches would match."""
    with Image.open(SAMPLES / sample) as image:
        upright = ImageOps.exif_transpose(image)
    upright.thumbnail((400, 400))
    file = io.BytesIO()
    upright.rotate(degrees, expand=True).save(file, "WEBP", lossless=True, method=0)
    return file.getvalue()


async def _add_rule_without_search(site: Site) -> Results:
    photo_id = await site.upload(preset="gated")
    job = await site.run_job("reprocess", {"id": photo_id}, to="with-rule")
    return {"failed in the job": job["failed"]}


async def _flood_with_reports(site: Site) -> Results:
    photo_id = await site.upload()
    path = f"/photos/{photo_id}/reports"
    for number in range(1, 102):
        assert await site.post(path, reference=str(number)) == ACCEPTED
        if number % 20 == 0:  # only 20 open reports are listed
            await site.post(f"/review/{photo_id}", verdict="approve")
    events = await site.events(photo_id)
    await site.post(path, hold=True)
    return {
        "events": events.count("photo.reported"),
        "public after a hold": await site.is_public(photo_id),
    }


async def _dismiss_and_hide(site: Site) -> Results:
    """List the types of events, because the client of 0.5.0 refuses a photo with an unknown one."""
    photo_id = await site.upload()
    await site.post(f"/photos/{photo_id}/reports", hold=True)
    if await site.post(f"/review/{photo_id}", verdict="dismiss") != ACCEPTED:  # before 0.6.0
        return {}
    await site.owner.json(f"/photos/{photo_id}", "PATCH", json={"private": True})
    for action in ("unhide", "hide"):
        await site.run_job(action, {"id": photo_id})
    return {"events": await site.events(photo_id), "verdict": await site.verdict(photo_id)}


async def _repeat_upload_as_private(site: Site) -> Results:
    await site.api.upload(CAT.read_bytes(), key="repeated")
    status, _ = await site.api.upload(CAT.read_bytes(), key="repeated", private="true")
    return {"status": status}


async def _preserve_in_trash(site: Site) -> Results:
    photo_id = await site.upload_to_trash()
    return {
        "response": await site.post(f"/review/{photo_id}", preserve_until="2099-12-31"),
        "owner can publish": await site.owner_can_publish(photo_id),
    }


async def _report_in_trash(site: Site) -> Results:
    photo_id = await site.upload_to_trash()
    return {
        "response": await site.post(f"/photos/{photo_id}/reports", hold=True),
        "reports": len((await site.outcome(photo_id))["reports"]),
        "in the queue": await site.lists("/review", photo_id),
        "owner can publish": await site.owner_can_publish(photo_id),
    }


async def _reject_in_trash(site: Site) -> Results:
    photo_id = await site.upload_to_trash()
    return {
        "response": await site.post(f"/review/{photo_id}", verdict="reject"),
        "verdict": await site.verdict(photo_id),
        "last event": (await site.events(photo_id))[-1],
        "among the decisions": await site.lists("/review/decisions", photo_id),
        "owner can publish": await site.owner_can_publish(photo_id),
    }


async def _ban_in_trash(site: Site) -> Results:
    photo_id = await site.upload_to_trash(batch="banned")
    job = await site.run_job("delete", {"batch": "banned"})
    await site.upload_to_trash(batch="paused")
    paused = await site.create_job("delete", {"batch": "paused"}, state="paused")
    return {
        "total": job["total"],
        "in_trash": job.get("in_trash"),
        "state of a paused job": paused["state"],
        "owner can publish": await site.owner_can_publish(photo_id),
    }


async def _reprocess_in_trash(site: Site, own: str, new: str) -> Results:
    by_job = await site.upload_to_trash(preset=own, batch=own)
    await site.run_job("reprocess", {"batch": own}, to=new)
    by_request = await site.upload_to_trash(preset=own)
    return {
        "response": await site.post(f"/photos/{by_request}/reprocess", preset=new),
        "owner can publish": await site.owner_can_publish(by_request),
        "owner can publish after a job": await site.owner_can_publish(by_job),
    }


async def _undo_first_deletion(site: Site) -> Results:
    if await site.api.status("/photos?restorable=true&deleted_by_job=1") == 400:  # before 0.6.0
        return {}
    results = {}
    for batch, more_terms in (("equal", {}), ("other", {"owner": "lena"})):
        photo_id = await site.upload(batch=batch)
        first = await site.run_job("delete", {"batch": batch})
        await site.run_job("delete", {"batch": batch, **more_terms})
        await site.run_job("restore", {"deleted_by_job": first["id"]})
        results[f"restores despite a job with {batch} terms"] = await site.is_public(photo_id)
    return results


async def _use_client(site: Site, source: Path) -> Results:
    program = Path(__file__).with_name("client_program.py")
    call = [sys.executable, program, site.api.url, OPERATOR, CAT]
    environment = {**os.environ, "PYTHONPATH": str(source)}
    return json.loads(await asyncio.to_thread(subprocess.check_output, call, env=environment))
