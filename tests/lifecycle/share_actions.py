"""Shares, and the checks of their lists, their download links and all their picture URLs.

The promise: a guest never gets more than the share shows now, and nothing once it has ended. A
download lacks only the photos that were taken down.
"""

import io
import zipfile
from urllib.parse import urlsplit

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from lifecycle.checks import COMPLAINT, REASON, STATEMENT
from lifecycle.drawing import at_most_every, owners, photos
from lifecycle.model import BACK_END, CLEAN, EDITS, VISITOR, Photo
from lifecycle.pictures import is_grey, read_quadrants
from lifecycle.share_model import GUEST, SHOOT, Share

MAX_SHARES = 3  # each is checked after every step

views = st.sampled_from((GUEST, GUEST, VISITOR))
callers = st.sampled_from(("owner", BACK_END))


class ShareActions:
    """A part of ``PhotoLife``."""

    @rule(owner=owners, view=views)
    @at_most_every(8)
    def share(self, owner: int, view: str = GUEST) -> None:
        """Move the finished photos of an owner into one folder, and share it."""
        name = self.owners[owner]
        for photo in self.library.owned_by(name):
            if not photo.running:
                self.move_to_shoot(photo)
        body = {"owner": name, "folder": SHOOT, "view": view}
        response = self.service.request(BACK_END, "POST", "/shares", json=body)
        assert response.status == (403 if name in self.library.banned else 201), response
        if response.status == 201:
            created = response.json()
            self.service.keys[created["id"]] = created["token"]
            share = Share(id=created["id"], owner=name, view=view)
            self._order_files(share)
            self.shares.append(share)
            del self.shares[:-MAX_SHARES]
        self.check_shares()

    def _order_files(self, share: Share) -> None:
        """Make a download link for the files that *share* has now."""
        finished = [photo for photo in self.library.living if not photo.running]
        share.ordered = [photo for photo in finished if share.delivers(photo)]
        for photo in finished:
            if not share.delivers(photo):
                body = {"share": share.id, "photos": {"ids": [photo.id]}}
                refusal = self.service.request(BACK_END, "POST", "/downloads", json=body)
                assert refusal.status == share.refusal(photo), f"{refusal}: {photo}"
        self._check_order_of_all(share)
        if share.ordered:
            body = {"share": share.id, "photos": {"ids": [photo.id for photo in share.ordered]}}
            share.link = self.service.call(BACK_END, "POST", "/downloads", json=body)["url"]

    def _check_order_of_all(self, share: Share) -> None:
        """A link for the whole share has all its photos, or is refused."""
        reached = [photo for photo in self.library.living if share.reaches(photo)]
        if any(photo.running for photo in reached):
            return
        body = {"share": share.id, "photos": {}, "all": True}
        response = self.service.request(BACK_END, "POST", "/downloads", json=body)
        refusals = {share.refusal(photo) for photo in reached if not share.delivers(photo)} - {404}
        assert response.status in (refusals or {201 if share.ordered else 404}), response
        assert response.status != 201 or response.json()["photos"] == len(share.ordered), response

    @precondition(lambda self: self.shares and self.library.living)
    @rule(number=photos, caller=callers)
    @at_most_every(10)
    def hide_and_share_again(self, number: int, caller: str) -> None:
        """Hide a photo of the latest share, and make the next share of its folder."""
        share = self.shares[-1]
        listed = [photo for photo in self.library.living if share.lists(photo)]
        if listed and share.owner in self.owners:
            self.send_hiding(listed[number % len(listed)], caller)
            self.share(owner=self.owners.index(share.owner))

    @precondition(lambda self: self.shares and self.library.living)
    @rule(number=photos, caller=callers)
    @at_most_every(8)
    def show_to_guests(self, number: int, caller: str) -> None:
        photo = self.pick_private(number)
        caller = self.name_caller(caller, photo)
        is_accepted = self.send(
            caller, "PATCH", "/photos/{}", photo, reaches_trash=True, hidden_from_guests=False
        )
        may_publish = caller == BACK_END or (
            photo.owner_may_publish and caller not in self.confined
        )
        if is_accepted and may_publish and photo.hidings.against_guests:
            photo.hidings = photo.hidings.shown_to_guests()
        self.check.photo(photo)
        self.check_shares()

    @precondition(lambda self: self.shares and self.library.living)
    @rule(number=photos)
    @at_most_every(5)
    def add_to_shoot(self, number: int) -> None:
        self.move_to_shoot(self.pick(number))

    def move_to_shoot(self, photo: Photo) -> None:
        if photo.folder != SHOOT and self.send(
            BACK_END, "PATCH", "/photos/{}", photo, folder=SHOOT
        ):
            photo.change_texts(self.library.presets[photo.preset], folder=SHOOT)
            self.check.photo(photo)

    @precondition(lambda self: self.shares)
    @rule(number=photos)
    @at_most_every(20)
    def close_share(self, number: int) -> None:
        share = self.shares[number % len(self.shares)]
        response = self.service.request(BACK_END, "DELETE", f"/shares/{share.id}")
        assert response.status == (404 if share.ended else 204), response
        share.ended = True
        self.check_shares()

    def end_shares(self, *owners: str) -> None:
        for share in self.shares:
            share.ended |= share.owner in owners

    def check_shares(self) -> None:
        for share in self.shares:
            self._check_list(share)
            self._check_signed_urls(share)
            self._check_download(share)

    def _check_list(self, share: Share) -> None:
        response = self.service.request(share.id, "GET", "/photos?limit=100")
        assert response.status == (401 if share.ended else 200), f"{share}: {response}"
        if share.ended:
            return
        for secret in (REASON, STATEMENT, COMPLAINT, self.service.keys[share.id]):
            assert secret.encode() not in response.body, f"{share} reads {secret}"
        items = {item["id"]: item for item in response.json()["items"]}
        for photo in self.library.photos:
            item = items.pop(photo.id, None)
            if photo.running:  # the model has only the outcome of its run
                assert share.reaches(photo) or not item, f"{share} lists {photo}"
                continue
            assert bool(item) == share.lists(photo), f"{share} lists {item} for {photo}"
            if not item:
                continue
            assert ("filename" in item) == share.names(photo), f"{share} lists {item} for {photo}"
            for rendition in item["renditions"]:
                assert share.shows(photo, rendition["name"]), f"{share} lists {item} for {photo}"
                assert ("sig=" in rendition["url"]) == photo.needs_key, f"{item} for {photo}"
                if photo.needs_key:
                    share.signed_urls[rendition["url"]] = photo
        assert not items, f"{share} lists unknown photos"

    def _check_signed_urls(self, share: Share) -> None:
        responses = self.service.get_all((VISITOR, url) for url in share.signed_urls)
        for (url, photo), response in zip(share.signed_urls.items(), responses, strict=True):
            is_served = response.status == 200
            if photo.running:
                may_be_served = share.reaches(photo) or not photo.private
                assert may_be_served or not is_served, f"{url} serves {photo}"
                continue
            picture = urlsplit(url).path.rpartition("/")[2]
            is_public = photo.shows(VISITOR, picture)
            is_shown = is_public or share.shows(photo, picture)
            assert is_served == is_shown, f"{url} of {share} gives {response.status} for {photo}"
            if is_served and not is_public:
                assert response.headers["Cache-Control"] == "private, no-cache", url
                self.check.requests(photo, [(VISITOR, url)])  # compares the pixels

    def _check_download(self, share: Share) -> None:
        if not share.link or any(photo.running and share.reaches(photo) for photo in share.ordered):
            return
        response = self.service.request(VISITOR, "GET", share.link)
        waiting = [photo for photo in share.ordered if share.awaits_review(photo)]
        if waiting and response.status == 503:
            return
        for photo in waiting:  # only the hold of a report takes a photo out silently
            assert photo.is_held, f"{share} lacks {photo}"
        delivered = [photo for photo in share.ordered if share.delivers(photo)]
        assert response.status == (200 if delivered else 404), f"{share}: {response}"
        if not delivered:
            return
        with zipfile.ZipFile(io.BytesIO(response.body)) as archive:
            names = archive.namelist()
            assert len(names) == len(delivered), f"{share} delivers {names}"
            for name, photo in zip(names, delivered, strict=True):
                data = archive.read(name)
                assert (photo.word in name) == share.names(photo), f"{name} of {photo}"
                assert read_quadrants(data) == photo.quadrants(CLEAN), f"{name} of {photo}"
                assert is_grey(data, EDITS[photo.edit].region) == photo.covered, (
                    f"{name} of {photo}"
                )
