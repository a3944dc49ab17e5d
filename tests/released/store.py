"""Store photos with the processes of a release, and write down everything that is left of them.

``pin.py`` calls ``store.py SOURCE FOLDER``. The package of the release is in SOURCE. FOLDER gets
the files, the database, the messages that still wait, the release's responses, and the package of
a review stage.
"""

import asyncio
import json
import os
import shutil
import subprocess
import sys
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import aio_pika
from aiohttp import ClientSession, FormData, web
from bson import json_util
from motor.motor_asyncio import AsyncIOMotorClient
from PIL import Image

from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from released import pictures
from released.store_site import animation
from support import flagging_stage, tus
from support.cars import car
from support.certificates import make_certificate
from support.owners import Caller, http_session
from support.paths import SAMPLES
from support.plate_model import plate_model_folder
from support.servers.processes import Fleet, RoleProcess, Space, new_space
from support.waiting import until
from support.webhook_receiver import Receiver, receiving

SECRET = "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl"  # noqa: S105  # of this machine alone
LISTS = (
    *("/dead", "/counts", "/days", "/labels?prefix=c", "/batches", "/known", "/jobs", "/owners"),
    *("/photos?restorable=true", "/review/decisions", "/photos?public=true"),
)
PERSON = {"by": "an editor"}
TRASH = {"PHOTO_TRASH_S": "7d"}
ALWAYS_FULL: dict[str, Any] = {"x-max-length": 0, "x-overflow": "reject-publish"}
PLATES_S = 240  # the first photo also loads the model
OF_LENA = (
    *("hidden_by_owner", "hidden_by_key", "hidden_by_job", "hidden_again", "published_by_job"),
    *("trashed_by_owner", "trashed_by_key", "trashed_by_job", "emptied"),
    *("trashed_by_owner_and_key", "trashed_by_owner_and_job", "trashed_by_job_and_key"),
    *("trashed_by_two_jobs", "hidden_in_trash", "reported_in_trash", "restricted_in_trash"),
    "rejected_in_trash",
)
"""The photos that their owner, an API key and jobs hide or delete."""
OF_NORA = ("claim_undone", "claimed_by_job", "claimed_by_job_and_owner", "claimed_by_job_and_key")
"""The photos that remember who wants them hidden."""
RUN_TWICE = ("reprocessed", "cropped", "covered", "replaced")
WATERMARKED = {
    "own_text": "own-text",
    "own_text_in_trash": "own-text",
    "own_text_replacing": "own-text",
    "own_logo": "own-logo",
    "retired_preset": "retired",
    "default_text": "default",
    "clean_served": "clean-served",
    "in_paused_job": "clean-served",
}
"""The presets of the photos that are large enough for a watermark to protect them."""
CENTURY_S = 100 * 365 * 86_400
SIGN_URL = f"""
import sys
from photo_pipeline.client import sign_url
print(sign_url(*sys.argv[1:], lifetime_s={CENTURY_S}))
"""
FURTHER_PRESETS = """
[retired]
resize.sizes = [800]
watermark.text = "© Ann Lee"
detect = false

[inspected]
gate = "hold"
resize.sizes = [160]
inspect.flags = ["violence"]
watermark = false
detect = { review = 1.0, block = 1.0, review_stages = ["inspect"] }
"""
"""Only the presets file beside the review stage has these."""


async def store(source: Path, folder: Path) -> None:
    with TemporaryDirectory() as temporary:
        home = Path(temporary)
        async with embedded_servers(home / "servers") as servers, receiving() as receiver:
            space = new_space(servers, home)
            async with Fleet(space) as fleet:
                responses = await _use(fleet, space, source, receiver, folder / "presets.toml")
            messages = await _waiting_messages(servers, space)
            client: Any = AsyncIOMotorClient(space.environment["PHOTO_MONGO_URL"])
            database = client.get_default_database()
            documents = {
                name: await database[name].find().to_list()
                for name in sorted(await database.list_collection_names())
            }
            client.close()
        assert documents["refused_events"]
        shutil.rmtree(folder / "photos", ignore_errors=True)
        shutil.copytree(space.storage, folder / "photos")
    shutil.rmtree(folder / "review_stage/__pycache__", ignore_errors=True)
    _write(folder / "documents.json", documents)
    _write(folder / "messages.json", messages)
    _write(folder / "answers.json", responses)


