"""Compare the service with the model."""

import json
import random
import re
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from lifecycle.feed_checks import FeedChecks
from lifecycle.model import (
    BACK_END,
    BLURRED,
    CLEAN,
    CREATORS,
    CROP,
    EDITS,
    FIXED_CREATOR,
    LICENCES,
    LOOKALIKE,
    MAX_LISTED_REPORTS,
    MODERATOR,
    OPERATOR,
    ORIGINAL,
    RELEASED,
    SECOND_SIZE,
    SPAM,
    VISITOR,
    WATERMARKED,
    Credits,
    Library,
    Photo,
    Report,
    Reports,
    Upload,
)
from lifecycle.outside import Attempt, Response
from lifecycle.pictures import NOTICE, SIGN, File, has_profile, is_grey, read_crop, read_quadrants
from lifecycle.presets import DETAILS, LISTED_WORD, STAGE_FLAG, Gets, Preset
from lifecycle.service import Service
from support.tus import VERSION

REASON = "moderatorsreason"
STATEMENT = "moderatorsstatement"
COMPLAINT = "visitorscomplaint"
UPLOAD_RECORD = "upload.json"  # it names the owner
SAMPLED_REQUESTS = 3
NO_EDIT = {"flip": False, "rotate": 0, "crop": None}


class Pictures(NamedTuple):
    version: str
    appearance: object  # a change of this changes a picture
    details: object  # a change of these may


class PendingEvent(NamedTuple):
    type: str
    after_revision: int


