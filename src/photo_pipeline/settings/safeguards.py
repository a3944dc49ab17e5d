"""The safeguards, and the values of PHOTO_SAFEGUARDS that turn them on.

A value names a release, and includes the rules of earlier ones. Other modules ask for a rule by its
name: ``Safeguard.INHERIT_GATE in settings.access.active_safeguards``.
"""

from enum import Enum, unique
from functools import cache
from typing import Final

from pydantic import TypeAdapter

LATEST: Final = "0.10"


@unique
class Safeguard(Enum):
    """A rule, with its subject and its release as in the table of docs/reference/safeguards.md.

    A released value of the setting never gains a rule, because a rule changes what requests do.
    """

    BAN_REVOKES_ACCESS = "Bans", "0.8"
    BAN_RESTRICTS_NEW_ACCESS = "Bans", "0.9"
    BAN_KEEPS_PHOTOS_PRIVATE = "Bans", "0.10"
    REVIEW_UNCOVERING = "Covers", "0.10"
    CONFIRM_DOWNLOAD_OF_ALL = "Downloads", "0.9"
    INHERIT_GATE = "Gate", "0.8"
    CONFIRM_BROAD_JOB = "Jobs", "0.8"
    CONFIRM_JOB_WITHOUT_TERMS = "Jobs", "0.9"
    CONFIRM_PRESET_CHANGE = "Jobs", "0.10"
    DATABASE_REQUIRES_KEYS = "Keys", "0.8"
    UNSIGNED_PRIVATE_LINKS = "Links", "0.8"
    EMPTY_NAME_KEEPS_PRESET = "Reprocessing", "0.10"
    ONLY_KEPT_TEXTS = "Texts", "0.8"
    REFUSE_IGNORED_PRIVACY = "Uploads", "0.8"
    REFUSE_STRICTER_PRESET = "Uploads", "0.9"
    REFUSE_IGNORED_PRESET = "Uploads", "0.10"

    def __init__(self, subject: str, release: str) -> None:
        self.subject = subject
        self.release = release


def parse_safeguards(text: str) -> bool | str:
    """Return the release whose rules a site has accepted. Those of 0.8 are spelt ``true``."""
    if text in ("0.9", "0.10"):
        return text
    if text == "0.8":
        return True
    if text == "0.1":
        raise ValueError('0.1 is no release; YAML reads 0.10 as a number, so quote it: "0.10"')
    try:
        return TypeAdapter(bool).validate_python(text)
    except ValueError:
        raise ValueError("must be 0.10, 0.9, 0.8 (the same as true) or false") from None


def release_of(setting: bool | str) -> str:  # noqa: FBT001
    """Return the release that a site with safeguards has accepted."""
    return setting if isinstance(setting, str) else "0.8"


@cache
def safeguards_of(setting: bool | str) -> frozenset[Safeguard]:  # noqa: FBT001
    """Return the rules that this value of PHOTO_SAFEGUARDS turns on."""
    if not setting:
        return frozenset()
    accepted = _order(release_of(setting))
    return frozenset(rule for rule in Safeguard if _order(rule.release) <= accepted)


def _order(release: str) -> tuple[int, ...]:
    return tuple(map(int, release.split(".")))
