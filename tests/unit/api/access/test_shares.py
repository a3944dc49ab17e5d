"""A guest never gets more than the share shows, and gets nothing once it has ended."""

import io
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from itertools import count
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest
from PIL import Image
from yarl import URL

from photo_pipeline import clock
from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.client import Client, RefusedError
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecordKind,
    latest,
    recovery_records_of,
)
from photo_pipeline.domain.values.pictures.content_credentials import Credentials
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import SignedShare, Signer
from support.fakes.stores import FakeSessions
from support.owners import KEYS, Caller
from support.restricted_site import SETTINGS, RestrictedSite, find_secret, picture, restricted_site
from support.waiting import until

pytestmark = pytest.mark.mongodb

SIGNER = Signer(secrets=(b"a secret of this test",))
FOLDER = "Smith wedding"
ISSUER = "photo_back-end"
RIGHT_HALF = [0.5, 0, 0.5, 1]
_paddings = count(1)


def issuer_line(key: str = ISSUER, scope: Scope = Scope.READ, view: str | None = None) -> str:
    return key_line("back-end", [scope], key, KeyLimits(view=view))


@dataclass
class Guest:
    """The id of a share, and the caller with its token."""

    id: str
    api: Caller

    async def photos(self, query: str = "") -> dict[str, Any]:
        page = await self.api.json(f"/photos?{query}")
        return {photo["id"]: photo for photo in page["items"]}

    async def url(self, photo_id: str) -> str:
        (rendition,) = (await self.photos())[photo_id]["renditions"]
        return str(rendition["url"])


@dataclass
class Studio:
    """A site on which the key ``back-end`` shares the photos of ada."""

    site: RestrictedSite
    keyring: Keyring

    @property
    def key(self) -> Caller:
        return self.site.key

    @property
    def anybody(self) -> Caller:
        return replace(self.key, secret="")

    async def upload(self, kind: str = "ordinary", **fields: str) -> str:
        form = {"owner": "ada", "folder": FOLDER, "private": "true", "preset": "open", **fields}
        status, body = await self.key.upload(picture(kind) + b"\0" * next(_paddings), **form)
        assert status == 202, body
        await self.settle()
        return str(body["id"])

    async def share(self, view: str = "guest", folder: str = FOLDER, **fields: Any) -> Guest:
        # A photo that was hidden in the share's millisecond counts as hidden afterwards.
        now = utc_now()
        await until(lambda: utc_now() > now, interval_s=0.001)
        back_end = replace(self.key, secret=ISSUER)
        return Guest(*await back_end.share("ada", folder, view=view, **fields))

    async def send(self, method: str, path: str, body: Any = None) -> None:
        status = await self.key.status(path, method, json=body)
        assert status < 300, (method, path, status)
        await self.site.services.background.drain(60)

    async def settle(self) -> None:
        await self.site.services.background.drain(60)
        await self.site.settle()

    def set_issuer(self, *lines: str) -> None:
        self.keyring.keys = parse_keys("\n".join((KEYS, *lines)))


@pytest.fixture
async def studio(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Studio]:
    keyring = Keyring(parse_keys(f"{KEYS}\n{issuer_line()}"))
    async with restricted_site(
        monkeypatch,
        access=AccessControl(sessions=FakeSessions(), keyring=keyring),
        settings=read_settings(SETTINGS | {"PHOTO_CACHE_SIGNED_URLS": "true"}),
        public_url=PublicUrl(signer=SIGNER),
    ) as site:
        yield Studio(site, keyring)


