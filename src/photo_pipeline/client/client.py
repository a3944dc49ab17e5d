"""The client: one method for each call that an application needs."""

import dataclasses
import hashlib
import os
from base64 import b64encode
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final, Literal, Self, Unpack

import aiohttp
from yarl import URL

from photo_pipeline.client.arguments import (
    Changes,
    DecisionFields,
    FixedFields,
    Id,
    OwnerSettings,
    Terms,
    TrashTerms,
    UploadFields,
    UploadUrlFields,
    form_of,
    id_text,
    query_of,
)
from photo_pipeline.client.async_transport import AsyncTransport
from photo_pipeline.client.errors import UnexpectedAnswerError, unsplit_path, wait_timeout
from photo_pipeline.client.files import File, file_part
from photo_pipeline.client.ignored import dropped_fields, warn_of_ignored
from photo_pipeline.client.responses import (
    Decided,
    Deletion,
    DownloadLink,
    Job,
    LabelCounts,
    NewShare,
    Owner,
    Page,
    ReportedPhoto,
    SummaryPage,
    Token,
    Uploaded,
    UploadUrl,
    VisitorPage,
    parse,
)
from photo_pipeline.client.transport import (
    CONNECT_S,
    RESPONSE_S,
    Transport,
    raise_unless_status,
    read_object,
)
from photo_pipeline.domain.values.names import SHARE_PREFIX, VISITOR
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.domain.views.document import RenditionDocument, StatusDocument
from photo_pipeline.domain.views.review_item import ReviewItem
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.domain.views.visitor import VisitorPhoto, VisitorRendition
from photo_pipeline.runtime.text.user_input import split_list

MIN_BYTES_PER_S: Final = 16 * 1024  # a slower upload counts as stuck
MAX_CALL_S: Final = 120.0  # enough to replay hundreds of photos, or to dry-run a slow stage
MAX_WAIT_S: Final = 20.0  # shorter than the idle timeouts of usual proxies
POLL_INTERVAL_S: Final = 0.25
MAX_PAGE_SIZE: Final = 200
CHUNK_BYTES: Final = 1024 * 1024
REPLAYED: Final = "Idempotency-Replayed"
IGNORED_PARAMETERS: Final = "Ignored-Parameters"


