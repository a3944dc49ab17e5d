"""Finding and renewing credentials for S3.

The mock runs on the event loop of the test, so code that blocked the loop would get no response.
"""

import asyncio
import os
import re
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from datetime import datetime
from pathlib import Path

import pytest
import structlog
from aiohttp.test_utils import RawTestServer, TestClient, TestServer
from botocore.httpsession import URLLib3Session
from botocore.loaders import Loader
from yarl import URL

from photo_pipeline.api.services import SERVICES
from photo_pipeline.errors import SettingsError, StorageDownError
from photo_pipeline.storage.backends import open_blobs, open_picture_links
from photo_pipeline.storage.blobs import LINK_VALID_S, Blobs
from photo_pipeline.storage.s3 import credentials
from photo_pipeline.storage.s3.signature import EXPIRY_MARGIN_S
from support.api import Client, api_over, multipart
from support.fakes.aws import TOKEN, FakeAws
from support.pipeline import World, make_photo
from support.waiting import until

KEY = "originals/ab/photo-1/a.jpg"
VARIABLES = {
    "key": {"AWS_ACCESS_KEY_ID": "key-1", "AWS_SECRET_ACCESS_KEY": "hush"},
    "sts": {
        "AWS_WEB_IDENTITY_TOKEN_FILE": "{home}/token",
        "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/photos",
    },
    "pod": {
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": "{url}/pod",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "{home}/token",
    },
    "profile": {"AWS_SHARED_CREDENTIALS_FILE": "{home}/credentials"},
    "instance": {"AWS_EC2_METADATA_DISABLED": "false"},
}
"""The variables for each kind of credentials, in the order of their precedence."""
FORM = {"Content-Type": "multipart/form-data; boundary=b"}
KINDS = list(VARIABLES)
SHORT_S = 100  # the S3 client, which has the real time, does not cache such credentials

Configure = Callable[..., None]


