"""Put the data that a release has stored into the servers of a test."""

import json
import os
import shutil
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from pathlib import Path
from typing import Any

import aio_pika
import obstore
from bson import json_util

from photo_pipeline.storage.mongo.client import Database
from released.archives import stored_by
from released.releases import after
from support.ocr_model import ocr_model_folder
from support.paths import ROOT
from support.plate_model import plate_model_folder
from support.servers.processes import Space
from support.webhook_receiver import Receiver

SHORT_LIVED = (
    *("downloads", "idempotency_keys", "resumable_uploads", "sessions", "shares", "tokens"),
    "upload_addresses",
)
TRASH_ENDS = datetime.now(UTC).date() + timedelta(days=7)
PLATES_S = 240  # the first photo also loads the model
WITH_OWN_WATERMARK = (
    *("car", "own_logo", "retired_preset"),
    *("own_text", "own_text_in_trash", "own_text_queued", "own_text_replacing"),
)
"""The photos whose presets have the site's own watermark, and name no ``unmarked``."""


class Stored:
    """The data of a release; *receiver* replaces the one that it called."""

    def __init__(self, release: Path, receiver: Receiver) -> None:
        self.release = release.name
        self.folder = stored_by(release)
        self.receiver = receiver
        self.responses = json.loads(self._text("answers"))
        self.photos = self.responses["photos"]
        # Up to 0.11.0, a preset had no gate and served its clean renditions by default.
        self.has_legacy_defaults = release not in after("7a24534")
        migrated = WITH_OWN_WATERMARK if self.has_legacy_defaults else ()
        self.migrated_ids = {photo["id"] for name, photo in self.photos.items() if name in migrated}
        self.deferred_ids = self.responses.get("deferred", [])
        self.settings = {
            **self.responses["settings"],
            "PHOTO_PRESETS_FILE": f"{self.folder}/presets.toml",
        }
        if "car" in self.photos:  # its plate is covered
            self.settings["PHOTO_PLATE_MODEL"] = str(plate_model_folder())
            self.settings["PHOTO_STAGE_TIMEOUT_S"] = str(PLATES_S)
        urls = self.settings.get("PHOTO_WEBHOOK_URLS", "")
        self._calls = {url: receiver.url + url[url.rindex("/") :] for url in urls.split(",") if url}
        self.settings["PHOTO_WEBHOOK_URLS"] = ",".join(self._calls.values())

    def review_stage(self) -> dict[str, str]:
        """Return the variables that install the release's review stage, if it has used one."""
        package = self.folder / "review_stage"
        if not package.exists():
            return {}
        variables = {
            "PYTHONPATH": f"{ROOT / 'src'}{os.pathsep}{package}",
            "PHOTO_PRESETS_FILE": str(package / "presets.toml"),
        }
        if "phone_number" in self.photos:  # its preset is in that file too
            variables["PHOTO_OCR_MODEL"] = str(ocr_model_folder())
        return variables

    def read(self, name: str) -> Any:
        """Read documents or messages, which name receivers by hashes of their URLs."""
        text = self._text(name)
        for old, new in self._calls.items():
            hashes = [sha256(url.encode()).hexdigest() for url in (old, new)]
            text = text.replace(*hashes).replace(*(each[:16] for each in hashes))
        return json_util.loads(text)

    def _text(self, name: str) -> str:
        """Return a file of the release, in which the trash still lasts for some days."""
        text = (self.folder / f"{name}.json").read_text()
        photos = json.loads((self.folder / "answers.json").read_text())["photos"]
        if trashed := photos.get("trashed"):
            last_day = datetime.fromisoformat(trashed["restorable_until"]).date()
            text = text.replace(f'"{last_day}T', f'"{TRASH_ENDS}T')
        return text

    async def restore(self, space: Space, database: Database) -> None:
        """Put files and documents into *space*, as old as if the release had stopped just now."""
        photos = self.folder / "photos"
        if space.objects is None:
            shutil.copytree(photos, space.storage, copy_function=shutil.copy)
        else:  # with the same keys; release 0.1.0 had no photos in S3
            for path in filter(Path.is_file, photos.rglob("*")):
                obstore.put(space.objects, str(path.relative_to(photos)), path.read_bytes())
        stopped_at = datetime.fromisoformat(self.photos["waiting"]["updated_at"])
        age = datetime.now(UTC) - stopped_at
        for collection, documents in self.read("documents").items():
            for document in documents if collection in SHORT_LIVED else ():
                times = {k: v + age for k, v in document.items() if isinstance(v, datetime)}
                if collection == "shares":  # a guest loses the photos hidden after this time
                    del times["created_at"]
                document.update(times)
            if documents:
                await database[collection].insert_many(documents)

    async def send_messages(self, space: Space) -> None:
        """Put every message that waited into its queue."""
        async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
            exchange = (await connection.channel()).default_exchange
            for message in self.read("messages"):
                queue, body = message.pop("queue"), json.dumps(message.pop("body")).encode()
                await exchange.publish(
                    aio_pika.Message(
                        body, delivery_mode=aio_pika.DeliveryMode.PERSISTENT, **message
                    ),
                    routing_key=space.prefix + queue,
                )