async def test_share_has_exactly_one_folder_of_one_owner(studio: Studio) -> None:
    public = await studio.upload(private="false")
    private = await studio.upload()
    signed = await studio.upload(private="false", preset="signed")
    for folder in (f"{FOLDER}/rejects", FOLDER.lower(), "Smíth wedding", ""):
        await studio.upload(private="false", folder=folder)
    await studio.upload(private="false", owner="Ada")
    await studio.upload("doubtful", private="false", preset="gated")
    guest = await studio.share()
    visitor = await studio.share("visitor")
    later = await studio.upload()

    assert (await guest.photos()).keys() == {public, private, signed, later}
    assert (await visitor.photos()).keys() == {public}
    assert (await guest.photos("view=visitor")).keys() == {public}
    in_query = await studio.anybody.json(f"/photos?token={guest.api.secret}")
    assert len(in_query["items"]) == 4


async def test_next_link_keeps_a_token_in_the_query(studio: Studio) -> None:
    ids = {await studio.upload() for _ in range(2)}
    await studio.upload(owner="ben")
    for caller in ((await studio.share()).api, await studio.key.token("ada")):
        async with studio.anybody.request("GET", f"/photos?limit=1&token={caller.secret}") as first:
            items = (await first.json())["items"]
        second = await studio.anybody.json(URL(first.links["next"]["url"]).path_qs)
        assert {photo["id"] for photo in items + second["items"]} == ids
        assert second["next_cursor"] is None
    assert await studio.key.status("/photos?token=undefined") == 400  # not the key's whole list


async def test_no_term_widens_a_share(studio: Studio) -> None:
    shown = await studio.upload(caption="rings")
    other = await studio.upload(caption="rings", owner="ben", private="false")
    deleted = await studio.upload(caption="rings")
    await studio.send("DELETE", f"/photos/{deleted}")
    guest = await studio.share()
    visitor = await studio.share("visitor")

    for query in ("q=rings", "owner=ada&owner=ben", f"id={shown},{other},{deleted}"):
        assert (await guest.photos(query)).keys() == {shown}, query
    for query in ("owner=ben", f"id={other}", "status=deleted", "q=smith"):
        assert await guest.photos(query) == {}, query
    assert await visitor.photos("public=false") == {}
    for query in ("folder=x", "batch=x", "metadata.a=1", "preset=open", "view=guest", "rating=5"):
        assert await guest.api.status(f"/photos?{query}") == 400, query
    assert await studio.key.status("/photos?view=guest") == 400


async def test_caches_do_not_mix_audiences(studio: Studio) -> None:
    public = [await studio.upload(private="false") for _ in range(2)]
    private = await studio.upload()
    for _ in range(3):
        await studio.upload(private="false", folder="race")
    first, second, race = (
        await studio.share(),
        await studio.share(),
        await studio.share("visitor", "race"),
    )

    async def total(caller: Caller, query: str = "") -> int:
        return int((await caller.json(f"/photos?count=true&limit=1&{query}"))["total"])

    assert await total(studio.key, "view=visitor") == 5
    assert await total(first.api) == 3
    assert await total(first.api, "view=visitor") == 2
    assert await total(race.api, "") == 3
    for guest in (first, second):
        assert URL(await guest.url(private)).query["share"] == guest.id
    as_visitor = await studio.key.json(f"/photos?view=visitor&id={public[0]}")
    assert "filename" not in as_visitor["items"][0]


async def test_guest_gets_the_fields_of_a_visitor_and_the_file_name(studio: Studio) -> None:
    plain = await studio.upload(private="false", filename="Smith-1.png", metadata='{"price": 9}')
    blurred = await studio.upload(filename="Smith-2.png", preset="blurred")
    covered = await studio.upload(filename="Smith-3.png")
    await studio.send("POST", f"/photos/{covered}/cover", {"regions": [RIGHT_HALF]})
    await studio.settle()
    photos = await (await studio.share()).photos()
    for_visitors = await (await studio.share("visitor")).photos()

    assert photos[plain] == for_visitors[plain] | {"filename": "Smith-1.png"}
    assert "filename" not in for_visitors[plain]
    assert "Smith" not in str([photos[blurred], photos[covered]])


