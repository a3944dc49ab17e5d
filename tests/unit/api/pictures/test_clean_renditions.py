"""By default, a watermark keeps the large clean renditions from visitors."""

import io
import json
import zipfile
from dataclasses import replace
from urllib.parse import urlencode

import pytest

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.domain.rules.sizes.on_demand import WIDTHS, Size, negotiated_picture
from support.owners import KEYS
from support.watermarked_site import is_watermarked, watermarked_site

pytestmark = pytest.mark.mongodb

PRESETS = {
    "poster": {"resize": {"sizes": [3840, 2048, 1280, 640]}},
    "without-copy": {"watermark": {"renditions": ["1280"]}},
    "served": {"watermark": {"unmarked": "served"}},
    "members": {"serve": "signed"},
}
VISITORS_KEY = "photo_visitors"
UPLOAD_KEY = "photo_uploader"
ALL_KEYS = "\n".join(
    (
        KEYS,
        key_line("visitors", {Scope.READ}, VISITORS_KEY, KeyLimits(view="visitor")),
        key_line("uploader", {Scope.UPLOAD}, UPLOAD_KEY),
    )
)


@pytest.fixture
async def site():
    async with watermarked_site(PRESETS, keys=ALL_KEYS) as site:
        yield site


def urls(document) -> dict[str, str]:
    return {each["name"]: each["url"] for each in document["renditions"]}


async def test_visitors_get_thumbnails_clean_and_larger_renditions_watermarked(site) -> None:
    photo_id = await site.publish(preset="poster")
    document = await site.key.json(f"/status/{photo_id}")

    seen = {name: await site.seen_by(site.visitor, url) for name, url in urls(document).items()}

    assert [name for name in seen if seen[name] != "watermarked"] == ["640"]
    assert seen["640"] == "clean"
    reserved = [each["name"] for each in document["renditions"] if each.get("reserved")]
    assert reserved == ["3840", "2048", "1280"]
    assert await site.seen_by(site.visitor, document["links"]["original"]) == 401


async def test_no_cache_may_share_the_redirect_or_the_clean_picture(site) -> None:
    photo_id = await site.publish()
    by_name = urls(await site.key.json(f"/status/{photo_id}"))

    for method in ("GET", "HEAD"):
        async with site.visitor.request(method, by_name["2048"], allow_redirects=False) as response:
            assert response.status == 307
            assert response.headers["Location"] == by_name["2048-watermarked"]
            assert response.headers["Cache-Control"] == "private, no-store"
            assert response.headers["Access-Control-Allow-Origin"] == "*"
        async with site.key.request(method, by_name["2048"], allow_redirects=False) as response:
            assert (response.status, response.headers["Cache-Control"]) == (
                200,
                "private, no-cache",
            )


async def test_download_survives_redirects_and_changes_no_access(site) -> None:
    path = f"/photos/{await site.publish(owner='ada', folder='Smith')}"
    private = f"/photos/{await site.publish(owner='ada', folder='Jones', private='true')}"
    ada = await site.key.token("ada")
    _, guest = await site.key.share("ada", "Jones", view="guest")
    signed_url = urls(await ada.json(path))["2048"]
    shared_url = urls((await guest.json("/photos"))["items"][0])["640"]
    download = urlencode({"download": "Señal 海 & 1+1 #2 100%"})

    for url, expected in (
        (f"{path}/2048?{download}", "watermarked"),
        (f"{path}/w2000.webp?{download}", "watermarked"),
        (f"{signed_url}&{download}", "clean"),
        (f"{shared_url}&{download}", "clean"),
    ):
        assert await site.seen_by(site.visitor, url) == expected
        async with site.visitor.request("GET", url) as response:
            assert response.content_disposition.type == "attachment"
            extension = {"image/jpeg": "jpg", "image/webp": "webp"}[response.content_type]
            assert response.content_disposition.filename == f"Señal 海 & 1+1 #2 100%.{extension}"
    assert await site.seen_by(site.visitor, f"{private}/640?{download}") == 403
    assert await site.seen_by(site.visitor, f"{path}/original?{download}") == 401
    async with site.visitor.request("GET", f"{path}/2048?download") as response:
        assert response.content_disposition.type == "attachment"
        assert response.content_disposition.filename.startswith("photo-2048-watermarked.")


async def test_only_callers_who_may_read_the_photo_get_it_clean(site) -> None:
    path = f"/photos/{await site.publish(owner='ada')}/2048"
    callers = {
        "key": (site.key, "clean"),
        "session": (await site.key.session(), "clean"),
        "owner": (await site.key.token("ada"), "clean"),
        "other owner": (await site.key.token("bob"), 404),
        "token for uploads": (await site.key.token("ada", scopes=["upload"]), "watermarked"),
        "key for visitors": (replace(site.key, secret=VISITORS_KEY), "watermarked"),
        "key for uploads": (replace(site.key, secret=UPLOAD_KEY), "watermarked"),
        "ended session": (replace(site.visitor, cookie="ended"), "watermarked"),
        "wrong key": (replace(site.key, secret="photo_wrong"), 403),  # noqa: S106
    }

    for name, (caller, expected) in callers.items():
        assert await site.seen_by(caller, path) == expected, name
    assert await site.seen_by(site.key, f"{path}?view=visitor") == "watermarked"


