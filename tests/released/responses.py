"""Compare the responses of a release with today's."""

import re
from typing import Any

SIGNATURE = re.compile(r"[?&]exp=\d+&sig=\w+")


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