async def test_only_restricted_pictures_have_urls_of_the_share(studio: Studio) -> None:
    public = await studio.upload(private="false")
    private = await studio.upload()
    guest = await studio.share(lifetime_s=600)
    photos = await guest.photos()
    assert "sig=" not in str(photos[public])
    assert guest.api.secret not in str(photos)

    photo = photos[private]
    candidates = ", ".join((*photo["srcset"].values(), photo["srcset_auto"])).split(", ")
    for url in (photo["renditions"][0]["url"], *(each.split()[0] for each in candidates)):
        assert URL(url).query["share"] == guest.id
        assert int(URL(url).query["exp"]) <= clock.unix_time() + 601
    for path in (photo["renditions"][0]["url"], f"/photos?token={guest.api.secret}"):
        async with studio.anybody.request("GET", path) as response:
            assert response.status == 200
            assert response.headers["Cache-Control"] == "private, no-cache"


async def test_picture_url_opens_one_picture(studio: Studio) -> None:
    proof = await studio.upload(preset="proof")
    other = await studio.upload(preset="proof")
    guest = await studio.share()
    second = await studio.share()
    url = URL(await guest.url(proof))
    assert url.name == "64-watermarked"
    assert await studio.anybody.status(str(url)) == 200

    changed_urls = [
        *(url.with_name(name, keep_query=True) for name in ("64", "w64", "original")),
        url.with_path(url.path.replace(proof, other), keep_query=True),
        url.without_query_params("share"),
        url.update_query(share=second.id),
        url.update_query(exp=int(url.query["exp"]) + 1),
    ]
    for changed in changed_urls:
        assert await studio.anybody.status(str(changed)) == 403, changed
    for name in ("64-watermarked", "64", "w64", "original"):  # the token opens no picture
        assert await guest.api.status(f"/photos/{proof}/{name}") == 403, name
        assert (
            await studio.anybody.status(f"/photos/{proof}/{name}?token={guest.api.secret}") == 403
        )


async def test_signature_of_a_share_satisfies_nothing_but_private_and_signed(
    studio: Studio,
) -> None:
    """A URL may be from a time when its picture was less restricted."""
    proof = await studio.upload(preset="proof")
    blurred = await studio.upload(preset="blurred")
    elsewhere = await studio.upload(folder="other")
    guest = await studio.share()
    visitor = await studio.share("visitor")

    async def status(share: Guest, photo_id: str, name: str) -> int:
        signer = replace(SIGNER, share=SignedShare(share.id, int(clock.unix_time()) + 600))
        return await studio.anybody.status(signer.sign(f"/photos/{photo_id}/{name}", "v=1"))

    assert await status(guest, proof, "64-watermarked") == 200
    assert await status(guest, blurred, "64-blurred") == 200
    assert await status(guest, proof, "64") == 403
    assert await status(guest, proof, "original") == 403
    assert await status(guest, blurred, "64") == 403
    assert await status(guest, elsewhere, "64") == 403
    assert await status(visitor, proof, "64-watermarked") == 403


async def test_manifest_and_picture_get_no_link_that_outlives_the_share(studio: Studio) -> None:
    photo_id = await studio.upload()
    world = studio.site.world
    await world.blobs.write("manifest", b"c2pa")
    sidecar = Credentials(
        kind="sidecar",
        key="manifest",
        bytes=4,
        sha256="2" * 64,
        parent="none",
        signer="s",
        unsigned_sha256="",
    )
    with world.photos.editing(photo_id) as document:
        document["stages"]["resize"]["renditions"][0]["credentials"] = sidecar.model_dump()
    storage_links = AsyncMock()
    object.__setattr__(studio.site.services, "picture_links", storage_links)
    guest = await studio.share()

    async with studio.anybody.request("GET", await guest.url(photo_id)) as response:
        assert response.status == 200
        manifest_url = URL(response.links["c2pa-manifest"]["url"]).path_qs
    assert await studio.anybody.status(manifest_url) == 200
    storage_links.link.assert_not_called()
    await _close(studio, guest)
    assert await studio.anybody.status(manifest_url) == 403


