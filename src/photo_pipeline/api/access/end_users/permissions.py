"""Decide which fields end users may write; ``visible_fields.py`` lists those that they may see.

An end user calls with an owner's token or an upload URL, or with a session or link made from one.
The back end is the application that issues these tokens and URLs to its users.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, Self

from pydantic import BaseModel

from photo_pipeline.domain.values.texts.fields import EDITABLE
from photo_pipeline.domain.values.texts.licence import LICENCE_TEXTS

if TYPE_CHECKING:  # the command `key` would wait for the import of PyMongo
    from photo_pipeline.storage.mongo.access.credentials import StoredToken, StoredUploadUrl

WRITABLE: Final = frozenset(
    {
        *("filename", "folder", "preset", "batch", "background", "private", "hidden_from_guests"),
        *("edit", "focal_point", "metadata", "sidecar", *EDITABLE),
    }
)
"""The fields of uploads and edits that end users may set, unless they are in ``fixed``."""


@dataclass(frozen=True, slots=True)
class EndUser:
    """An end user. ``fixed`` has the field values that the back end has chosen for this user.

    A token gives access to all photos of its ``owner``. An upload URL gives access to one photo,
    and its ``owner`` is None.
    """

    owner: str | None
    fixed: Mapping[str, Any] = field(default_factory=dict, hash=False)

    @classmethod
    def of_token(cls, token: StoredToken) -> Self:
        return cls(token.owner, {**token.fixed, "preset": token.preset, "owner": token.owner})

    @classmethod
    def of_upload_url(cls, url: StoredUploadUrl) -> Self:
        fixed = {name: getattr(url, name) for name in ("preset", "metadata", "batch", "owner")}
        if url.private is not None:
            fixed["private"] = url.private
        return cls(None, {**url.texts, **fixed})

    @property
    def fixed_names(self) -> frozenset[str]:
        """The fields that the user cannot set. One fixed text about the licence fixes them all."""
        names = frozenset(self.fixed)
        return names | LICENCE_TEXTS if names & LICENCE_TEXTS else names

    def may_write(self, name: str) -> bool:
        return name in WRITABLE and name not in self.fixed_names

    def why_ignored(self, name: str) -> str:
        credential = "token" if self.owner else "upload URL"
        subject = "whether the photo is private" if name == "private" else f"the {name}"
        return f"the {credential} decides {subject}"


def writable_part[Body: BaseModel](body: Body, user: EndUser | None) -> tuple[Body, dict[str, str]]:
    """Return *body* without the fields that *user* may not write, and why each was ignored.

    *user* is None for the back end, which may write everything.
    """
    if user is None:
        return body, {}
    sent_fields = {name: getattr(body, name) for name in sorted(body.model_fields_set)}
    writable_fields = {name: value for name, value in sent_fields.items() if user.may_write(name)}
    # A field that only repeats its fixed value is not reported as ignored.
    ignored_names = (
        name
        for name in sent_fields
        if name not in writable_fields and sent_fields[name] != user.fixed.get(name)
    )
    reduced_body = body.model_construct(set(writable_fields), **writable_fields)
    return reduced_body, {name: user.why_ignored(name) for name in ignored_names}