@pytest.fixture(autouse=True)
def only_loopback(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a mistake in these tests from sending a request to another machine."""
    send = URLLib3Session.send

    def send_to_loopback(session, request):
        assert URL(request.url).host == "127.0.0.1"
        return send(session, request)

    monkeypatch.setattr(URLLib3Session, "send", send_to_loopback)


@pytest.fixture
async def aws(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> AsyncIterator[FakeAws]:
    aws = FakeAws()
    async with RawTestServer(aws.handle) as server:
        aws.url = f"http://127.0.0.1:{server.port}"
        monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", aws.url)
        monkeypatch.setenv("AWS_METADATA_SERVICE_TIMEOUT", "30")
        monkeypatch.setenv("AWS_ENDPOINT_URL_STS", aws.url)
        monkeypatch.setenv("AWS_ENDPOINT_URL_S3", aws.url)
        monkeypatch.setenv("HOME", str(tmp_path))
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        monkeypatch.setattr(Loader, "CUSTOMER_DATA_PATH", str(tmp_path / "models"))
        monkeypatch.setattr("botocore.utils.ContainerMetadataFetcher.TIMEOUT_SECONDS", 30)
        monkeypatch.setattr(credentials, "time", aws.time)
        sources = []
        new_source = credentials.CredentialSource

        def remember(*arguments):
            sources.append(new_source(*arguments))
            return sources[-1]

        monkeypatch.setattr(credentials, "CredentialSource", remember)
        yield aws
        # A renewal reads the environment, so it must end before that is restored.
        aws.may_respond.set()
        await until(lambda: all(source._renewal.done() for source in sources))
        credentials._shared_source.cache_clear()


@pytest.fixture
def configure(aws: FakeAws, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Configure:
    """Set the variables for some kinds of credentials."""
    (tmp_path / "token").write_text(f"{TOKEN}\n")
    profile = "[default]\naws_access_key_id = profile-1\naws_secret_access_key = hush\n"
    (tmp_path / "credentials").write_text(profile)

    def set_variables(*kinds: str) -> None:
        for kind in kinds:
            for name, value in VARIABLES[kind].items():
                monkeypatch.setenv(name, value.format(home=tmp_path, url=aws.url))

    return set_variables


async def _open() -> Blobs:
    return await asyncio.to_thread(open_blobs, "s3://photos")


async def _api() -> tuple[Client, str]:
    """Return a client of an API that stores in S3 and redirects, and the path of a picture."""
    world = World()
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    app = api_over(world)
    blobs = await _open()
    links = open_picture_links("s3://photos")
    app[SERVICES] = replace(app[SERVICES], blobs=blobs, picture_links=links)
    return TestClient(TestServer(app)), f"/photos/{photo.id}/one"


def test_tests_cannot_use_the_account_of_this_machine() -> None:
    assert os.environ["AWS_EC2_METADATA_DISABLED"] == "true"
    assert os.environ["AWS_SHARED_CREDENTIALS_FILE"] == os.environ["AWS_CONFIG_FILE"] == os.devnull


@pytest.mark.parametrize("kind", KINDS)
async def test_each_kind_overrides_the_later_ones(
    aws: FakeAws, configure: Configure, kind: str
) -> None:
    configure(*KINDS[KINDS.index(kind) :])
    blobs = await _open()
    await blobs.write(KEY, b"bytes")
    await blobs.delete_under("originals/ab/photo-1")  # also sends a request without the client
    assert set(aws.used_keys) == {f"{kind}-1"}


@pytest.mark.parametrize("kind", ["key", "sts", "pod"])
async def test_variables_work_beside_broken_profiles_and_empty_variables(
    aws: FakeAws, configure: Configure, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, kind: str
) -> None:
    monkeypatch.setenv("AWS_PROFILE", "missing")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "token"))
    for name in ("AWS_ACCESS_KEY_ID", "AWS_ROLE_SESSION_NAME"):
        monkeypatch.setenv(name, "")
    configure(kind)
    await (await _open()).write(KEY, b"bytes")
    assert aws.used_keys == [f"{kind}-1"]


async def test_role_of_an_ecs_task_overrides_a_profile(
    aws: FakeAws, configure: Configure, monkeypatch: pytest.MonkeyPatch
) -> None:
    agent = aws.url.removeprefix("http://")
    monkeypatch.setattr("botocore.utils.ContainerMetadataFetcher.IP_ADDRESS", agent)
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/pod")
    monkeypatch.setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN", TOKEN)
    configure("profile")
    await (await _open()).write(KEY, b"bytes")
    assert aws.used_keys == ["pod-1"]


@pytest.mark.parametrize(
    ("variable", "reason"),
    [
        ("AWS_REGION", "none found"),
        ("AWS_PROFILE", "ProfileNotFound"),
        ("AWS_ACCESS_KEY_ID", "PartialCredentialsError"),
    ],
)
async def test_start_without_credentials_names_the_variables(
    aws: FakeAws, monkeypatch: pytest.MonkeyPatch, variable: str, reason: str
) -> None:
    monkeypatch.setenv(variable, "something")
    message = f"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.*{reason}"
    with pytest.raises(SettingsError, match=message):
        await _open()
    assert aws.requests == 0


async def test_refused_role_is_an_outage_without_a_fallback(
    aws: FakeAws, configure: Configure
) -> None:
    configure("sts", "profile", "instance")
    aws.is_down = True
    blobs = await _open()
    for load in (blobs.read, blobs.open, blobs.size, blobs.delete_under):
        with pytest.raises(StorageDownError, match=r"no credentials \(AccessDenied\)") as raised:
            await load(KEY)
        assert TOKEN not in str(raised.value)
    assert not aws.used_keys


async def test_web_identity_is_not_sent_to_the_s3_server(
    aws: FakeAws, configure: Configure, monkeypatch: pytest.MonkeyPatch
) -> None:
    endpoints = []

    def send_nothing(client, *_):
        endpoints.append(client.meta.endpoint_url)
        raise ConnectionError

    monkeypatch.setattr("botocore.client.BaseClient._make_api_call", send_nothing)
    monkeypatch.delenv("AWS_ENDPOINT_URL_STS")
    monkeypatch.setenv("AWS_ENDPOINT_URL", aws.url)
    configure("sts")
    with pytest.raises(StorageDownError):
        await credentials.find_credential_source("eu-west-1", os.environ).get()
    assert endpoints == ["https://sts.eu-west-1.amazonaws.com"]


async def test_missing_token_file_is_no_missing_photo(configure: Configure, tmp_path: Path) -> None:
    configure("pod")
    (tmp_path / "token").unlink()
    with pytest.raises(StorageDownError, match="FileNotFoundError"):
        await (await _open()).size(KEY)


@pytest.mark.parametrize("kind", [pytest.param("sts", marks=pytest.mark.slow), "pod", "instance"])
async def test_credentials_are_renewed_while_uploads_and_redirects_continue(
    aws: FakeAws, configure: Configure, kind: str
) -> None:
    configure(kind)
    aws.lifetime_s = SHORT_S
    client, picture = await _api()

    async def work() -> set[str]:
        """Upload a photo and follow a redirect; return the keys that the bucket has seen."""
        aws.used_keys.clear()
        upload, download = await asyncio.gather(
            client.post("/upload/", data=multipart(), headers=FORM), client.get(picture)
        )
        assert (upload.status, download.history[0].status, download.status) == (202, 302, 200)
        return set(aws.used_keys)

    async def uses_only_new_key() -> bool:
        keys = await work()
        return len(keys) == 1 and keys != old_keys

    async with client:
        for _ in range(2):  # in the second round, the first key has expired
            old_keys = await work()
            aws.requests = 0
            aws.may_respond.clear()
            aws.skipped_s += SHORT_S * 6 // 10
            assert await work() == old_keys
            await until(lambda: aws.requests)
            assert await work() == old_keys  # while the renewal waits for its response
            aws.may_respond.set()
            await until(uses_only_new_key)


async def test_failed_renewal_matters_only_after_the_expiry(
    aws: FakeAws, configure: Configure
) -> None:
    configure("instance")
    client, picture = await _api()
    async with client:
        aws.is_down = True
        aws.skipped_s = aws.lifetime_s - 600
        with structlog.testing.capture_logs() as lines:
            assert (await client.get(picture)).status == 200
            await until(lambda: "storage.credentials_not_renewed" in str(lines))
        assert (await client.get(picture)).status == 200
        aws.skipped_s += 600
        assert (await client.get(picture)).status == 503
        aws.is_down = False
        aws.skipped_s += credentials.RETRY_INTERVAL_S
        assert (await client.get(picture)).status == 200


async def test_cancelled_caller_does_not_end_the_shared_renewal(
    aws: FakeAws, configure: Configure
) -> None:
    configure("pod")
    aws.may_respond.clear()
    source = credentials.find_credential_source("us-east-1", os.environ)
    first, second = (asyncio.create_task(source.get()) for _ in range(2))
    await until(lambda: aws.requests)
    first.cancel()
    aws.may_respond.set()
    assert (await second).key_id == "pod-1"
    assert aws.requests == 1


@pytest.mark.parametrize("lifetime_s", [50, 200, 3600])
async def test_redirect_does_not_outlive_its_credentials(
    aws: FakeAws, configure: Configure, lifetime_s: int
) -> None:
    configure("pod")
    aws.lifetime_s = lifetime_s
    client, picture = await _api()
    urls = set()
    async with client:
        for mode in ("cors", "no-cors"):
            headers = {"Sec-Fetch-Mode": mode}
            response = await client.get(picture, headers=headers, allow_redirects=False)
            url = URL(response.headers["Location"])
            urls.add(url)
            signed_at = datetime.strptime(url.query["X-Amz-Date"], "%Y%m%dT%H%M%S%z").timestamp()
            valid_until = signed_at + int(url.query["X-Amz-Expires"])
            key, _, _ = url.query["X-Amz-Credential"].partition("/")
            assert aws.time() < valid_until <= aws.expiry_by_key[key]
            max_age_s = max(map(int, re.findall(r"age=(\d+)", response.headers["Cache-Control"])))
            assert max_age_s <= max(lifetime_s - EXPIRY_MARGIN_S, 0)
            assert (max_age_s == LINK_VALID_S) is (lifetime_s == 3600)
    assert len(urls) == 2


async def test_pod_agent_may_have_any_host(
    configure: Configure, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure("pod")
    is_loopback = "botocore.utils.ContainerMetadataFetcher._is_loopback_address"
    monkeypatch.setattr(is_loopback, lambda *_: False)  # the mock stands in for a sidecar
    source = open_picture_links("s3://photos").folder.credentials
    assert (await source.get()).key_id.startswith("pod")


async def test_own_key_of_the_storage_overrides_all_kinds(
    aws: FakeAws, configure: Configure, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    configure(*KINDS)
    monkeypatch.setenv("AWS_SESSION_TOKEN", "of-the-other-key")
    (tmp_path / "settings.env").write_text("PHOTO_S3_ACCESS_KEY_ID=own-1")
    monkeypatch.setenv("PHOTO_SETTINGS_FILE", str(tmp_path / "settings.env"))
    with pytest.raises(SettingsError, match="set both or neither"):
        await _open()
    monkeypatch.setenv("PHOTO_S3_SECRET_ACCESS_KEY_FILE", str(tmp_path / "token"))

    await (await _open()).write(KEY, b"bytes")

    assert set(aws.used_keys) == {"own-1"}
    signing = await open_picture_links("s3://photos").folder.credentials.get()
    assert (signing.key_id, signing.secret, signing.token) == ("own-1", TOKEN, None)