async def test_ordinary_signed_url_ignores_a_parameter_share(studio: Studio) -> None:
    url = SIGNER.sign(f"/photos/{await studio.upload()}/64", "v=1")
    assert await studio.anybody.status(f"{url}&share=newsletter") == 200


Step = tuple[str, str, Any]
PHOTO = "/photos/{id}"
REVIEW = "/review/{id}"
LOSSES: dict[str, tuple[Step, Step]] = {
    "report with hold": (
        ("POST", f"{PHOTO}/reports", {"hold": True}),
        ("POST", REVIEW, {"verdict": "dismiss"}),
    ),
    "rejection": (
        ("POST", REVIEW, {"verdict": "reject"}),
        ("POST", REVIEW, {"verdict": "approve"}),
    ),
    "hiding": (("PATCH", PHOTO, {"private": True}), ("PATCH", PHOTO, {"private": False})),
    "trash": (("DELETE", PHOTO, None), ("POST", f"{PHOTO}/restore", None)),
    "move": (("PATCH", PHOTO, {"folder": f"{FOLDER}/x"}), ("PATCH", PHOTO, {"folder": FOLDER})),
    "transfer": (("PATCH", PHOTO, {"owner": "ben"}), ("PATCH", PHOTO, {"owner": "ada"})),
}


@pytest.mark.parametrize("event", LOSSES)
async def test_share_loses_a_photo_until_that_is_undone(studio: Studio, event: str) -> None:
    photo_id = await studio.upload()
    kept = await studio.upload("brighter")
    guest = await studio.share()
    url = await guest.url(photo_id)
    (method, path, body), undo = LOSSES[event]

    await studio.send(method, path.format(id=photo_id), body)
    assert (await guest.photos()).keys() == {kept}
    assert await studio.anybody.status(url) == (410 if event == "trash" else 403)
    assert await studio.anybody.status(url, headers={"If-None-Match": "*"}) in (403, 410)

    method, path, body = undo
    headers = {"If-Match": f'"{(await studio.site.world.photos.get(photo_id)).revision}"'}
    assert (
        await studio.key.status(path.format(id=photo_id), method, json=body, headers=headers) < 300
    )
    await studio.settle()
    assert (await guest.photos()).keys() == {photo_id, kept}
    assert await studio.anybody.status(url) == 200


async def test_gate_keeps_a_photo_from_guests_until_it_is_approved(studio: Studio) -> None:
    guest = await studio.share()
    photo_id = await studio.upload("doubtful", preset="gated")
    assert await guest.photos() == {}
    await studio.key.decide(photo_id, "approve")
    assert await studio.anybody.status(await guest.url(photo_id)) == 200


async def switch(caller: Caller, photo_id: str, **body: bool) -> tuple[Any, str | None]:
    """Return the status document after a change, and the fields that were ignored."""
    async with caller.request("PATCH", f"/photos/{photo_id}", json=body) as response:
        assert response.status == 200
        return await response.json(), response.headers.get("Ignored-Parameters")


async def test_photo_that_was_made_private_reaches_later_shares(studio: Studio) -> None:
    photo_id = await studio.upload(private="false")
    guest = await studio.share()
    document, _ = await switch(studio.key, photo_id, private=True)
    assert "hidden_from_guests" not in document
    assert (await (await studio.share()).photos()).keys() == {photo_id}
    assert await guest.photos() == {}

    await switch(studio.key, photo_id, hidden_from_guests=False)
    assert (await guest.photos()).keys() == {photo_id}