async def _use(
    fleet: Fleet, space: Space, source: Path, receiver: Receiver, presets: Path
) -> dict[str, Any]:
    """Create photos in every state, and return the release's responses about them."""
    home = space.storage.parent
    key = _make_key(source, "stored", "--scope", "upload,read,review,operate")
    visitor_key = _make_key(source, "gallery", "--scope", "read", "--view", "visitor")
    settings = {
        "PHOTO_API_KEYS": f"{key['line']};{visitor_key['line']}",
        "PHOTO_OWNER_MAX_QUEUED": "10",
        "PHOTO_SIGNING_SECRETS": SECRET,
        "PHOTO_WEBHOOK_SECRET": SECRET,
        "PHOTO_WEBHOOK_URLS": f"{receiver.url}/heard,{receiver.url}/missed",
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        "PHOTO_WEBHOOK_RETRY_DELAYS_S": "1,2,3,4,5",
    }
    environment = {
        **settings,
        **make_certificate(home / "certificate").environment,
        **_install_review_stage(source, presets),
        "PHOTO_PLATE_MODEL": str(plate_model_folder()),
        "PHOTO_STAGE_TIMEOUT_S": str(PLATES_S),
    }
    fleet.http.headers["Authorization"] = f"Bearer {key['key']}"
    cat, person, *_ = files = _make_files(home)

    api = await fleet.start_api("all", source=source, environment=environment)

    async def call(method: str, path: str, **more: Any) -> Any:
        async with fleet.http.request(method, f"{api.url}{path}", **more) as response:
            assert response.ok, await response.text()
            return await response.json() if response.content_type == "application/json" else None

    ids = await _upload(fleet, api, files)
    ids["car"] = await _blur_a_plate(fleet, api, home)
    ids |= await _upload_watermarked(fleet, api, home)
    headers = {"Idempotency-Key": "of-a-release"}
    again = await call("POST", "/upload/", data=_form(cat, preset="small"), headers=headers)
    ids["repeated"] = again["id"]
    unused = await call("POST", "/uploads", json={"preset": "small", "private": True})
    ids["from_page"] = await _use_an_upload_url(call, cat)
    await fleet.outcomes(api, list(ids.values()))
    await _change(call, ids)
    ids |= await _upload_unusual(fleet, api, home, call)
    async with http_session() as http:
        hide_job = await _leave_claims(Caller(http, api.url, key["key"]), ids)
    with_trash = await fleet.start_api(source=source, environment=environment | TRASH)
    owner_token = await _hide_and_delete(with_trash, key["key"], ids)
    await call("PUT", f"/photos/{ids['replaced']}/original", data=_form(person))
    await call("GET", f"/photos/{ids['done']}/w160-1x1")
    grant = {"owner": "ada", "scopes": ["upload", "read"], "private": True}
    token = await call("POST", "/tokens", json=grant)
    resumable_upload = await _interrupt_an_upload(fleet, api)
    await _reprocess_and_erase(call, ids)
    await fleet.outcomes(api, [ids[name] for name in RUN_TWICE])
    cookie = await _sign_in(fleet, api)

    await _miss_a_webhook(fleet, api, receiver, cat, ids)
    documents = {name: await call("GET", f"/photos/{i}") for name, i in ids.items()}
    await api.terminate()
    documents["refused"] = await _refuse_an_event(fleet, space, source, environment, cat)

    one_at_a_time = environment | {"PHOTO_OWNER_MAX_QUEUED": "1"}
    api = await fleet.start_api("api", source=source, environment=one_at_a_time)
    documents |= await _leave_work(call, cat, ids)
    documents |= await _leave_watermarked_work(call, home, ids)
    paused_job = await _pause_a_job(call, ids["in_paused_job"])
    deferred = documents.pop("deferred")  # its status changes as soon as reconcile runs
    lists = {path: await call("GET", path) for path in LISTS}
    # Held, flagged, two reported photos, the appeal, and the photo whose rules could not run.
    assert lists["/counts"]["review"] == 6
    async with ClientSession() as http:  # the fleet's client expects the fields of the full view
        visitor_list = await Caller(http, api.url, visitor_key["key"]).json("/photos")
    await api.terminate()
    return {
        "settings": settings,
        "key": key["key"],
        "visitor_key": visitor_key["key"],
        "visitor_list": visitor_list,
        "hide_job": hide_job,
        "paused_job": paused_job,
        "signed_urls": {
            "signed": _sign(source, f"/photos/{ids['signed']}/inside"),
            "own_text": _sign(source, f"/photos/{ids['own_text']}/1280"),
        },
        "deferred": [deferred["id"]],
        "idempotency_key": headers["Idempotency-Key"],
        "cookie": cookie,
        "address": unused,
        "token": token["token"],
        "owner_token": owner_token,
        "resumable_upload": resumable_upload,
        "photos": documents,
        "lists": lists,
    }


