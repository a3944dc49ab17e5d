"""Save the renditions in a folder."""

import asyncio
import json
import sys
from pathlib import Path

import pytest

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.fake_service import STAGES, Fake, files_in, serving
from support.old_site import old_site


async def test_saved_renditions_mirror_the_folder_and_are_fetched_once(tmp_path: Path) -> None:
    photos, out = tmp_path / "in", tmp_path / "out"
    files_in(photos, "a.jpg", "sub/b.HEIC", "sub/b.JPG")
    async with serving(Fake()) as fake:
        for _ in range(2):
            assert await submit([photos], url=fake.url, save=out) == 0
            assert (len(fake.keys), fake.downloads) == (3, 6)
        names = {path.relative_to(out).as_posix() for path in out.rglob("*.webp")}
        stems = ("a", "sub/b-HEIC", "sub/b-JPG")
        assert names == {f"{stem}-{stage}-40.webp" for stem in stems for stage in STAGES}
        (out / "a-resize-40.webp").unlink()
        assert await submit([photos], url=fake.url, save=out) == 0
        assert (len(fake.keys), fake.downloads) == (3, 7)


async def test_renditions_are_fetched_from_the_given_url_not_the_public_one(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (photo,) = files_in(tmp_path, "a.jpg")
    public_url = PublicUrl("https://out-of-reach.invalid")
    async with serving(Fake(public_url=public_url)) as fake:
        assert await submit([photo], url=fake.url, save=tmp_path / "out", as_json=True) == 0
    assert fake.downloads == len(STAGES)
    (result,) = json.loads(capsys.readouterr().out)
    assert result["renditions"][0]["url"].startswith(f"{public_url}/photos/")


async def test_saved_renditions_are_not_uploaded(tmp_path: Path) -> None:
    files_in(tmp_path, "a.jpg", "sub/b.jpg")
    async with serving(Fake()) as fake:
        for _ in range(2):
            assert await submit([tmp_path], url=fake.url, save=tmp_path) == 0
    assert set(fake.names.values()) == {"a.jpg", "b.jpg"}
    assert [photo.location for photo in PhotoFiles([tmp_path / "sub"])] == [tmp_path / "sub/b.jpg"]


async def test_foreign_file_is_not_overwritten(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    photo, own = files_in(tmp_path, "in/a.jpg", "out/a-resize-40.webp")
    async with serving(Fake()) as fake:
        assert await submit([photo], url=fake.url, save=own.parent) == 1
    assert own.read_bytes() == b"abc"
    assert "unsaved  a.jpg: unwritable_file: a-resize-40.webp already" in capsys.readouterr().out


async def test_a_folder_that_cannot_be_written_is_reported_first(tmp_path: Path) -> None:
    photo, file = files_in(tmp_path, "a.jpg", "file")
    async with serving(Fake()) as fake:
        with pytest.raises(SettingsError, match=r"--save: cannot write to .*/file: "):
            await submit([photo], url=fake.url, save=file)
    assert fake.keys == []


async def test_file_outside_the_base_is_saved_under_its_absolute_path(tmp_path: Path) -> None:
    photo, _, file = files_in(tmp_path, "card/a.jpg", "work/b.jpg", "work/list.csv")
    file.write_text(f"path\n{photo}\n../card/../card/a.jpg\nb.jpg\n")
    out = tmp_path / "work/out"
    async with serving(Fake()) as fake:
        assert await submit([file], url=fake.url, save=out) == 0
    assert {*tmp_path.rglob("*resize*.webp")} == {
        out / "b-resize-40.webp",
        out / photo.parent.relative_to("/") / "a-resize-40.webp",
    }


async def test_saved_names_of_urls_are_distinct_and_have_no_secrets(tmp_path: Path) -> None:
    out, token = tmp_path / "out", "token" * 60
    async with serving(Fake()) as fake, old_site() as (_, url):
        paths = ("c.jpg", f"get?id=1&{token}", f"get?id=2&{token}", "a/b.jpg", "a_b.jpg", "ü" * 200)
        urls = [f"{url}/{path}".replace("://", "://ann:s3cret@") for path in paths]
        for _ in range(2):
            assert await submit(urls, url=fake.url, save=out) == 0
            assert fake.downloads == len(paths) * len(STAGES)
    names = [path.name for path in out.glob("*resize-40.webp")]
    assert len(names) == len(paths)
    assert f"127.0.0.1_{url.rpartition(':')[2]}_c.jpg-resize-40.webp" in names
    assert not [name for name in names if "ann" in name or "s3cret" in name or "token" in name]


async def test_longest_file_names_are_saved(tmp_path: Path) -> None:
    files_in(tmp_path / "in", *(f"{'a' * 250}{n}.jpg" for n in range(2)))
    async with serving(Fake()) as fake:
        assert await submit([tmp_path / "in"], url=fake.url, save=tmp_path / "out") == 0
    assert len([*(tmp_path / "out").glob("aaa*.webp")]) == 2 * len(STAGES)


@pytest.mark.slow
async def test_deeply_nested_folders_are_imported_and_saved(tmp_path: Path) -> None:
    below = [Path("d/" * depth) for depth in range(sys.getrecursionlimit() + 100)]
    photos, out = tmp_path / "in", tmp_path / "out"
    for folder in below:
        (photos / folder).mkdir()
    try:
        files_in(photos / below[-1], "a.jpg")
        async with serving(Fake()) as fake:
            assert await submit([photos], url=fake.url, save=out) == 0
        assert (out / below[-1] / "a-resize-40.webp").is_file()
    finally:  # pytest's own cleanup is recursive
        await (await asyncio.create_subprocess_exec("rm", "-rf", photos, out)).wait()