@pytest.mark.parametrize("by_owner", [True, False], ids=["owner", "key"])
async def test_hidden_proof_does_not_return_with_the_next_share(
    studio: Studio, by_owner: bool
) -> None:
    photo_id = await studio.upload()
    guest = await studio.share()
    revision = (await studio.site.world.photos.get(photo_id)).revision
    caller = await studio.key.token("ada") if by_owner else studio.key

    document, _ = await switch(caller, photo_id, private=True)
    for folder in ("elsewhere", FOLDER):
        await studio.send("PATCH", f"/photos/{photo_id}", {"folder": folder})

    later = await studio.share()
    assert await guest.photos() == await later.photos() == {}
    assert (document["hidden_from_guests"], document["revision"]) == (True, revision + 1)
    order = {"share": later.id, "photos": {"ids": [photo_id]}}
    assert (await studio.key.json("/downloads", "POST", 404, json=order))["code"] == "unknown_photo"

    document, ignored = await switch(studio.key, photo_id, hidden_from_guests=False)
    assert (document["private"], document["public"], ignored) == (True, False, None)
    assert "hidden_from_guests" not in document
    assert (await guest.photos()).keys() == (await later.photos()).keys() == {photo_id}
    await switch(caller, photo_id, private=True)
    assert await (await studio.share()).photos() == {}


async def test_way_back_to_guests_has_the_permissions_of_publishing(studio: Studio) -> None:
    owner = await studio.key.token("ada")
    photo_id = await studio.upload(private="false")

    async def is_shown_again(caller: Caller) -> bool:
        document, ignored = await switch(caller, photo_id, hidden_from_guests=False)
        assert document["private"]
        assert ignored == ("hidden_from_guests" if "hidden_from_guests" in document else None)
        return ignored is None

    for _ in range(2):
        await switch(owner, photo_id, private=True)
    assert not await is_shown_again(await studio.key.token("ada", private=True))
    assert await is_shown_again(owner)
    assert (await studio.site.world.photos.get(photo_id)).user_changes == 1  # so it has a limit
    await switch(studio.key, photo_id, private=True)
    assert not await is_shown_again(owner)
    await studio.send("PUT", "/owners/ada", {"max_per_day": 0})
    assert not await is_shown_again(studio.key)


async def test_one_request_keeps_a_proof_private_and_shown(studio: Studio) -> None:
    photo_id = await studio.upload()
    guest = await studio.share()
    document, _ = await switch(studio.key, photo_id, private=True, hidden_from_guests=False)
    assert document["private"]
    assert (await guest.photos()).keys() == {photo_id}
    body = {"hidden_from_guests": True}
    assert await studio.key.status(f"/photos/{photo_id}", "PATCH", json=body) == 400


async def test_hiding_from_guests_lasts_through_the_trash_and_an_undone_job(studio: Studio) -> None:
    photo_id = await studio.upload()
    job = await studio.key.start_job("hide", {"owner": "ada"})
    await studio.settle()
    await studio.send("DELETE", f"/photos/{photo_id}")
    await switch(studio.key, photo_id, private=True)
    await studio.send("POST", f"/photos/{photo_id}/restore")
    await studio.key.start_job("unhide", {"hidden_by_job": job["id"]})
    await studio.settle()
    assert await (await studio.share()).photos() == {}


async def test_hiding_from_guests_and_its_end_get_recovery_records(studio: Studio) -> None:
    photo_id = await studio.upload()
    photos = studio.site.world.photos
    recorded = AsyncMock()
    photos.on_takedown(recorded)

    for body in ({"private": True}, {"hidden_from_guests": False}):
        await switch(studio.key, photo_id, **body)

    hidden, shown = (
        latest(recovery_records_of(call.args[0]), RecoveryRecordKind.HIDDEN_AGAIN)
        for call in recorded.await_args_list
    )
    assert hidden.at < shown.at
    assert (hidden.details.claims.hidden_again, shown.details.claims.against_guests) == (True, [])


async def test_stored_share_keeps_a_photo_that_was_hidden_before_it(studio: Studio) -> None:
    photo_id = await studio.upload()
    with studio.site.world.photos.editing(photo_id) as document:  # a repetition without its mark
        document["hidden_by"]["all"][0]["at"] += timedelta(milliseconds=1)
    stored = await studio.share()
    shares = studio.site.world.photos.database["shares"]
    await shares.update_many({}, {"$unset": {"obeys_earlier_requests": True}})
    job = await studio.key.start_job("hide", {"owner": "ada"})
    await studio.settle()
    await studio.key.start_job("unhide", {"hidden_by_job": job["id"]})
    await studio.settle()

    assert (await stored.photos()).keys() == {photo_id}
    assert await (await studio.share()).photos() == {}


