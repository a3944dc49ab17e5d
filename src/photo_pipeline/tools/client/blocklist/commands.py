"""List, add and remove known pictures: ``photo-pipeline known``."""

from collections.abc import Mapping, Sequence
from itertools import islice
from pathlib import Path
from typing import Any, Final

from photo_pipeline.domain.pictures.formats import recognise
from photo_pipeline.errors import PhotoPipelineError, SettingsError
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.tools.client.blocklist.hash_list import Hashes, read_hash_list
from photo_pipeline.tools.client.console import (
    minute,
    print_json,
    print_message,
    print_table,
    standard_error,
    standard_output,
)
from photo_pipeline.tools.client.errors import RefusedError
from photo_pipeline.tools.client.service import explained

FAILED: Final = 1
AT_ONCE: Final = 5000  # pictures in a request; the service accepts no more
_PAGE: Final = 200  # entries; likewise

Headers = Mapping[str, str] | None


async def list_known(
    url: str, headers: Headers, *, label: str | None, limit: int, as_json: bool
) -> int:
    """Print the newest *limit* known pictures; return the exit status."""
    items: list[dict[str, Any]] = []
    query = {"limit": str(min(limit, _PAGE)), **({"label": label} if label else {})}
    async with explained(url, headers) as service:
        while len(items) < limit:
            page = await service.call("GET", "known", query=query)
            items += page["items"]
            if not page["next_cursor"]:
                break
            query["cursor"] = page["next_cursor"]
    out = standard_output()
    if as_json:
        print_json(out, {"items": items[:limit]})
    elif items:
        titles = (("ID", "Label"), ("Kind", "By"), ("Added",))
        print_table(out, titles, *map(_row, items[:limit]))
    else:
        print_message(out, "no known pictures")
    return 0


def _row(item: Mapping[str, Any]) -> Sequence[Sequence[str]]:
    who = item["by"] or "-"
    return ((item["id"], item["label"]), (item["kind"], who), (minute(item["at"]),))


async def add_known(
    files: Sequence[Path], url: str, headers: Headers, *, label: str, as_json: bool
) -> int:
    """Keep the pictures in *files* out, which are pictures or lists of hashes."""
    pictures = await _read(files)
    waiting, counts = iter(pictures), {"added": 0, "changed": 0}
    async with explained(url, headers) as service:
        while some := list(islice(waiting, AT_ONCE)):
            body = {"label": label, "pictures": some}
            answer = await service.call("POST", "known", body=body)
            counts = {name: number + answer[name] for name, number in counts.items()}
    if as_json:
        print_json(standard_output(), counts)
        return 0
    text = f"{counts['added']:,} added"
    if counts["changed"]:
        text += f", {counts['changed']:,} known before"
    print_message(standard_output(), text)
    return 0


async def _read(files: Sequence[Path]) -> list[Hashes]:
    """Return the hashes of all pictures in *files*; raise SettingsError if there is none."""
    if not files:
        raise SettingsError("FILE is missing: a picture, or a text file with hashes")
    pictures: list[Hashes] = []
    photos: list[Path] = []
    for path in files:
        try:
            with path.open("rb") as file:
                head = file.read(HEAD_BYTES)
        except OSError as error:
            raise SettingsError(f"cannot read {path}: {error.strerror}") from error
        if recognise(head) is None:
            pictures += read_hash_list(path)
            continue
        try:
            sniff(head)
        except PhotoPipelineError as error:
            raise SettingsError(f"{path}: {error.message}") from error
        photos.append(path)
    if photos:
        # Only now, because it loads the libraries that decode pictures.
        from photo_pipeline.tools.client.blocklist.picture import hashing  # noqa: PLC0415

        async with hashing() as hashes_of:
            for path in photos:
                try:
                    pictures.append(await hashes_of(path))
                except PhotoPipelineError as error:
                    raise SettingsError(f"{path}: {error.message}") from error
    if not pictures:
        raise SettingsError(f"no hashes in {', '.join(map(str, files))}")
    return pictures


async def remove_known(ids: Sequence[str], url: str, headers: Headers, *, label: str | None) -> int:
    """Let pictures in again, by their *ids* or by *label*; return the exit status."""
    if bool(ids) is bool(label):
        raise SettingsError("select pictures by their ids, or all of a list by --label")
    out, status = standard_output(), 0
    async with explained(url, headers) as service:
        if label:
            removed, more = 0, True
            while more:
                answer = await service.call("DELETE", "known", query={"label": label})
                removed, more = removed + answer["removed"], answer["more"]
            print_message(out, f"{removed:,} removed")
            return 0 if removed else FAILED
        for picture_id in ids:
            try:
                await service.call("DELETE", "known", picture_id)
                print_message(out, f"{picture_id}: removed")
            except RefusedError as error:
                print_message(standard_error(), f"{picture_id}: {error.message}")
                status = FAILED
    return status