class Client:
    """Calls the service at *url* with an API *key* or a token, and sends *headers* too.

    *timeout_s* limits each request, including its upload or download; a long poll adds its
    ``wait_s``. A request that takes longer raises UnreachableError.

    Inside ``async with``, calls share a pool of connections. Outside, each call opens its own, so
    a global client works in any event loop.

    Every method raises UnreachableError when the service does not respond, RefusedError when it
    refuses the request, and UnexpectedAnswerError when the response makes no sense. BusyError is
    the RefusedError after which a retry may succeed; the client itself does not retry.

    If a call succeeds but the service has ignored a keyword argument, the client issues a warning.
    """

    _transport_class: type[Transport] = AsyncTransport

    def __init__(
        self,
        url: str,
        key: str | None = None,
        *,
        headers: Mapping[str, str] | None = None,
        timeout_s: float | None = None,
    ) -> None:
        authorization = {"Authorization": f"Bearer {key.strip()}"} if key else {}
        self._http = self._transport_class(url, {**authorization, **(headers or {})}, timeout_s)
        is_share = (key or "").strip().startswith(SHARE_PREFIX)
        # With the token of a share, the parameter would drop a guest's private photos.
        self._visitor_view = {} if is_share else {"view": VISITOR}

    async def __aenter__(self) -> Self:
        self._http.open()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._http.close()

    async def upload(
        self,
        file: File,
        *,
        name: str | None = None,
        idempotency_key: str = "",
        form: Mapping[str, str] | None = None,
        **fields: Unpack[UploadFields],
    ) -> Uploaded:
        """Upload *file* under the file name *name*; may also raise OSError.

        *file* is a path, bytes, a binary file object, the upload object of a web framework, or a
        Django ``FieldFile``. A file object is sent from its start. It stays open, and is back at
        its position afterwards, also after an error. One that cannot seek is read into memory, and
        can be sent only once. A saved ``FieldFile`` that is closed is read from its storage, and
        stays closed.

        *form* has further fields, already as text. With an *idempotency_key*, a repeated call
        creates no second photo.
        """
        texts = {**(form or {}), **dict(form_of(fields))}
        uploaded = await self._send("POST", ("upload", ""), file, name, texts, idempotency_key)
        ignored = (*uploaded.ignored, *dropped_fields(fields))
        warn_of_ignored(fields, ignored, uploaded.id)
        return dataclasses.replace(uploaded, ignored=ignored)

    async def replace(
        self, photo_id: Id, file: File, *, name: str | None = None, keep_texts: bool = True
    ) -> Uploaded:
        """Give a photo a new original. After ``wait``, its field ``replacement`` has the result.

        The photo keeps the old file's texts that the new file lacks, unless *keep_texts* is false.
        """
        fields = {} if keep_texts else {"keep_texts": "false"}
        uploaded = await self._send("PUT", ("photos", photo_id, "original"), file, name, fields, "")
        warn_of_ignored(fields, uploaded.ignored, uploaded.id)
        return uploaded

    async def _send(
        self,
        method: str,
        path: Sequence[Id],
        file: File,
        name: str | None,
        texts: Mapping[str, str],
        idempotency_key: str,
    ) -> Uploaded:
        # Browsers do not percent-encode names (RFC 7578, 5.1.3), and servers do not decode them.
        data = aiohttp.FormData(quote_fields=False)
        for field, value in texts.items():
            data.add_field(field, value)
        async with file_part(file, name, self._http) as (part, filename):
            data.add_field("file", part, filename=filename)
            async with self._http.request(
                method,
                self._http.url(*path),
                limit_s=RESPONSE_S + part.size / MIN_BYTES_PER_S,
                form=data,
                # The IETF draft for this header requires a quoted string.
                headers={"Idempotency-Key": f'"{idempotency_key}"'} if idempotency_key else None,
                allow_redirects=False,  # most redirects would turn the POST into a GET
            ) as response:
                body = await read_object(response, HTTPStatus.ACCEPTED)
        photo_id = body.get("id")
        if not isinstance(photo_id, str):
            raise UnexpectedAnswerError("the response to the upload has no photo id")
        ignored = tuple((each["field"], each["reason"]) for each in body.get("ignored", ()))
        repeated = REPLAYED in response.headers
        return Uploaded(photo_id, idempotency_key, repeated=repeated, ignored=ignored)

    async def create_upload_url(self, **fields: Unpack[UploadUrlFields]) -> UploadUrl:
        """Return a URL to which a browser can upload one photo without a key."""
        return parse(UploadUrl, await self.call("POST", "uploads", body=fields))

    async def status(self, photo_id: Id, *, wait_s: float = 0) -> StatusDocument:
        """Return the status document; wait up to *wait_s* seconds, at most 45, for the outcome."""
        url = self._http.url("status", photo_id, query={"wait": f"{wait_s:g}"})
        async with self._http.request("GET", url, limit_s=CONNECT_S, wait_s=wait_s) as response:
            return parse(StatusDocument, await read_object(response, HTTPStatus.OK))

    async def status_as_visitor(self, photo_id: Id) -> VisitorPhoto:
        """Return what anybody may see of a public photo. The id of any other photo is unknown."""
        photo = await self.call("GET", "status", photo_id, query=self._visitor_view)
        return parse(VisitorPhoto, photo)

    async def wait(self, photo_id: Id, *, timeout_s: float | None = 300) -> StatusDocument:
        """Return the status document once the photo is done, failed or deleted.

        Raises TimeoutError after *timeout_s*; the service still processes the photo.
        """
        # A response must arrive before the timeout, so that the error can name the status.
        wait_s = MAX_WAIT_S if timeout_s is None else min(MAX_WAIT_S, timeout_s / 2)
        photo = None
        with suppress(TimeoutError):
            async with self._http.time_limit(timeout_s):
                while True:
                    photo = await self.status(photo_id, wait_s=wait_s)
                    if photo.status in TERMINAL:
                        return photo
                    await self._http.sleep(POLL_INTERVAL_S)  # the service may respond at once
        raise wait_timeout(f"photo {photo_id}", photo.status if photo else None, timeout_s)

    async def search(
        self,
        *,
        limit: int | None = None,
        cursor: str | None = None,
        count: bool = False,
        **terms: Unpack[Terms],
    ) -> Page[PhotoSummary]:
        """Return a page of the photos that match all *terms*; with *count*, also their total.

        For a page that visitors see, or with the token of a share, use ``search_as_visitor``.
        """
        paging = _without_none(limit=limit, cursor=cursor, count=count or None)
        query = query_of({**terms, **paging})
        return parse(SummaryPage, await self.call("GET", "photos", query=query))

    async def search_as_visitor(
        self,
        *,
        limit: int | None = None,
        cursor: str | None = None,
        count: bool = False,
        **terms: Unpack[Terms],
    ) -> Page[VisitorPhoto]:
        """Like ``search``, but return only public photos, with what anybody may see of them.

        With the token of a share, return the photos that the share shows.
        """
        paging = _without_none(limit=limit, cursor=cursor, count=count or None)
        query = query_of({**terms, **paging, **self._visitor_view})
        return parse(VisitorPage, await self.call("GET", "photos", query=query))

    async def photos(self, **terms: Unpack[Terms]) -> AsyncIterator[PhotoSummary]:
        """Yield every photo that matches all *terms*. ``restorable=True`` lists the trash."""
        async for item in self._items("photos", terms):
            yield parse(PhotoSummary, item)

    async def photos_as_visitor(self, **terms: Unpack[Terms]) -> AsyncIterator[VisitorPhoto]:
        """Like ``photos``, but yield the items of ``search_as_visitor``."""
        async for item in self._items("photos", {**terms, **self._visitor_view}):
            yield parse(VisitorPhoto, item)

    async def similar(
        self, photo_id: Id, *, limit: int | None = None, public: bool | None = None
    ) -> list[PhotoSummary]:
        """Return the photos that look most like this one, best first; *public* is a search term."""
        query = query_of(_without_none(limit=limit, public=public))
        page = await self.call("GET", "photos", photo_id, "similar", query=query)
        return parse(SummaryPage, page).items

    async def similar_as_visitor(
        self, photo_id: Id, *, limit: int | None = None, **terms: Unpack[Terms]
    ) -> list[VisitorPhoto]:
        """Like ``similar``, but return only the public photos that match all *terms*."""
        query = query_of({**terms, **_without_none(limit=limit), **self._visitor_view})
        page = await self.call("GET", "photos", photo_id, "similar", query=query)
        return parse(VisitorPage, page).items

    async def labels(
        self,
        *,
        prefix: str | None = None,
        language: str | None = None,
        limit: int | None = None,
        **terms: Unpack[Terms],
    ) -> LabelCounts:
        """Return the most frequent labels of the photos that match all *terms*.

        For a page that visitors see, use a key with that view, or pass ``public=True``.
        """
        query = query_of({**terms, **_without_none(prefix=prefix, language=language, limit=limit)})
        return parse(LabelCounts, await self.call("GET", "labels", query=query))

    async def picture(self, photo_id: Id, name: str) -> bytes:
        """Return a rendition, an on-demand size such as ``w800-16x9.webp``, or the ``original``."""
        return await self._read(self._http.url("photos", photo_id, name))

    async def _read(self, url: URL) -> bytes:
        async with self._http.request("GET", url, limit_s=None) as response:
            await raise_unless_status(response, HTTPStatus.OK)
            return await response.read()

    async def save(
        self, rendition: RenditionDocument | VisitorRendition, target: str | os.PathLike[str]
    ) -> None:
        """Download *rendition* to *target*; may also raise OSError.

        The file must match the rendition's SHA-256, which a visitor's rendition lacks.
        """
        partial_path = Path(target).with_name(f".{Path(target).name}.part")
        url = self._http.with_own_host(rendition.url)
        hasher = hashlib.sha256()
        try:
            async with self._http.request("GET", url, limit_s=None) as response:
                await raise_unless_status(response, HTTPStatus.OK)
                with partial_path.open("wb") as file:
                    async for chunk in response.iter_chunked(CHUNK_BYTES):
                        hasher.update(chunk)
                        await self._http.run_file_io(file.write, chunk)
            if isinstance(rendition, RenditionDocument) and hasher.hexdigest() != rendition.sha256:
                raise UnexpectedAnswerError(f"{rendition.url} does not match its SHA-256")
            partial_path.replace(target)
        finally:
            partial_path.unlink(missing_ok=True)

    async def update(self, photo_id: Id, **changes: Unpack[Changes]) -> StatusDocument:
        """Change a photo. ``edit`` and ``focal_point`` start a new run, which ``wait`` awaits."""
        url = self._http.url("photos", photo_id)
        async with self._http.request(
            "PATCH", url, limit_s=MAX_CALL_S, json=_with_owner_text(changes), allow_redirects=False
        ) as response:
            content = await read_object(response, HTTPStatus.OK, HTTPStatus.ACCEPTED)
        photo = parse(StatusDocument, content)
        names = split_list(response.headers.get(IGNORED_PARAMETERS, ""))
        reasons = dict.fromkeys(names, "the token may not change it")
        if "private" in reasons and photo.private:
            reasons["private"] += ", or the owner is banned"
        warn_of_ignored(changes, reasons.items(), photo.id)
        return photo

    async def reprocess(
        self, photo_id: Id, *, preset: str | None = None, from_stage: str | None = None
    ) -> None:
        """Start another run of a photo that is done or failed."""
        body = _without_none(preset=preset, from_stage=from_stage)
        await self.call("POST", "photos", photo_id, "reprocess", body=body)

    async def delete(self, photo_id: Id, *, erase: bool = False) -> Deletion:
        """Delete a photo. The result says until when the trash keeps it.

        *erase* skips the trash, and also removes the file name and the copy in the archive.
        """
        query = {"erase": "true"} if erase else {}
        return parse(Deletion, await self.call("DELETE", "photos", photo_id, query=query))

    async def cover(self, photo_id: Id, regions: Sequence[Sequence[float]]) -> StatusDocument:
        """Cover *regions* in every picture but the original, and start another run.

        A region is left, top, width and height, as fractions of the edited picture.
        """
        body = {"regions": [list(region) for region in regions]}
        return parse(
            StatusDocument, await self.call("POST", "photos", photo_id, "cover", body=body)
        )

    async def uncover(self, photo_id: Id) -> StatusDocument:
        """Show all covered regions again, and start another run."""
        return parse(StatusDocument, await self.call("DELETE", "photos", photo_id, "cover"))

    async def restore(self, photo_id: Id) -> StatusDocument:
        """Take a photo out of the trash. A photo that is not deleted stays as it is."""
        return parse(StatusDocument, await self.call("POST", "photos", photo_id, "restore"))

    async def restore_all(self, *, confirm: bool = False, **terms: Unpack[TrashTerms]) -> Job:
        """Start a job that restores the photos in the trash that match all *terms*.

        Without ``deleted_by_job`` or ``id``, it needs *confirm*.
        """
        return await self._start_job("restore", terms, confirm=confirm)

    async def thumbnail(self, photo_id: Id) -> bytes:
        """Return a small picture of a photo in the trash, if it has ``links.thumbnail``."""
        return await self._read(self._http.url("trash", photo_id, "thumbnail"))

    async def empty_trash(self, *, confirm: bool = False, **terms: Unpack[TrashTerms]) -> Job:
        """Start a job that removes the photos in the trash that match all *terms* for good.

        Without terms, it needs *confirm*. With an owner's token, call ``delete`` with *erase*.
        """
        return await self._start_job("empty_trash", terms, confirm=confirm)

    async def hide_all(self, *, confirm: bool = False, **terms: Unpack[Terms]) -> Job:
        """Start a job that makes the photos that match all *terms* private.

        Without terms, it needs *confirm*.
        """
        return await self._start_job("hide", terms, confirm=confirm)

    async def unhide_all(self, *, confirm: bool = False, **terms: Unpack[Terms]) -> Job:
        """Start a job that publishes the photos that match all *terms*.

        That includes the photos that their owners have made private. With ``hidden_by_job``, it
        undoes only that job. Without that term or ``id``, it needs *confirm*.
        """
        return await self._start_job("unhide", terms, confirm=confirm)

    async def _start_job(self, action: str, terms: Mapping[str, object], *, confirm: bool) -> Job:
        body = {"action": action, "photos": _values_by_term(terms)}
        if confirm:
            body["state"] = "paused"
        job = await self.call("POST", "jobs", body=body)
        if confirm and not job["finished_at"]:  # a job without photos has ended already
            job = await self.call("POST", "jobs", job["id"], body={"state": "running"})
        return parse(Job, job)

    async def report(
        self,
        photo_id: Id,
        reason: str | None = None,
        *,
        kind: Literal["report", "appeal"] = "report",
        reference: Id | None = None,
        hold: bool = False,
        preserve_until: date | str | None = None,
    ) -> ReportedPhoto:
        """Put a photo into the review queue. A repeated *reference* changes nothing.

        With *hold*, the photo is not served until a moderator has decided. With *preserve_until*,
        the reported file is kept as by ``preserve``, but a longer preservation stays.
        """
        reference_text = None if reference is None else id_text(reference)
        body = _without_none(kind=kind, reason=reason, reference=reference_text, hold=hold)
        body |= _without_none(preserve_until=preserve_until)
        response = await self.call("POST", "photos", photo_id, "reports", body=body)
        reported = parse(ReportedPhoto, response)
        ignored = [(each["field"], each["reason"]) for each in reported.ignored]
        warn_of_ignored(body, ignored, reported.id)
        return reported

    async def review_queue(
        self, *, cause: Literal["detection", "report", "appeal"] | None = None
    ) -> AsyncIterator[ReviewItem]:
        """Yield every photo that waits for a moderator, oldest first."""
        async for item in self._items("review", _without_none(cause=cause)):
            yield parse(ReviewItem, item)

    async def decide(
        self,
        photo_id: Id,
        verdict: Literal["approve", "reject", "dismiss", "undecided"],
        *,
        revision: int | None = None,
        **fields: Unpack[DecisionFields],
    ) -> Decided:
        """Give a verdict. *revision* is that of the photo when the moderator saw it.

        Each verdict but ``undecided`` closes the photo's reports. ``dismiss`` does nothing else.
        ``undecided`` undoes the latest decision; a second undo needs *revision*.
        """
        decided = await self._review(photo_id, {"verdict": verdict, **fields}, revision)
        ignored = [(each["field"], each["reason"]) for each in decided.ignored]
        warn_of_ignored(fields, ignored, decided.id)
        return decided

    async def preserve(
        self, photo_id: Id, until: date | str | None, *, by: str | None = None
    ) -> StatusDocument:
        """Keep a photo's original *until* that time, even if it is deleted; None ends that.

        A date means the end of that day in UTC. Meanwhile, ``replace`` is refused with
        ``preserved``, and an erasure only hides the photo.
        """
        return await self._review(photo_id, {"preserve_until": until, **_without_none(by=by)}, None)

    async def _review(self, photo_id: Id, body: dict[str, object], revision: int | None) -> Decided:
        headers = None if revision is None else {"If-Match": f'"{revision}"'}
        url = self._http.url("review", photo_id)
        async with self._http.request(
            "POST", url, limit_s=MAX_CALL_S, json=body, headers=headers, allow_redirects=False
        ) as response:
            return parse(Decided, await read_object(response, HTTPStatus.OK))

    async def reviewed_picture(self, photo_id: Id, name: str = "original") -> bytes:
        """Return a picture for a moderator, even if the photo is held, or deleted and preserved."""
        return await self._read(self._http.url("review", photo_id, name))

    async def create_token(
        self,
        owner: Id,
        scopes: Sequence[Literal["upload", "read", "edit"]] = ("upload", "read", "edit"),
        *,
        preset: str | None = None,
        lifetime_s: float | None = None,
        **fixed: Unpack[FixedFields],
    ) -> Token:
        """Return a token that gives access only to the photos of *owner*, by default for an hour.

        Uploads with the token get its *preset*, by default that of the key or else ``default``.
        They also get the *fixed* fields, and edits with the token cannot change these fields.
        """
        optional_fields = _without_none(preset=preset, lifetime_s=lifetime_s, **fixed)
        body = {"owner": owner, "scopes": scopes, **optional_fields}
        return parse(Token, await self.call("POST", "tokens", body=body))

    async def create_share(
        self,
        owner: Id,
        folder: str,
        *,
        view: Literal["visitor", "guest"] = "visitor",
        lifetime_s: float | None = None,
    ) -> NewShare:
        """Return a share that lists exactly this *folder* of *owner*, by default for 30 days.

        A visitor gets its public photos. A guest also gets its private photos, and file names.
        """
        body = _without_none(owner=owner, folder=folder, view=view, lifetime_s=lifetime_s)
        return parse(NewShare, await self.call("POST", "shares", body=body))

    async def close_share(self, share_id: str) -> None:
        """End a share at once, with its token and the URLs of its guests' pictures."""
        url = self._http.url("shares", share_id)
        async with self._http.request(
            "DELETE", url, limit_s=MAX_CALL_S, allow_redirects=False
        ) as response:
            await raise_unless_status(response, HTTPStatus.NO_CONTENT)

    async def create_download_link(
        self,
        share_id: str,
        *,
        ids: Iterable[Id] | None = None,
        zip_name: str | None = None,
        confirm: bool = False,
        **terms: Unpack[Terms],
    ) -> DownloadLink:
        """Return a URL for a ZIP file with the rendition ``delivery`` of a share's photos.

        Either *ids* or *terms* select the photos. Without both, it needs *confirm*, and selects
        the whole share. The URL needs no key, and ends with the share.
        """
        photos = _values_by_term(terms)
        if ids is not None:
            photos["ids"] = [str(photo_id) for photo_id in ids]
        body = {"share": share_id, "photos": photos, "all": confirm, "filename": zip_name}
        return parse(DownloadLink, await self.call("POST", "downloads", body=body))

    async def set_owner(self, owner: Id, **settings: Unpack[OwnerSettings]) -> Owner:
        """Change the name, the logo or the quotas of *owner*, who need not exist yet."""
        body: dict[str, object] = {**settings}
        if logo := settings.get("logo"):
            body["logo"] = b64encode(logo).decode()
        return parse(Owner, await self.call("PUT", "owners", owner, body=body))

    async def owner(self, owner: Id) -> Owner:
        """Return the settings and the usage of *owner*."""
        return parse(Owner, await self.call("GET", "owners", owner))

    async def owners(self) -> AsyncIterator[Owner]:
        """Yield every owner."""
        async for item in self._items("owners", {}):
            yield parse(Owner, item)

    async def erase_owner(self, owner: Id) -> Job:
        """End the tokens and shares of *owner*, and start the job that erases all their data."""
        return parse(Job, await self.call("DELETE", "owners", owner))

    async def job(self, job_id: Id) -> Job:
        """Return a job with its progress."""
        return parse(Job, await self.call("GET", "jobs", job_id))

    async def wait_for_job(self, job_id: Id, *, timeout_s: float | None = 300) -> Job:
        """Return a job once it is done or stopped, or raise TimeoutError."""
        job = None
        with suppress(TimeoutError):
            async with self._http.time_limit(timeout_s):
                while True:
                    job = await self.job(job_id)
                    if job.finished_at is not None:
                        return job
                    await self._http.sleep(POLL_INTERVAL_S)
        raise wait_timeout(f"job {job_id}", job.state if job else None, timeout_s)

    async def ping(self) -> None:
        """Check that the service responds, with whatever status."""
        url = self._http.url("healthz")
        async with self._http.request("GET", url, limit_s=CONNECT_S, allow_redirects=False):
            pass

    async def call(
        self,
        method: str,
        *path: Id,
        query: Mapping[str, str] | Iterable[tuple[str, str]] = (),
        body: Mapping[str, object] | None = None,
    ) -> dict[str, Any]:
        """Send any other request, and return its JSON object.

        Each segment of the path is an argument: ``call("GET", "owners", "u-1042")``. *query* has
        the query parameters as text, and *body* is sent as JSON.
        """
        url = self._http.url(*path, query=query)
        body = body and _with_owner_text(body)
        async with self._http.request(
            method, url, limit_s=MAX_CALL_S, json=body, allow_redirects=False
        ) as response:
            if response.status == HTTPStatus.NOT_FOUND and (error := unsplit_path(method, path)):
                raise error
            return await read_object(
                response, HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.ACCEPTED
            )

    async def _items(self, path: str, terms: Mapping[str, object]) -> AsyncIterator[object]:
        cursor = None
        while True:
            query = query_of({**terms, **_without_none(limit=MAX_PAGE_SIZE, cursor=cursor)})
            page = parse(Page[object], await self.call("GET", path, query=query))
            for item in page.items:
                yield item
            cursor = page.next_cursor
            if cursor is None:
                return


def _with_owner_text(body: Mapping[str, object]) -> Mapping[str, object]:
    if body.get("owner") is None:
        return body
    return {**body, "owner": id_text(body["owner"])}


def _values_by_term(terms: Mapping[str, object]) -> dict[str, list[str]]:
    values: dict[str, list[str]] = {}
    for name, value in query_of(terms):
        values.setdefault(name, []).append(value)
    return values


def _without_none(**values: object) -> dict[str, object]:
    return {name: value for name, value in values.items() if value is not None}