async def test_no_share_shows_what_a_job_keeps_private(studio: Studio) -> None:
    photo_id = await studio.upload()
    guest = await studio.share()
    url = await guest.url(photo_id)
    job = await studio.key.start_job("hide", {"owner": "ada"})
    await studio.settle()
    assert await guest.photos() == await (await studio.share()).photos() == {}
    assert await studio.anybody.status(url) == 403

    await studio.key.start_job("unhide", {"hidden_by_job": job["id"]})
    await studio.settle()
    assert (await guest.photos()).keys() == {photo_id}
    assert await studio.anybody.status(url) == 200


@pytest.mark.parametrize(
    "step",
    [
        ("POST", f"{PHOTO}/cover", {"regions": [RIGHT_HALF]}),
        ("PATCH", PHOTO, {"edit": {"crop": [0, 0, 0.5, 1]}}),
        ("POST", f"{PHOTO}/reprocess", {"preset": "blurred"}),
    ],
    ids=["cover", "crop", "blur"],
)
async def test_loaded_url_never_shows_what_was_removed(studio: Studio, step: Step) -> None:
    photo_id = await studio.upload()
    guest = await studio.share()
    url = await guest.url(photo_id)

    async def shows_secret(path: str) -> bool:
        async with studio.anybody.request("GET", path) as response:
            return response.ok and bool(find_secret(Image.open(io.BytesIO(await response.read()))))

    assert await shows_secret(url)
    method, path, body = step
    await studio.send(method, path.format(id=photo_id), body)
    assert not await shows_secret(url)
    await studio.settle()
    assert not await shows_secret(url)
    new_url = await guest.url(photo_id)
    assert await studio.anybody.status(new_url) == 200
    assert not await shows_secret(new_url)


async def test_replacement_stays_in_the_share(studio: Studio) -> None:
    photo_id = await studio.upload()
    guest = await studio.share()
    url = await guest.url(photo_id)
    assert await studio.key.replace_file(photo_id, picture("brighter")) == 202
    await studio.settle()
    assert await guest.url(photo_id) != url


async def _close(studio: Studio, guest: Guest) -> None:
    assert await studio.key.status(f"/shares/{guest.id}", "DELETE") == 204


async def _expire(studio: Studio, _guest: Guest) -> None:
    expired = {"$set": {"expires_at": utc_now() - timedelta(seconds=1)}}
    await studio.site.world.photos.database["shares"].update_many({}, expired)


async def _ban_and_lift(studio: Studio, _guest: Guest) -> None:
    await studio.send("PUT", "/owners/ada", {"max_per_day": 0})
    await studio.send("PUT", "/owners/ada", {"max_per_day": None})


async def _erase(studio: Studio, _guest: Guest) -> None:
    await studio.send("DELETE", "/owners/ada")  # its job has not begun
    assert await studio.site.world.photos.database["shares"].count_documents({}) == 0


async def _remove_key(studio: Studio, _guest: Guest) -> None:
    studio.set_issuer()


async def _remove_scope(studio: Studio, _guest: Guest) -> None:
    studio.set_issuer(issuer_line(scope=Scope.UPLOAD))


async def _limit_key(studio: Studio, _guest: Guest) -> None:
    studio.set_issuer(issuer_line(view="visitor"))


