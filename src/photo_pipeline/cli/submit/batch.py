"""Upload many photos concurrently and follow them, in constant memory."""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from photo_pipeline import client
from photo_pipeline.cli.remote.connection import connected
from photo_pipeline.cli.submit.privacy import has_ignored_private
from photo_pipeline.cli.submit.progress import Phase, Progress
from photo_pipeline.cli.submit.replacing import ReplacedUpload
from photo_pipeline.cli.submit.result import Ending, PhotoChange, SubmitResult
from photo_pipeline.cli.submit.sources.fetching import Fetcher, open_fetcher
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.cli.submit.upload import (
    SubmitOptions,
    await_outcome,
    confirm,
    refresh,
    save,
    unreachable,
    upload,
)
from photo_pipeline.domain.rules.takedowns import Takedown
from photo_pipeline.errors import UnknownPhotoError
from photo_pipeline.runtime.lifecycle import cancel_all, run_until
from photo_pipeline.runtime.text.user_input import find_word

CONCURRENCY: Final = 4  # enough uploads to saturate a link without overloading a small service
MAX_FOLLOWED: Final = 50  # photos polled at a time; the service stores the other outcomes
MAX_ACCEPTED: Final = 10_000  # accepted photos without an outcome; at this limit uploads pause

_LOST_NOTICE: Final = "some photos from earlier runs are not in this service: uploading them again"

Watch = Callable[[int, Progress], None]
"""Called with the index of a file and its latest progress."""

type Emit = Callable[[int, SubmitResult], None]
"""Called with the index of a file and its result."""


async def submit_each(
    sources: Iterable[Source],
    options: SubmitOptions,
    emit: Emit,
    *,
    url: str,
    headers: Mapping[str, str] | None = None,
    concurrency: int = CONCURRENCY,
    watch: Watch | None = None,
    stop: asyncio.Event | None = None,
) -> int:
    """Submit *sources* with *options*, and pass each result to *emit* at once.

    Return the number of sources that were started. When *stop* is set, the photos in progress are
    INTERRUPTED. Raises UnreachableError when the service does not respond at all, and JournalError
    when the journal cannot be written.
    """
    queue = _SourceQueue(iter(sources))

    async def work() -> None:
        async with connected(url, headers) as service, open_fetcher() as fetcher:
            batch = _Batch(
                service=service,
                fetcher=fetcher,
                options=await with_preset(service, options),
                queue=queue,
                emit=emit,
                watch=watch,
                uploads=asyncio.Semaphore(max(1, concurrency)),
                downloads=asyncio.Semaphore(max(1, concurrency)),
            )
            await batch.run(max(1, concurrency))

    await run_until(stop or asyncio.Event(), work())
    for index, result in queue.results.items():  # only interrupted files are left
        emit(index, result)
    return queue.count


@dataclass(slots=True)
class _SourceQueue:
    """Hands out the sources, counts them, and keeps provisional ``results`` until they finish."""

    sources: Iterator[Source]
    count: int = 0
    results: dict[int, SubmitResult] = field(default_factory=dict)
    _reading: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def next(self) -> tuple[int, Source] | None:
        async with self._reading:
            # In a thread, because the iterator may read folders, a pipe or a bucket listing.
            source = await asyncio.to_thread(next, self.sources, None)
            if source is None:
                return None
            index = self.count
            self.count += 1
        self.results[index] = SubmitResult(file=source.display_location)
        return index, source


