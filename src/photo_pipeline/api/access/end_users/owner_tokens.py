"""Recognize the tokens with which a browser or an app acts for one owner."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Final

from aiohttp import web

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring
from photo_pipeline.api.access.caller import Caller, Scope
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.storage.mongo.access.credentials import MongoTokens, StoredToken

TOKEN_PREFIX: Final = "phototoken_"  # noqa: S105  # identifies a token without a lookup
TOKEN_SCOPES: Final = (Scope.UPLOAD, Scope.READ, Scope.EDIT)

TOKENS: Final = web.AppKey("tokens", MongoTokens)
type BanCheck = Callable[[str], Awaitable[bool]]  # whether this owner is banned
IS_BANNED: Final[web.AppKey[BanCheck]] = web.AppKey("is_banned")


def may_grant(caller: Caller, scope: Scope) -> bool:
    return scope in caller.scopes or (scope is Scope.EDIT and Scope.OPERATE in caller.scopes)


def token_caller(token: StoredToken, keyring: Keyring | None) -> Caller | None:
    """Return the caller that sends *token*; *keyring* is None without access control.

    Return None unless a key with the issuer's name still has the token's scopes. So removing a
    leaked key revokes its tokens, but rotating a key does not.
    """
    scopes = frozenset(map(Scope, token.scopes))
    if keyring is not None and not token.by_person:  # a person signs in at a proxy and has no key
        issuers = (key.caller for key in keyring.named(token.issuer))
        if not any(_may_grant_all(issuer, scopes) for issuer in issuers):
            return None
    return Caller(
        name=token.issuer,
        scopes=scopes,
        person=token.by_person,
        limits=KeyLimits(token.preset, token.max_per_day),
        end_user=EndUser.of_token(token),
        key_id=token.key_id,
    )


def as_banned(caller: Caller) -> Caller:
    """Return the caller with a token of a banned owner, who can only read."""
    return replace(caller, scopes=caller.scopes & {Scope.READ}, is_banned=True)


def _may_grant_all(caller: Caller, scopes: frozenset[Scope]) -> bool:
    return all(may_grant(caller, scope) for scope in scopes)
