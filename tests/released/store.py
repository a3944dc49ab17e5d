"""Store photos with the processes of a release, and write down everything that is left of them.

``pin.py`` calls ``store.py SOURCE FOLDER``. The package of the release is in SOURCE. FOLDER gets
the files, the database, the messages that still wait, the release's responses, and the package of
a review stage. The modules in ``scenario`` send the requests.
"""

import asyncio
import json
import os
import shutil
import sys
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import aio_pika
from aiohttp import ClientSession
from bson import json_util

from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.storage.mongo.client import open_database
from released.responses import SIGNATURE, hash_or_status
from released.scenario import credentials, moderation, processing, shoots, takedowns, unfinished
from released.scenario.library import Photos
from support import flagging_stage
from support.certificates import make_certificate
from support.ocr_model import ocr_model_folder
from support.owners import Caller, http_session
from support.plate_model import plate_model_folder
from support.servers.processes import Fleet, RoleProcess, Space, new_space
from support.waiting import until
from support.webhook_receiver import Receiver, receiving

SECRET = "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl"  # noqa: S105  # of this machine alone
LISTS = (
    *("/dead", "/counts", "/days", "/labels?prefix=c", "/batches", "/known", "/jobs", "/owners"),
    *("/photos?restorable=true", "/review/decisions", "/photos?public=true"),
    *("/photos?rating=4,5", "/photos?keyword=cake", "/photos?filename=pick.jpg"),
)
FURTHER_PRESETS = """
[inspected]
resize.sizes = [160]
inspect.flags = ["violence"]
watermark = false
detect = { review = 1.0, block = 1.0, review_stages = ["inspect"] }

[no-contacts]
resize.sizes = [160]
watermark = false
detect.review_text = ["phone"]
"""
"""Only the presets file beside the review stage has these, because they need a package or OCR."""


async def store(source: Path, folder: Path) -> None:
    with TemporaryDirectory() as temporary:
        home = Path(temporary)
        async with embedded_servers(home / "servers") as servers, receiving() as receiver:
            space = new_space(servers, home)
            async with Fleet(space) as fleet:
                responses = await _use(fleet, space, source, receiver, folder / "presets.toml")
            messages = await _waiting_messages(servers, space)
            documents = await _documents(space)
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
    key = credentials.make_key(source, "stored", "--scope", "upload,read,review,operate")
    visitor_key = credentials.make_key(source, "gallery", "--scope", "read", "--view", "visitor")
    settings = {
        "PHOTO_API_KEYS": f"{key['line']};{visitor_key['line']}",
        "PHOTO_WEBHOOK_SECRET": SECRET,
        "PHOTO_WEBHOOK_URLS": f"{receiver.url}/heard,{receiver.url}/missed",
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        "PHOTO_WEBHOOK_RETRY_DELAYS_S": "1,2,3,4,5",
    }
    environment = {
        **settings,
        **make_certificate(space.storage.parent / "certificate").environment,
        **_install_review_stage(source, presets),
        "PHOTO_OCR_MODEL": str(ocr_model_folder()),
        "PHOTO_PLATE_MODEL": str(plate_model_folder()),
        "PHOTO_STAGE_TIMEOUT_S": str(processing.PLATES_S),
    }
    responses = {"settings": settings, "key": key["key"], "visitor_key": visitor_key["key"]}

    async def start(roles: str, **more: str) -> RoleProcess:
        return await fleet.start_api(roles, source=source, environment=environment | more)

    async with http_session() as http:
        process = await start("all")
        photos = Photos(Caller(http, process.url, key["key"]), {})
        responses |= await _finish_photos(photos, source, await _signing_secret(space))
        await unfinished.miss_a_webhook(photos, receiver)
        await process.terminate()

        process = await start("api,resize")
        await unfinished.refuse_an_event(photos.at(process.url), space, process)

        process = await start("api", PHOTO_OWNER_MAX_QUEUED="1")
        photos = photos.at(process.url)
        await unfinished.leave_runs(photos)
        responses["paused_job"] = await unfinished.pause_a_job(photos)
        responses |= await _read_everything(photos, visitor_key["key"])
        await process.terminate()
    return responses


async def _finish_photos(photos: Photos, source: Path, signing_secret: str) -> dict[str, Any]:
    """Run the scenarios that need all roles, and return what they have handed out."""
    await processing.use_presets(photos)
    await processing.use_decoders(photos)
    await moderation.judge(photos)
    await moderation.overrule_decisions(photos)
    await moderation.handle_incidents(photos)
    await moderation.manage_owners(photos)
    handed_out = await credentials.hand_out(photos)
    handed_out["hide_job"] = await takedowns.leave_claims(photos)
    handed_out["owner_token"] = await takedowns.hide_and_delete(photos)
    handed_out["shoot"] = await shoots.share_a_shoot(photos, signing_secret)
    handed_out["signed_urls"] = {
        name: credentials.sign(source, f"{photos.path(name)}/{rendition}", signing_secret)
        for name, rendition in (("signed", "inside"), ("own_text", "1280"))
    }
    await processing.run_twice(photos)
    return handed_out


async def _read_everything(photos: Photos, visitor_key: str) -> dict[str, Any]:
    """Return the status documents, the lists, and what a visitor gets of each rendition."""
    api = photos.api
    documents = {name: await api.json(photos.path(name)) for name in photos.ids}
    deferred = documents.pop("deferred")  # its status changes as soon as reconcile runs
    lists = {path: await api.json(path) for path in LISTS}
    in_review = {item["id"] for item in (await api.json("/review"))["items"]}
    names_in_review = {name for name, photo_id in photos.ids.items() if photo_id in in_review}
    assert names_in_review == set(moderation.IN_REVIEW), names_in_review

    visitor = replace(api, secret="")
    visitor_pictures = {}
    for name, photo in documents.items():
        urls = [SIGNATURE.sub("", rendition["url"]) for rendition in photo["renditions"]]
        visitor_pictures[name] = {url: await hash_or_status(visitor, url) for url in urls}
    async with ClientSession() as http:  # the other client expects the fields of the full view
        visitor_list = await Caller(http, api.url, visitor_key).json("/photos")
    return {
        "visitor_list": visitor_list,
        "visitor_pictures": visitor_pictures,
        "deferred": [deferred["id"]],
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


async def _signing_secret(space: Space) -> str:
    """Return the secret that the release has created, because its settings name none."""
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        record = await database["installation"].find_one({"_id": "signing secret"})
    return record["secrets"][0]


async def _documents(space: Space) -> dict[str, list[Any]]:
    """Return the documents of each collection."""
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        names = sorted(await database.list_collection_names())
        return {name: await database[name].find().to_list() for name in names}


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
