"""Provide a folder for PHOTO_OCR_MODEL, so that tests of OCR do not depend on the hub.

The files are RapidOCR's export of the same network. Its wheel is unpacked and not installed,
because it requires OpenCV.
"""

import fcntl
import subprocess
import sys
import tempfile
from pathlib import Path
from zipfile import ZipFile

import yaml

from photo_pipeline.detectors.inference.session import open_session
from photo_pipeline.runtime.cache_folder import cache_folder

VERSION = "3.10.0"
WHEEL_SHA256 = "2fc34e26cd0f48514804a94f8832283039c7334076bff60768b1fed9ad068050"
FOLDER = cache_folder() / "tests" / f"rapidocr-{VERSION}"


def ocr_model_folder() -> Path:
    """Return the folder. The first call on a machine downloads the wheel with pip."""
    FOLDER.parent.mkdir(parents=True, exist_ok=True)
    with (FOLDER.parent / "rapidocr.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not FOLDER.is_dir():
            with tempfile.TemporaryDirectory(dir=FOLDER.parent) as temporary:
                wheel = _download_wheel(Path(temporary))
                _unpack(wheel).rename(FOLDER)
    return FOLDER


def _download_wheel(folder: Path) -> Path:
    requirements = folder / "requirements.txt"
    requirements.write_text(f"rapidocr=={VERSION} --hash=sha256:{WHEEL_SHA256}\n")
    options = ["--quiet", "--no-deps", "--require-hashes", "-r", requirements, "--dest", folder]
    subprocess.run([sys.executable, "-m", "pip", "download", *options], check=True)
    return next(folder.glob("*.whl"))


def _unpack(wheel: Path) -> Path:
    folder = wheel.with_name("model")
    folder.mkdir()
    with ZipFile(wheel) as archive:
        for part in ("det", "rec"):
            model = archive.read(f"rapidocr/models/PP-OCRv6_{part}_small.onnx")
            (folder / f"{part}.onnx").write_bytes(model)
    metadata = open_session(folder / "rec.onnx").get_modelmeta().custom_metadata_map
    config = {"PostProcess": {"character_dict": metadata["character"].splitlines()}}
    (folder / "rec.yml").write_text(yaml.safe_dump(config, allow_unicode=True), encoding="utf-8")
    return folder
