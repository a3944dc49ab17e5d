"""Compare the responses of a release with today's."""

import re
from collections.abc import Collection
from hashlib import sha256
from typing import Any

from support.owners import Caller

SIGNATURE = re.compile(r"[?&]exp=\d+&sig=\w+")
MIGRATED_FIELDS = ("preset_version", "srcset", "srcset_auto")
"""What changes when the upgrade restricts the clean renditions of a photo."""


async def hash_or_status(caller: Caller, path: str) -> str:
    """Return the SHA-256 of the picture at which *path* ends, or else the status."""
    async with caller.request("GET", path) as response:
        if response.status != 200:
            return str(response.status)
        return sha256(await response.read()).hexdigest()


def without_fields(response: Any, fields: Collection[str], ids: Collection[str]) -> Any:
    """Return a status document or a list, in which the photos *ids* lack these *fields*."""
    if "items" in response:
        items = [without_fields(item, fields, ids) for item in response["items"]]
        return {**response, "items": items}
    if response.get("id") in ids:
        return {name: value for name, value in response.items() if name not in fields}
    return response


def find_changes(old: Any, new: Any, at: str = "") -> list[str]:
    """Return where *new* lacks or changes a value of *old*; additions are allowed."""
    if at.endswith(".picture_version"):  # it changes when a release corrects the crops
        return []
    if isinstance(old, dict) and isinstance(new, dict):
        return [
            line
            for name, value in old.items()
            for line in (
                find_changes(value, new[name], f"{at}.{name}") if name in new else [f"{at}.{name}"]
            )
        ]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        pairs = enumerate(zip(old, new, strict=True))
        return [line for n, (a, b) in pairs for line in find_changes(a, b, f"{at}[{n}]")]
    if isinstance(old, str) and isinstance(new, str):  # signatures are new every day
        old, new = SIGNATURE.sub("", old), SIGNATURE.sub("", new)
    return [] if old == new else [f"{at}: {old!r} is now {new!r}"]