@dataclass(slots=True, kw_only=True)
class _Batch:
    """Runs two kinds of tasks, which the queue ``accepted`` connects.

    Uploaders send the files. Followers wait for the outcomes of the accepted photos.
    """

    service: client.Client
    fetcher: Fetcher
    options: SubmitOptions
    queue: _SourceQueue
    emit: Emit
    watch: Watch | None
    uploads: asyncio.Semaphore
    downloads: asyncio.Semaphore
    accepted: asyncio.Queue[tuple[int, Source, client.Uploaded]] = field(
        default_factory=lambda: asyncio.Queue(MAX_ACCEPTED)
    )
    uploaders: int = 0  # the number of upload tasks that still run
    outage: client.UnreachableError | None = None  # set when the service stays unavailable

    async def run(self, concurrency: int) -> None:
        self.uploaders = concurrency
        tasks = [asyncio.create_task(self._upload_all()) for _ in range(concurrency)]
        tasks += (asyncio.create_task(self._follow_all()) for _ in range(MAX_FOLLOWED))
        try:
            await asyncio.gather(*tasks)
        finally:
            await cancel_all(*tasks)

    async def _upload_all(self) -> None:
        """Upload one source after another; the last uploader to finish stops the followers."""
        while started := await self.queue.next():
            index, source = started
            uploaded = await self._upload(index, source)
            if isinstance(uploaded, SubmitResult):
                self._end(index, uploaded)
            elif self.options.waits:
                await self.accepted.put((index, source, uploaded))
            else:
                result = await self._follow(index, source, uploaded)
                self._report(index, Progress(phase=result.status))
                self._end(index, result)
                await self._detect_outage(result)
        self.uploaders -= 1
        if not self.uploaders:
            self.accepted.shutdown()

    async def _follow_all(self) -> None:
        with suppress(asyncio.QueueShutDown):
            while True:
                index, source, uploaded = await self.accepted.get()
                self._end(index, await self._follow(index, source, uploaded))

    def _end(self, index: int, result: SubmitResult) -> None:
        del self.queue.results[index]
        self.emit(index, result)

    def _report(self, index: int, progress: Progress) -> None:
        if self.watch is not None:
            self.watch(index, progress)

    async def _follow(self, index: int, source: Source, uploaded: client.Uploaded) -> SubmitResult:
        """Return the result of an upload; upload again if the service lacks its earlier photo."""
        while (result := await self._follow_once(index, source, uploaded)) is None:
            new_upload = await self._upload(index, source, obsolete_id=uploaded.id)
            if isinstance(new_upload, SubmitResult):  # the upload has failed
                return new_upload
            uploaded = new_upload
        return result

    async def _follow_once(
        self, index: int, source: Source, uploaded: client.Uploaded
    ) -> SubmitResult | None:
        """Return the result of an upload, or None if the file must be uploaded again."""
        report = partial(self._report_before_saving, index)
        change = PhotoChange.NEW
        # Update the photo of an earlier upload, or hide a new one that should have been private.
        if uploaded.repeated or has_ignored_private(uploaded):
            changed = await refresh(self.service, source, uploaded, self.options, report)
            if isinstance(changed, SubmitResult):  # the update has failed
                return changed
            if uploaded.repeated:
                changed = changed or isinstance(uploaded, ReplacedUpload)
                change = PhotoChange.UPDATED if changed else PhotoChange.UNCHANGED

        get_result = await_outcome if self.options.waits else confirm
        result = await get_result(self.service, source, uploaded, self.options, report)
        result = replace(result, change=change)

        # A deleted photo leaves a tombstone, so an unknown photo never existed here or is lost.
        is_unknown = result.error is not None and result.error.code == UnknownPhotoError.code
        if uploaded.repeated and is_unknown:
            report(Progress(notice=_LOST_NOTICE))
            return None
        if uploaded.repeated and result.status is Ending.DELETED:
            return replace(result, status=Ending.KNOWN, error=None, takedown=Takedown.DELETED)
        return await self._save(index, source, uploaded, result)

    def _report_before_saving(self, index: int, progress: Progress) -> None:
        """Report *progress*, but show a finished photo as SAVING if its download follows."""
        if self.options.save is not None and progress.phase is Ending.DONE:
            progress = replace(progress, phase=Phase.SAVING)
        self._report(index, progress)

    async def _save(
        self, index: int, source: Source, uploaded: client.Uploaded, result: SubmitResult
    ) -> SubmitResult:
        if self.options.save is None:
            return result
        async with self.downloads:
            on_saved = partial(self._report, index)
            return await save(self.service, self.options.save, source, uploaded, result, on_saved)

    async def _upload(
        self, index: int, source: Source, obsolete_id: str = ""
    ) -> client.Uploaded | SubmitResult:
        report = partial(self._report, index)
        async with self.uploads:
            if self.outage is not None:
                return unreachable(source.display_location, self.outage, report)
            uploaded = await upload(
                self.service, self.fetcher, source, self.options, report, obsolete_id=obsolete_id
            )
            if isinstance(uploaded, client.Uploaded):
                provisional_result = SubmitResult(
                    file=source.display_location, photo_id=uploaded.id
                )
                self.queue.results[index] = provisional_result
            else:
                await self._detect_outage(uploaded)
        return uploaded

    async def _detect_outage(self, result: SubmitResult) -> None:
        """If the service is down, fail the remaining files at once instead of retrying each."""
        if result.error is not None and result.error.code == client.UnreachableError.code:
            try:
                await self.service.ping()
            except client.UnreachableError as error:
                self.outage = error


async def with_preset(service: client.Client, options: SubmitOptions) -> SubmitOptions:
    """Add the preset's version to *options*, and spell the preset's name as the service does.

    The form omits the default preset, so that a repeated command finds its photos whether or not it
    names that preset. An unknown preset is left unchanged: the uploads will report the error.
    """
    try:
        response = await service.call("GET", "presets")
        presets = {each["name"]: each for each in response["presets"]}
    except client.RefusedError, client.UnexpectedAnswerError, KeyError:
        return options
    fields = dict(options.fields)
    default = next((name for name, preset in presets.items() if preset["default"]), "")
    raw_name = fields.pop("preset", "") or default
    preset = presets.get(find_word(raw_name, presets) or "")
    if preset is None:
        return options
    if not preset["default"]:
        fields["preset"] = preset["name"]
    return replace(
        options, fields=fields, preset=preset["name"], preset_version=str(preset["version"])
    )
