"""``photo-pipeline known``: what it sends, prints and returns."""

import os
import shutil
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.endpoints import blocklist
from photo_pipeline.cli.remote import connection as remote_connection
from photo_pipeline.cli.remote.blocklist import commands
from photo_pipeline.cli.remote.blocklist.commands import (
    add_known,
    list_known,
    remove_known,
)
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline.stages import detect, resize
from support.api import api_over
from support.paths import SAMPLES
from support.pipeline import World

DCT_HASHES = [f"{0x9C3A5F1E07D2B648 + number:016x}" for number in range(5)]
PHOTO = SAMPLES / "cat-small.jpg"


@pytest.fixture
async def url(world: World) -> AsyncIterator[str]:
    async with TestServer(api_over(world)) as server:
        yield str(server.make_url("/"))


async def test_a_list_is_added_in_parts_shown_and_removed(
    url: str,
    world: World,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
) -> None:
    monkeypatch.setattr(commands, "MAX_PICTURES_PER_REQUEST", 2)
    monkeypatch.setattr(remote_connection, "MAX_PAGE_SIZE", 2)
    path = tmp_path / "hashes.txt"
    path.write_text("\r\n".join(["phash", *DCT_HASHES]))
    for message in ("5 added as dct_hash", "0 added, 5 already listed as dct_hash"):
        assert await add_known([path], url, None, label="list-a", as_json=False) == 0
        assert capsys.readouterr().out == f"{message}\n"
    assert await list_known(url, None, label=None, limit=3, as_json=False) == 0
    header, *lines = capsys.readouterr().out.splitlines()
    assert header.split() == ["ID", "Label", "Kind", "By", "Added"]
    assert [line.split()[:4] for line in lines] == [
        [dct_hash, "list-a", "phash64", "-"] for dct_hash in DCT_HASHES[:1:-1]
    ]
    assert await remove_known(DCT_HASHES[:1], url, None, label=None) == 0
    assert await remove_known(DCT_HASHES[:2], url, None, label=None) == 1
    assert f"{DCT_HASHES[0]}: no blocklist entry" in "".join(capsys.readouterr())
    monkeypatch.setattr(blocklist, "MAX_REMOVED", 2)
    assert await remove_known([], url, None, label="list-a") == 0
    assert capsys.readouterr().out == "3 removed\n"
    assert await list_known(url, None, label=None, limit=3, as_json=False) == 0
    assert capsys.readouterr().out == "the blocklist is empty\n"


async def test_kinds_of_hashes_are_named_with_a_warning_for_unsupported_ones(
    url: str, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    path = tmp_path / "hashes.txt"
    path.write_text(f"pdq {1:064x}\npdq {2:064x}\n{3:064x} {DCT_HASHES[0]}\n")
    assert await add_known([path], url, None, label="a", as_json=False) == 0
    printed = capsys.readouterr()
    assert printed.out == "3 added (2 as SHA-256, 1 as SHA-256 and dct_hash)\n"
    assert printed.err.count("warning: hashes.txt, line 1: pdq is not supported") == 1


@pytest.mark.slow
async def test_picture_gets_the_same_hash_as_in_detection(
    url: str, world: World, tmp_path: Path
) -> None:
    picture = tmp_path / "without-suffix"
    shutil.copy(PHOTO, picture)
    assert await add_known([picture], url, None, label="spam", as_json=True) == 0
    (entry,) = world.blocklist.pictures.values()
    made = resize.resize({"original": PHOTO.read_bytes()}, resize.ResizeParameters())
    sizes = {rendition.name: rendition.data for rendition in made.pictures}
    facts = detect.detect(sizes, detect.DetectParameters(detectors=())).facts
    assert entry.hash == facts["dct_hash"]["value"]
    assert entry.fingerprint == facts["fingerprints"]["main"]
    assert await world.blocklist.label_of(BasicHashes(entry.sha256)) == "spam"


@pytest.mark.slow
async def test_wrong_files_add_nothing(url: str, world: World, tmp_path: Path) -> None:
    good, page, broken = (tmp_path / name for name in ("good.txt", "page.html", "broken.jpg"))
    good.write_text(DCT_HASHES[0])
    page.write_text("<html>")
    broken.write_bytes(PHOTO.read_bytes()[:200])
    empty = tmp_path / "empty.txt"
    empty.touch()
    for files, message in (
        ([good, page], "page.html: The file is a web page"),
        ([good, broken], "broken.jpg: "),
        ([empty], "no hashes in"),
        ([tmp_path / "none.txt"], "cannot read .*none.txt: No such file"),
        ([], "FILE is required"),
    ):
        with pytest.raises(SettingsError, match=message):
            await add_known(files, url, None, label="a", as_json=False)
    assert world.blocklist.pictures == {}


async def test_a_removal_needs_ids_or_a_label(url: str) -> None:
    for ids, label in (([], None), (DCT_HASHES, "a")):
        with pytest.raises(SettingsError, match="by id, or a whole list with --label"):
            await remove_known(ids, url, None, label=label)


@contextmanager
def _pipe(content: bytes) -> Iterator[Path]:
    """Yield the path of a pipe with *content*, as a shell's ``<(command)`` does."""
    read_end, write_end = os.pipe()
    with os.fdopen(write_end, "wb") as pipe:
        pipe.write(content)
    with os.fdopen(read_end):
        yield Path(f"/dev/fd/{read_end}")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
async def test_all_hashes_in_a_pipe_are_added(url: str, world: World, encoding: str) -> None:
    hashes = "".join(f"{number:064x}\n" for number in range(1, 101))
    with _pipe(hashes.encode(encoding)) as pipe:
        await add_known([pipe], url, None, label="a", as_json=False)
    assert len(world.blocklist.pictures) == 100


async def test_picture_in_a_pipe_is_refused(url: str, world: World) -> None:
    start_of_photo = PHOTO.read_bytes()[:4096]
    with _pipe(start_of_photo) as pipe, pytest.raises(SettingsError, match="picture as a file"):
        await add_known([pipe], url, None, label="a", as_json=False)
    assert not world.blocklist.pictures