def _install_review_stage(source: Path, presets: Path) -> dict[str, str]:
    """Write a stage and its presets file beside *presets*, and return the variables for both."""
    package = presets.with_name("review_stage")
    flagging_stage.install(package)
    (package / "presets.toml").write_text(presets.read_text() + FURTHER_PRESETS)
    return {
        "PYTHONPATH": f"{source}{os.pathsep}{package}",
        "PHOTO_PRESETS_FILE": str(package / "presets.toml"),
    }


async def _use_an_upload_url(call: Callable[..., Awaitable[Any]], file: Path) -> str:
    """Send *file* to a new upload URL, and return the photo's id."""
    upload = await call("POST", "/uploads", json={"preset": "small"})
    await call("POST", upload["url"], data=_form(file))
    return upload["id"]


async def _sign_in(fleet: Fleet, api: RoleProcess) -> dict[str, str]:
    """Start a session, and return its cookie."""
    async with fleet.http.post(f"{api.url}/session") as response:
        return {name: morsel.value for name, morsel in response.cookies.items()}


async def _blur_a_plate(fleet: Fleet, api: RoleProcess, home: Path) -> str:
    """Upload a car, and return its id when its licence plate is covered."""
    file = home / "car.jpg"
    car().reduce(2).save(file, quality=60)
    photo_id = await fleet.upload(api, file, preset="cars")
    photo = await fleet.outcome(api, photo_id, within_s=PLATES_S)
    assert photo["detection"]["plates"], photo
    return photo_id


async def _upload_watermarked(fleet: Fleet, api: RoleProcess, home: Path) -> dict[str, str]:
    """Upload a large picture with each kind of watermark, and return the finished photos' ids."""
    file = home / "large.jpg"
    file.write_bytes(pictures.large_picture())
    ids = {name: await fleet.upload(api, file, preset=each) for name, each in WATERMARKED.items()}
    await fleet.outcomes(api, list(ids.values()))
    for size in ("w960", "w960-1x1"):
        await _make_size(fleet, api, f"/photos/{ids['own_text']}/{size}")
    return ids


async def _upload_unusual(
    fleet: Fleet, api: RoleProcess, home: Path, call: Callable[..., Awaitable[Any]]
) -> dict[str, str]:
    """Upload what another decoder or another default would treat differently; return the ids."""
    ids = {}

    async def upload(filename: str, content: bytes, preset: str) -> str:
        file = home / filename
        file.write_bytes(content)
        ids[file.stem] = await fleet.upload(api, file, preset=preset)
        await fleet.outcome(api, ids[file.stem])
        return ids[file.stem]

    for filename, content in pictures.turned_files().items():
        photo_id = await upload(filename, content, "lossless")
        await call("POST", f"/photos/{photo_id}/cover", json={"regions": [[0.3, 0.2, 0.2, 0.3]]})
        await fleet.outcome(api, photo_id)
        await call("PATCH", f"/photos/{photo_id}", json={"edit": {"crop": [0.1, 0, 0.6, 0.7]}})
        await fleet.outcome(api, photo_id)
    photo_id = await upload("invisible.tif", pictures.grey_tiff_with_alpha_plane(), "held")
    await call("POST", f"/review/{photo_id}", json={"verdict": "approve", **PERSON})
    await upload("garbled_credit.jpg", pictures.credit_in_windows_1251(), "sizes-alone")
    await upload("ungated_animation.gif", animation(), "small")
    await upload("ungated_flagged.jpg", (home / "person.jpg").read_bytes(), "strict-without-gate")
    return ids


