"""Presign S3 URLs (AWS Signature Version 4, query parameters).

The S3 client can sign too, but not the parameters that name a version or set headers of the
response. So botocore signs.
"""

import os
import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final, Self
from urllib.parse import quote

from botocore.auth import SIGV4_TIMESTAMP, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from photo_pipeline.runtime.settings.environment import with_storage_key
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.blobs import LINK_VALID_S, PresignedUrl
from photo_pipeline.storage.s3.connection import S3Folder
from photo_pipeline.storage.s3.credentials import S3Credentials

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
    """Return the URL of *key* in the bucket with *parameters*; an empty key means the bucket.

    This calls the steps of botocore's ``add_auth``, because that method signs only for the current
    time, and a redirect needs a rounded time.
    """
    timestamp = validity.signed_at.strftime(SIGV4_TIMESTAMP)
    request = AWSRequest(method, f"{folder.bucket_url}/{quote(key)}")
    request.context["timestamp"] = timestamp
    signer = S3SigV4QueryAuth(
        Credentials(credentials.key_id, credentials.secret), "s3", folder.region
    )
    request.params = {
        **parameters,
        "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
        "X-Amz-Credential": signer.scope(request),
        "X-Amz-Date": timestamp,
        "X-Amz-Expires": validity.seconds,
        "X-Amz-SignedHeaders": "host",
    }
    if credentials.token:
        request.params["X-Amz-Security-Token"] = credentials.token
    string_to_sign = signer.string_to_sign(request, signer.canonical_request(request))
    signature = signer.signature(string_to_sign, request)
    return f"{request.url}?{signer.canonical_query_string(request)}&X-Amz-Signature={signature}"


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
