"""The caller of a request, and the scopes that it may have.

Three classes say who makes a request, each for another purpose:

* A ``Caller`` decides what the request may do. It is an API key, a person behind a proxy, or a
  token. The caller with a token also has an ``EndUser``, who acts for one owner.
* A ``Sender`` is whom an upload counts against: for daily limits, upload slots and idempotency
  keys. It comes from the caller, or from whoever created the upload URL.
* An ``Actor`` is what timelines and events record about a caller or a job. It never names an owner.

An *owner* makes no request. It is the id of a site's user, to whom photos belong.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from photo_pipeline.api.access.api_keys.key_limits import UNLIMITED, KeyLimits
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.runtime.text.user_input import parse_word, split_list

if TYPE_CHECKING:  # the commands for keys start faster without the status document
    from photo_pipeline.domain.rules.shares import Share


class Scope(StrEnum):
    """What a caller may do."""

    UPLOAD = "upload"  #: upload photos
    READ = "read"  #: status documents, lists, streams and originals
    EDIT = "edit"  #: change and delete photos
    REVIEW = "review"  #: see held photos, approve and reject them; cover regions
    OPERATE = "operate"  #: edit and reprocess photos; manage owners, jobs, dead letters, queues


@dataclass(frozen=True, slots=True)
class Caller:
    """Who sent a request, and what it may do.

    ``name`` is the name of a key or, if ``person`` is true, of a user whom a proxy has
    authenticated. A key may have ``limits``. A token acts for an ``end_user``, with the name,
    ``key_id`` and limits of the caller that issued it. The token of a ``share`` has no scopes.
    """

    name: str | None
    scopes: frozenset[Scope]
    person: bool = False
    limits: KeyLimits = UNLIMITED
    end_user: EndUser | None = None
    key_id: str | None = None
    is_banned: bool = False  # a ban of its owner has reduced the token's scopes
    share: Share | None = None

    @property
    def actor(self) -> Actor:
        """What timelines, events and the log record about this caller."""
        return Actor(name=self.name, key_id=self.key_id, by_owner=self.end_user is not None)

    @property
    def is_visitor(self) -> bool:
        """Whether the caller reads only what is public."""
        return self.limits.view is not None

    @property
    def shows_owners(self) -> bool:
        """Whether the view for visitors has the owner of each photo."""
        return self.limits.owners is not None

    @property
    def owner(self) -> str | None:
        return self.end_user.owner if self.end_user else None


ANYBODY: Final = Caller(None, frozenset(Scope) - {Scope.EDIT})  # OPERATE includes EDIT
"""Every caller of an API without access control."""

UNKNOWN: Final = Caller(None, frozenset())
"""A caller without a key."""


def parse_scopes(text: str) -> frozenset[Scope]:
    """Return the scopes in a list such as ``upload, read``, or raise ValueError."""
    scopes = frozenset(Scope(parse_word(word, Scope)) for word in split_list(text))
    if not scopes:
        raise ValueError(f"must be one or several of: {', '.join(Scope)}")
    return scopes