async def _make_size(fleet: Fleet, api: RoleProcess, path: str) -> None:
    """Request an on-demand size until it is stored."""

    async def is_made() -> bool:
        async with fleet.http.get(f"{api.url}{path}") as response:
            assert response.ok, await response.text()
            return "no-store" not in response.headers["Cache-Control"]

    await until(is_made)


async def _refuse_an_event(
    fleet: Fleet, space: Space, source: Path, environment: dict[str, str], file: Path
) -> dict[str, Any]:
    """Finish a photo while a listener's queue is full, and return its status document."""
    api = await fleet.start_api("api,resize", source=source, environment=environment)
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        full = await channel.declare_queue(exclusive=True, arguments=ALWAYS_FULL)
        await full.bind(f"{space.prefix}processed_images")
        photo = await fleet.outcome(api, await fleet.upload(api, file, preset="signed"))
        await api.terminate()
    return photo


async def _miss_a_webhook(
    fleet: Fleet, api: RoleProcess, receiver: Receiver, file: Path, ids: dict[str, str]
) -> None:
    """Wait for the earlier webhooks, and then add the photo ``late`` to *ids*."""

    def called(name: str, times: int) -> bool:
        photo = ids[name].encode()
        calls = [call.path for call in receiver.calls if photo in call.body]
        return calls.count("/heard") == times <= calls.count("/missed")

    await until(lambda: all(called(name, 2) for name in RUN_TWICE))
    # The last event reaches one of the two receivers, and then waits for a process.
    receiver.responses["/missed"] = deque(web.Response(status=500) for _ in range(100))
    ids["late"] = await fleet.upload(api, file, preset="small")
    await until(lambda: called("late", 1))


async def _leave_work(
    call: Callable[..., Awaitable[Any]], file: Path, ids: dict[str, str]
) -> dict[str, Any]:
    """Hide a photo and upload two while only the API runs, and return their status documents."""
    path = f"/photos/{ids['hidden_late']}"
    await call("PATCH", path, json={"private": True})
    documents = {"hidden_late": await call("GET", path)}
    for name in ("waiting", "deferred"):
        accepted = await call("POST", "/upload/", data=_form(file, preset="small", owner="max"))
        documents[name] = await call("GET", f"/photos/{accepted['id']}")
    assert documents["deferred"]["waits_for"] == "other photos"
    return documents


async def _leave_watermarked_work(
    call: Callable[..., Awaitable[Any]], home: Path, ids: dict[str, str]
) -> dict[str, Any]:
    """Send a photo and a new file while only the API runs, and return their status documents."""
    file = home / "another.jpg"
    file.write_bytes(pictures.large_picture("olive"))
    queued = await call("POST", "/upload/", data=_form(file, preset="own-text"))
    path = f"/photos/{ids['own_text_replacing']}"
    await call("PUT", f"{path}/original", data=_form(file))
    return {
        "own_text_queued": await call("GET", f"/photos/{queued['id']}"),
        "own_text_replacing": await call("GET", path),
    }


async def _pause_a_job(call: Callable[..., Awaitable[Any]], photo_id: str) -> str:
    """Create a paused job that would give a photo the site's own watermark; return its id."""
    body = {"action": "reprocess", "photos": {"id": photo_id}, "to": "own-text", "state": "paused"}
    job = await call("POST", "/jobs", json=body)
    return job["id"]