class Checks:
    """The promises of the model, as assertions about the running service."""

    def __init__(self, service: Service, library: Library, owners: list[str]) -> None:
        self.service, self.library, self.owners = service, library, owners
        self.feed = FeedChecks(service)
        self.revoked: list[str] = []  # the callers whose tokens an erasure has revoked
        self.erased_at: dict[str, int] = {}  # the words of finished erasures
        self.unreported: dict[str, PendingEvent] = {}  # the latest deletion or restore, by photo id
        self.excused: dict[str, object] = {}  # see ``after_restore``
        self._pictures: dict[str, Pictures] = {}  # what each photo had at its latest check
        self._contents: dict[str, bytes] = {}  # by versioned URL
        self._turns = random.Random(0)  # noqa: S311

    def photo(self, photo: Photo, *, thoroughly: bool = False) -> dict[str, Any]:
        """Wait for the run of *photo*, then check what the visitor and the cache have of it.

        Other callers take turns, because their requests would take most of the time. Return the
        status document.
        """
        if photo.deferred and not photo.deleted:
            return self._deferred(photo)
        if photo.running and "detect" in self.service.paused and not photo.deleted:
            return self._unfinished(photo)
        document = self._observe(photo)
        self.cache()
        public = [f"/photos/{photo.id}/{photo.renditions[-1]}"]
        listed = [each["url"] for each in document["renditions"]]
        if photo.private:
            assert not any("sig=" in url for url in listed), f"a key gets links to {photo}"
        elif photo.rules.signed:  # it signs this URL too, but the model lacks that rendition
            listed = [url for url in listed if "/delivery?" not in url]
        others = self._all_requests(photo)
        if not thoroughly:
            others = self._turns.sample(others, SAMPLED_REQUESTS)
        responses = self.requests(photo, [(VISITOR, url) for url in listed or public] + others)
        self._metadata(photo, responses[: len(listed)])
        self._gamut(photo, responses[: len(listed)])
        self._version(photo, document)
        self._text(photo, document)
        self._stage_flags(photo, document)
        self._twin(photo)
        return document

    def _twin(self, photo: Photo) -> None:
        """Check that a restored photo is no more public than if it had never been deleted."""
        if photo.deleted or not photo.missed_preset:
            return
        twin, photo.missed_preset = photo.undeleted_twin(), None
        for name in self.pictures_for(VISITOR, photo):
            # The clean picture shows everything that a watermarked or blurred one does.
            source = name.removesuffix("-blurred").removesuffix("-watermarked")
            is_as_public = twin.shows(VISITOR, name) or twin.shows(VISITOR, source)
            assert is_as_public, f"a visitor gets {name}, but not of the twin {twin}"

    def pictures_for(self, caller: str, photo: Photo) -> set[str]:
        """Return the stored pictures of *photo* that *caller* gets."""
        names = (ORIGINAL, *photo.renditions)
        responses = self.service.get_all((caller, f"/photos/{photo.id}/{name}") for name in names)
        return {name for name, each in zip(names, responses, strict=True) if each.status == 200}

    def views(self, photo: Photo) -> dict[tuple[str, str], object]:
        """Return the status of the response that each caller gets, and how it may be cached."""
        requests = [each for each in self._all_requests(photo) if not each[1].endswith(CROP)]
        responses = self.service.get_all(requests)
        views = [(each.status, each.headers.get("Cache-Control")) for each in responses]
        return dict(zip(requests, views, strict=True))

    def _metadata(self, photo: Photo, renditions: list[Response]) -> None:
        """Check that the *renditions* have the credits of the photo's latest run, or none."""
        kept = photo.embedded if Gets.METADATA in photo.rules.gets else Credits(None, None, None)
        if kept is None:
            return
        for response in renditions:
            if response.status == 200:
                text = response.body.decode("latin-1")
                notices = set(re.findall(rf"{NOTICE}\d{{4}}", text))
                assert notices == {kept.copyright} - {None}, f"{photo} is served with {notices}"
                licences = {url for url in LICENCES if url in text}
                assert licences == {kept.licence} - {None}, f"{photo} is served with {licences}"
                has_creator = "dc:creator" in text
                assert has_creator == bool(kept.creator), f"creator: {has_creator}; {photo}"

    def _gamut(self, photo: Photo, renditions: list[Response]) -> None:
        """Check that only a preset with ``wide_gamut`` keeps the Display P3 of a JPEG."""
        is_wide = photo.file.is_jpeg and photo.rules.wide_gamut
        for response in renditions:
            if response.status == 200:
                assert has_profile(response.body) == is_wide, f"{photo} has the wrong gamut"

    def _deferred(self, photo: Photo) -> dict[str, Any]:
        """Check that only its owner sees what the photo waits for, and that it has no picture."""
        for owner in self.owners:
            response = self.service.request(owner, "GET", f"/status/{photo.id}")
            assert response.status == (200 if owner == photo.owner else 404), f"{owner}: {photo}"
        document = self.service.call(photo.owner, "GET", f"/status/{photo.id}")
        assert (document["status"], document.get("waits_for")) == ("queued", "other photos"), photo
        assert not self._served([photo]), f"a visitor gets {photo} before its turn"
        return self._unfinished(photo)

    def _unfinished(self, photo: Photo) -> dict[str, Any]:
        document = self.service.call(BACK_END, "GET", f"/status/{photo.id}")
        assert document["status"] in ("queued", "processing"), f"{photo} has skipped detection"
        _compare_privacy(photo, document)
        self._twin(photo)
        if photo.needs_key:
            assert not self._served([photo]), f"a visitor gets {photo} during its run"
            self.cache()
        return document

    def _served(self, photos: list[Photo]) -> set[str]:
        """Return the ids of those *photos* of which a visitor gets a rendition."""
        pictures = [(photo.id, name) for photo in photos for name in (CLEAN, WATERMARKED, BLURRED)]
        responses = self.service.get_all(
            (VISITOR, f"/photos/{id_}/{name}") for id_, name in pictures
        )
        pairs = zip(pictures, responses, strict=True)
        return {photo_id for (photo_id, _), response in pairs if response.status == 200}

    def public_list(self) -> None:
        """Check that ``public=true`` lists exactly the photos that a visitor gets."""
        if any(photo.running for photo in self.library.living):
            self.service.eventually(self._public_list)  # a stage may end between two requests
        else:
            self._public_list()

    def _public_list(self) -> None:
        library = self.library
        served = self._served([photo for photo in library.photos if not photo.gone])
        for photo in library.living:
            is_known = not photo.running or photo.needs_key
            assert not is_known or (photo.id in served) == photo.public, f"{served}: {photo}"
        urls = (f"/photos?public={value}&limit=100" for value in ("true", "false"))
        public, others = self.service.get_all((BACK_END, url) for url in urls)
        assert _listed(public) == dict.fromkeys(served, True), f"visitors get {served}"
        view = self.service.request(BACK_END, "GET", "/photos?view=visitor&limit=100")
        assert {item["id"] for item in view.json()["items"]} == served
        for secret in (REASON, STATEMENT, COMPLAINT, "sig="):
            assert secret.encode() not in view.body, f"visitors read {secret}"
        not_served = {photo.id for photo in library.living} - served
        assert _listed(others) == dict.fromkeys(not_served, False), f"visitors get {served}"
        assert b"sig=" not in public.body, f"a visitor's list has a signed URL: {public.body!r}"
        self.feed.lists([photo for photo in library.photos if photo.id in served])

    def awaits_detection(self, photo: Photo) -> None:
        """Check that a new picture is not served while its run waits for detection."""
        if photo.running and not photo.deleted:
            requests = [(BACK_END, f"/photos/{photo.id}/{name}") for name in photo.renditions]
            statuses = {response.status for response in self.service.get_all(requests)}
            assert 200 not in statuses, f"{photo} is served before detection"

    def stays_public(self, photo: Photo) -> None:
        """Check that visitors get *photo* once its watermark is drawn, even before detection."""

        def is_drawn() -> None:
            document = self.service.call(BACK_END, "GET", f"/status/{photo.id}")
            stages = [each for each in document["stages"] if each["name"] != "detect"]
            assert all(each["status"] == "done" for each in stages), f"{photo.word}: {document}"

        self.service.eventually(is_drawn)
        assert self._served([photo]), f"new texts have taken {photo} offline"

    def _text(self, photo: Photo, document: dict[str, Any]) -> None:
        """Check that text, search keys and flags belong to the current picture and watermark."""
        detection = document["detection"] or {}
        lines = [line["text"].upper() for line in detection.get("text", ())]
        is_stored = any(re.search(f"(?<![A-Z]){SIGN}", line) for line in lines)
        assert photo.may_have_text or not is_stored, f"the text of {photo} remains"
        url = f"/photos?q={SIGN}&id={photo.id}&status={document['status']}"
        is_found = bool(self.service.call(BACK_END, "GET", url)["items"])
        assert is_found == is_stored, f"the search keys of {photo} differ from {lines}"
        flags_word = Gets.WITH_WORD not in photo.rules.gets
        if flags_word and photo.drawn == LISTED_WORD and not photo.deleted:
            assert {"kind": "text", "name": "word", "checked": True} in detection["flags"], photo

    def _stage_flags(self, photo: Photo, document: dict[str, Any]) -> None:
        """Check that detection has the flags of the preset's review stage, and no others."""
        if photo.deleted:
            return
        flags = (document["detection"] or {}).get("flags", ())
        names = {flag["name"] for flag in flags if "/" in flag["name"]}
        assert names == photo.stage_flags, f"{photo} has the flags {names}"

    def _version(self, photo: Photo, document: dict[str, Any]) -> None:
        """Check that ``picture_version`` changes with the pictures, and only with them."""
        details = (
            document["focal_point"],
            photo.embedded,
            photo.rules.gets & DETAILS,
            photo.rules.wide_gamut,
        )
        now = Pictures(document["picture_version"], photo.appearance, details)
        url = f"/photos/{photo.id}/{CROP}?v={now.version}"
        (crop,) = self.requests(photo, [(VISITOR, url)])
        if photo.deleted:
            return
        before, self._pictures[photo.id] = self._pictures.get(photo.id, now), now
        if now.appearance != before.appearance:
            assert now.version != before.version, f"{photo.word} has kept its version: {now}"
        elif now.details == before.details:
            assert now == before, f"only the version of {photo.word} has changed: {now}"
        if crop.status == 200:
            assert self._contents.setdefault(url, crop.body) == crop.body, f"{url} has changed"
            assert photo.verdict or "immutable" in crop.headers["Cache-Control"], crop.headers

    def _all_requests(self, photo: Photo) -> list[tuple[str, str]]:
        requests = []
        for caller in (VISITOR, BACK_END, MODERATOR, *self.owners):
            route = "review" if caller == MODERATOR else "photos"
            requests.append((caller, f"/status/{photo.id}"))
            renditions = (
                (CLEAN, SECOND_SIZE, WATERMARKED, BLURRED)
                if caller == VISITOR
                else photo.renditions
            )
            pictures = _reviewable(photo) if caller == MODERATOR else (ORIGINAL, *renditions)
            requests += [(caller, f"/{route}/{photo.id}/{picture}") for picture in pictures]
            if caller != MODERATOR:
                requests.append((caller, f"/photos/{photo.id}/{CROP}"))
        return requests

    def requests(self, photo: Photo, requests: list[tuple[str, str]]) -> list[Response]:
        """Check what each caller gets at each URL, and let the cache keep what it may."""
        cache, responses = self.service.cache, self.service.get_all(requests)
        for (caller, url), response in zip(requests, responses, strict=True):
            fault = _find_fault(photo, caller, url, response)
            assert not fault, f"{caller} requests {url}: {fault}; the model has {photo}"
            if caller not in (BACK_END, MODERATOR, OPERATOR):
                assert STAGE_FLAG.encode() not in response.body, f"{caller} sees a flag at {url}"
            if url not in cache.entries:  # whoever has asked, the cache serves it to everybody
                self.excused.pop(url, None)
                cache.offer(url, response)
        return responses

    def _observe(self, photo: Photo) -> dict[str, Any]:
        document = self.wait_for_outcome(photo)
        status = "deleted" if photo.deleted else "done"
        assert document["status"] == status, f"{photo.word} is not {status}: {document}"
        photo.running &= photo.deleted
        photo.was_done |= not photo.deleted
        photo.revision = document["revision"]
        assert bool(document.get("preserve_until")) == photo.preserved, f"{photo}: {document}"
        if not photo.erased:
            photo.observe(owner=document["owner"])
        if photo.deleted:
            assert document["caption"] is None, document
            self._trash(photo, document)
        else:
            assert document["sha256"] == photo.file.sha256, f"{photo.word} has another original"
            _compare_privacy(photo, document)
            photo.observe(
                caption=document["caption"],
                folder=document["folder"],
                copyright=document["copyright"],
                licence=document["details"].get("licence"),
                rules=self._read_preset(photo, document),
                creator=document["creator"],
                drawn=_drawn_creator(document),
                edit=_name_edit(document["edit"]),
                covered=document["cover"] is not None,
                reports=_read_reports(photo, document),
                verdict=(document["moderation"] or {}).get("verdict"),
            )
            assert document["cover"] in (None, [list(EDITS[photo.edit].region)]), document["cover"]
        assert document["public"] == photo.public, f"{photo}: {document}"
        self.feed.photo(document)
        return document

    def _trash(self, photo: Photo, document: dict[str, Any]) -> None:
        assert not photo.trashed or document.get("restorable_until"), f"{photo}: {document}"
        caller = photo.owner if photo.trashed and photo.owner in self.owners else BACK_END
        listed = self.service.call(caller, "GET", f"/photos?restorable=true&id={photo.id}")["items"]
        if caller == BACK_END:
            assert bool(listed) == photo.trashed, f"the trash lists {listed} for {photo}"
        else:
            photo.observe(owner_may_restore=bool(listed))
        if photo.trashed and not photo.running:
            _compare_privacy(photo, document)
            photo.observe(rules=self._read_preset(photo, document))
            reports = _read_reports(photo, document)
            photo.observe(reports=reports, verdict=_verdict_in_trash(photo, document))

    def _read_preset(self, photo: Photo, document: dict[str, Any]) -> Preset:
        """Return the preset of *photo*. Only the version identifies a combined preset."""
        name, version = document["preset"], document["preset_version"]
        for preset in photo.possible("rules"):
            if (preset.name, preset.version) == (name, version):
                return preset
        raise AssertionError(f"the preset is {name!r} in version {version} for {photo}")

    def wait_for_outcome(self, photo: Photo) -> dict[str, Any]:
        return self.service.eventually(lambda: self._read_outcome(photo))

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
            and _is_decided(photo, url)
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

    def expect_event(self, photo: Photo, event_type: str) -> None:
        """Expect an event about the change since the last check, until another supersedes it."""
        self.unreported[photo.id] = PendingEvent(event_type, photo.revision)

    def attempts_to_report(self, photo_id: str) -> list[Attempt]:
        pending = self.unreported[photo_id]
        attempts = self.service.receiver.attempts_for(photo_id, pending.type)
        return [each for each in attempts if each.event["revision"] > pending.after_revision]

    def events_are_reported(self) -> None:
        self.unreported = {
            photo_id: pending
            for photo_id, pending in self.unreported.items()
            if not any(attempt.accepted for attempt in self.attempts_to_report(photo_id))
        }
        assert not self.unreported, f"the receiver did not get {self.unreported}"

    def accounts(self) -> None:
        """Check what each owner is charged and can list."""
        get_all = self.service.get_all
        usages = get_all((BACK_END, f"/owners/{owner}") for owner in self.owners)
        lists = get_all((owner, "/photos") for owner in self.owners)
        for owner, usage, listed in zip(self.owners, usages, lists, strict=True):
            charged = {name: usage.json().get(name) for name in ("photos", "bytes")}
            expected = self.library.charge(owner)
            if any(photo.running for photo in self.library.owned_by(owner)):
                expected["bytes"] = charged["bytes"]  # a new file counts from the end of its run
            assert charged == expected, f"{owner} is charged {usage.body!r}"
            assert COMPLAINT.encode() not in listed.body, f"{owner} is shown a report"
            ids = {item["id"] for item in listed.json()["items"]}
            assert ids == {photo.id for photo in self.library.owned_by(owner)}, owner

    def upload(self, upload: Upload) -> None:
        """Check that only its holder finds *upload*, and that an ended one leaves no bytes."""
        for caller in (BACK_END, *self.owners):
            response = self.service.request(caller, "HEAD", upload.url, headers=VERSION)
            assert response.status in upload.statuses(caller), f"{caller}: {response}; {upload}"
            if response.status == 200:
                progress = int(response.headers["Upload-Offset"]), response.headers.get("Photo-Id")
                photo = upload.photo
                assert progress == (
                    (len(upload.data), photo.id) if photo else (upload.offset, None)
                )

        def has_no_parts() -> None:
            assert not self.service.parts_of(upload.url), f"the bytes of {upload} remain"

        if not upload.unfinished:
            self.service.eventually(has_no_parts)

    def tokens(self) -> None:
        responses = self.service.get_all((caller, "/photos") for caller in self.revoked)
        for caller, response in zip(self.revoked, responses, strict=True):
            assert response.status == 401, f"the token of {caller} still works"

    def blocklist(self) -> None:
        entries = self.service.call(MODERATOR, "GET", "/known?limit=200")["items"]
        listed = {entry["sha256"] for entry in entries}
        for photo in self.library.photos:
            for file in {photo.file, *photo.former_files} - {SPAM, *photo.lost_files}:
                is_listed = file.sha256 in listed
                assert photo.erased or is_listed == (file in photo.blocklisted), (photo, entries)

    def review_queue(self) -> None:
        items = self.service.call(MODERATOR, "GET", "/review?limit=100")["items"]
        counts = {item["id"]: item["report_count"] for item in items}
        assert len(counts) == len(items), f"a photo is listed twice: {items}"
        for photo in self.library.photos:
            expected = len(photo.reports) if photo.waits_for_review else None
            assert photo.running or counts.get(photo.id) == expected, f"{photo}: {counts}"

    def evidence(self, photo: Photo) -> None:
        """Check that the moderator gets the very file that they have seen and preserved."""
        response = self.service.request(MODERATOR, "GET", f"/review/{photo.id}/{ORIGINAL}")
        assert response.status == 200, f"{response.body!r} for the evidence of {photo}"
        is_seen_file = photo.evidence and response.body == photo.evidence.data
        assert is_seen_file, f"the evidence is not the file that the moderator saw: {photo}"

    def webhooks(self) -> None:
        """Check that an id stands for one event, and that no attempt has erased data."""
        events: dict[str, tuple[str, str]] = {}
        for attempt in self.service.receiver.attempts:
            event = attempt.event["type"], attempt.event["at"]
            first = events.setdefault(attempt.event["event_id"], event)
            assert event == first, f"{first} and {event} share {attempt.event['event_id']}"
            for word, erased_at in self.erased_at.items():
                if attempt.sent_after > erased_at and self._reveals(word, "webhook", attempt.text):
                    raise AssertionError(f"{attempt.event['type']} was sent with erased {word}")

    def originals_exist(self) -> None:
        """Check that the storage or the archive has every original that may not be removed."""
        service = self.service
        # In this order, because files move from the storage to the archive.
        stored = service.originals(service.storage) + service.originals(service.archive)
        for photo in self.library.photos:
            contents = {content for name, content in stored if photo.id in name}
            lost = [file for file in photo.kept_files if file.data not in contents]
            assert not lost, f"neither the storage nor the archive has {lost} of {photo}"

    def original_is_in(self, folder: Path, photo: Photo) -> bool:
        return photo.file in self.files_in(folder, photo)

    def files_in(self, folder: Path, photo: Photo) -> set[File]:
        """Return the current and the former files of *photo* that *folder* has."""
        contents = {content for name, content in self.service.originals(folder) if photo.id in name}
        return {file for file in (photo.file, *photo.former_files) if file.data in contents}

    def archive_is_complete(self) -> None:
        """Check that the archive has caught up, and that replaced files have left the storage."""
        service = self.service
        stored, archived = service.originals(service.storage), service.originals(service.archive)
        for photo in self.library.living:
            if photo.running:
                continue
            pending = photo.kept_files if photo.verdict in RELEASED else photo.due_in_archive
            copies = {content for name, content in archived if photo.id in name}
            missing = [file for file in pending if file.data not in copies]
            assert not missing, f"the archive lacks {missing} of {photo}"
            names = [name for name, _ in stored if photo.id in name and not name.endswith(".json")]
            # A restore copies back older files, which ``reconcile`` removes within days.
            assert len(names) == 1 or photo.restored, f"{names} remain of {photo}"

    def stored_data(self) -> None:
        """Check that only the trash keeps deleted files and texts, and nothing erased words."""
        gone = [photo for photo in self.library.photos if photo.gone]
        for place, content in self.service.stored():
            text = f"{place} {content.decode(errors='replace')}"
            is_picture = content.startswith(b"\x89PNG") or place.endswith((".webp", ".jpg"))
            for photo in gone:
                is_erased = photo.word in self.erased_at or photo.erased_by_owner
                in_reach = is_erased or not place.startswith("archive/")
                assert not (is_picture and in_reach and photo.id in place), f"{place} remains"
                is_record = place.endswith(f"{photo.id}/{UPLOAD_RECORD}")
                assert not is_record, f"{place} remains"
                has_caption = place.startswith("photos/") and f"{photo.word} " in text
                assert not has_caption, f"the caption of {photo.word} remains in {place}"
                has_notice = place == f"photos/{photo.id}" and NOTICE in text
                assert not has_notice, f"the copyright of {photo.word} remains in {place}"
            for word in self.erased_at:
                assert not self._reveals(word, place, text), f"erased {word} remains in {place}"

    def upload_records(self) -> None:
        """Check that no record names another owner than an erasure would find for its photo."""
        owners = {photo.id: photo.owner for photo in self.library.photos}
        removed = {photo.id for photo in self.library.photos if photo.gone or photo.erased}
        for path in self.service.storage.glob(f"renditions/*/*/{UPLOAD_RECORD}"):
            if path.parent.name in removed:
                continue  # see ``stored_data``
            with suppress(FileNotFoundError):  # the service keeps running
                recorded = json.loads(path.read_bytes())["owner"]
                assert recorded == owners.get(path.parent.name), f"{path} names {recorded}"

    def stored_pictures(self, photo: Photo) -> set[bytes]:
        files = self.service.storage.glob(f"**/{photo.id}/**/*.*")
        return {file.read_bytes() for file in files if file.suffix != ".json"}

    def _reveals(self, word: str, place: str, text: str) -> bool:
        library = self.library
        if word not in text:
            return False
        return word not in library.erased_owners or not library.may_name(word, place, text)

    def erasures_have_succeeded(self) -> None:
        jobs = self.service.call(OPERATOR, "GET", "/jobs")["items"]
        jobs = [job for job in jobs if job["action"] == "erase"]
        assert all(job["finished_at"] and not job["failed"] for job in jobs), jobs

    def serves_nothing(self) -> None:
        """Check that a service on a restored database refuses all callers."""
        for photo in self.library.photos:
            for caller, url in self._turns.sample(self._all_requests(photo), SAMPLED_REQUESTS):
                response = self.service.request(caller, "GET", url, may_refuse=True)
                assert response.status == 503, f"{caller} gets {url} before the recovery"

    def verify_passes(self) -> None:
        status, output = self.service.verify()
        has_files = any(not photo.gone for photo in self.library.photos)
        assert status == (0 if has_files else 2), output

    def log(self) -> None:
        assert not self.service.errors, self.service.errors

    def publications_are_printed(self, output: str) -> None:
        """Check that the *output* of ``recover`` names what the backup has as private."""
        for photo in self.library.living:
            saved = self.library.backup.get(photo.id)
            if saved and saved.private and photo.public:
                assert f"{photo.id}: published" in output, f"{output!r} omits {photo}"

    def after_restore(self, pending: set[str]) -> None:
        """Check everything; until a takedown, the cache may keep what only the restore hides.

        *pending* are the URLs that were stale before the restore.
        """
        for photo in self.library.photos:
            self._observe(photo)
            photo.see()
            if photo.embedded is None:
                self._pictures.pop(photo.id, None)
        self.excused |= {
            url: photo.takedowns for url, photo in self.stale().items() if url not in pending
        }
        self.everything()

    def everything(self) -> None:
        for photo in self.library.photos:
            self.photo(photo)
        for upload in self.library.uploads:
            self.upload(upload)
        for photo in self.library.preserved:
            self.evidence(photo)
        self.upload_records()
        self.review_queue()
        self.public_list()
        self.accounts()
        self.tokens()
        self.blocklist()
        self.webhooks()
        self.log()


