"""The actions that add a job's claim to a photo, and those that remove claims.

``domain/values/claims.py`` explains claims. A photo for which claims remain counts as kept.
"""

from functools import partial

import structlog

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.privacy import hiding_claims, privacy_changes
from photo_pipeline.domain.rules.removal.deletion_claims import (
    deletion_claims,
    deletion_claims_changes,
)
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.domain.rules.runs.job import BAN, ActivePhoto, PhotoResult, Result, StoredJob
from photo_pipeline.domain.values.claims import Claims
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import PhotoDeletedError, QuotaExceededError, UnknownPhotoError
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.reconcile.jobs.actions import DONE, SKIPPED, Action
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.restoring import restoring_changes
from photo_pipeline.storage.photos import mark_deleted, update_even_in_trash, update_photo

log = structlog.get_logger()


def delete_photos(photos: MongoPhotos, outbox: Outbox) -> Action:
    async def delete(job: StoredJob, active: ActivePhoto, _: object) -> PhotoResult:
        trash = new_trash(job.trash_s)
        try:
            result = await mark_deleted(photos, active.id, trash, job.actor, job.claim)
        except UnknownPhotoError:
            return SKIPPED
        if result.applied:
            log.info("photo.deleted", photo_id=active.id, job=job.id)
            await outbox.publish(result.photo)
        return DONE

    return delete


def restore_photos(
    photos: MongoPhotos, blobs: Blobs, blocklist: MongoBlocklist, outbox: Outbox
) -> Action:
    async def decide(job: StoredJob, photo: Photo) -> list[Change]:
        if photo.status is not PhotoStatus.DELETED:
            return []
        remaining = job.withdraw(deletion_claims(photo), decision_time(photo))
        if remaining.all:
            return deletion_claims_changes(photo, remaining)
        return await restoring_changes(photo, blobs=blobs, blocklist=blocklist, actor=job.actor)

    async def restore(job: StoredJob, active: ActivePhoto, _: object) -> PhotoResult:
        try:
            result = await update_photo(photos, active.id, partial(decide, job))
        except UnknownPhotoError:
            return SKIPPED
        except (PhotoDeletedError, QuotaExceededError) as error:
            return PhotoResult(Result.FAILED, error.message)
        if result.photo.status is PhotoStatus.DELETED:
            return _kept(deletion_claims(result.photo))
        if result.applied:
            log.info("photo.restored", photo_id=active.id, job=job.id)
            await outbox.publish(result.photo)
        return DONE

    return restore


def set_private(
    photos: MongoPhotos, owners: MongoOwners, outbox: Outbox, *, private: bool
) -> Action:
    """Return the action ``hide`` or ``unhide``."""

    async def is_kept_by_ban(job: StoredJob, photo: Photo) -> bool:
        is_undo = job.hidden_by_job is not None  # it only restores what was public before that job
        return not private and not is_undo and await owners.is_banned(photo.owner)

    async def decide(job: StoredJob, photo: Photo) -> list[Change]:
        before = hiding_claims(photo.existing())
        if await is_kept_by_ban(job, photo):
            return []
        at = decision_time(photo)
        after = before.plus(job.claim, at) if private else job.withdraw(before, at)
        return [change.made_by(job.actor) for change in privacy_changes(photo, after, at=at)]

    async def switch(job: StoredJob, active: ActivePhoto, _: object) -> PhotoResult:
        try:
            result = await update_even_in_trash(photos, active.id, partial(decide, job))
        except UnknownPhotoError, PhotoDeletedError:
            return SKIPPED
        if result.applied:
            log.info("photo.edited", photo_id=active.id, fields=["private"], job=job.id)
            await outbox.publish(result.photo)
        if result.photo.private == private:
            return DONE
        if await is_kept_by_ban(job, result.photo):
            return PhotoResult(Result.SKIPPED, kept_by=(BAN,))
        return _kept(hiding_claims(result.photo))

    return switch


def _kept(claims: Claims) -> PhotoResult:
    return PhotoResult(Result.SKIPPED, kept_by=claims.parties)
