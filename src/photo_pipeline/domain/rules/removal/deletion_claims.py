"""The claims of a tombstone: who wants the photo deleted.

The field ``deleted_by`` has the claims. ``deletion_job`` and ``deleted_again_at`` follow from them.
The search term ``deleted_by_job`` uses these two fields, and stored tombstones may have no others.
"""

from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change, claims_noted, same_preservation
from photo_pipeline.domain.rules.removal.owners_trash import Changes, leaving_trash
from photo_pipeline.domain.values.claims import OWNER, Claim, Claims, JobRef, only

NO_CLAIMS: Final = dict.fromkeys(("deleted_by", "deletion_job", "deleted_again_at"))


def claim_fields(claims: Claims) -> dict[str, Any]:
    """Return the fields of a tombstone with these *claims*."""
    job = claims.all[0].job
    return {
        "deleted_by": claims.model_dump(),
        "deletion_job": job and job.model_dump(),
        "deleted_again_at": _deleted_again_at(claims),
    }


def _deleted_again_at(claims: Claims) -> datetime | None:
    is_shared_by_job = claims.all[0].job is not None and len(claims.parties) > 1
    return claims.changed_at if is_shared_by_job else None


def implied_claims(job: JobRef | None, at: datetime, *, by_owner: bool = False) -> Claims:
    """Return the claims of a photo that was deleted at the time *at* without any."""
    requested_at = job.created_at if job else at
    return only(Claim(at=requested_at, job=job, by_owner=by_owner), at)


def deletion_claims(tombstone: Photo) -> Claims:
    """Return who wants a photo deleted, also if its stored claims are missing or outdated."""
    deletion = tombstone.deletion
    claims = tombstone.deleted_by
    # The stored claims may be from before the photo was restored and deleted again.
    if claims is None or claims.changed_at < deletion.at:
        by_owner = bool(deletion.by_owner)
        claims = implied_claims(tombstone.deletion_job, deletion.at, by_owner=by_owner)
    again_at = tombstone.deleted_again_at
    if again_at and again_at != _deleted_again_at(claims):  # a repetition that has no claim
        claims = claims.plus(Claim(at=again_at), again_at)
    return claims


def deletion_claims_changes(tombstone: Photo, claims: Claims) -> list[Change]:
    """Return the change that gives *tombstone* these *claims*; none if it has them already.

    Once somebody else has deleted the photo too, its owner cannot restore it any more. Otherwise an
    owner who had deleted the photo first could undo its removal by an operator.
    """
    before = deletion_claims(tombstone)
    if claims == before or tombstone.erasure:
        return []
    sets = claim_fields(claims)
    expects: dict[str, Any] = {"erasure": None}
    usage: Changes = {}
    if tombstone.trash and tombstone.trash.by_owner and claims.parties != (OWNER,):
        sets["trash.by_owner"] = False
        expects["trash.by_owner"] = True  # emptying may remove the whole field meanwhile
        expects |= same_preservation(tombstone)
        usage = leaving_trash(tombstone, usage)
    change = claims_noted(tombstone, sets, before, claims)
    return [replace(change, expects={**change.expects, **expects}, usage=usage)]
