"""The switch ``private``, which keeps a photo's pictures from the public whatever its preset.

A photo is private while it has a claim in ``hidden_by``. The switch needs no run, so it acts at
once and in any status. Only the functions here change it.
"""

from datetime import datetime
from typing import Any, NamedTuple

from photo_pipeline.domain.photo import Photo, TimelineEntry
from photo_pipeline.domain.rules.changes import Change, PurgeCause, claims_noted, same_claims
from photo_pipeline.domain.values.claims import OWNER, Claim, Claims, only
from photo_pipeline.domain.values.status import EventType


class Privacy(NamedTuple):
    """The fields that follow from the claims. Stored photos may have only these."""

    private: bool
    private_by_owner: bool


def privacy_of(photo: Photo) -> Privacy:
    return Privacy(photo.private, photo.private_by_owner)


def _privacy_for(claims: Claims) -> Privacy:
    return Privacy(private=bool(claims.all), private_by_owner=claims.parties == (OWNER,))


def implied_claims(privacy: Privacy, at: datetime) -> Claims:
    """Return the claims of a photo that has had this *privacy* since the time *at*."""
    if not privacy.private:
        return Claims(changed_at=at)
    return only(Claim(at=at, by_owner=privacy.private_by_owner), at)


def hiding_claims(photo: Photo) -> Claims:
    """Return who wants *photo* hidden, also if its stored claims are missing or outdated."""
    privacy = privacy_of(photo)
    if photo.hidden_by and _privacy_for(photo.hidden_by) == privacy:
        return photo.hidden_by
    return implied_claims(privacy, photo.taken_down_at or photo.created_at)


def requested_claims(photo: Photo, *, private: bool, by_owner: bool, at: datetime) -> Claims:
    """Return the claims of *photo* after a request to set *private*.

    An owner's token cannot publish a photo that somebody else has hidden too. That request is
    ignored, so the owner's own claim stays.
    """
    claims = hiding_claims(photo)
    if private:
        return claims.plus(Claim(at=at, by_owner=by_owner), at)
    if by_owner and not photo.private_by_owner:
        return claims
    return Claims(changed_at=at)


def privacy_changes(photo: Photo, claims: Claims, *, at: datetime) -> list[Change]:
    """Return the change that gives *photo* these *claims*; none if it has them already."""
    before = hiding_claims(photo)
    if claims == before or not (claims.all or photo.private):
        return []
    privacy = _privacy_for(claims)
    sets: dict[str, Any] = privacy._asdict()
    sets["hidden_by"] = claims.model_dump() if claims.all else None
    if privacy == privacy_of(photo):
        return [claims_noted(photo, sets, before, claims)]
    event_type = None
    if privacy.private != photo.private:
        event_type = EventType.PHOTO_HIDDEN if privacy.private else EventType.PHOTO_UNHIDDEN
    change = Change(
        photo_status=photo.status,
        sets=sets,
        expects=same_claims(photo),
        # Publishing needs a record too, or `recover` would repeat the earlier hiding.
        purge=PurgeCause.TAKEDOWN,
        fills_outbox=event_type is not None,
        entry=TimelineEntry(at=at, type=EventType.PHOTO_EDITED, published_as=event_type),
    )
    return [change]


def with_claims(photo: Photo, claims: Claims) -> Photo:
    """Return *photo* as a further change in the same update must see it."""
    return photo.model_copy(update=_privacy_for(claims)._asdict())


def hides(change: Change) -> bool:
    return change.sets.get("private") is True
