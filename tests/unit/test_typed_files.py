"""Configuration files mean the same in every common encoding and layout."""

import codecs
import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any
from unicodedata import normalize

import pytest

from photo_pipeline.detectors.inference.object_model import read_class_names
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.settings import read_settings

ENCODINGS: Mapping[str, Callable[[str], bytes]] = {
    "UTF-8": str.encode,
    "UTF-8 with a BOM": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: codecs.BOM_UTF16_LE + text.encode("utf-16-le"),
    "UTF-16, big-endian": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
}
LINES: Mapping[str, Callable[[str], str]] = {
    "Unix lines": str,
    "Windows lines": lambda text: text.replace("\n", "\r\n"),
    "old Mac lines": lambda text: text.replace("\n", "\r"),
    "mixed lines": lambda text: text.replace("\n", "\r\n", 1),
    "no end of the last line": str.rstrip,
    "blank lines": lambda text: "\n" + text.replace("\n", "\n\n") + "\n\n",
    "spaces at the ends": lambda text: text.replace("\n", "  \n") + " \t\n",
    "indented": lambda text: "".join(f"  {line}\n" for line in text.splitlines()),
    "a comment first": lambda text: f"# Ours, since 2024\n{text}",
}


def _saved(text: str) -> dict[str, bytes]:
    """Return *text* with every kind of lines in every encoding."""
    return {
        f"{lines}, {encoding}": encode(write(text))
        for lines, write in LINES.items()
        for encoding, encode in ENCODINGS.items()
    }


PRESETS = """\
[shop]
description = "Für Gäste"
gate = "hold"
resize.sizes = [1600, 800]
resize.metadata.keep = ["licence", "copyright"]
watermark.position = "top-left"
watermark.text = "© Café"
watermark.encoding = { format = "jpeg", background = "#ffffff", progressive = true }
detect.colours = 7
"""


def _respelled(*changes: tuple[str, str]) -> bytes:
    text = PRESETS
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    return text.encode()


PRESET_FORMS = _saved(PRESETS) | {
    "jpg": _respelled(('"jpeg"', '"jpg"')),
    "capitals": _respelled(('"jpeg"', '"JPEG"'), ('"hold"', '"HOLD"'), ("top-left", "Top-Left")),
    "a space for a hyphen": _respelled(("top-left", "top left")),
    "an underscore for a hyphen": _respelled(("top-left", "top_left")),
    "another word": _respelled(("top-left", "upper left")),
    "full-width letters": _respelled(('"hold"', '"\uff48\uff4f\uff4c\uff44"')),
    "a period": _respelled(('"hold"', '"hold."')),
    "American words": _respelled(("licence", "license")),
    "American keys": _respelled(("colours", "colors")),
    "keys in capitals": _respelled(("resize.", "Resize."), ("sizes", "Sizes")),
    "a short colour": _respelled(("#ffffff", "#FFF")),
    "a colour's name": _respelled(("#ffffff", "White")),
    "numbers as text": _respelled(("[1600, 800]", '["1600", "800"]')),
    "a list as text": _respelled(("[1600, 800]", '"1600, 800"')),
    "single quotes": _respelled(('"', "'")),
    "curly quotes": _respelled(('"Für Gäste"', "\u201cFür Gäste\u201d")),
    "no-break spaces": _respelled((" = ", "\u00a0= ")),
    "no spaces": _respelled((" = ", "=")),
    "comments after values": _respelled(("colours = 7", "colours = 7  # enough")),
    "a code fence": f"```toml\n{PRESETS}```\n".encode(),
}


@pytest.fixture(scope="module")
def shop(tmp_path_factory: pytest.TempPathFactory) -> tuple[Any, ...]:
    return _shop(tmp_path_factory.mktemp("reference"), PRESETS.encode())


def _shop(folder: Path, data: bytes) -> tuple[Any, ...]:
    path = folder / "presets.toml"
    path.write_bytes(data)
    preset = read_plans(read_settings({"PHOTO_PRESETS_FILE": str(path)})).presets.named("shop")
    return preset.description, preset.gate, preset.stages


@pytest.mark.slow
@pytest.mark.parametrize("form", PRESET_FORMS)
def test_presets(form: str, tmp_path: Path, shop: tuple[Any, ...]) -> None:
    assert _shop(tmp_path, PRESET_FORMS[form]) == shop


LABELS = ("Ameise", "Käfer, große", "Katze", "Nr. 5")
LABEL_FORMS = _saved("\n".join(LABELS) + "\n") | {
    "quotes": "".join(f'"{name}"\n' for name in LABELS).encode(),
    "quotes and commas": "".join(f"'{name}',\n" for name in LABELS).encode(),
    "bullets": "".join(f"- {name}\n" for name in LABELS).encode(),
    "numbers": "".join(f"{n} {name}\n" for n, name in enumerate(LABELS)).encode(),
    "numbers as in YAML": "".join(f"  {n}: {name}\n" for n, name in enumerate(LABELS)).encode(),
    "accents apart, as on macOS": normalize("NFD", "\n".join(LABELS)).encode(),
}


@pytest.mark.parametrize("form", LABEL_FORMS)
def test_labels(form: str, tmp_path: Path) -> None:
    (tmp_path / "labels.txt").write_bytes(LABEL_FORMS[form])
    assert read_class_names(tmp_path / "labels.txt") == LABELS


URLS = ("https://a.example/hook?x=1;y=2", "http://b.example:8080/a", "https://c.example/#in")
URL_FORMS = _saved("\n".join(URLS) + "\n") | {
    "commas": ",".join(URLS).encode(),
    "commas and spaces": ", ".join(URLS).encode(),
    "semicolons": ";".join(URLS).encode(),
    "semicolons and spaces": " ; ".join(URLS).encode(),
    "spaces": " ".join(URLS).encode(),
    "tabs": "\t".join(URLS).encode(),
    "commas at the ends": ",\n".join((*URLS, "")).encode(),
    "quotes around all": f'"{",".join(URLS)}"'.encode(),
    "quotes around each": ", ".join(f'"{url}"' for url in URLS).encode(),
    "curly quotes": ", ".join(f"\u201c{url}\u201d" for url in URLS).encode(),
    "a JSON list": json.dumps(URLS).encode(),
    "bullets": "".join(f"- {url}\n" for url in URLS).encode(),
    "comments": "".join(f"{url}  # ours\n" for url in URLS).encode(),
    "one commented out": f"#https://old.example\n{' '.join(URLS)}".encode(),
    "schemes in capitals": " ".join(URLS).replace("http", "HTTP").encode(),
}


@pytest.mark.parametrize("form", URL_FORMS)
@pytest.mark.slow
def test_webhook_urls(form: str, tmp_path: Path) -> None:
    (tmp_path / "urls").write_bytes(URL_FORMS[form])
    settings = read_settings(
        {
            "PHOTO_WEBHOOK_URLS_FILE": str(tmp_path / "urls"),
            "PHOTO_WEBHOOK_SECRET": "whsec_MDEyMzQ1Njc4OWFiY2RlZg",
        }
    )
    assert settings.notify.webhook_urls == URLS
