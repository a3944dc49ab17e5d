"""Download photos from URLs."""

import asyncio
import json
from base64 import b64decode
from pathlib import Path

import pytest
from aiohttp import hdrs

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.sources import fetching, host_pauses
from support.fake_service import Fake, serving
from support.old_site import old_site


@pytest.fixture(autouse=True)
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fetching, "PAUSE_S", 0)


@pytest.mark.parametrize(
    ("path", "reason", "tries"),
    [
        ("/gone.jpg", "404 Not Found", 1),
        ("/page.jpg", "the URL returns a web page, not a photo", 1),
        ("/nothing.jpg", "the response is empty", 2),
        ("/large.jpg", "larger than 0 MiB", 1),
    ],
)
async def test_url_without_a_photo_is_journalled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, path: str, reason: str, tries: int
) -> None:
    monkeypatch.setattr(fetching, "MAX_BYTES", 1000)
    journal = tmp_path / "import.jsonl"
    async with serving(Fake()) as fake, old_site() as (site, url):
        assert await submit([f"{url}{path}"], url=fake.url, journal=journal) == 1
    error = {"code": "no_photo_at_address", "message": reason}
    assert json.loads(journal.read_text()) == {"source": f"{url}{path}", "id": None, "error": error}
    assert (len(site.requests), fake.keys) == (tries, [])


async def test_photos_are_fetched_once_and_keep_their_names(tmp_path: Path) -> None:
    journal, file = tmp_path / "import.jsonl", tmp_path / "urls.jsonl"
    async with serving(Fake()) as fake, old_site() as (site, url):
        paths = ("/busy.jpg", "/a%20b.jpg?size=full", "/named", "/a%20b.jpg?size=full")
        file.write_text("".join(json.dumps({"url": url + path}) + "\n" for path in paths))
        for _ in range(2):
            assert await submit([file], url=fake.url, journal=journal) == 0
            fake.photos.clear()
        lines = map(json.loads, journal.read_text().splitlines())
        assert {line["source"]: fake.names[line["id"]] for line in lines} == {
            f"{url}/busy.jpg": "busy.jpg",
            f"{url}/a%20b.jpg?size=full": "a b.jpg",
            f"{url}/named": "Küche.jpg",
        }
        assert len(site.requests) == 4


async def test_credentials_are_not_sent_to_another_host(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    journal = tmp_path / "import.jsonl"
    async with serving(Fake()) as fake, old_site() as (site, url), old_site() as (other, elsewhere):
        site.elsewhere = elsewhere
        with_password = f"{url}/moved.jpg".replace("://", "://me:secret@")
        key = {"Authorization": "Bearer photo_key"}
        assert await submit([with_password], url=fake.url, journal=journal, headers=key) == 0
    sent = [each.headers.get("Authorization") for each in (*site.requests, *other.requests)]
    assert sent == ["Basic bWU6c2VjcmV0", None]
    assert "secret" not in journal.read_text() + capsys.readouterr().out


@pytest.mark.parametrize(
    ("given", "requested"),
    [
        ("/o/Ada%27s%20%281%29%2C%40.jpg?type=image%2Fjpeg&sig=a%7eb%3D+c", None),
        ("/thumb/https%3A%2F%2Fold.example%2Fa.jpg", None),
        ("/thumb/https://old.example/it's(1).jpg?a=b:c/d?", None),
        ("/Küche 100%.jpg?a=ü b%2F#top", "/K%C3%BCche%20100%25.jpg?a=%C3%BC%20b%2F"),
        ("/a/../b%3A.jpg", "/b%3A.jpg"),
    ],
)
async def test_urls_and_redirects_are_requested_as_given(given: str, requested: str | None) -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        assert await submit([url + given], url=fake.url) == 0
        for site.location in (given, url + given):
            assert await submit([f"{url}/redirect"], url=fake.url) == 0
    paths = [each.raw_path for each in site.requests if each.path != "/redirect"]
    assert paths == [requested or given] * 3


async def test_relative_redirect_keeps_the_escapes_of_its_base() -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        site.location = "../c%3A.jpg"
        assert await submit([f"{url}/a%2F%28/b/redirect"], url=fake.url) == 0
    assert site.requests[-1].raw_path == "/a%2F%28/c%3A.jpg"


@pytest.mark.parametrize(
    ("location", "reason"), [("/redirect", "too many redirects"), ("file:///a.jpg", "invalid URL")]
)
async def test_redirect_without_a_photo_fails(
    capsys: pytest.CaptureFixture[str], location: str, reason: str
) -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        site.location = location
        assert await submit([f"{url}/redirect"], url=fake.url) == 1
    assert reason in capsys.readouterr().out


async def test_credentials_follow_a_redirect_within_their_origin() -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        site.location = f"{url}/a.jpg"
        assert await submit([f"{url}/redirect".replace("://", "://:€%40@")], url=fake.url) == 0
    sent = [b64decode(each.headers["Authorization"].split()[1]) for each in site.requests]
    assert sent == [":€@".encode()] * 2


@pytest.mark.parametrize("name", ["IMG(1).jpg", "a b.jpg", "a,b.jpg"])
async def test_unquoted_file_name_is_read(name: str, recwarn: pytest.WarningsRecorder) -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        site.headers = {
            hdrs.CONTENT_DISPOSITION: f"attachment; filename={name}; size=500",
            "Content-Security-Policy": "x" * 20_000,
        }
        assert await submit([f"{url}/get.php"], url=fake.url) == 0
    assert [*fake.names.values()] == [name]
    assert not [each for each in recwarn if issubclass(each.category, RuntimeWarning)]


@pytest.mark.parametrize(
    ("target", "name"), [("/blobs/9f8c2e71aa", "moved.jpg"), ("/new/pier.png", "pier.png")]
)
async def test_name_with_an_extension_survives_a_redirect(target: str, name: str) -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        site.elsewhere = f"{url}{target}?"
        assert await submit([f"{url}/moved.jpg"], url=fake.url) == 0
    assert [*fake.names.values()] == [name]


async def test_photo_named_after_its_url_by_an_earlier_release_is_found() -> None:
    async with serving(Fake()) as fake, old_site() as (site, url):
        assert await submit([f"{url}/get.php"], url=fake.url) == 0
        fake.photos.clear()
        site.headers = {hdrs.CONTENT_DISPOSITION: "attachment; filename=a b.jpg"}
        assert await submit([f"{url}/get.php"], url=fake.url) == 0
    assert [*fake.names.values()] == ["get.php"]


@pytest.mark.parametrize(("pause_s", "imported"), [(60, 6), (86_400, 0)])
async def test_retry_after_pauses_all_requests_to_the_host(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], pause_s: int, imported: int
) -> None:
    async with serving(Fake()) as fake, old_site() as (site, url), old_site() as (other, elsewhere):

        async def sleep(seconds: float) -> None:
            site.now_s += seconds
            await asyncio.sleep(0)

        monkeypatch.setattr(host_pauses, "monotonic", lambda: site.now_s)
        monkeypatch.setattr(host_pauses, "sleep", sleep)
        site.limited_until_s = pause_s
        urls = [*(f"{url}/{n}.jpg" for n in range(6)), f"{elsewhere}/other.jpg"]
        assert await submit(urls, url=fake.url, concurrency=1) == (0 if imported else 1)
    assert (len(site.requests), len(other.requests)) == (1 + imported, 1)
    assert len(fake.names) == imported + 1
    assert f"asks for a pause of {pause_s} s" in "".join(capsys.readouterr())
