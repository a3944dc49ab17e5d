"""Signatures in the URLs of pictures."""

import json
import re
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest

from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.domain.messages.bodies import status_events
from photo_pipeline.domain.photo import Photo, Rendition
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.views.document import map_urls, status_document, unsigned
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.errors import InvalidSignatureError, SignatureExpiredError
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.fakes.photos import FakePhotos
from support.paths import ROOT
from support.pipeline import make_photo

OLD, NEW = b"old old old old old", b"new new new new new"
DAY_S = 86_400
NOON = 1_790_000_000 // DAY_S * DAY_S + DAY_S // 2
PATH = "/photos/01a2/640"


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    now: list[float] = [NOON]
    monkeypatch.setattr("time.time", lambda: now[0])
    return now


def query_of(url: str) -> dict[str, str]:
    return {name: value for name, (value,) in parse_qs(urlsplit(url).query).items()}


def signed_photo(serve: Serve = Serve.SIGNED) -> Photo:
    photo = make_photo(preset=Preset(name="private", stages={}, serve=serve))
    renditions = tuple(
        Rendition(
            name=name,
            stage="first",
            in_srcset=True,
            width=int(name),
            height=int(name),
            format="jpeg",
            content_type="image/jpeg",
            bytes=1,
            sha256="a" * 64,
            key=name,
        )
        for name in ("640", "320")
    )
    slot = photo.stages["first"].model_copy(update={"renditions": renditions})
    return photo.model_copy(update={"stages": {**photo.stages, "first": slot}})


def test_url_is_stable_for_half_its_lifetime(clock: list[float]) -> None:
    signer = Signer(secrets=(NEW,), lifetime_s=DAY_S)
    url = signer.sign(PATH, "v=1")
    assert signer.seconds_left(PATH, query_of(url)) == DAY_S
    clock[0] += DAY_S / 2 - 1
    assert signer.sign(PATH, "v=1") == url
    assert signer.seconds_left(PATH, query_of(url)) == DAY_S / 2 + 1
    clock[0] += 1
    assert signer.sign(PATH, "v=1") != url
    clock[0] += DAY_S / 2
    with pytest.raises(SignatureExpiredError):
        signer.seconds_left(PATH, query_of(url))


def test_secrets_rotate_without_downtime(clock: list[float]) -> None:
    before, both, after = (Signer(secrets=each) for each in ((OLD,), (NEW, OLD), (NEW,)))
    assert both.seconds_left(PATH, query_of(before.sign(PATH, "v=1")))
    assert after.seconds_left(PATH, query_of(both.sign(PATH, "v=1")))
    with pytest.raises(InvalidSignatureError):
        after.seconds_left(PATH, query_of(before.sign(PATH, "v=1")))


def test_tampered_url_is_refused(clock: list[float]) -> None:
    signer = Signer(secrets=(NEW,))
    query = query_of(signer.sign(PATH, "v=1"))
    times = ("", "1", "9" * 11, f" {query['exp']}", "\ud800")
    signatures = ("", "0" * 64, query["sig"][:-1], "é", "\ud800")
    forged = [
        ("/photos/01a2/2048", query),
        ("/photos/01a3/640", query),
        (PATH, {}),
        *((PATH, {**query, "exp": exp}) for exp in times),
        *((PATH, {**query, "sig": sig}) for sig in signatures),
    ]
    for path, sent in forged:
        with pytest.raises(InvalidSignatureError):
            signer.seconds_left(path, sent)
        with pytest.raises(InvalidSignatureError):  # without secrets nothing is valid
            Signer().seconds_left(path, sent)


def test_example_in_the_manual_signs_valid_urls(clock: list[float]) -> None:
    text = (ROOT / "docs" / "reference/access.md").read_text()
    (program,) = re.findall(r"```python\n(.*?)```", text, flags=re.DOTALL)
    names: dict[str, Any] = {}
    exec(program, names)  # noqa: S102  # our own manual
    url = names["sign"](PATH, NEW.decode(), 60)
    assert Signer(secrets=(NEW,)).seconds_left(PATH, query_of(url)) == 60


async def test_cached_summaries_are_signed_again(clock: list[float]) -> None:
    photo = signed_photo()
    photos = FakePhotos()
    await photos.insert(photo)
    frames = RecentSummaries(photos, PublicUrl(signer=Signer(secrets=(NEW,)))).frames
    first, again = [(await frames(status_events(photo)))[0].text for _ in range(2)]
    assert first == again
    clock[0] += DAY_S
    (late,) = await frames(status_events(photo))
    assert late.text != first
    url = json.loads(late.text)["photo"]["renditions"][0]["url"]
    assert Signer(secrets=(NEW,)).seconds_left(urlsplit(url).path, query_of(url))


def test_every_rendition_url_is_signed(clock: list[float]) -> None:
    signer = Signer(secrets=(NEW,))
    public_url = PublicUrl("https://example.org/photos", signer)
    photo = signed_photo()
    document = status_document(photo, public_url)
    urls = [
        *(each.url for each in document.renditions),
        *(each.url for each in summary(photo, public_url).renditions),
        *(part.split()[0] for part in document.srcset["jpeg"].split(", ")),
    ]
    assert len(urls) == 6
    for url in urls:
        path = urlsplit(url).path.removeprefix("/photos")
        assert signer.seconds_left(path, query_of(url))
    public = status_document(signed_photo(Serve.PUBLIC), public_url)
    assert "sig=" not in public.model_dump_json()


def test_signatures_in_a_document_are_renewed_and_removed(clock: list[float]) -> None:
    signer = Signer(secrets=(NEW,))
    photo = signed_photo()
    plain = status_document(photo)
    for public_url in ("", "https://example.org/photos"):
        document = status_document(photo, PublicUrl(public_url, signer))
        clock[0] += 2 * DAY_S
        renewed = map_urls(document, signer.sign_again)
        assert renewed == status_document(photo, PublicUrl(public_url, signer)) != document
        assert unsigned(document) == status_document(photo, PublicUrl(public_url))
    assert map_urls(plain, signer.sign_again) == plain