def _compare_privacy(photo: Photo, document: dict[str, Any]) -> None:
    is_private = document["private"]
    assert is_private == photo.private, f"{photo.word}: private is {is_private}; {photo.hidings}"


def _is_decided(photo: Photo, url: str) -> bool:
    """Return whether the model knows what *url* has now. Of a run, it has only the outcome."""
    return photo.deleted or not photo.running or (photo.needs_key and "sig=" not in url)


def _reviewable(photo: Photo) -> tuple[str, ...]:
    """Return the pictures that the model knows for a moderator. No run ends in the trash."""
    if photo.trashed and photo.running:
        return ()
    may_await_run = photo.deleted and (photo.has_pending_run or photo.restored)
    return (ORIGINAL,) if may_await_run else (ORIGINAL, *photo.renditions)


def _verdict_in_trash(photo: Photo, document: dict[str, Any]) -> str | None:
    """Return the verdict, or the one that detection will give if it is pending."""
    verdict = (document["moderation"] or {}).get("verdict")
    photo.undetected = verdict == "pending"
    if not photo.undetected:
        return verdict
    if photo.file == LOOKALIKE and "review" in photo.possible("verdict"):
        return "review"
    return photo.rules.detected or verdict


def _listed(response: Response) -> dict[str, bool]:
    """Return the field ``public`` of each photo in a list, by id."""
    return {item["id"]: item["public"] for item in response.json()["items"]}