@pytest.mark.parametrize(
    "end", [_close, _expire, _ban_and_lift, _erase, _remove_key, _remove_scope, _limit_key]
)
async def test_ended_share_opens_nothing(
    studio: Studio, end: Callable[[Studio, Guest], Awaitable[None]]
) -> None:
    photo_id = await studio.upload()
    guest = await studio.share()
    url = await guest.url(photo_id)
    assert await studio.anybody.status(url) == 200
    await end(studio, guest)
    assert await guest.api.status("/photos") == 401
    assert await studio.anybody.status(url) == 403
    assert await studio.anybody.status(url, headers={"If-None-Match": "*"}) == 403


async def test_share_outlives_other_shares_and_a_rotated_key(studio: Studio) -> None:
    photo_id = await studio.upload()
    guest, other = await studio.share(), await studio.share()
    await _close(studio, other)
    await studio.send("PUT", "/owners/ben", {"max_per_day": 0})
    studio.set_issuer(issuer_line("photo_rotated"))
    assert await studio.anybody.status(await guest.url(photo_id)) == 200
    for unknown in (other.id, guest.api.secret, "%FF"):
        problem = await studio.key.json(f"/shares/{unknown}", "DELETE", 404)
        assert problem["code"] == "unknown_share"


async def test_token_gives_no_session_and_no_name(studio: Studio) -> None:
    guest = await studio.share()
    assert await guest.api.json("/session") == {"name": None, "scopes": [], "view": "visitor"}
    assert await guest.api.status("/session", "POST") == 403
    assert await studio.anybody.status("/session", "POST", json={"key": guest.api.secret}) == 403
    assert await replace(guest.api, secret=f"photoshare_{guest.id}").status("/photos") == 401


async def test_unusable_request_creates_no_share(studio: Studio) -> None:
    valid = {"owner": "ada", "folder": FOLDER}
    invalid = [
        {"owner": "ada"},
        {"folder": FOLDER},
        *(valid | {"owner": owner} for owner in ("", " ", None)),
        *(valid | {"folder": folder} for folder in ("", " ", "/", "a/..", None, "x" * 1001)),
        *(valid | {"lifetime_s": seconds} for seconds in (0, 366 * 86_400 + 1)),
        valid | {"view": "owner"},
        valid | {"scopes": ["edit"]},
    ]
    for body in invalid:
        assert await studio.key.status("/shares", "POST", json=body) == 400, body
    await studio.send("PUT", "/owners/ada", {"max_per_day": 0})
    assert await studio.key.status("/shares", "POST", json=valid) == 403
    assert await studio.site.world.shares.count() == 0


async def test_share_is_for_visitors_and_thirty_days_by_default(studio: Studio) -> None:
    public = await studio.upload(private="false", folder="Café/day 1")
    await studio.upload(folder="Café/day 1")
    body = {"owner": "ada", "folder": "Cafe\u0301\\day 1/"}  # spelt as an upload may spell it
    share = await studio.key.json("/shares", "POST", 201, json=body)
    lifetime = datetime.fromisoformat(share["expires_at"]) - utc_now()
    assert timedelta(days=29) < lifetime <= timedelta(days=30)
    visitor = Guest(share["id"], replace(studio.key, secret=share["token"]))
    assert (await visitor.photos()).keys() == {public}


async def test_client_creates_lists_and_closes_a_share(studio: Studio, tmp_path: Path) -> None:
    photo_id = await studio.upload(filename="Smith-1.png")
    back_end = Client(studio.key.url, ISSUER)
    share = await back_end.create_share("ada", FOLDER, view="guest", lifetime_s=60)
    assert share.token not in repr(share)
    guest = Client(studio.key.url, share.token)
    (photo,) = (await guest.search_as_visitor()).items
    assert (photo.id, photo.filename) == (photo_id, "Smith-1.png")
    rendition = photo.renditions[0]
    await guest.save(rendition, tmp_path / "proof")
    assert (tmp_path / "proof").read_bytes() == await back_end.picture(photo_id, rendition.name)
    await back_end.close_share(share.id)
    with pytest.raises(RefusedError, match="share has ended"):
        await guest.search_as_visitor()
    with pytest.raises(RefusedError, match="no such share"):
        await back_end.close_share(share.id)
