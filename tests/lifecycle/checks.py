"""Compare the service with the model."""

import random
from typing import Any

from lifecycle.model import (
    BACK_END,
    CLEAN,
    CREATORS,
    EDITS,
    FIXED_CREATOR,
    MODERATOR,
    OPERATOR,
    ORIGINAL,
    VISITOR,
    WATERMARKED,
    Library,
    Photo,
)
from lifecycle.outside import Response
from lifecycle.pictures import read_quadrants
from lifecycle.service import Service

REASON = "moderatorsreason"
SAMPLED_REQUESTS = 3
NO_EDIT = {"flip": False, "rotate": 0, "crop": None}


class Checks:
    """The promises of the model, as assertions about the running service."""

    def __init__(self, service: Service, library: Library, owners: list[str]) -> None:
        self.service, self.library, self.owners = service, library, owners
        self.revoked: list[str] = []  # the callers whose tokens an erasure has revoked
        self.erased_at: dict[str, int] = {}  # the words of finished erasures
        self.unreported: set[str] = set()  # the deleted photos that the receiver must hear of
        self.excused: dict[str, object] = {}  # see ``after_restore``
        self._turns = random.Random(0)  # noqa: S311

    def photo(self, photo: Photo, *, thoroughly: bool = False) -> None:
        """Wait for the run of *photo*, then check what the visitor and the cache have of it.

        Other callers take turns, because their requests would take most of the time.
        """
        document = self._observe(photo)
        self.cache()
        public = [f"/photos/{photo.id}/{photo.renditions[-1]}"]
        listed = [each["url"] for each in document["renditions"]]
        others = self._all_requests(photo)
        if not thoroughly:
            others = self._turns.sample(others, SAMPLED_REQUESTS)
        self.requests(photo, [(VISITOR, url) for url in listed or public] + others)

    def _all_requests(self, photo: Photo) -> list[tuple[str, str]]:
        requests = []
        for caller in (VISITOR, BACK_END, MODERATOR, *self.owners):
            route = "review" if caller == MODERATOR else "photos"
            requests.append((caller, f"/status/{photo.id}"))
            renditions = (CLEAN, WATERMARKED) if caller == VISITOR else photo.renditions
            for picture in (ORIGINAL, *renditions):
                requests += [(caller, f"/{route}/{photo.id}/{picture}")]
        return requests

    def requests(self, photo: Photo, requests: list[tuple[str, str]]) -> None:
        """Check what each caller gets at each URL, and let the cache keep what it may."""
        cache = self.service.cache
        for (caller, url), response in zip(requests, self.service.get_all(requests), strict=True):
            fault = _find_fault(photo, caller, url, response)
            assert not fault, f"{caller} requests {url}: {fault}; the model has {photo}"
            if url not in cache.entries:  # whoever has asked, the cache serves it to everybody
                self.excused.pop(url, None)
                cache.offer(url, response)

    def _observe(self, photo: Photo) -> dict[str, Any]:
        document = self.service.eventually(lambda: self._read_outcome(photo))
        status = "deleted" if photo.deleted else "done"
        assert document["status"] == status, f"{photo.word} is not {status}: {document}"
        photo.observe(caption=document["caption"])
        photo.revision = document["revision"]
        if not photo.erased:
            photo.observe(owner=document["owner"])
        if not photo.deleted:
            photo.observe(
                preset=document["preset"],
                creator=document["creator"],
                drawn=_drawn_creator(document),
                edit=_name_edit(document["edit"]),
                verdict=(document["moderation"] or {}).get("verdict"),
            )
        return document

    def _read_outcome(self, photo: Photo) -> dict[str, Any]:
        document = self.service.call(BACK_END, "GET", f"/status/{photo.id}?wait=1")
        assert document["status"] not in ("queued", "processing"), f"{photo.word}: {document}"
        return document

    def stale(self) -> dict[str, Photo]:
        """Return the URLs at which the cache has something else than a visitor may see."""
        photos = {photo.id: photo for photo in self.library.photos}
        return {
            url: photo
            for url, response in self.service.cache.entries.items()
            if (photo := photos[url.split("/")[2]])
            and self.excused.get(url) != photo.takedowns
            and _find_fault(photo, VISITOR, url, response)
        }

    def cache(self) -> None:
        """Unless the purge URL is down, wait until the cache has nothing that was taken down."""
        if not self.service.cache.down:
            self.service.eventually(self.cache_is_purged)

    def cache_is_purged(self) -> None:
        stale = {url: photo.word for url, photo in self.stale().items()}
        assert not stale, f"the cache still serves {stale}"

    def deletions_are_reported(self) -> None:
        deletions = self.service.receiver.deletions
        self.unreported = {
            photo_id
            for photo_id in self.unreported
            if not any(attempt.accepted for attempt in deletions(photo_id))
        }
        assert not self.unreported, f"the receiver got no photo.deleted for {self.unreported}"

    def accounts(self) -> None:
        """Check what each owner is charged and can list."""
        get_all = self.service.get_all
        usages = get_all((BACK_END, f"/owners/{owner}") for owner in self.owners)
        lists = get_all((owner, "/photos") for owner in self.owners)
        for owner, usage, listed in zip(self.owners, usages, lists, strict=True):
            charged = {name: usage.json().get(name) for name in ("photos", "bytes")}
            assert charged == self.library.charge(owner), f"{owner} is charged {usage.body!r}"
            ids = {item["id"] for item in listed.json()["items"]}
            assert ids == {photo.id for photo in self.library.owned_by(owner)}, owner

    def tokens(self) -> None:
        responses = self.service.get_all((caller, "/photos") for caller in self.revoked)
        for caller, response in zip(self.revoked, responses, strict=True):
            assert response.status == 401, f"the token of {caller} still works"

    def blocklist(self) -> None:
        entries = self.service.call(MODERATOR, "GET", "/known?limit=200")["items"]
        listed = {entry["photo_id"] for entry in entries}
        for photo in self.library.photos:
            if not photo.erased:  # its entry stays, but need not name the photo
                assert (photo.id in listed) == photo.blocklisted, f"{photo.word}: {entries}"

    def webhooks(self) -> None:
        """Check that no attempt that began after an erasure has its data."""
        for attempt in self.service.receiver.attempts:
            for word, erased_at in self.erased_at.items():
                if attempt.sent_after > erased_at and self._reveals(word, "webhook", attempt.text):
                    raise AssertionError(f"{attempt.event['type']} was sent with erased {word}")

    def stored_data(self) -> None:
        """Check that deleted photos have no files, and that erased words are stored nowhere."""
        deleted = [photo for photo in self.library.photos if photo.deleted]
        for place, content in self.service.stored():
            text = f"{place} {content.decode(errors='replace')}"
            is_picture = content.startswith(b"\x89PNG") or place.endswith((".webp", ".jpg"))
            for photo in deleted:
                in_reach = photo.word in self.erased_at or not place.startswith("archive/")
                assert not (is_picture and in_reach and photo.id in place), f"{place} remains"
            for word in self.erased_at:
                assert not self._reveals(word, place, text), f"erased {word} remains in {place}"

    def _reveals(self, word: str, place: str, text: str) -> bool:
        library = self.library
        if word not in text:
            return False
        return word not in library.erased_owners or not library.may_name(word, place, text)

    def jobs_have_succeeded(self) -> None:
        jobs = self.service.call(OPERATOR, "GET", "/jobs")["items"]
        assert all(job["finished_at"] and not job["failed"] for job in jobs), jobs

    def log(self) -> None:
        assert not self.service.errors, self.service.errors

    def after_restore(self) -> None:
        """Check everything; until a takedown, the cache may keep what only the restore hides."""
        # Gap: a restore also loses the purge of a reprocessing.
        owed = {
            url
            for url, photo in self.stale().items()
            if not self.library.is_only_reprocessed(photo)
        }
        self.library.restore()
        for photo in self.library.photos:
            self._observe(photo)
            photo.seen = photo.revision
        self.excused |= {
            url: photo.takedowns for url, photo in self.stale().items() if url not in owed
        }
        self.everything()

    def everything(self) -> None:
        for photo in self.library.photos:
            self.photo(photo)
        self.accounts()
        self.tokens()
        self.blocklist()
        self.webhooks()
        self.log()


