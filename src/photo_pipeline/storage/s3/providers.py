"""Load credentials with botocore. These functions block: they read files and send requests."""

import os
import ssl
from bisect import bisect_left
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from botocore.config import Config
from botocore.credentials import (
    AssumeRoleWithWebIdentityCredentialFetcher,
    ContainerProvider,
    Credentials,
    DeferredRefreshableCredentials,
    RefreshableCredentials,
    create_credential_resolver,
)
from botocore.exceptions import ClientError, NoCredentialsError
from botocore.session import Session
from botocore.utils import ContainerMetadataFetcher

MAX_LIFETIME_S: Final = 24 * 3600  # temporary credentials that last longer are renewed earlier
METADATA_ATTEMPTS: Final = 2  # each takes up to two seconds where no metadata service responds
_CLIENT_CONFIG: Final = Config(connect_timeout=5, read_timeout=5, retries={"total_max_attempts": 2})


class LoadedCredentials(NamedTuple):
    """What botocore has found; ``lifetime_s`` is None if the credentials do not expire."""

    key_id: str
    secret: str
    token: str | None
    lifetime_s: int | None


class _AgentFetcher(ContainerMetadataFetcher):  # type: ignore[misc]  # botocore has no types
    """Accepts any URL of the agent. botocore refuses plain HTTP to a named sidecar."""

    def _validate_allowed_url(self, full_url: str) -> None:
        pass


def load_web_identity(region: str, environment: Mapping[str, str]) -> LoadedCredentials:
    """Exchange the token of this pod for the credentials of its role."""
    endpoint = environment.get("AWS_ENDPOINT_URL_STS")
    is_own_server = endpoint and ".amazonaws.com" not in endpoint
    ca_file = ssl.get_default_verify_paths().cafile if is_own_server else None
    session = _open_session(
        profile=(None, None, None, None),
        config_file=(None, None, os.devnull, None),
        credentials_file=(None, None, os.devnull, None),
        ca_bundle=(None, "AWS_CA_BUNDLE", ca_file, None),  # botocore ignores SSL_CERT_FILE
        # AWS_ENDPOINT_URL names the S3 server, which must not get the token.
        ignore_configured_endpoint_urls=(None, None, True, None),
    )
    fetcher = AssumeRoleWithWebIdentityCredentialFetcher(
        client_creator=partial(session.create_client, region_name=region, endpoint_url=endpoint),
        web_identity_token_loader=partial(_read, environment["AWS_WEB_IDENTITY_TOKEN_FILE"]),
        role_arn=environment["AWS_ROLE_ARN"],
        # A trust policy may demand the name, and botocore's default contains the time.
        extra_args={"RoleSessionName": environment.get("AWS_ROLE_SESSION_NAME", "photo-pipeline")},
    )
    return _freeze(DeferredRefreshableCredentials(fetcher.fetch_credentials, "web-identity"))


def load_container_role(environment: Mapping[str, str]) -> LoadedCredentials:
    """Ask the agent of ECS or of EKS Pod Identity."""
    variables = dict(environment)
    if path := variables.pop("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", None):
        # botocore would refuse a file that ends with a line break.
        variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = _read(path)
    return _freeze(ContainerProvider(variables, _AgentFetcher()).load())


def load_default_chain(region: str) -> LoadedCredentials:
    """Search as the AWS CLI does: in the profiles of ``~/.aws``, then for an instance's role."""
    name = "metadata_service_num_attempts"
    attempts = (name, "AWS_METADATA_SERVICE_NUM_ATTEMPTS", METADATA_ATTEMPTS, int)
    session = _open_session(metadata_service_num_attempts=attempts)
    resolver = create_credential_resolver(session, region_name=region)
    return _freeze(resolver.load_credentials())


def failure_reason(error: Exception) -> str:
    """Name an error of these functions without its message, which may contain secrets."""
    if isinstance(error, NoCredentialsError):
        return "none found"
    if isinstance(error, ClientError) and (code := error.response.get("Error", {}).get("Code")):
        return str(code)
    return type(error).__name__


def _open_session(**options: tuple[Any, ...]) -> Session:
    """Return a session. An option is (name in a profile, variable, default, conversion)."""
    session = Session(session_vars=options)
    session.set_default_client_config(_CLIENT_CONFIG)
    return session


def _freeze(credentials: Credentials | None) -> LoadedCredentials:
    if credentials is None:
        raise NoCredentialsError
    frozen = credentials.get_frozen_credentials()
    lifetime_s = None
    if isinstance(credentials, RefreshableCredentials):
        # botocore keeps the expiry private, but reports whether it is within so many seconds.
        lifetime_s = bisect_left(range(MAX_LIFETIME_S), 1, key=credentials.refresh_needed) - 1
    return LoadedCredentials(frozen.access_key, frozen.secret_key, frozen.token, lifetime_s)


def _read(path: str) -> str:
    return Path(path).read_text(encoding="utf-8").strip()
