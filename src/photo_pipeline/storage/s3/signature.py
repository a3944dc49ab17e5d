"""Presign S3 URLs (AWS Signature Version 4, query parameters).

The S3 client can sign too, but not the parameters that name a version or set headers of the
response. botocore computes the same signature, but not for the rounded time of a redirect.
"""

import hashlib
import hmac
import os
import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import reduce
from typing import Final, Self
from urllib.parse import quote, urlencode, urlsplit

from photo_pipeline.runtime.settings.environment import with_storage_key
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.blobs import LINK_VALID_S, PresignedUrl
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.credentials import S3Credentials

_ALGORITHM: Final = "AWS4-HMAC-SHA256"
EXPIRY_MARGIN_S: Final = 60
"""A redirect leaves the caches this long before its credentials expire, because clocks differ."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Validity:
    """When a URL was signed, and for how many seconds it is valid from then on."""

    signed_at: datetime
    seconds: int


def sign(
    folder: S3Folder,
    credentials: S3Credentials,
    key: str,
    validity: Validity,
    parameters: Mapping[str, str],
    *,
    method: str = "GET",
) -> str:
    """Return the URL of *key* in the bucket with *parameters*; an empty key means the bucket."""
    day = f"{validity.signed_at:%Y%m%d}"
    moment = f"{validity.signed_at:%Y%m%dT%H%M%SZ}"
    scope = (day, folder.region, "s3", "aws4_request")
    query = {
        **parameters,
        "X-Amz-Algorithm": _ALGORITHM,
        "X-Amz-Credential": "/".join((credentials.key_id, *scope)),
        "X-Amz-Date": moment,
        "X-Amz-Expires": str(validity.seconds),
        "X-Amz-SignedHeaders": "host",
    }
    if credentials.token:
        query["X-Amz-Security-Token"] = credentials.token
    canonical_query = urlencode(sorted(query.items()), quote_via=quote, safe="")
    base = urlsplit(folder.bucket_url)
    path = f"{base.path}/{quote(key)}"
    # The empty line ends the headers, and the line after it names the signed headers.
    canonical_request = "\n".join(
        (method, path, canonical_query, f"host:{base.netloc}", "", "host", "UNSIGNED-PAYLOAD")
    )
    digest = hashlib.sha256(canonical_request.encode()).hexdigest()
    string_to_sign = "\n".join((_ALGORITHM, moment, "/".join(scope), digest))
    # Derive the key with a chain of HMACs, one for each part of the scope.
    signing_key = reduce(_mac, scope, f"AWS4{credentials.secret}".encode())
    signature = _mac(signing_key, string_to_sign)
    return f"{folder.origin}{path}?{canonical_query}&X-Amz-Signature={signature.hex()}"


def _mac(key: bytes, text: str) -> bytes:
    return hmac.digest(key, text.encode(), "sha256")


@dataclass(frozen=True, slots=True, kw_only=True)
class S3Links:
    """Signs URLs in *folder*."""

    folder: S3Folder

    @classmethod
    def find(cls, url: S3Url, environment: Mapping[str, str] = os.environ) -> Self:
        """Raises SettingsError without credentials."""
        return cls(folder=S3Folder.find(url, with_storage_key(environment)))

    @property
    def origin(self) -> str:
        return self.folder.origin

    async def link(
        self, key: str, *, content_type: str, disposition: str, cache_control: str, cors: bool
    ) -> PresignedUrl:
        credentials = await self.folder.credentials.get()
        now = int(time.time())
        # Round the time down, so that the URL stays the same and browsers can cache the picture.
        signed_at = now - now % LINK_VALID_S
        valid_until = signed_at + 2 * LINK_VALID_S  # doubled, to make up for the rounding
        max_age_s = LINK_VALID_S
        if credentials.expires_at is not None:
            valid_until = min(valid_until, credentials.expires_at - 1)  # 1: see below
            max_age_s = min(max_age_s, credentials.expires_at - EXPIRY_MARGIN_S - now)
        # CORS requests get one more second, and so another URL, to be cached separately.
        validity = Validity(
            signed_at=datetime.fromtimestamp(signed_at, UTC),
            seconds=valid_until - signed_at + int(cors),
        )
        headers = {
            "response-cache-control": cache_control,
            "response-content-disposition": disposition,
            "response-content-type": content_type,
        }
        url = sign(self.folder, credentials, self.folder.key(key), validity, headers)
        return PresignedUrl(url=url, max_age_s=max(max_age_s, 0))
