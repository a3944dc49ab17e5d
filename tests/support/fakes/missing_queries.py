"""Notice when a test needs a query that only the real stores have."""

from typing import Never

REMEDY = "use the marker mongodb, or World(mongodb=True)"
requested: list[str] = []
"""``conftest.py`` checks this list, because the API turns the error into a response."""


class WithoutQueries:
    """A store that records each request for a method that it lacks."""

    def __getattr__(self, name: str) -> Never:
        if not name.startswith("_"):
            requested.append(name)
        raise AttributeError(f"no fake has {name}: {REMEDY}")