def _find_fault(photo: Photo, caller: str, url: str, response: Response) -> str | None:
    """Return how *response* differs from what *caller* should get."""
    if url.startswith("/status/"):
        return _find_fault_in_texts(photo, caller, response)
    picture = url.partition("?")[0].rpartition("/")[2]
    allowed = photo.shows(caller, picture, signed_url="sig=" in url)
    if response.status != 200:
        return f"it is refused with {response.body!r}" if allowed else None
    shown, expected = read_quadrants(response.body), photo.quadrants(picture)
    if allowed is False:
        return f"it is served, and shows {shown}"
    if photo.word.encode() in response.body:
        return "it contains a text"
    return None if shown == expected else f"it shows {shown} instead of {expected}"


def _find_fault_in_texts(photo: Photo, caller: str, response: Response) -> str | None:
    if not photo.shows_status(caller):
        refused = response.status in (401, 403, 404) and photo.word.encode() not in response.body
        return None if refused else f"it is served: {response.body!r}"
    if caller != BACK_END and REASON.encode() in response.body:
        return "it has the moderator's reason"
    has_caption = response.status == 200 and response.json().get("caption") == photo.caption
    if not has_caption and not photo.deleted:
        return f"it lacks the caption: {response.body!r}"
    return None


def _drawn_creator(document: dict[str, Any]) -> str | None:
    text = document["facts"].get("watermark", {}).get("text")
    return text if text in (*CREATORS, FIXED_CREATOR) else None


def _name_edit(edit: dict[str, Any] | None) -> str:
    stored = NO_EDIT | (edit or {})
    return next(name for name, each in EDITS.items() if NO_EDIT | (each.request or {}) == stored)
