"""Warn of keyword arguments that had no effect, although their call has succeeded."""

import inspect
import warnings
from collections.abc import Iterable, Iterator, Mapping

from photo_pipeline.domain.values.uploads.automatic_fields import AUTOMATIC_FIELDS


def dropped_fields(fields: Mapping[str, object]) -> Iterator[tuple[str, str]]:
    """Yield each field of an upload that the service drops without saying so, with the reason."""
    for name, value in fields.items():
        if value is None or not AUTOMATIC_FIELDS.fullmatch(name):
            continue
        hint = "; pass the file name as 'name'" if name.lower() == "filename" else ""
        yield name, f"unknown field{hint}"


def warn_of_ignored(
    keywords: Mapping[str, object], ignored: Iterable[tuple[str, str]], photo_id: str
) -> None:
    """Warn of each of the *keywords* that is *ignored*, at the line that has called the client."""
    for name, reason in ignored:
        if name not in keywords:
            continue
        message = f"the argument {name!r} had no effect: {reason}"
        if name == "private" and keywords[name]:
            # With the id in the text, Python shows this warning for every photo, not only once.
            message = f"the photo {photo_id} is NOT private, so visitors may see it: {reason}"
        warnings.warn(message, stacklevel=_caller_stacklevel())


def _caller_stacklevel() -> int:
    """Return the level of the first frame outside this package, because SyncClient adds frames."""
    frame = inspect.currentframe()
    level = 0
    while frame and frame.f_globals.get("__name__", "").startswith(f"{__package__}."):
        frame = frame.f_back
        level += 1
    return level
