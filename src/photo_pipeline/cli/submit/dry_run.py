"""Show what ``submit`` would do with each file, and change nothing: ``--dry-run``."""

import json
from collections import Counter
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import partial
from pathlib import Path
from shutil import copyfile
from tempfile import TemporaryDirectory
from typing import IO

from photo_pipeline.cli.remote.connection import open_service, shown_url
from photo_pipeline.cli.submit.already_uploaded import UploadedPhotos
from photo_pipeline.cli.submit.batch import with_preset
from photo_pipeline.cli.submit.command import NOTHING_TO_UPLOAD
from photo_pipeline.cli.submit.journal import open_journal
from photo_pipeline.cli.submit.privacy import hide, is_private
from photo_pipeline.cli.submit.replacing import NotReplacedError, Replacements, require_same_shot
from photo_pipeline.cli.submit.sources.fetching import LocalFile
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.cli.submit.sources.lists import standard_input
from photo_pipeline.cli.submit.sources.skipping import relative
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.cli.submit.takedowns import TakenDownError, describe_takedown
from photo_pipeline.cli.submit.updates import update
from photo_pipeline.cli.submit.upload import SubmitOptions
from photo_pipeline.client import Client, RefusedError, UnreachableError
from photo_pipeline.client.files import checksum, open_file
from photo_pipeline.domain.rules.takedowns import Takedown
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import MissingScopeError, SettingsError, UnknownPhotoError
from photo_pipeline.runtime import console


class Action(StrEnum):
    """What ``submit`` would do with a file. The values are the words in its summary line."""

    NEW = "new"
    UPDATED = "updated"
    UNCHANGED = "unchanged"
    SKIPPED = "skipped"
    FAILED = "failed"


async def dry_run(
    paths: Sequence[Path | str],
    *,
    listed: bool = False,
    url: str,
    fields: Mapping[str, str] | None = None,
    exclude: Sequence[str] = (),
    include_private: bool = False,
    journal: Path | None = None,
    again: bool = False,
    replaces: bool = False,
    as_json: bool = False,
    headers: Mapping[str, str] | None = None,
) -> int:
    """Print each file as soon as it is found; the arguments are those of ``submit``.

    Return the exit status: 1 if a photo would fail, 2 if there is no photo, else 0.
    """
    fields = fields or {}
    options = SubmitOptions(
        fields,
        uploaded_photos=UploadedPhotos(has_named_folder="folder" in fields),
        replacements=Replacements() if replaces else None,
    )
    async with AsyncExitStack() as stack:
        input_list = stack.enter_context(standard_input()) if listed else None
        photos = PhotoFiles(
            paths,
            input_list,
            exclude,
            include_private=include_private,
            top_folder=fields.get("folder"),
        )
        lines = _Lines(console.standard_output().file, photos.base, as_json)
        earlier_imports = None
        if not again:
            try:
                opening = _open_earlier_imports(url, headers, options, journal)
                earlier_imports = await stack.enter_async_context(opening)
            except UnreachableError as error:
                _notify(f"earlier imports are not checked: {error.message}")
        for photo in photos.search(partial(lines.add, Action.SKIPPED)):
            action, reason = await _predict(photo, earlier_imports)
            lines.add(action, photo.display_location, reason, photo.sidecar)
    lines.end()
    if without_json := photos.skipped.describe_without_json():
        _notify(without_json)
    if private := photos.skipped.describe_private():
        _notify(private)
    if lines.counts[Action.FAILED]:
        return 1
    only_skipped = lines.counts.total() == lines.counts[Action.SKIPPED]
    return NOTHING_TO_UPLOAD if only_skipped else 0


@dataclass(slots=True)
class _Lines:
    out: IO[str]
    base: Path
    as_json: bool
    counts: Counter[Action] = field(default_factory=Counter)

    def add(
        self, action: Action, file: Path | str, reason: str, sidecar: Mapping[str, str] = {}
    ) -> None:
        if self.as_json:
            item = {"file": str(file), "action": action, "reason": reason or None}
            text = json.dumps({**item, "sidecar": dict(sidecar)})
            separator = "," if self.counts else "["
            self.out.write(f"{separator}\n  {text}")
        else:
            sidecar_note = f"sidecar: {', '.join(sorted(sidecar))}" if sidecar else ""
            note = reason or sidecar_note
            line = f"{action:9}  {relative(file, self.base)}" + (f" ({note})" if note else "")
            self.out.write(f"{console.printable(line)}\n")
        self.counts[action] += 1

    def end(self) -> None:
        if self.as_json:
            self.out.write("\n]\n" if self.counts else "[]\n")
        else:
            counts = ", ".join(f"{self.counts[action]} {action}" for action in Action)
            self.out.write(f"dry run: {counts}\n")
        self.out.flush()


