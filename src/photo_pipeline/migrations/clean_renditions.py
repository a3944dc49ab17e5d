"""Restrict the clean renditions of photos that have the site's own watermark.

Up to release 0.11.0, a preset that named no ``unmarked`` was stored with ``served``. This migration
gives such a stored preset the default, ``redirected``. It selects presets by their form: they lack
``visitor_renditions``. A choice of ``served`` is stored there too, so one pass decides each preset.

The API runs it, because only the presets file says whether the site has chosen ``served``. It goes
through all photos in the background, and migrates a photo at once if a request asks for a picture.
After that pass it checks the photos that change, because a photo can become due later: a queued
photo shows only after its watermark that it has its owner's logo.
"""

import asyncio
from collections.abc import Mapping, Sequence
from datetime import timedelta
from functools import partial
from typing import Any, Final

import structlog

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.clean_renditions import visitor_renditions
from photo_pipeline.domain.presets.preset import VERSION, Preset
from photo_pipeline.domain.presets.stored import (
    LEGACY_WATERMARK_TEXTS,
    REDIRECTED,
    SERVED,
    StoredStages,
    unmarked_access,
    with_unmarked,
)
from photo_pipeline.domain.rules.changes import PurgeCause
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.values.facts.watermark import OWNER_LOGO
from photo_pipeline.migrations.scan import MigrationScan
from photo_pipeline.pipeline.stages import load_all
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import (
    Collection,
    Database,
    Document,
    find_one,
    mongo_errors,
)
from photo_pipeline.storage.mongo.events.purges import purge_fields
from photo_pipeline.storage.mongo.long_values import LongValues
from photo_pipeline.storage.mongo.migration_guard import OldDocuments
from photo_pipeline.storage.mongo.photo_changes import changed_keys
from photo_pipeline.storage.mongo.queries.paging import read_pages
from photo_pipeline.storage.mongo.queries.recent_changes import BY_CHANGE

log = structlog.get_logger()

RETRY_INTERVAL_S: Final = 5.0
CHECK_INTERVAL_S: Final = 60.0
OVERLAP: Final = timedelta(minutes=1)
"""A change is stored later than its ``updated_at``, and the clocks of machines differ."""

_PRESET: Final = "preset"
_PATHS_IN_PHOTOS: Final = (
    _PRESET,
    "candidate.preset",
    f"{SAVED_FIELDS}.preset",
    f"{SAVED_FIELDS}.candidate.preset",
)
_LOGO: Final = f"stages.watermark.facts.{OWNER_LOGO}"
_LOGO_PATHS: Final = (_LOGO, f"{SAVED_FIELDS}.{_LOGO}")
_FIELDS: Final = ("revision", "found_by", "plan", *_PATHS_IN_PHOTOS, *_LOGO_PATHS)


def _old_form(path: str) -> Document:
    """Return the condition that the preset at *path* has the old form, and serves everything."""
    return {
        f"{path}.visitor_renditions": None,
        f"{path}.stages.watermark": {"$exists": True},
        f"{path}.stages.watermark.unmarked": {"$in": [SERVED, None]},
    }


_JOBS: Final = MigrationScan(
    old=OldDocuments(
        name="clean renditions in jobs", collection="jobs", query={"plan": {"$ne": None}}
    ),
    fields=_FIELDS,
)
_PHOTOS: Final = MigrationScan(
    old=OldDocuments(
        name="clean renditions", query={"$or": [_old_form(path) for path in _PATHS_IN_PHOTOS]}
    ),
    fields=_FIELDS,
)
SCANS: Final = (_JOBS, _PHOTOS)  # jobs come first, because they give their presets to photos