async def _upload(fleet: Fleet, api: RoleProcess, files: Sequence[Path]) -> dict[str, str]:
    """Upload the photos; return their ids by the state that each is to get."""
    cat, person, coffee, astronaut, broken = files
    about = {"alt_text": "A cat looks up.", "focal_point": "0.4,0.3", "metadata": '{"order": 7}'}
    about |= {"folder": "pets/2024", "batch": "order-7", "caption": "Tom", "creator": "Ann Lee"}
    return {
        "done": await fleet.upload(api, cat, preset="small", **about),
        "failed": await fleet.upload(api, broken, preset="small"),
        "held": await fleet.upload(api, person, preset="held"),
        "approved": await fleet.upload(api, person, preset="held"),
        "signed": await fleet.upload(api, cat, preset="signed"),
        "for_sale": await fleet.upload(api, person, preset="for-sale"),
        "deleted": await fleet.upload(api, cat, preset="small"),
        "reprocessed": await fleet.upload(api, cat, preset="signed"),
        "rejected": await fleet.upload(api, coffee, preset="small", owner="ada"),
        "cropped": await fleet.upload(api, cat, preset="small", owner="ada"),
        "covered": await fleet.upload(api, cat, preset="small", owner="ada"),
        "erased": await fleet.upload(api, cat, preset="small", owner="bob", caption="Bob's cat"),
        "replaced": await fleet.upload(api, cat, preset="small", owner="ada", title="First file"),
        "trashed": await fleet.upload(api, cat, preset="small", folder="pets", caption="Kitty"),
        "restored": await fleet.upload(api, cat, preset="small"),
        "reported": await fleet.upload(api, cat, preset="small"),
        "preserved": await fleet.upload(api, astronaut, preset="small"),
        "copy": await fleet.upload(api, astronaut, preset="small"),
        "dismissed": await fleet.upload(api, cat, preset="small"),
        "draft": await fleet.upload(api, cat, preset="small", owner="lena", private="true"),
        **{name: await fleet.upload(api, cat, preset="small", owner="lena") for name in OF_LENA},
        **{name: await fleet.upload(api, cat, preset="small", owner="nora") for name in OF_NORA},
        "flagged": await fleet.upload(api, cat, preset="inspected", owner="ada"),
        "hidden_late": await fleet.upload(api, cat, preset="small"),
        "with_thresholds": await fleet.upload(api, cat, preset="thresholds"),
        "transferred": await fleet.upload(api, cat, preset="small", owner="eve"),
    }


async def _change(call: Callable[..., Awaitable[Any]], ids: dict[str, str]) -> None:
    """Judge, edit, cover, transfer, report and delete photos; ban an owner; fill the blocklist."""
    blocking = {"verdict": "reject", "known": "takedown", **PERSON}
    await call("POST", f"/review/{ids['rejected']}", json=blocking)
    await call("PATCH", f"/photos/{ids['cropped']}", json={"edit": {"crop": [0, 0, 0.8, 0.8]}})
    await call("POST", f"/photos/{ids['covered']}/cover", json={"regions": [[0, 0, 0.5, 0.5]]})
    await call("PUT", "/owners/ada", json={"max_photos": 100})
    await call("PATCH", f"/photos/{ids['transferred']}", json={"owner": "ada"})
    await call("PUT", "/owners/eve", json={"max_per_day": 0})
    for verdict in ("reject", "undecided"):
        await call("POST", f"/review/{ids['held']}", json={"verdict": verdict, **PERSON})
    await call("POST", f"/review/{ids['approved']}", json={"verdict": "approve", **PERSON})
    await call("DELETE", f"/photos/{ids['deleted']}")
    await call("PATCH", f"/photos/{ids['done']}", json={"headline": "A cat", "keywords": ["pet"]})
    await call("POST", "/known", json={"label": "spam", "pictures": [{"sha256": "0" * 64}]})
    await _handle_incidents(call, ids)


async def _handle_incidents(call: Callable[..., Awaitable[Any]], ids: dict[str, str]) -> None:
    """Report, dismiss and appeal; then preserve, reject and delete a photo with a copy."""
    report = {"reason": "This is my cat", "reference": "ticket-1", "hold": True}
    await call("POST", f"/photos/{ids['reported']}/reports", json=report)
    await call("POST", f"/photos/{ids['dismissed']}/reports", json=report)
    await call("POST", f"/review/{ids['dismissed']}", json={"verdict": "dismiss", **PERSON})
    appeal = {"kind": "appeal", "reason": "I took it myself"}
    await call("POST", f"/photos/{ids['rejected']}/reports", json=appeal)
    decision = {"verdict": "reject", "copies": True, "preserve_until": "2099-12-31", **PERSON}
    await call("POST", f"/review/{ids['preserved']}", json=decision)

    async def copy_is_rejected() -> bool:
        return bool((await call("GET", f"/photos/{ids['copy']}"))["moderation"])

    await until(copy_is_rejected)
    await call("DELETE", f"/photos/{ids['preserved']}")


