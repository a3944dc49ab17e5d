"""Compare ``If-Match`` with a photo's revision, so that a change does not overwrite another."""

from aiohttp import web
from aiohttp.helpers import ETAG_ANY

from photo_pipeline.domain.photo import Photo
from photo_pipeline.errors import PreconditionFailedError


def require_match(request: web.Request, photo: Photo, *, since: int | None = None) -> None:
    """Raise PreconditionFailedError if ``If-Match`` does not name the revision of *photo*.

    With *since*, any revision from *since* on matches.

    The photo can still change after this check. So the caller must update it only if its revision
    is unchanged, and otherwise read the photo and check again.
    """
    accepted = range(photo.revision if since is None else since, photo.revision + 1)
    if not names_revision(request, accepted):
        raise PreconditionFailedError(
            f"the photo has changed: its revision is now {photo.revision}"
        )


def names_revision(request: web.Request, revisions: range) -> bool:
    """Return whether ``If-Match`` is missing, or names one of the *revisions*."""
    if request.if_match is None:
        return True
    # An ETag is "REVISION" or "REVISION-SUFFIX". Only the revision matters here.
    sent = {tag.value.partition("-")[0] for tag in request.if_match}
    return not sent.isdisjoint({*map(str, revisions), ETAG_ANY})
