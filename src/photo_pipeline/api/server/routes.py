"""Serve the endpoints: their routes and access rules."""

import re
from collections.abc import Mapping, Sequence

from aiohttp import web

from photo_pipeline.api.access.rules import Rule
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.runtime.http.path_prefix import with_slashes


def routes(endpoints: Sequence[Endpoint]) -> list[web.RouteDef]:
    """Return the routes of *endpoints*, with and without a trailing slash."""
    return with_slashes(
        web.RouteDef(
            endpoint.method,
            _pattern(endpoint.path, _reserved_paths(endpoint, endpoints)),
            endpoint.handler,
            {} if endpoint.allow_head else {"allow_head": False},
        )
        for endpoint in endpoints
    )


def _reserved_paths(endpoint: Endpoint, endpoints: Sequence[Endpoint]) -> list[str]:
    """Return the paths that the final variable of *endpoint* must not match."""
    if endpoint.path.endswith("{rendition}"):
        # A preset may name a rendition ``cover``, although POST has another meaning for that path.
        return [other.path for other in endpoints if other.method == endpoint.method]
    return [other.path for other in endpoints]


def _pattern(path: str, paths: Sequence[str]) -> str:
    """Return the aiohttp pattern of *path*. A final variable does not match other fixed *paths*.

    For example, ``/dead/{id}`` must not match ``/dead/replay``, whichever route is added first.
    ``DELETE /dead/replay`` then returns 405 instead of looking for a dead letter ``replay``.
    """
    folder, _, name = path.rpartition("/")
    siblings = []  # the fixed last segments of the paths in the same folder
    for other in paths:
        other_folder, _, other_name = other.rpartition("/")
        if other_folder == folder and "{" not in other_name:
            siblings.append(other_name)
    if siblings and name.startswith("{"):
        variable = name.strip("{}")
        excluded = "|".join(map(re.escape, siblings))
        # For example, /dead/{id:(?!(?:replay)(?:/|$))[^/]+} matches any segment but "replay".
        return f"{folder}/{{{variable}:(?!(?:{excluded})(?:/|$))[^/]+}}"
    # An owner's id may contain braces, which aiohttp's default pattern does not match.
    return path.replace("{owner}", "{owner:[^/]+}").rstrip("/") or "/"


def rules(endpoints: Sequence[Endpoint]) -> Mapping[str, Rule]:
    """Return the access rules by method and path; ``{name:regex}`` becomes ``{name}``."""
    return {re.sub(":[^/]+}", "}", each.call).rstrip("/"): each.access for each in endpoints}
