"""Who has caused a change. ``api/access/caller.py`` compares actors, callers and senders."""

from dataclasses import dataclass
from typing import Any, Final


@dataclass(frozen=True, slots=True, kw_only=True)
class Actor:
    """A caller, or a job that a caller has created.

    An actor never contains an owner's id. So the erasure of an owner need not search the places
    where actors are stored.
    """

    name: str | None = None  # of a key or a person; None without access control
    key_id: str | None = None  # tells keys with the same name apart
    by_owner: bool = False  # the photo's owner has acted, with a token that this key has issued
    job: int | None = None

    @property
    def entry_fields(self) -> dict[str, Any]:
        """The fields of a timeline entry that name this actor."""
        return {"by": self.name, "key_id": self.key_id, "by_owner": self.by_owner, "job": self.job}


NOBODY: Final = Actor()
