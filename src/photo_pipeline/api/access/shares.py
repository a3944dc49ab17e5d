"""Recognize the tokens of shares."""

from typing import Final

from aiohttp import web

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, digest_of
from photo_pipeline.api.access.caller import Caller, Scope
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.names import VISITOR
from photo_pipeline.storage.mongo.access.credentials import SHARE_ID_DIGITS, MongoShares

SHARES: Final = web.AppKey("shares", MongoShares)


def share_id_of(token: str) -> str:
    return digest_of(token).hex()[:SHARE_ID_DIGITS]


def has_issuer(share: Share, keyring: Keyring) -> bool:
    """Return whether a key with the issuer's name could still make *share*.

    So removing a leaked key ends its shares, but rotating a key does not.
    """
    if share.by_person:  # a person signs in at a proxy and has no key
        return True
    issuers = (key.caller for key in keyring.named(share.issuer))
    return any(Scope.READ in issuer.scopes and not issuer.is_visitor for issuer in issuers)


def share_caller(share: Share) -> Caller:
    """Return the caller that sends the token of *share*: a visitor without name and scopes."""
    return Caller(None, frozenset(), limits=KeyLimits(view=VISITOR), share=share)