async def _reprocess_and_erase(call: Callable[..., Awaitable[Any]], ids: dict[str, str]) -> None:
    """Let jobs reprocess a photo and erase an owner, and wait for both."""
    wanted = {"action": "reprocess", "photos": {"id": ids["reprocessed"]}, "to": "small"}
    await call("POST", "/jobs", json=wanted)
    await call("DELETE", "/owners/bob")

    async def jobs_are_done() -> bool:
        return {job["state"] for job in (await call("GET", "/jobs"))["items"]} == {"done"}

    await until(jobs_are_done)


async def _hide_and_delete(api: RoleProcess, key: str, ids: dict[str, str]) -> str:
    """Hide and delete photos in every way, stop *api*, and return the token of their owner."""
    async with http_session() as http:
        site = Caller(http, api.url, key)
        owner = await site.token("lena", scopes=["read", "edit"])
        await _hide(site, owner, ids)
        await _use_trash(site, owner, ids)
        await _change_in_trash(site, ids)
    await api.terminate()
    return owner.secret


async def _hide(site: Caller, owner: Caller, ids: dict[str, str]) -> None:
    """Let the owner, an API key and a job hide photos, and let a job publish one again."""
    for name in ("hidden_by_owner", "hidden_again"):
        await owner.json(f"/photos/{ids[name]}", "PATCH", json={"private": True})
    await site.json(f"/photos/{ids['hidden_by_key']}", "PATCH", json={"private": True})
    await _run_job(site, "hide", ids["hidden_by_job"], ids["hidden_again"], ids["published_by_job"])
    await _run_job(site, "unhide", ids["published_by_job"])


async def _leave_claims(site: Caller, ids: dict[str, str]) -> str:
    """Let two jobs, the owner and a key hide photos; undo one job, and return the other's id."""
    mistake = await _run_job_on(site, "hide", {"owner": "nora"})
    claimed = [ids[name] for name in OF_NORA if name != "claim_undone"]
    job = await _run_job_on(site, "hide", {"ids": claimed})
    await _run_job_on(site, "hide", {"ids": claimed})  # a repetition
    owner = await site.token("nora")
    await owner.json(f"/photos/{ids['claimed_by_job_and_owner']}", "PATCH", json={"private": True})
    await site.json(f"/photos/{ids['claimed_by_job_and_key']}", "PATCH", json={"private": True})
    undo = await _run_job_on(site, "unhide", {"hidden_by_job": mistake["id"]})
    assert undo["kept"] == len(claimed)
    return job["id"]


async def _use_trash(site: Caller, owner: Caller, ids: dict[str, str]) -> None:
    """Let the owner, an API key and jobs delete photos, some twice. Restore one and remove one."""
    for name in ("trashed_by_owner", "trashed_by_owner_and_key", "trashed_by_owner_and_job"):
        await _delete(owner, ids[name])
    by_job = ("job", "owner_and_job", "job_and_key", "two_jobs")
    await _run_job(site, "delete", *(ids[f"trashed_by_{who}"] for who in by_job))
    await _run_job(site, "delete", ids["trashed_by_two_jobs"])
    for name in ("trashed_by_key", "trashed_by_owner_and_key", "trashed_by_job_and_key"):
        await _delete(site, ids[name])
    for name in ("trashed", "restored", "emptied", "own_text_in_trash"):
        await _delete(site, ids[name])
    await _run_job(site, "restore", ids["restored"])
    await _run_job(site, "empty_trash", ids["emptied"])


async def _change_in_trash(site: Caller, ids: dict[str, str]) -> None:
    """Delete four photos; then hide, report, restrict and reject one each."""
    for change in ("hidden", "reported", "restricted", "rejected"):
        await _delete(site, ids[f"{change}_in_trash"])
    await _run_job(site, "hide", ids["hidden_in_trash"])
    report = {"reason": "This is my cat", "hold": True}
    await site.status(f"/photos/{ids['reported_in_trash']}/reports", "POST", json=report)
    await _run_job(site, "reprocess", ids["restricted_in_trash"], to="signed")
    decision = {"verdict": "reject", **PERSON}
    await site.json(f"/review/{ids['rejected_in_trash']}", "POST", json=decision)


async def _delete(caller: Caller, photo_id: str) -> None:
    async with caller.request("DELETE", f"/photos/{photo_id}") as response:
        assert (await response.json())["restorable_until"]


async def _run_job(site: Caller, action: str, *ids: str, **fields: str) -> None:
    await _run_job_on(site, action, {"ids": ids}, **fields)


