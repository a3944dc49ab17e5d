"""A download has every selected photo with its current texts, or it says why not."""

import io
from typing import Any
from zipfile import ZipFile

import pytest

from photo_pipeline.api.endpoints.pictures.zipping import readiness
from support.shoots import FOLDER, NAMES, Shoot, shared_shoot  # noqa: F401

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

EVERYTHING: dict[str, Any] = {"photos": {}, "all": True}
WATERMARKED = {"photos": {"preset": "credited"}, "picture": "640-watermarked"}


def store(shoot: Shoot, photo_id: str, **fields: Any) -> None:
    with shoot.site.world.photos.editing(photo_id) as document:
        document.update(fields)


def hold(shoot: Shoot, verdict: str) -> None:
    store(shoot, shoot.ids[1], moderation={"gate": "hold", "verdict": verdict})


async def edit_without_run(shoot: Shoot, photo_id: str, **fields: Any) -> None:
    assert await shoot.site.key.status(f"/photos/{photo_id}", "PATCH", json=fields) < 300
    await shoot.site.services.background.drain(60)


async def refusal(shoot: Shoot, **fields: Any) -> str:
    problem = await shoot.prepare(409, **fields)
    assert problem["code"] == "not_ready"
    return str(problem["detail"])


@pytest.mark.parametrize("verdict", ["review", "blocked"])
async def test_link_waits_for_the_moderator(shoot: Shoot, verdict: str) -> None:
    earlier_link = await shoot.link()
    hold(shoot, verdict)

    for selection in (EVERYTHING, {}, {"photos": {"filename": "b.jpg"}}):
        assert f"{shoot.ids[1]} ('b.jpg') waits for a moderator" in await refusal(
            shoot, **selection
        )
    status, _, body = await shoot.get(earlier_link)
    assert (status, b"b.jpg" in body) == (503, False)
    assert await shoot.names(await shoot.link(photos={"filename": "a.jpg"})) == ["a.jpg"]

    await shoot.site.key.decide(shoot.ids[1], "approve")
    assert sorted(await shoot.names(await shoot.link(**EVERYTHING))) == NAMES
    assert await shoot.names(earlier_link) == NAMES


async def test_link_waits_for_an_upload_that_its_terms_may_find(shoot: Shoot) -> None:
    await shoot.site.queue(owner="ada", folder=FOLDER, private="true", filename="d.jpg")

    for selection in (EVERYTHING, {"photos": {"rating": 5}}):
        assert "('d.jpg') is being processed" in await refusal(shoot, **selection)
    assert await shoot.names(await shoot.link(photos={"filename": "a.jpg"})) == ["a.jpg"]
    assert await shoot.names(await shoot.link()) == NAMES

    await shoot.run()
    assert sorted(await shoot.names(await shoot.link(**EVERYTHING))) == [*NAMES, "d.jpg"]


async def test_link_names_a_failed_upload(shoot: Shoot) -> None:
    photo_id = await shoot.site.queue(owner="ada", folder=FOLDER, filename="d.jpg")
    store(shoot, photo_id, status="failed")

    assert "('d.jpg') has failed" in await refusal(shoot, **EVERYTHING)


async def test_refusal_names_only_some_photos(
    shoot: Shoot, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(readiness, "MAX_NAMED", 1)
    for photo_id in shoot.ids:
        await edit_without_run(shoot, photo_id, edit={"rotate": 90})

    assert (await refusal(shoot)).endswith("('a.jpg') is being processed; 2 more are not ready")


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("POST", "/review/{id}", {"verdict": "reject"}),
        ("PATCH", "/photos/{id}", {"private": True}),
        ("DELETE", "/photos/{id}", {}),
    ],
    ids=["rejected", "hidden", "deleted"],
)
async def test_takedown_leaves_silently_even_during_a_run(
    shoot: Shoot, method: str, path: str, body: dict[str, Any]
) -> None:
    earlier_link = await shoot.link()
    await edit_without_run(shoot, shoot.ids[1], edit={"rotate": 90})

    await shoot.call(method, path, **body)

    for url in (earlier_link, await shoot.link(**EVERYTHING)):
        assert sorted(await shoot.names(url)) == ["a.jpg", "c.jpg"]


async def test_link_for_visitors_waits_for_no_private_photo(shoot: Shoot) -> None:
    await shoot.add(private="false")
    hold(shoot, "review")
    share = await shoot.new_share("visitor")

    assert (await shoot.prepare(share=share["id"], **EVERYTHING))["photos"] == 1


@pytest.mark.parametrize("edit", [{"edit": {"rotate": 90}}, {"creator": "Ada"}], ids=str)
async def test_fetch_waits_for_a_member_that_is_made_anew(
    shoot: Shoot, edit: dict[str, Any]
) -> None:
    url = await shoot.link()
    await edit_without_run(shoot, shoot.ids[1], **edit)

    status, headers, _ = await shoot.get(url)

    assert (status, headers["Retry-After"]) == (503, "10")
    await shoot.run()
    assert await shoot.names(url) == NAMES


async def test_fetch_fails_if_a_member_has_lost_its_delivery(shoot: Shoot) -> None:
    url = await shoot.link()
    await shoot.call("POST", "/photos/{id}/reprocess", preset="without")
    await shoot.run()

    assert (await shoot.site.visitor.json(url, status=404))["code"] == "unknown_rendition"


async def test_download_with_a_key_never_has_the_former_credit(shoot: Shoot) -> None:
    key = shoot.site.key
    photo_id = await shoot.add(preset="credited", creator="Ada")
    await shoot.add(preset="credited", creator="Grace")
    prepared = await key.json("/downloads", "POST", 201, json=WATERMARKED)

    await edit_without_run(shoot, photo_id, creator="Grace")

    for path in ("/downloads", "/photos/download"):
        assert photo_id in (await key.json(path, "POST", 409, json=WATERMARKED))["detail"]
    assert (await key.json(prepared["url"], status=503))["code"] == "download_not_ready"
    originals = WATERMARKED | {"picture": "original"}
    assert (await key.json("/downloads", "POST", 201, json=originals))["missing"] == 0

    store(shoot, photo_id, status="failed")
    async with key.request("GET", prepared["url"]) as response:
        files = ZipFile(io.BytesIO(await response.read()))
    assert b"has failed" in files.read("missing photos.txt")
    assert len(files.namelist()) == 2


async def test_only_a_key_waits_for_the_moderator(shoot: Shoot) -> None:
    hold(shoot, "review")
    body = {"photos": {"owner": "ada"}}
    owner = await shoot.site.key.token("ada")

    assert await shoot.site.key.status("/downloads", "POST", json=body) == 409
    assert (await owner.json("/downloads", "POST", 201, json=body))["missing"] == 1
