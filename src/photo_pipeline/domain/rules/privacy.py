"""The switch ``private``, which keeps a photo's pictures from the public whatever its preset.

A photo is private while it has a claim in ``hidden_by``. The switch needs no run, so it acts at
once and in any status. Only the functions here change it.

The guests of a share get private photos. A job, or a request for a photo that is private already,
hides the photo from them too.
"""

from collections.abc import Collection
from copy import replace
from datetime import datetime
from typing import Any, NamedTuple

from photo_pipeline.domain.photo import Photo, TimelineEntry
from photo_pipeline.domain.rules.changes import Change, PurgeCause, claims_noted, same_claims
from photo_pipeline.domain.values.claims import OWNER, Claim, Claims, JobRef, only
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
        # Note it now, because stored claims may not show it after their next change.
        is_hidden_again = _was_hidden_again(photo.hidden_by)
        return replace(photo.hidden_by, hidden_again=is_hidden_again)
    return implied_claims(privacy, photo.taken_down_at or photo.created_at)


def _was_hidden_again(claims: Claims) -> bool:
    """Return whether a request has hidden a private photo, also if stored claims do not say so.

    They then have the requests of two parties, or a request that changed no party.
    """
    requests = [each for each in claims.against_guests if not each.job]
    is_repeated = any(each.at > claims.changed_at for each in requests)
    return claims.hidden_again or len(requests) > 1 or is_repeated


def _hide_from_guests(claims: Claims) -> bool:
    return any(each.job for each in claims.against_guests) or _was_hidden_again(claims)


def is_hidden_from_guests(photo: Photo) -> bool:
    """Return whether no new share would show *photo*."""
    return photo.private and photo.hidden_by is not None and _hide_from_guests(photo.hidden_by)


def requested_claims(photo: Photo, *, private: bool, by_owner: bool, at: datetime) -> Claims:
    """Return the claims of *photo* after a request to set *private*.

    An owner's token cannot publish a photo that somebody else has hidden too. That request is
    ignored, so the owner's own claim stays.
    """
    claims = hiding_claims(photo)
    if private:
        claims = claims.plus(Claim(at=at, by_owner=by_owner), at)
        return replace(claims, hidden_again=photo.private)
    if by_owner and not photo.private_by_owner:
        return claims
    return Claims(changed_at=at)


def shown_to_guests(claims: Claims, *, by_owner: bool, at: datetime) -> Claims:
    """Return *claims* after a request to give the photo back to guests. It stays private.

    An owner's token may do that only if it could also publish the photo.
    """
    is_allowed = not by_owner or _privacy_for(claims).private_by_owner
    if not is_allowed or not claims.against_guests:
        return claims
    return replace(claims, hidden_again=False, shown_to_guests_at=at)


def hiding_as_key(claims: Claims, jobs: Collection[JobRef]) -> Claims:
    """Turn the claims of these *jobs* into that of a key, which hides from guests as they did."""
    is_hidden = claims.hidden_again or any(each.job in jobs for each in claims.against_guests)
    return replace(claims.as_key(jobs), hidden_again=is_hidden)


def privacy_changes(photo: Photo, claims: Claims, *, at: datetime) -> list[Change]:
    """Return the change that gives *photo* these *claims*; none if it has them already."""
    before = hiding_claims(photo)
    if claims == before or not (claims.all or photo.private):
        return []
    if _for_guests(claims) != _for_guests(before) and claims.changed_at == before.changed_at:
        claims = replace(claims, changed_at=at)  # it needs a recovery record
    privacy = _privacy_for(claims)
    sets: dict[str, Any] = privacy._asdict()
    sets["hidden_by"] = claims.model_dump() if claims.all else None
    if privacy == privacy_of(photo):
        is_visible = _hide_from_guests(claims) != is_hidden_from_guests(photo)
        return [replace(claims_noted(photo, sets, before, claims), silent=not is_visible)]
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


def _for_guests(claims: Claims) -> tuple[object, ...]:
    """Return everything in *claims* that decides whether guests get the photo in a new share."""
    return _hide_from_guests(claims), claims.hidden_again, claims.shown_to_guests_at


def with_claims(photo: Photo, claims: Claims) -> Photo:
    """Return *photo* as a further change in the same update must see it."""
    return photo.model_copy(update=_privacy_for(claims)._asdict())


def hides(change: Change) -> bool:
    """Return whether *change* hides a photo, and does not give it back to guests."""
    claims = change.sets.get("hidden_by")
    return claims is not None and bool(Claims.model_validate(claims).against_guests)
