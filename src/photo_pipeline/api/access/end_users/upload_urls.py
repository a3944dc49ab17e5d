"""Recognize the token of an upload URL, which also grants access to its photo's status."""

from hmac import compare_digest
from typing import Final

from aiohttp import web

from photo_pipeline.api.access.api_keys.keys import Keyring, digest_of
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.request_log import log_actor
from photo_pipeline.api.access.rules import rule_of
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.errors import UnknownUploadAddressError
from photo_pipeline.storage.mongo.access.credentials import MongoUploadUrls, StoredUploadUrl

TOKEN: Final = "token"  # noqa: S105  # the name of the query parameter
UPLOAD_URLS: Final = web.AppKey("upload_urls", MongoUploadUrls)
KEYRING: Final = web.AppKey("keyring", Keyring)


async def upload_url(request: web.Request) -> StoredUploadUrl:
    """Return the upload URL with the request's id and token, or raise UnknownUploadAddressError."""
    url = await request.app[UPLOAD_URLS].find(request.match_info["id"])
    sent = digest_of(request.query.get(TOKEN, "")).hex()
    if url is None or not compare_digest(url.token, sent):
        raise UnknownUploadAddressError
    # The URL is valid while any key has the name of the key that created it. So rotating that key
    # keeps the URL valid, and removing the key revokes the URL.
    if url.key_id and not request.app[KEYRING].named(url.sender):
        raise UnknownUploadAddressError
    log_actor(request, Actor(name=url.sender or None, key_id=url.key_id, by_owner=True))
    return url


async def upload_url_user(request: web.Request) -> EndUser | None:
    """Return the end user if *request* has an upload URL's token, and the endpoint accepts it."""
    if not (rule_of(request).by_token and request.query.get(TOKEN)):
        return None
    try:
        return EndUser.of_upload_url(await upload_url(request))
    except UnknownUploadAddressError:
        return None
