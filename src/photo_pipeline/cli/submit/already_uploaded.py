"""Find the photos that earlier commands have created, however long ago."""

import json
import posixpath
from collections.abc import Callable, Mapping, Sequence
from pathlib import PurePosixPath
from typing import Any, Final, NamedTuple

from photo_pipeline.api.uploading.file_names import decode_file_name, plain_name
from photo_pipeline.cli.submit.sources.source import Source, short_hash
from photo_pipeline.cli.submit.takedowns import (
    ListItem,
    find_former_bytes,
    find_same_bytes,
    require_no_takedown,
)
from photo_pipeline.client import Client, RefusedError
from photo_pipeline.domain.values.pictures.edit import parse_point
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.uploads.file_names import plain_folder
from photo_pipeline.errors import MissingScopeError
from photo_pipeline.runtime.console import printable
from photo_pipeline.runtime.text.user_input import find_word

_NO_SEARCH_NOTICE: Final = (
    "earlier uploads cannot be searched, so a row with changed values becomes a second photo: "
    "use --journal, or a key with the scope read"
)
_NOT_HIDDEN_NOTICE: Final = (
    "earlier uploads cannot be searched, so those that are public stay public: "
    "use a key with the scopes read and operate"
)


class UploadedPhotos:
    """Finds existing photos, and tracks which source each photo belongs to."""

    def __init__(self, *, has_named_folder: bool = False) -> None:
        self._has_named_folder = has_named_folder  # by `--folder`
        self._sources: dict[str, bytes] = {}  # the hash of the source's name, by photo id
        self._can_search = True
        self.has_journal = False

    def assign(self, photo_id: str, source: str) -> bool:
        """Assign a photo to *source*; return False if the photo belongs to another source."""
        source_hash = short_hash(source)
        return self._sources.setdefault(photo_id, source_hash) == source_hash

    def _is_available(self, photo_id: str, source: str) -> bool:
        return self._sources.get(photo_id) in (None, short_hash(source))

    async def find(
        self,
        service: Client,
        source: Source,
        names: Sequence[str],
        sha256: str,
        identity: Mapping[str, str],
        notify: Callable[[str], None] = lambda _: None,
        *,
        private: bool = False,
    ) -> str | None:
        """Return the id of the photo that an earlier upload of *source* has created.

        That photo has the same bytes, one of the file *names*, and the *identity* fields. If an
        input list gives *source* other metadata, it is another photo, such as the same logo for
        another customer. But a photo from the same folder as *source* matches despite its metadata.

        Without such a photo, raise TakenDownError if a photo that has or had these bytes was
        taken down.

        If the API key may not list photos, nothing is found, and only idempotency keys prevent a
        second photo. If *source* should be *private*, *notify* of the photos that stay public.
        """
        photos = await self._search(service, sha256, identity.get("owner"))
        is_list_row = source.fields and not source.derived_folder
        if is_list_row and not (self._can_search or self.has_journal):
            notify(_NO_SEARCH_NOTICE)

        existing = [photo for photo in photos if photo["status"] != PhotoStatus.DELETED]
        folder = plain_folder(identity.get("folder", ""))
        # A folder from a list or from `--folder` must match exactly. A folder derived from the path
        # depends on the command's argument, so only its end must match. Without a folder, any
        # folder matches.
        is_explicit_folder = folder and (self._has_named_folder or not source.derived_folder)
        folders_match = is_same_name if is_explicit_folder else _may_be_same_folder
        matches = []
        for photo in existing:
            is_candidate = (
                any(is_same_file_name(photo["filename"], stored_name(name)) for name in names)
                and find_word(identity["preset"], [photo["preset"]])
                and folders_match(photo.get("folder"), folder)
                and self._is_available(photo["id"], source.name)
            )
            if not is_candidate:  # checked first, because _compare may send a request
                continue
            if match := await _compare(service, photo, source, identity):
                matches.append(match)
                if match.is_from_folder and match.is_complete:
                    break  # no other photo can rank higher

        if photo_id := self._assign_best(matches, source):
            return photo_id
        if private:
            self._notify_of_public_copy(existing, source, notify)
        require_no_takedown(photos)
        if self._can_search:
            require_no_takedown(await find_former_bytes(service, sha256, identity.get("owner")))
        if unusable := next((match for match in matches if not match.is_usable), None):
            notify(
                f"{source.display_location}: becomes a new photo, because {unusable.id} has "
                "different metadata; with --journal, corrected metadata updates the photo"
            )
        return None

    def _notify_of_public_copy(
        self, photos: Sequence[ListItem], source: Source, notify: Callable[[str], None]
    ) -> None:
        if not self._can_search:
            notify(_NOT_HIDDEN_NOTICE)
        for photo in photos:
            if not photo.get("private") and self._is_available(photo["id"], source.name):
                notify(
                    f"{source.display_location}: another photo, {photo['id']}, has the same bytes "
                    "and is not private"
                )
                return

    def _assign_best(self, matches: Sequence[_Match], source: Source) -> str | None:
        """Assign the best usable photo among *matches* to *source*, and return its id."""
        for match in sorted(matches, key=lambda each: each.rank, reverse=True):
            if match.is_usable and self.assign(match.id, source.name):
                return match.id
        return None

    async def _search(self, service: Client, sha256: str, owner: str | None) -> Sequence[ListItem]:
        if not self._can_search:
            return ()
        try:
            return await find_same_bytes(service, sha256, owner)
        except RefusedError as error:
            # Any other error must fail the file, because its upload might undo a takedown.
            if error.problem_code != MissingScopeError.code:
                raise
            self._can_search = False
            return ()