def _find_fault(photo: Photo, caller: str, url: str, response: Response) -> str | None:
    """Return how *response* differs from what *caller* should get."""
    if url.startswith("/status/"):
        return _find_fault_in_texts(photo, caller, response)
    picture = url.partition("?")[0].rpartition("/")[2]
    allowed = photo.shows(caller, picture, signed_url="sig=" in url)
    if caller == VISITOR and not allowed:
        is_redirected = f"/{WATERMARKED}?" in response.headers.get("Location", "")
        if is_redirected != photo.redirects(picture):
            return f"its redirect is wrong: {response.status}, {response.headers}"
    if response.status != 200:
        return f"it is refused with {response.body!r}" if allowed else None
    return _find_fault_in_picture(photo, picture, response, allowed=allowed)


def _find_fault_in_picture(
    photo: Photo, picture: str, response: Response, *, allowed: bool | None
) -> str | None:
    if picture == CROP:
        shown, expected = read_crop(response.body), photo.crops
    else:
        shown, expected = {read_quadrants(response.body)}, {photo.quadrants(picture)}
    if allowed is False:
        return f"it is served, and shows {shown}"
    if photo.word.encode() in response.body:
        return "it contains a text"
    if picture not in (ORIGINAL, CROP):
        is_covered = is_grey(response.body, EDITS[photo.edit].region)
        if is_covered != photo.covered:
            return "its region is covered" if is_covered else "it shows its covered region"
    return None if shown & expected else f"it shows {shown} instead of {expected}"


