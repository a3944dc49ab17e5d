"""Who may call an endpoint."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.access.caller import Scope


@dataclass(frozen=True, slots=True)
class Rule:
    """A caller needs one of *scopes*; without scopes, everybody may call the endpoint."""

    scopes: frozenset[Scope] = frozenset()
    second_scope: Scope | None = None  # needed besides one of *scopes*
    by_token: bool = False  # the token of the photo's upload URL is accepted instead of a scope
    by_signature: bool = False  # a signed URL is accepted instead of a scope
    for_owners: bool = False  # an owner's token is accepted if it has one of the scopes
    for_visitors: bool = False  # the endpoint obeys ``view=visitor``, or reads no stored photo
    for_shares: bool = False  # a share's token is accepted; the endpoint obeys ``Caller.share``


def for_owners(rule: Rule) -> Rule:
    """Return a copy of *rule* that also accepts owners' tokens; see ``owner_scope``."""
    return replace(rule, for_owners=True)


def for_visitors(rule: Rule) -> Rule:
    """Return a copy of *rule* that also accepts the view for visitors."""
    return replace(rule, for_visitors=True)


def for_shares(rule: Rule) -> Rule:
    """Return a copy of *rule* that also accepts the tokens of shares."""
    return replace(rule, for_shares=True)


PUBLIC: Final = Rule()
UPLOAD: Final = Rule(frozenset({Scope.UPLOAD}), for_visitors=True)
READ: Final = Rule(frozenset({Scope.READ}))
EDIT: Final = Rule(frozenset({Scope.EDIT, Scope.OPERATE}))
COVER: Final = Rule(EDIT.scopes | {Scope.REVIEW})
REPLACE: Final = Rule(EDIT.scopes, second_scope=Scope.UPLOAD)
UPLOAD_OR_OPERATE: Final = Rule(frozenset({Scope.UPLOAD, Scope.OPERATE}), for_visitors=True)
REVIEW: Final = Rule(frozenset({Scope.REVIEW}))
OPERATE: Final = Rule(frozenset({Scope.OPERATE}))
ANY_KEY: Final = Rule(frozenset(Scope))
FOLLOW: Final = Rule(READ.scopes, by_token=True)  # to follow the status of one photo
READ_OR_SIGNED: Final = Rule(READ.scopes, by_signature=True)

RULES: Final[web.AppKey[Mapping[str, Rule]]] = web.AppKey("rules")
"""The keys are method and path, such as ``GET /photos/{id}``, without a trailing slash."""


def rule_of(request: web.Request) -> Rule:
    """Return the rule of the endpoint; raise KeyError for a route without one."""
    call = call_of(request)
    return request.app[RULES][call] if call else PUBLIC  # an unknown route gets its 404 or 405


def call_of(request: web.Request) -> str:
    """Return the endpoint's key in RULES, or "" if there is no such endpoint."""
    resource = request.match_info.route.resource
    if resource is None:
        return ""
    call = f"{request.method} {resource.canonical}".rstrip("/")
    if call in request.app[RULES]:
        return call
    return call.replace(hdrs.METH_HEAD, hdrs.METH_GET, 1)  # HEAD has the rule of GET