class _Match(NamedTuple):
    """A photo that may belong to a source.

    ``is_complete``: the photo has all metadata of the source. ``is_compatible``: no shared value
    differs. ``is_from_folder``: both have the same folder.
    """

    id: str
    is_complete: bool
    is_from_folder: bool
    is_compatible: bool

    @property
    def rank(self) -> tuple[bool, ...]:
        return self.is_complete, self.is_from_folder, self.is_compatible

    @property
    def is_usable(self) -> bool:
        return self.is_complete or self.is_from_folder or self.is_compatible


def stored_name(name: str) -> str:
    """Return the file name that the service gives to an upload called *name*."""
    return plain_name(decode_file_name(printable(name)))


def is_same_name(one: str | None, other: str | None) -> bool:
    return _comparable(one) == _comparable(other)


def is_same_file_name(one: str, other: str) -> bool:
    return comparable_file_name(one) == comparable_file_name(other)


def comparable_file_name(name: str) -> str:
    """Return *name* with its extension in lower case: editors export ``1.JPG`` as ``1.jpg``."""
    stem, extension = posixpath.splitext(_comparable(name))
    return stem + extension.lower()


def _comparable(path: str | None) -> str:
    """Return *path* in a form that is the same for all its stored spellings.

    In stored names, invisible characters such as the zero-width joiner may have been replaced. So
    treat these characters and the replacement character U+FFFD as spaces.
    """
    text = "".join(c if c.isprintable() and c != "\ufffd" else " " for c in path or "")
    return plain_folder(text) or ""


def own_metadata(source: Source) -> dict[str, Any]:
    """Return the metadata that an input list, such as a CSV file, gives to *source*."""
    return dict(json.loads(source.fields.get("metadata") or "{}"))


def _may_be_same_folder(one: str | None, other: str | None) -> bool:
    """Return whether two relative paths with different roots can name the same folder."""
    short, long = sorted((f"/{_comparable(one)}", f"/{_comparable(other)}"), key=len)
    return short == "/" or long.endswith(short)  # an empty path matches any folder


async def _compare(
    service: Client, summary: ListItem, source: Source, identity: Mapping[str, str]
) -> _Match | None:
    """Compare a search result with *source*; return None if it lacks an *identity* value."""
    parent = plain_folder(printable(str(PurePosixPath(source.name).parent)))
    is_from_folder = bool(summary.get("folder")) and _may_be_same_folder(summary["folder"], parent)
    source_metadata = own_metadata(source)
    shared_names: set[str] = set()  # the metadata names that both the source and the photo have
    equal_count = 0
    if source_metadata or identity.keys() & {"metadata", "alt_text", "focal_point"}:
        photo = await service.status(summary["id"])
        point = parse_point(identity.get("focal_point", ""))
        required_metadata = json.loads(identity.get("metadata") or "{}")
        has_identity_values = (
            required_metadata.items() <= photo.metadata.items()
            and identity.get("alt_text", photo.alt_text) == photo.alt_text
            and (not point or point == photo.focal_point)
        )
        if not has_identity_values:
            return None
        shared_names = source_metadata.keys() & photo.metadata.keys()
        # Compare as text, because a table has "7" where JSON has 7.
        equal_count = sum(
            _as_text(source_metadata[name]) == _as_text(photo.metadata[name])
            for name in shared_names
        )
    return _Match(
        summary["id"],
        is_complete=equal_count == len(source_metadata),
        is_from_folder=is_from_folder,
        is_compatible=equal_count == len(shared_names),
    )


def _as_text(value: object) -> str:
    return value.strip() if isinstance(value, str) else json.dumps(value, sort_keys=True)