async def test_keys_and_events_get_no_signature_but_the_owner_does(site) -> None:
    photo_id = await site.publish(owner="ada")
    ada = await site.key.token("ada")

    for path in (f"/status/{photo_id}", "/photos"):
        assert "sig=" not in json.dumps(await site.key.json(path))
    (event,) = site.world.publisher.outcomes
    assert "/2048?v=" in event.model_dump_json()
    assert "sig=" not in event.model_dump_json()
    signed_url = urls(await ada.json(f"/status/{photo_id}"))["2048"]
    assert await site.seen_by(site.visitor, signed_url) == "clean"
    assert await site.seen_by(site.visitor, f"{signed_url}0") == 403
    assert await site.seen_by(site.visitor, signed_url.replace("/2048", "/1280")) == 403


async def test_status_with_signatures_has_their_expiry_in_its_etag(site) -> None:
    path = f"/status/{await site.publish(owner='ada')}"
    expiries = {}
    for name, caller in (("key", site.key), ("owner", await site.key.token("ada"))):
        async with caller.request("GET", path) as response:
            expiries[name] = "-" in response.headers["ETag"]

    assert expiries == {"key": False, "owner": True}


async def test_clean_rendition_without_a_public_copy_is_refused(site) -> None:
    without_copy = await site.publish(preset="without-copy")
    private = await site.publish(private="true")
    for_members = await site.publish(preset="members")

    for photo_id in (without_copy, private, for_members):
        path = f"/photos/{photo_id}/2048"
        assert await site.visitor.status(path, allow_redirects=False) == 403
        assert await site.seen_by(site.key, path) == "clean"


async def test_served_keeps_every_rendition_public(site) -> None:
    photo_id = await site.publish(preset="served")

    assert await site.seen_by(site.visitor, f"/photos/{photo_id}/2048") == "clean"


@pytest.mark.parametrize("preset", ["default", "poster", "without-copy", "members"])
async def test_sizes_and_crops_above_a_thumbnail_come_from_watermarked_copies(site, preset) -> None:
    photo = await site.world.photos.get(await site.publish(preset=preset))
    names = [f"w{width}{crop}" for width in WIDTHS for crop in ("", "-1x1", "-16x9")]

    for name in (*names, "h2000", "3000x2000"):
        picture = negotiated_picture(photo, Size.parse(name), ["avif"])
        sources = [picture.source, *picture.larger_copies, picture.unwatermarked]
        clean = [each for each in sources if each and each.stage != "watermark"]
        assert all(each.width <= 640 for each in clean), name
        assert not clean or max(picture.dimensions) <= 640, name


async def test_lists_for_visitors_and_srcsets_name_no_clean_rendition(site) -> None:
    photo_id = await site.publish()
    document = await site.key.json(f"/status/{photo_id}")
    (public_item,) = (await site.key.json("/photos?public=true"))["items"]
    (visitor_item,) = (await replace(site.key, secret=VISITORS_KEY).json("/photos"))["items"]

    for shown in (document["srcset"], document["srcset_auto"], public_item, visitor_item):
        assert "/2048?" not in json.dumps(shown)
        assert "/1280?" not in json.dumps(shown)
    assert list(urls(visitor_item)) == ["640", "320", "2048-watermarked", "1280-watermarked"]


async def test_zip_has_clean_pictures_and_is_not_for_visitors(site) -> None:
    body = {"photos": {"ids": [await site.publish(filename="harbour.jpg")]}, "picture": "2048"}

    async with site.key.request("POST", "/photos/download", json=body) as response:
        with zipfile.ZipFile(io.BytesIO(await response.read())) as archive:
            (name,) = archive.namelist()
            assert name.startswith("harbour.")
            assert not is_watermarked(archive.read(name))
    for secret, expected in (("", 401), (VISITORS_KEY, 403)):
        caller = replace(site.key, secret=secret)
        assert await caller.status("/photos/download", "POST", json=body) == expected


async def test_old_rendition_stays_restricted_while_a_preset_without_it_is_queued(site) -> None:
    photo_id = await site.publish(preset="poster")
    await site.key.json(f"/photos/{photo_id}/reprocess", "POST", 202, json={"preset": "default"})

    assert await site.seen_by(site.visitor, f"/photos/{photo_id}/3840") == "watermarked"


async def test_without_keys_each_url_of_the_status_document_gives_its_picture() -> None:
    async with watermarked_site({}, keys="") as site:
        document = await site.key.json(f"/status/{await site.publish()}")

        for name, url in (urls(document) | {"original": document["links"]["original"]}).items():
            expected = "watermarked" if name.endswith("-watermarked") else "clean"
            assert await site.seen_by(site.visitor, url) == expected, name


@pytest.mark.parametrize(
    ("fields", "text"), [({"creator": "Mary Anning"}, "© 2021 Mary Anning"), ({}, "© 2021")]
)
async def test_default_watermark_is_a_copyright_notice(site, fields, text) -> None:
    photo_id = await site.publish(taken_at="2021-05-01T12:00:00", **fields)

    facts = (await site.key.json(f"/status/{photo_id}"))["facts"]["watermark"]
    assert (facts["text"], facts.get("notes")) == (text, None)
