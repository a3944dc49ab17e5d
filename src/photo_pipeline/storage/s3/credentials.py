"""Find the credentials of this process, as the S3 client does.

The client does not reveal the credentials that it uses, and some requests are made without it.
botocore could find them too, but would add 33 MB to the installation.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final, Self
from xml.etree import ElementTree as ET

from aiohttp import ClientSession, hdrs

_WEB_IDENTITY: Final = ("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN")
_VARIABLE_SETS: Final = (
    ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"),
    _WEB_IDENTITY,
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
)
"""Sets of variables, each of which is enough, in the order in which the client looks for them."""

_ECS_ENDPOINT: Final = "http://169.254.170.2"  # serves the credentials of Amazon ECS tasks
_RENEWAL_MARGIN: Final = timedelta(minutes=5)


@dataclass(frozen=True, slots=True, kw_only=True)
class S3Credentials:
    """Credentials for S3; only temporary credentials have ``token`` and ``expires_at``."""

    key_id: str
    secret: str = field(repr=False)
    token: str | None = field(default=None, repr=False)
    expires_at: datetime | None = None

    @property
    def expire_soon(self) -> bool:
        return self.expires_at is not None and self.expires_at - datetime.now(UTC) < _RENEWAL_MARGIN

    @classmethod
    def read(cls, fields: Mapping[str, Any]) -> Self:
        """Parse the response of a service for temporary credentials."""
        return cls(
            key_id=fields["AccessKeyId"],
            secret=fields["SecretAccessKey"],
            token=fields.get("SessionToken") or fields["Token"],
            expires_at=datetime.fromisoformat(fields["Expiration"]),
        )


def are_configured(environment: Mapping[str, str]) -> bool:
    """Return whether *environment* has all variables for one kind of credentials."""
    return any(all(map(environment.get, names)) for names in _VARIABLE_SETS)


def fixed_credentials(environment: Mapping[str, str]) -> S3Credentials | None:
    key_id = environment.get("AWS_ACCESS_KEY_ID")
    secret = environment.get("AWS_SECRET_ACCESS_KEY")
    if not key_id or not secret:
        return None
    token = environment.get("AWS_SESSION_TOKEN") or None
    return S3Credentials(key_id=key_id, secret=secret, token=token)


async def find_credentials(
    http: ClientSession, region: str, environment: Mapping[str, str]
) -> S3Credentials:
    """Return fixed credentials, or fetch the credentials of this container's IAM role.

    Raises ClientError or OSError without a response, ValueError or LookupError for an invalid one.
    """
    if fixed := fixed_credentials(environment):
        return fixed
    if all(map(environment.get, _WEB_IDENTITY)):
        return await _assume_role(http, region, environment)
    headers = {}
    if path := environment.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"):
        url = f"{_ECS_ENDPOINT}{path}"
    else:
        url = environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"]
        token = await _read(environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"])
        headers = {hdrs.AUTHORIZATION: token}
    async with http.get(url, headers=headers, raise_for_status=True) as response:
        return S3Credentials.read(await response.json(content_type=None))


async def _assume_role(
    http: ClientSession, region: str, environment: Mapping[str, str]
) -> S3Credentials:
    """Exchange the token of this container for credentials (AssumeRoleWithWebIdentity)."""
    url = environment.get("AWS_ENDPOINT_URL_STS") or f"https://sts.{region}.amazonaws.com"
    form = {
        "Action": "AssumeRoleWithWebIdentity",
        "RoleArn": environment["AWS_ROLE_ARN"],
        "RoleSessionName": environment.get("AWS_ROLE_SESSION_NAME") or "photo-pipeline",
        "Version": "2011-06-15",
        "WebIdentityToken": await _read(environment["AWS_WEB_IDENTITY_TOKEN_FILE"]),
    }
    async with http.post(url, data=form, raise_for_status=True) as response:
        document = ET.fromstring(await response.text())  # noqa: S314  # from Amazon
    fields = {}
    for element in document.iterfind(".//{*}Credentials/*"):
        _, _, name = element.tag.rpartition("}")  # drop "{namespace}"
        fields[name] = element.text
    return S3Credentials.read(fields)


async def _read(path: str) -> str:
    text = await asyncio.to_thread(Path(path).read_text)
    return text.strip()