class CleanRenditionsMigration:
    """Migrates the presets in photos and in the plans of jobs."""

    def __init__(self, database: Database, plans: Plans) -> None:
        self._database = database
        self._photos = database["photos"]
        self._checked_until = MongoBookmark(database, "clean renditions of changed photos")
        self._long_values = LongValues(database)
        self._plans = plans
        self._stages = load_all()

    def is_due(self, photo: Photo) -> bool:
        """Return whether *photo* still serves clean renditions that it must restrict."""
        preset = photo.preset
        has_owner_logo = bool(photo.watermarking.owner_logo)
        is_undecided = _is_undecided(preset, has_owner_logo=has_owner_logo)
        return is_undecided and not self._file_says_served(preset)

    async def migrate_photo(self, photo_id: str) -> None:
        await self._migrate(self._photos, await find_one(self._photos, {"_id": photo_id}))

    async def keep_running(self) -> None:
        await repeat(_PHOTOS.old.name, self.run, CHECK_INTERVAL_S, retry_s=RETRY_INTERVAL_S)

    async def run(self) -> None:
        """Finish the pass over all jobs and photos, and migrate the photos that have changed."""
        await self._checked_until.advance(None, utc_now() - OVERLAP)  # only before the first pass
        changed = 0
        for scan in SCANS:
            migrate = partial(self._migrate_page, scan)
            changed += await scan.run(self._database, migrate, asyncio.Event())
        changed += await self._migrate_changed_photos()
        if changed:
            log.info("migration.done", migration=_PHOTOS.old.name, documents=changed)

    async def _migrate_changed_photos(self) -> int:
        started_at = utc_now()
        since = await self._checked_until.position()
        recent = {"updated_at": {"$gte": since}}
        migrate = partial(self._migrate_page, _PHOTOS)
        changed = 0
        async for page in read_pages(self._photos, recent, BY_CHANGE, []):
            changed += await _PHOTOS.migrate_among(page, self._database, migrate)
        await self._checked_until.advance(since, started_at - OVERLAP)
        return changed

    async def _migrate_page(
        self, scan: MigrationScan, database: Database, documents: Sequence[Document]
    ) -> int:
        collection = database[scan.old.collection]
        return sum([await self._migrate(collection, document) for document in documents])

    async def _migrate(self, collection: Collection, document: Document | None) -> bool:
        """Migrate all presets of a job or a photo in one update; return whether it had any."""
        while document is not None:
            unchanged = {"_id": document["_id"], "revision": document.get("revision")}
            sets: Document = {}
            for path in _preset_paths(document):
                if fields := await self._new_fields(document, path):
                    sets |= fields
                    unchanged |= _old_form(path)
            if not sets:
                break
            with mongo_errors():
                result = await collection.update_one(unchanged, {"$set": sets})
            if result.matched_count:
                return True
            document = await find_one(collection, {"_id": document["_id"]})
        return False

    async def _new_fields(self, document: Document, path: str) -> Document:
        """Return the fields to set for the preset at *path*."""
        stored = _value_at(document, path)
        if stored is None:
            return {}
        preset = Preset.model_validate(stored)
        has_owner_logo = any(_value_at(document, each) for each in _LOGO_PATHS)
        if not _is_undecided(preset, has_owner_logo=has_owner_logo):
            return {}
        if self._file_says_served(preset):  # record that, because the preset may leave the file
            return {f"{path}.visitor_renditions": []}

        await self._long_values.attach([{_PRESET: stored}])  # the version covers logos and fonts
        preset = Preset.model_validate(stored)
        stages = with_unmarked(preset.stages, REDIRECTED)
        fields: Document = {
            f"{path}.stages.watermark.unmarked": REDIRECTED,
            f"{path}.visitor_renditions": list(visitor_renditions(stages, self._stages)),
        }
        redirecting = preset.changed(stages=stages)
        if VERSION in stored or path == _PRESET:
            fields[f"{path}.{VERSION}"] = redirecting.version
        if path == _PRESET:
            if document.get("found_by"):  # otherwise `search_keys` adds all keys of the photo
                fields |= changed_keys({_PRESET: redirecting.document()})
            fields |= purge_fields(utc_now(), PurgeCause.NEW_PICTURES)
        return fields

    def _file_says_served(self, preset: Preset) -> bool:
        for current in self._plans.presets:
            if current.name == preset.name and "watermark" in current.stages:
                return unmarked_access(current.stages) == SERVED
        return False


def _is_undecided(preset: Preset, *, has_owner_logo: bool) -> bool:
    """Return whether *preset* has the old form, the site's own watermark, and ``served``."""
    if preset.visitor_renditions is not None or unmarked_access(preset.stages) != SERVED:
        return False
    if "watermark" not in preset.stages:  # the logo may be from another preset of the photo
        return False
    return has_owner_logo or _has_own_watermark(preset.stages)


def _has_own_watermark(stages: StoredStages) -> bool:
    """Return whether a rendition gets a logo, or another text than "Photo Pipeline"."""
    watermark = stages.get("watermark", {})
    for entry in watermark.get("renditions", ()):
        has_content = isinstance(entry, Mapping) and (entry.get("text") or entry.get("image"))
        look = entry if has_content else watermark
        if look.get("image") or look.get("text") not in (None, *LEGACY_WATERMARK_TEXTS):
            return True
    return False


def _preset_paths(document: Document) -> list[str]:
    """Return where a job or a photo may have a preset."""
    plan = document.get("plan")
    if plan is None:
        return list(_PATHS_IN_PHOTOS)
    return ["plan.to.preset", *(f"plan.presets.{name}.preset" for name in plan.get("presets", ()))]


def _value_at(document: Document, path: str) -> Any:
    value: Any = document
    for key in path.split("."):
        value = (value or {}).get(key)
    return value