def _find_fault_in_texts(photo: Photo, caller: str, response: Response) -> str | None:
    if not photo.shows_status(caller):
        refused = response.status in (401, 403, 404) and photo.word.encode() not in response.body
        return None if refused else f"it is served: {response.body!r}"
    if caller != BACK_END and REASON.encode() in response.body:
        return "it has the moderator's reason"
    hidden = (COMPLAINT, "report", "preserve")
    if caller != BACK_END and any(word.encode() in response.body for word in hidden):
        return f"it reveals a report or a preservation: {response.body!r}"
    return None if photo.deleted else _find_missing_text(photo, response)


def _find_missing_text(photo: Photo, response: Response) -> str | None:
    if response.status != 200 or response.json().get("caption") != photo.caption:
        return f"it lacks the caption: {response.body!r}"
    has_statement = (response.json()["moderation"] or {}).get("statement") == STATEMENT
    if has_statement != (photo.verdict == "rejected") and not photo.restored:
        return f"its statement does not fit the verdict: {response.body!r}"
    return None


def _read_reports(photo: Photo, document: dict[str, Any]) -> Reports:
    """Return the open reports. A status document lists the first ones, and counts all."""
    listed = tuple(Report(each["kind"], each["hold"]) for each in document["reports"])
    count = document["report_count"]
    for reports in photo.possible("reports"):
        if reports[:MAX_LISTED_REPORTS] == listed[:MAX_LISTED_REPORTS] and len(reports) == count:
            return reports
    raise AssertionError(f"{count} reports, beginning with {listed}, are not those of {photo}")


def _drawn_creator(document: dict[str, Any]) -> str | None:
    text = document["facts"].get("watermark", {}).get("text")
    return text if text in (*CREATORS, FIXED_CREATOR) else None


def _name_edit(edit: dict[str, Any] | None) -> str:
    stored = NO_EDIT | (edit or {})
    return next(name for name, each in EDITS.items() if NO_EDIT | (each.request or {}) == stored)
