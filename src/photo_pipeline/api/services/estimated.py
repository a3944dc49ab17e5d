"""The field with which a response says that a result is not exact."""

from operator import not_
from typing import Any

from pydantic import Field


def flag(description: str) -> Any:
    """Return a boolean field that a response has only if it is true."""
    return Field(default=False, exclude_if=not_, description=f"Present only if true. {description}")
