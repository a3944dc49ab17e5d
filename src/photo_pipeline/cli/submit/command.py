"""Upload photos, show their progress and print the results: ``photo-pipeline submit``."""

import asyncio
import json
import signal
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, nullcontext
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from types import FrameType
from typing import Final
from uuid import uuid4

from rich.console import Console

from photo_pipeline.cli.remote.connection import shown_url
from photo_pipeline.cli.submit.already_uploaded import UploadedPhotos
from photo_pipeline.cli.submit.batch import CONCURRENCY, Watch, submit_each
from photo_pipeline.cli.submit.journal import open_journal
from photo_pipeline.cli.submit.output.json_list import JsonList
from photo_pipeline.cli.submit.output.progress_bar import showing_progress
from photo_pipeline.cli.submit.output.result_table import print_table
from photo_pipeline.cli.submit.output.saved import open_save_folder
from photo_pipeline.cli.submit.output.tally import Tally
from photo_pipeline.cli.submit.privacy import PRIVATE
from photo_pipeline.cli.submit.progress import Progress
from photo_pipeline.cli.submit.replacing import Replacements
from photo_pipeline.cli.submit.result import Ending, SubmitResult, result_object
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.cli.submit.sources.lists import standard_input
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.cli.submit.upload import UPLOAD_TRIES, SubmitOptions, unreachable
from photo_pipeline.client import UnreachableError
from photo_pipeline.domain.values.owners import parse_owner
from photo_pipeline.domain.values.pictures.edit import parse_point
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH, plain_folder
from photo_pipeline.errors import SettingsError, reading_setting
from photo_pipeline.runtime.console import (
    print_message,
    printable,
    standard_error,
    standard_output,
)
from photo_pipeline.runtime.lifecycle import SIGNAL_EXIT_BASE
from photo_pipeline.runtime.text.user_input import split_list

NOTHING_TO_UPLOAD: Final = 2
BACKGROUND_TRIES: Final = 150  # about ten minutes, so that an overnight import survives an upgrade
MAX_LISTED: Final = 24  # missing files to name in the error message


async def submit(
    paths: Sequence[Path | str],
    *,
    listed: bool = False,
    url: str,
    fields: Mapping[str, str] | None = None,
    exclude: Sequence[str] = (),
    include_private: bool = False,
    save: Path | None = None,
    journal: Path | None = None,
    again: bool = False,
    replaces: bool = False,
    background: bool = False,
    as_json: bool = False,
    concurrency: int = CONCURRENCY,
    headers: Mapping[str, str] | None = None,
) -> int:
    """Upload photos to *url*, and print progress and results.

    *paths* are files, folders, URLs and lists of these. With *listed*, also read a list from
    standard input. Skip the files and folders that match a pattern in *exclude*, and private Flickr
    photos, except with *include_private*.

    Send the form *fields* with every photo, and *headers* with every request. Save the renditions
    in the folder *save*, and record each photo in the *journal*. A file that was uploaded before
    gets a new photo only with *again*. With *replaces*, a changed file replaces the original of its
    photo. With *background*, the service processes new photos at low priority, and the command ends
    when all are accepted.

    Return the exit status: 0 if every photo is done, 1 if any is not, 2 if there is nothing to
    upload, 128 + signal if interrupted.
    """
    out = standard_output()
    err = standard_error()
    service_url = shown_url(url)
    fields = fields or {}
    with ExitStack() as stack:
        input_list = stack.enter_context(standard_input()) if listed else None
        photos = PhotoFiles(
            paths,
            input_list,
            exclude,
            include_private=include_private,
            top_folder=fields.get("folder"),
        )
        json_list = stack.enter_context(closing(JsonList())) if as_json else None
        results = _Results(json_list, photos.base, service_url)
        if not await asyncio.to_thread(_any_exists, photos):
            _report_no_photos(err, photos, paths)
            results.print(out)
            return NOTHING_TO_UPLOAD

        _check_alt_text(fields, photos)
        uploaded_photos = UploadedPhotos(has_named_folder="folder" in fields)
        save_folder = open_save_folder(save, photos, photos.base) if save else nullcontext()
        opened_journal = (
            open_journal(journal, uploaded_photos, service_url) if journal else nullcontext()
        )
        background_field = {"background": "true"} if background else {}
        options = SubmitOptions(
            {**fields, **background_field},
            save=stack.enter_context(save_folder),
            journal=stack.enter_context(opened_journal),
            uploaded_photos=uploaded_photos,
            key_salt=uuid4().hex if again else "",
            waits=not background,
            max_tries=BACKGROUND_TRIES if background else UPLOAD_TRIES,
            replacements=Replacements() if replaces else None,
        )

        shows_total = err.is_terminal and photos.are_countable
        total = await asyncio.to_thread(_count, photos) if shows_total else None
        stop = stack.enter_context(stopping_on_signals())
        try:
            with showing_progress(err, total) if err.is_terminal else nullcontext() as show:
                started_count = await submit_each(
                    photos,
                    options,
                    results.add,
                    url=url,
                    headers=headers,
                    concurrency=concurrency,
                    watch=_with_messages(err, show),
                    stop=stop.event,
                )
        except UnreachableError as error:
            print_message(err, error.message_for(service_url))
            if as_json:
                for index, source in enumerate(photos):
                    results.add(index, unreachable(source.display_location, error))
                results.print(out)
            return 1

        if stop.reason is not None and photos.are_countable:
            remaining_files = islice(enumerate(photos), started_count, None)
            for index, source in remaining_files:
                results.add(
                    index, SubmitResult(file=source.display_location, status=Ending.INTERRUPTED)
                )
        results.print(out)
        results.print_summary(out, photos.skipped.counts.total())
    skipped = photos.skipped
    notices = (skipped.describe(), skipped.describe_without_json(), skipped.describe_private())
    for notice in filter(None, notices):
        print_message(err if as_json else out, notice)
    if stop.reason is not None:
        hint = "" if again else ": repeat the command to resume"
        print_message(err, f"interrupted{hint}")
        return SIGNAL_EXIT_BASE + stop.reason
    return results.tally.exit_status


