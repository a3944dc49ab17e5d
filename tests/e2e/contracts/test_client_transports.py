"""Both clients reach a real service over TLS, and follow its redirects to a real S3 server."""

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from yarl import URL

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import RefusedError
from photo_pipeline.client.errors import InvalidUrlError
from photo_pipeline.embedded.servers import EmbeddedServers
from support.clients import Relay, relaying
from support.paths import SAMPLES
from support.servers.processes import Fleet, new_space
from support.servers.s3 import S3Server
from support.servers.tls import make_certificates
from support.waiting import DEADLINE_S

KEY = make_key()
CAT = SAMPLES / "cat-small.jpg"
MAX_UPLOAD_BYTES = 2**20


@dataclass(frozen=True, slots=True)
class Site:
    """A service whose API and bucket are behind relays."""

    api: Relay
    bucket: Relay
    authority: Path
    tls: ssl.SSLContext

    @property
    def url(self) -> str:
        return f"https://127.0.0.1:{self.api.port}"


@pytest.fixture(scope="module")
async def site(
    servers: EmbeddedServers, s3: S3Server, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Site]:
    folder = tmp_path_factory.mktemp("site")
    (folder / "presets.toml").write_text("[default]\ndetect = false\nwatermark = false")
    certificates = await make_certificates(folder / "tls")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificates.folder / "tls.pem")
    environment = {
        "PHOTO_API_KEYS": key_line("site", Scope, KEY),
        "PHOTO_MAX_UPLOAD_BYTES": str(MAX_UPLOAD_BYTES),
        "PHOTO_PICTURE_DELIVERY": "redirect",
        "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
    }
    async with relaying(URL(s3.endpoint).port) as bucket:
        relayed_s3 = replace(s3, endpoint=f"http://127.0.0.1:{bucket.port}")
        async with Fleet(relayed_s3.space(new_space(servers, folder))) as fleet:
            process = await fleet.start_api("api,resize", environment=environment)
            async with relaying(URL(process.url).port, tls) as api:
                yield Site(api, bucket, certificates.authority, tls)


@pytest.fixture
def trusted(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    """Trust the site's authority. aiohttp has read the variable when it was imported."""
    monkeypatch.setenv("SSL_CERT_FILE", str(site.authority))
    monkeypatch.setattr("aiohttp.connector._SSL_CONTEXT_VERIFIED", ssl.create_default_context())


@pytest.mark.usefixtures("trusted")
async def test_pictures_come_from_the_bucket_which_gets_no_key(
    new_client, site: Site, tmp_path: Path
) -> None:
    connections_before = site.api.connection_count
    async with new_client(site.url, KEY, timeout_s=60) as client:
        photo = await client.wait((await client.upload(CAT, name="Zoë's cat (1).jpg")).id)
        site.bucket.received.clear()
        assert await client.picture(photo.id, "original") == CAT.read_bytes()
        await client.save(photo.renditions[0], tmp_path / "saved")
    assert (tmp_path / "saved").stat().st_size == photo.renditions[0].bytes
    assert site.bucket.received.count(b"X-Amz-Signature=") == 2
    assert KEY.encode() in site.api.received
    assert KEY.encode() not in site.bucket.received
    assert site.api.connection_count == connections_before + 1


@pytest.mark.usefixtures("trusted")
async def test_refusal_before_the_end_of_an_upload_is_raised(new_client, site: Site) -> None:
    too_large = CAT.read_bytes() + bytes(20 * MAX_UPLOAD_BYTES)
    for key, code in ((KEY, "too_large"), ("wrong", "not_authenticated")):
        with pytest.raises(RefusedError) as refused:
            await new_client(site.url, key).upload(too_large)
        assert code in refused.value.problem_code


@pytest.mark.usefixtures("trusted")
@pytest.mark.parametrize("new_client", ["SyncClient"], indirect=True)
async def test_blocking_upload_reads_the_refusal_of_a_proxy_that_hangs_up(
    new_client, site: Site
) -> None:
    def refuse() -> None:
        with site.tls.wrap_socket(listener.accept()[0], server_side=True) as connection:
            connection.recv(1)
            connection.sendall(b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(DEADLINE_S)
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        proxy = asyncio.create_task(asyncio.to_thread(refuse))
        client = new_client(f"https://127.0.0.1:{listener.getsockname()[1]}")
        with pytest.raises(RefusedError) as refused:
            await client.upload(bytes(20 * MAX_UPLOAD_BYTES))
        await proxy
    assert refused.value.problem_code == "http_413"


async def test_unknown_authority_is_refused(new_client, site: Site) -> None:
    with pytest.raises(InvalidUrlError, match="its certificate is from an unknown authority"):
        await new_client(site.url, KEY).ping()


@pytest.mark.usefixtures("trusted")
async def test_certificate_of_another_host_is_refused(new_client, site: Site) -> None:
    with pytest.raises(InvalidUrlError, match="its certificate is for another host name"):
        await new_client(site.url.replace("127.0.0.1", "localhost"), KEY).ping()
