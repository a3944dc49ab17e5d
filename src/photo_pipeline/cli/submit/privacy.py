"""Make sure that a photo which should be private is private, or else that its file fails."""

from collections.abc import Mapping
from typing import Final

from photo_pipeline.client import BusyError, Client, RefusedError, Uploaded
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import PhotoDeletedError, UnknownPhotoError

PRIVATE: Final = "private"
NOT_PRIVATE: Final = "not_private"  # the error code in the result of a file


def is_private(form: Mapping[str, str]) -> bool:
    return form.get(PRIVATE) == "true"


def has_ignored_private(uploaded: Uploaded) -> bool:
    return any(name == PRIVATE for name, _ in uploaded.ignored)


class PrivateUploads:
    """Stops private uploads once the service has ignored ``private`` in an upload."""

    def __init__(self) -> None:
        self._was_ignored = False

    def check(self, form: Mapping[str, str]) -> None:
        """Raise RefusedError if an upload of *form* should be private, but would be public."""
        if self._was_ignored and is_private(form):
            message = "not uploaded, because the service has ignored 'private' for another file"
            raise RefusedError(NOT_PRIVATE, message)

    def observe(self, uploaded: Uploaded) -> None:
        """Stop further private uploads if the service has ignored ``private`` in this one."""
        if has_ignored_private(uploaded):
            self._was_ignored = True


async def hide(service: Client, photo_id: str, *, dry_run: bool = False) -> bool:
    """Make a photo private, even in the trash, and return whether that changes it.

    Raises RefusedError if the photo may still be public.
    """
    try:
        photo = await service.status(photo_id)
        is_gone = photo.status is PhotoStatus.DELETED and photo.restorable_until is None
        if photo.private or is_gone:
            return False
        if dry_run:
            return True
        # Not `update`, which would also warn if the change is ignored.
        changed = await service.call("PATCH", "photos", photo_id, body={PRIVATE: True})
    except BusyError:
        raise
    except RefusedError as error:
        if error.problem_code in (UnknownPhotoError.code, PhotoDeletedError.code):
            return False  # the caller sees that in the status
        raise RefusedError(NOT_PRIVATE, f"the photo may be public: {error.message}") from error
    if not changed.get(PRIVATE):
        raise RefusedError(NOT_PRIVATE, "the photo may be public: the service ignored 'private'")
    return True