@dataclass(slots=True)
class _Results:
    json: JsonList | None
    base: Path
    service_url: str
    tally: Tally = field(default_factory=Tally)

    def add(self, index: int, result: SubmitResult) -> None:
        self.tally.add(index, result)
        if self.json is not None:
            self.json.add(index, result_object(result, self.service_url))

    def print(self, console: Console) -> None:
        if self.json is not None:
            self.json.print(console)
        elif self.tally.statuses:
            print_table(console, self.tally, self.base)

    def print_summary(self, console: Console, skipped: int) -> None:
        if self.json is None:
            print_message(console, self.tally.summary(skipped))


def _report_no_photos(console: Console, photos: PhotoFiles, paths: Sequence[Path | str]) -> None:
    missing_files = [photo.display_location for photo in islice(photos, MAX_LISTED)]
    if locations := missing_files or paths:
        print_message(console, f"no photos found at {', '.join(map(str, locations))}")
    else:
        print_message(console, "no files or folders given")
    if skip_summary := photos.skipped.describe():
        print_message(console, skip_summary)


def _with_messages(console: Console, watch: Watch | None) -> Watch:
    """Wrap *watch* so that each notice, and each error that blocks uploads, is printed once."""
    printed = set()

    def watch_and_print(index: int, progress: Progress) -> None:
        if progress.hindrance and progress.code not in printed:
            printed.add(progress.code)
            print_message(console, f"waiting for the service: {progress.hindrance}")
        if progress.notice and progress.notice not in printed:
            printed.add(progress.notice)
            print_message(console, progress.notice)
        if watch is not None:
            watch(index, progress)

    return watch_and_print


def form_fields(
    *,
    preset: str | None,
    focal_point: str | None,
    metadata: str | None,
    alt_text: str | None = None,
    owner: str | None = None,
    folder: str | None = None,
    private: bool = False,
) -> dict[str, str]:
    """Return the form fields of uploads; raise SettingsError if one has the wrong form."""
    fields = {} if preset is None else {"preset": preset}
    if focal_point is not None:
        fields["focal_point"] = ",".join(split_list(focal_point))
        if parse_point(focal_point) is None:
            raise SettingsError("--focal-point: must be two numbers from 0 to 1, such as 0.5,0.4")
    if metadata is not None:
        try:
            is_object = isinstance(json.loads(metadata), dict)
        except ValueError:
            is_object = False
        if not is_object:
            example = """'{"client": "Smith"}'"""
            raise SettingsError(f"--metadata: must be a JSON object, such as {example}")
        fields["metadata"] = metadata
    if alt_text:
        fields["alt_text"] = alt_text
    if owner is not None:
        with reading_setting("--owner"):  # refuses "", as from an unset shell variable
            fields["owner"] = parse_owner(owner)
    if folder is not None:
        fields["folder"] = _parse_folder(folder)
    if private:
        fields[PRIVATE] = "true"
    return fields


def _parse_folder(text: str) -> str:
    folder = plain_folder(printable(text))
    if folder is None or len(folder) > MAX_FOLDER_LENGTH:
        raise SettingsError(f"--folder: must be a name of 1 to {MAX_FOLDER_LENGTH} characters")
    return folder


def _check_alt_text(fields: Mapping[str, str], photos: PhotoFiles) -> None:
    if "alt_text" not in fields:
        return
    if (count := _count(photos)) > 1:
        raise SettingsError(f"--alt-text: describes one photo, but there are {count}")


def _count(photos: PhotoFiles) -> int:
    return sum(1 for _ in photos.search(texts=False))


def _any_exists(photos: Iterable[Source]) -> bool:
    for photo in photos:
        if isinstance(photo.location, str):  # a URL
            return True
        try:
            photo.location.stat()
        except FileNotFoundError:
            continue
        except OSError:  # the file exists but is unreadable, which becomes its result
            return True
        return True
    return False


@dataclass(slots=True)
class Stop:
    """Whether to stop, and the signal that asked for it."""

    event: asyncio.Event = field(default_factory=asyncio.Event)
    reason: signal.Signals | None = None


@contextmanager
def stopping_on_signals() -> Iterator[Stop]:
    """Stop on SIGINT or SIGTERM; a second signal goes to the previous handler.

    Use ``signal.signal``, because ``loop.add_signal_handler`` would permanently replace the
    handlers that the caller has added to the event loop.
    """
    loop = asyncio.get_running_loop()
    stop = Stop()

    def on_signal(number: int, _frame: FrameType | None) -> None:
        restore()
        stop.reason = signal.Signals(number)
        loop.call_soon_threadsafe(stop.event.set)  # also wakes the loop

    def restore() -> None:
        for number, handler in previous.items():
            signal.signal(number, signal.SIG_DFL if handler is None else handler)

    previous = {
        number: signal.signal(number, on_signal) for number in (signal.SIGINT, signal.SIGTERM)
    }
    try:
        yield stop
    finally:
        restore()
