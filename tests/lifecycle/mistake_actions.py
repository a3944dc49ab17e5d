"""Bans, and the mistakes of a back end that the service makes harmless.

The promises: a banned owner can only read, and no key publishes their photos. No request without
terms reaches all photos. No upload is public with another preset than it has named.
"""

from collections.abc import Sequence

import aiohttp
from hypothesis import strategies as st
from hypothesis.stateful import rule

from lifecycle.drawing import at_most_every, owners, photos, presets, rarely
from lifecycle.history import now
from lifecycle.model import BACK_END, EDITS, OPERATOR, Photo

WRITES = {
    "edit": ("PATCH", "/photos/{}", {"edit": EDITS["rotated"].request}),
    "cover": ("POST", "/photos/{}/cover", {"regions": [[0, 0, 1, 1]]}),
    "caption": ("PATCH", "/photos/{}", {"caption": "written during a ban"}),
    "publish": ("PATCH", "/photos/{}", {"private": False}),
    "delete": ("DELETE", "/photos/{}", None),
    "erase": ("DELETE", "/photos/{}?erase=true", None),
    "undelete": ("POST", "/photos/{}/restore", None),
}
JOB_ACTIONS = ("hide", "unhide", "delete", "restore", "empty_trash", "read_metadata", "archive")

attempts = st.lists(
    st.sampled_from([*WRITES, "upload", "forward", "forward", "save", "unhide"]),
    min_size=1,
    max_size=4,
)


class MistakeActions:
    """A part of ``PhotoLife``."""

    @rule(owner=owners, number=photos, attempts=attempts)
    @at_most_every(10)
    def ban_for_a_while(self, owner: int, number: int, attempts: Sequence[str]) -> None:
        """Ban an owner whose back end still issues tokens, and forwards uploads."""
        self.ban(self.owners[owner])
        for attempt in attempts:
            self.attempt_while_banned(owner, number, attempt)
        self.lift_ban(self.owners[owner])

    def ban(self, owner: str) -> None:
        self.service.call(OPERATOR, "PUT", f"/owners/{owner}", json={"max_per_day": 0})
        self.jobs.bans.append((owner, now()))
        assert self.service.request(owner, "GET", "/photos").status == 401, "the token works"
        self.library.banned.add(owner)
        self.end_shares(owner)
        self.sign_in(owner)

    def lift_ban(self, owner: str) -> None:
        self.service.call(OPERATOR, "PUT", f"/owners/{owner}", json={"max_per_day": None})
        self.library.banned.remove(owner)
        self.sign_in(owner)

    def attempt_while_banned(self, owner: int, number: int, attempt: str) -> None:
        name = self.owners[owner]
        owned = [photo for photo in self.library.restorable if photo.owner == name]
        if attempt in ("upload", "forward"):
            self.upload(owner, with_token=attempt == "upload", preset="public")
        elif attempt == "unhide":
            if self.has_room_for_job:
                self.start_job("unhide", {"owner": name})
        elif owned and attempt == "save":
            self.save_listing(owned[number % len(owned)])
        elif owned:
            self.write_while_banned(owned[number % len(owned)], attempt)

    def save_listing(self, photo: Photo) -> None:
        """Let the back end send ``private: false`` for a banned owner, which changes nothing."""
        self.send(BACK_END, "PATCH", "/photos/{}", photo, reaches_trash=True, private=False)
        self.check.photo(photo)

    def write_while_banned(self, photo: Photo, attempt: str) -> None:
        method, url, body = WRITES[attempt]
        response = self.service.request(photo.owner, method, url.format(photo.id), json=body)
        assert response.status == 403, f"a banned owner may {attempt} {photo}: {response}"
        self.check.photo(photo)
        self.check.accounts()  # the token still reads

    @rule(action=st.sampled_from(JOB_ACTIONS))
    @at_most_every(15)
    def forget_term(self, action: str) -> None:
        """Send a job and a download whose only term is undefined."""
        job = self.service.request(OPERATOR, "POST", "/jobs", json={"action": action, "photos": {}})
        download = self.service.request(BACK_END, "POST", "/photos/download", json={"photos": {}})
        assert (job.status, download.status) == (400, 400), (job, download)

    @rule(owner=owners, fixed=presets, named=presets, private=rarely)
    @at_most_every(10)
    def name_other_preset(self, owner: int, fixed: str, named: str, private: bool = False) -> None:
        """Upload with a token that has the preset *fixed*, and ask for the preset *named*."""
        name = self.owners[owner]
        if not self.may_upload(name):
            return
        _, texts, fields = self.describe_upload(owner, True, named, private)
        form = aiohttp.FormData(texts)
        form.add_field("file", fields["file"].data, filename=f"{fields['word']}.png")
        response = self.service.request(self.uploader(name, fixed), "POST", "/upload/", data=form)
        is_private = private or name in self.confined
        is_harmless = is_private or self.library.presets[fixed].signed or named == fixed
        if not is_harmless:
            assert (response.status, response.json()["code"]) == (403, "preset_not_allowed")
        else:
            assert response.status == 202, response
            self.add_photo(response.json()["id"], fields | {"preset": fixed})
        self.check.accounts()
