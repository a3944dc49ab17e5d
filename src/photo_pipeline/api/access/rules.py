"""Who may call an endpoint."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.access.caller import Scope


@dataclass(frozen=True, slots=True)
class Rule:
    """A caller needs one of *scopes*; without scopes, everybody may call the endpoint.

    *by_token*: the token of the photo's upload URL is enough, too. *by_signature*: a signed
    URL is enough, too.
    """

    scopes: frozenset[Scope] = frozenset()
    by_token: bool = False
    by_signature: bool = False


PUBLIC: Final = Rule()
UPLOAD, READ, REVIEW, OPERATE = (Rule(frozenset({scope})) for scope in Scope)
ANY_KEY: Final = Rule(frozenset(Scope))
FOLLOW: Final = Rule(READ.scopes, by_token=True)
READ_OR_SIGNED: Final = Rule(READ.scopes, by_signature=True)

RULES: Final[web.AppKey[Mapping[str, Rule]]] = web.AppKey("rules")
"""The keys are method and path, such as ``GET /photos/{id}``, without a trailing slash."""


def rule_of(request: web.Request) -> Rule:
    """Return the rule of the endpoint; raise KeyError for a route without one."""
    resource = request.match_info.route.resource
    if resource is None:  # there is no such endpoint: the handler returns 404 or 405
        return PUBLIC
    method = hdrs.METH_GET if request.method == hdrs.METH_HEAD else request.method
    return request.app[RULES][f"{method} {resource.canonical}".rstrip("/")]