async def _run_job_on(site: Caller, action: str, terms: dict[str, Any], **fields: str) -> Any:
    """Run a job on the photos that *terms* select, and return the finished job."""
    body = {"action": action, "photos": terms, **fields}
    async with site.request("POST", "/jobs", json=body) as response:
        assert response.ok, await response.text()
        job = await response.json()

    async def is_done() -> bool:
        return (await site.json(f"/jobs/{job['id']}"))["state"] == "done"

    await until(is_done)
    return await site.json(f"/jobs/{job['id']}")


async def _interrupt_an_upload(fleet: Fleet, api: RoleProcess) -> str:
    """Send the first bytes of a resumable upload, and return its path."""
    headers = {
        **tus.VERSION,
        **tus.BYTES,
        "Upload-Length": str(len(tus.CAT)),
        "Upload-Metadata": tus.metadata(filename="resumed.jpg", preset="small"),
    }
    url = f"{api.url}/tus/"
    async with fleet.http.post(url, headers=headers, data=tus.CAT[:1000]) as response:
        assert response.status == 201, await response.text()
        return response.headers["Location"]


def _make_files(home: Path) -> tuple[Path, Path, Path, Path, Path]:
    """Write small photos of a cat, a person, a cup of coffee, an astronaut, and a truncated one."""
    names = ("cat", "person", "coffee", "astronaut", "broken")
    cat, person, coffee, astronaut, broken = (home / f"{name}.jpg" for name in names)
    samples = {
        "cat-small.jpg": cat,
        "photographer-gray.jpg": person,
        "coffee-gps.jpg": coffee,
        "astronaut.jpg": astronaut,
    }
    for sample, path in samples.items():
        with Image.open(SAMPLES / sample) as image:
            image.thumbnail((320, 320))
            image.save(path, quality=80)
    broken.write_bytes(cat.read_bytes()[:5000])
    return cat, person, coffee, astronaut, broken


def _make_key(source: Path, *arguments: str) -> dict[str, str]:
    call = [sys.executable, "-m", "photo_pipeline", "key", *arguments, "--json"]
    environment = {**os.environ, "PYTHONPATH": str(source)}
    made = subprocess.run(call, env=environment, check=True, capture_output=True).stdout
    key: dict[str, str] = json.loads(made)
    return key


def _sign(source: Path, path: str) -> str:
    """Sign *path* with the release's client, for longer than the API would."""
    call = [sys.executable, "-c", SIGN_URL, path, SECRET]
    environment = {**os.environ, "PYTHONPATH": str(source)}
    return subprocess.check_output(call, env=environment, text=True).strip()


def _form(path: Path, **fields: str) -> FormData:
    form = FormData(fields)
    form.add_field("file", path.read_bytes(), filename=path.name)
    return form


async def _waiting_messages(servers: EmbeddedServers, space: Space) -> list[dict[str, Any]]:
    """Take the messages from all queues of *space*."""
    messages = []
    names = (await servers.rabbitmq.rabbitmqctl("list_queues", "name", "--silent")).split()
    async with await aio_pika.connect(servers.amqp_url) as connection:
        channel = await connection.channel()
        queues = {name: await channel.get_queue(name) for name in names}

        async def nothing_is_delayed() -> bool:
            declared = [await queues[name].declare() for name in names if ".retry." in name]
            return not any(each.message_count for each in declared)

        await until(nothing_is_delayed)
        for name, queue in queues.items():
            while message := await queue.get(fail=False):
                messages.append(
                    {
                        "queue": name.removeprefix(space.prefix),
                        "body": json.loads(message.body),
                        "headers": message.headers,
                        "content_type": message.content_type,
                        "correlation_id": message.correlation_id,
                        "message_id": message.message_id,
                    }
                )
    return messages


def _write(path: Path, value: Any) -> None:
    text = json_util.dumps(value, indent=1, ensure_ascii=False) + "\n"
    # Tracebacks name the folders of the machine.
    for folder in (sys.prefix, sys.base_prefix, Path(sys.argv[1]).parent):
        text = text.replace(f"{folder}/", "")
    path.write_text(text)


if __name__ == "__main__":
    asyncio.run(store(*map(Path, sys.argv[1:])))