@dataclass(slots=True)
class _EarlierImports:
    """Looks up the photos that earlier commands have created, in the journal or the service."""

    service: Client
    options: SubmitOptions

    async def compare(self, source: Source) -> tuple[Action, str]:
        """Return the action for *source* and its reason. Raises OSError."""
        photo_id = self.options.journal and self.options.journal.photo_id(source)
        if photo_id:
            return await self._compare_journal_photo(source, photo_id)
        if not isinstance(source.location, Path):
            return Action.NEW, "not downloaded, so not compared"
        if self.options.replacements:
            return await self._compare_file(source, source.location, self.options.replacements)
        if photo_id := await self._find(source, source.location):
            return await self._compare_values(source, photo_id)
        return Action.NEW, ""

    async def _compare_journal_photo(self, source: Source, photo_id: str) -> tuple[Action, str]:
        """Check that the service still has the journal's photo, then compare its values."""
        try:
            photo = await self.service.status(photo_id)
            if photo.status is PhotoStatus.DELETED:
                private = is_private(self.options.form(source))
                hides = private and await hide(self.service, photo_id, dry_run=True)
                action = Action.UPDATED if hides else Action.UNCHANGED
                return action, describe_takedown(Takedown.DELETED)
        except RefusedError as error:
            if error.problem_code == UnknownPhotoError.code:
                return Action.NEW, ""
            if error.problem_code != MissingScopeError.code:
                raise
            # The key may not read photos, so trust the journal.
        return await self._compare_values(source, photo_id)

    async def _compare_file(
        self, source: Source, path: Path, replacements: Replacements
    ) -> tuple[Action, str]:
        file = LocalFile(path, source.filename or path.name)
        exported = self.options.exported_file(source, file, checksum(path))
        photo = await replacements.find(self.service, exported)
        if photo is None:
            return Action.NEW, ""
        if photo.sha256 == exported.sha256:
            return await self._compare_values(source, photo.id)
        await require_same_shot(self.service, photo, exported)
        return Action.UPDATED, f"replaces the file of {photo.id}"

    async def _compare_values(self, source: Source, photo_id: str) -> tuple[Action, str]:
        journal = self.options.journal
        private = is_private(self.options.form(source))
        changed = await update(
            self.service, source, photo_id, journal, _notify, private=private, dry_run=True
        )
        action = Action.UPDATED if changed else Action.UNCHANGED
        return action, ""

    async def _find(self, source: Source, file: Path) -> str | None:
        identity = self.options.identity(source, self.options.form(source))
        names = [source.filename or file.name]
        return await self.options.uploaded_photos.find(
            self.service, source, names, checksum(file), identity
        )


@asynccontextmanager
async def _open_earlier_imports(
    url: str, headers: Mapping[str, str] | None, options: SubmitOptions, journal: Path | None
) -> AsyncIterator[_EarlierImports]:
    async with open_service(url, headers) as service, AsyncExitStack() as stack:
        if journal:  # open a copy, because opening creates, locks and repairs a journal
            copy = Path(stack.enter_context(TemporaryDirectory()), "journal")
            try:
                copyfile(journal, copy)
            except FileNotFoundError:
                pass
            except OSError as error:
                raise SettingsError(f"--journal: cannot read {journal}: {error}") from None
            opened = stack.enter_context(
                open_journal(copy, options.uploaded_photos, shown_url(url))
            )
            options = replace(options, journal=opened)
        yield _EarlierImports(service, await with_preset(service, options))


async def _predict(source: Source, earlier: _EarlierImports | None) -> tuple[Action, str]:
    if source.problem:
        return Action.FAILED, source.problem
    try:
        if isinstance(source.location, Path):
            open_file(source.location).close()
        if earlier is None:
            return Action.NEW, ""
        return await earlier.compare(source)
    except TakenDownError as error:
        return Action.UNCHANGED, describe_takedown(error.takedown)
    except OSError as error:
        return Action.FAILED, error.strerror or str(error)
    except (RefusedError, NotReplacedError) as error:
        return Action.FAILED, error.message


def _notify(notice: str) -> None:
    console.print_message(console.standard_error(), notice)
