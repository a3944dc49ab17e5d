"""Lists of hashes as people and programs write them."""

from pathlib import Path

import pytest

from photo_pipeline.cli.remote.blocklist.hash_list import read_hash_list
from photo_pipeline.errors import SettingsError

FILE = "0f" * 32
DCT_HASH = "9c3a5f1e07d2b648"
BLANK = "0000000000000001"


@pytest.mark.parametrize(
    "text",
    [
        f"{FILE}\n{DCT_HASH}\n",
        f"# from the police\r\n\r\n{FILE.upper()}\r\n  0x{DCT_HASH}  ",
        f"\ufeffHash;Bemerkung\n{FILE};oft\n{DCT_HASH};1234567890123456\n",
        f'id,sha256,note\n7,"{FILE}","a, b"\n8,{DCT_HASH},\n',
        f"{FILE}  a photo.jpg\n{DCT_HASH} *other.jpg\n",
        f"SHA256 (a photo.jpg) = {FILE}\n// the rest\n{DCT_HASH} # often\n",
        f'[\n  {{"sha256": "{FILE}"}},\n  {{"value": "{DCT_HASH}"}}\n]\n',
        f"sep=;\nReported pictures;\n;\nhash;note\n{FILE};\n{DCT_HASH};\n",
        f"{FILE}\n{DCT_HASH}\n{BLANK}\n",
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_hashes_are_found_in_every_usual_list(tmp_path: Path, text: str, encoding: str) -> None:
    path = tmp_path / "list.txt"
    path.write_bytes(text.removeprefix("\ufeff" if encoding == "utf-16" else "").encode(encoding))
    assert read_hash_list(path) == [{"sha256": FILE}, {"hash": DCT_HASH}]


def test_both_hashes_of_a_line_describe_one_picture(tmp_path: Path) -> None:
    path = tmp_path / "list.csv"
    path.write_text(f"id,sha256,dct_hash\n1234567890123456,{FILE},{DCT_HASH}\n2,{FILE},{BLANK}\n")
    assert read_hash_list(path) == [{"sha256": FILE, "hash": DCT_HASH}, {"sha256": FILE}]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"{FILE}\n\n{FILE[1:]}\n", "list.txt, line 3: 'f0f0"),
        ("9c3a5f1eO7d2b648\n", "line 1: '9c3a5f1eO7d2b648' has neither a SHA-256"),
        (f"{DCT_HASH}\nspam\n", "line 2: 'spam' has neither"),
        (f"md5\n{'0f' * 16}\n", "line 1: md5 is not supported"),
        (f"hash\n{'0f' * 16}\n", "line 2: an MD5 hash is not supported"),
        (f"perceptual_hash\n{DCT_HASH}\n", "line 1: perceptual_hash is not supported"),
        ("a\n" + "b\n" * 9, "4 more invalid lines\nnothing was added"),
        ("\0\1", "list.txt is neither a picture nor a list"),
    ],
)
def test_wrong_lines_are_named(tmp_path: Path, text: str, message: str) -> None:
    path = tmp_path / "list.txt"
    path.write_text(text)
    with pytest.raises(SettingsError) as error:
        read_hash_list(path)
    assert message in error.value.message


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (f"pdq {FILE}\npdq {FILE}\n", ["line 1: pdq"]),
        (f"signal_type,hash\nPDQ,{FILE}\n", ["line 2: pdq"]),
        (f"pdq_hash,quality\n{FILE},100\n", ["line 1: pdq"]),
        (f"# PDQ hashes\n{FILE}\n", ["line 1: pdq"]),
        (f'{{"type": "photo_pdq", "value": "{FILE}"}}\n', ["line 1: pdq"]),
        (f"sha256,dhash,md5\n{FILE},{DCT_HASH},\n", ["line 1: dhash", "line 1: md5"]),
        (f"{FILE}  pdq.jpg\n{FILE}  pdq/my pdq photo.jpg\nSHA256 (a pdq b.png) = {FILE}\n", []),
        (f"sha256,dct_hash,phash\n{FILE},{DCT_HASH}\n", []),
    ],
)
def test_unsupported_kind_is_named_once(tmp_path: Path, text: str, named: list[str]) -> None:
    path = tmp_path / "pdq.txt"
    path.write_text(text)
    warnings: list[str] = []
    assert read_hash_list(path, warnings.append)[0]["sha256"] == FILE
    beginnings = [each.partition(" is not supported")[0] for each in warnings]
    assert beginnings == [f"pdq.txt, {each}" for each in named]
