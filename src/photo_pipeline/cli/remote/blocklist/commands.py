"""List, add and remove blocklist entries: the command ``photo-pipeline known``."""

from collections import Counter
from collections.abc import Sequence
from itertools import islice
from pathlib import Path
from typing import Final

from photo_pipeline.cli.remote.blocklist.hash_list import Hashes, read_hash_list
from photo_pipeline.cli.remote.connection import Headers, Json, open_service, read_pages
from photo_pipeline.client import Client, RefusedError
from photo_pipeline.client.files import open_file
from photo_pipeline.domain.values.pictures.formats import recognise
from photo_pipeline.errors import PhotoPipelineError, SettingsError
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.runtime.console import (
    minute,
    print_json,
    print_message,
    print_table,
    standard_error,
    standard_output,
)

FAILED: Final = 1
MAX_PICTURES_PER_REQUEST: Final = 5000  # the API's limit
MAX_FINGERPRINTS_PER_REQUEST: Final = 200  # each has 1.6 kB, and up to 192 keys to index
_HASH_NAMES: Final = {"sha256": "SHA-256", "hash": "dct_hash"}


async def list_known(
    url: str, headers: Headers, *, label: str | None, limit: int, as_json: bool
) -> int:
    async with open_service(url, headers) as service:
        items = await read_pages(service, "known", {"label": label} if label else {}, limit)
    out = standard_output()
    if as_json:
        print_json(out, {"items": items})
    elif items:
        titles = (("ID", "Label"), ("Kind", "By"), ("Added",))
        print_table(out, titles, *map(_row, items))
    else:
        print_message(out, "the blocklist is empty")
    return 0


def _row(item: Json) -> Sequence[Sequence[str]]:
    return ((item["id"], item["label"]), (item["kind"], item["by"] or "-"), (minute(item["at"]),))


async def add_known(
    files: Sequence[Path], url: str, headers: Headers, *, label: str, as_json: bool
) -> int:
    """Add *files*, which are pictures or hash lists, to the blocklist."""
    pictures = await _read_hashes(files)
    has_fingerprints = any("fingerprint" in each for each in pictures)
    chunk_size = MAX_FINGERPRINTS_PER_REQUEST if has_fingerprints else MAX_PICTURES_PER_REQUEST
    unsent_pictures = iter(pictures)
    counts = {"added": 0, "changed": 0}
    async with open_service(url, headers) as service:
        while chunk := list(islice(unsent_pictures, chunk_size)):
            body = {"label": label, "pictures": chunk}
            response = await service.call("POST", "known", body=body)
            counts = {name: number + response[name] for name, number in counts.items()}
    if as_json:
        print_json(standard_output(), counts)
        return 0
    text = f"{counts['added']:,} added"
    if counts["changed"]:
        text += f", {counts['changed']:,} already listed"
    print_message(standard_output(), f"{text} {_taken_for(pictures)}")
    return 0


def _taken_for(pictures: Sequence[Hashes]) -> str:
    """Return what the values were taken for, such as "as SHA-256"."""
    counts = Counter(map(_kind, pictures))
    if len(counts) == 1:
        return f"as {_kind(pictures[0])}"
    kinds = ", ".join(f"{count:,} as {kind}" for kind, count in counts.items())
    return f"({kinds})"


def _kind(hashes: Hashes) -> str:
    if "fingerprint" in hashes:
        return "picture"
    return " and ".join(name for field, name in _HASH_NAMES.items() if field in hashes)


def _warn(text: str) -> None:
    print_message(standard_error(), f"warning: {text}")


async def _read_hashes(files: Sequence[Path]) -> list[Hashes]:
    """Return the hashes of all pictures in *files*; raise SettingsError if there are none."""
    if not files:
        raise SettingsError("FILE is required: a picture, or a text file of hashes")
    pictures: list[Hashes] = []
    image_files: list[Path] = []
    for path in files:
        if _is_picture(path):
            image_files.append(path)
        else:
            pictures += read_hash_list(path, _warn)
    if image_files:
        pictures += await _hash_pictures(image_files)
    if not pictures:
        raise SettingsError(f"no hashes in {', '.join(map(str, files))}")
    return pictures


def _is_picture(path: Path) -> bool:
    """Return whether *path* is a picture; raise SettingsError if unreadable or unsupported."""
    try:
        if path.is_fifo():
            return False  # a pipe can be read only once, so it must be a list
        with open_file(path) as file:
            head = file.read(HEAD_BYTES)
    except OSError as error:
        raise SettingsError(f"cannot read {path}: {error.strerror}") from error
    if recognise(head) is None:
        return False
    try:
        sniff(head)  # raises if the format is known but not supported
    except PhotoPipelineError as error:
        raise SettingsError(f"{path}: {error.message}") from error
    return True


async def _hash_pictures(files: Sequence[Path]) -> list[Hashes]:
    # Imported late, because that module loads the image decoders.
    from photo_pipeline.cli.remote.blocklist.picture import hashing

    pictures: list[Hashes] = []
    async with hashing() as hashes_of:
        for path in files:
            try:
                pictures.append(await hashes_of(path))
            except PhotoPipelineError as error:
                raise SettingsError(f"{path}: {error.message}") from error
    return pictures


async def remove_known(ids: Sequence[str], url: str, headers: Headers, *, label: str | None) -> int:
    if bool(ids) == bool(label):  # both or neither
        raise SettingsError("select pictures by id, or a whole list with --label")
    async with open_service(url, headers) as service:
        if label:
            return await _remove_by_label(service, label)
        return await _remove_by_id(service, ids)


async def _remove_by_label(service: Client, label: str) -> int:
    removed_count = 0
    has_more = True
    while has_more:  # the service limits how many it removes per request
        response = await service.call("DELETE", "known", query={"label": label})
        removed_count += response["removed"]
        has_more = response["more"]
    print_message(standard_output(), f"{removed_count:,} removed")
    return 0 if removed_count else FAILED


async def _remove_by_id(service: Client, ids: Sequence[str]) -> int:
    out = standard_output()
    status = 0
    for picture_id in ids:
        try:
            await service.call("DELETE", "known", picture_id)
            print_message(out, f"{picture_id}: removed")
        except RefusedError as error:
            print_message(standard_error(), f"{picture_id}: {error.message}")
            status = FAILED
    return status
