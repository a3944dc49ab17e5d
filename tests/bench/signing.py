"""Measure the cost of Content Credentials: CPU time of reading and of signing, for one photo.

``python tests/bench/signing.py`` signs the renditions that the default preset makes, and reads the
manifest of an upload.
"""

import statistics
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.photos import make_photos
from photo_pipeline.domain.presets.preset import DEFAULT_PRESET, make_presets
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging.content_credentials.certificate import read_certificate
from photo_pipeline.imaging.metadata.manifests import find_manifests
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.execution.signing import sign_picture
from support.certificates import make_certificate
from support.pipeline import make_photo
from support.validators import PRIVATE, created, sign_upload

PHOTOS: Final = 6
ROUNDS: Final = 15


def main() -> None:
    """Measure and print."""
    with TemporaryDirectory() as folder:
        files = make_certificate(Path(folder))
        signer = read_certificate(files.chain, files.key)
        uploads = [
            sign_upload(data, "image/jpeg", files, created("digitalCapture"), PRIVATE)
            for data in make_photos("M", PHOTOS)
        ]
    preset = make_presets({}, {name: load(name) for name in PIPELINE}).named(DEFAULT_PRESET)
    photo = make_photo(PIPELINE, width=4000, height=3000, preset=preset)
    times, reading = [], []
    for upload in uploads * ROUNDS:
        start = time.process_time()
        find_manifests(upload).read(upload)
        reading.append((time.process_time() - start) * 1000)
    for data in make_photos("M", PHOTOS):
        known, pictures = {ORIGINAL: data}, []
        for name in ("resize", "watermark"):
            stage = load(name)
            parameters = stage.typed(preset.stages[name])
            inputs = {wanted: known[wanted] for wanted in stage.reads(parameters)}
            made = stage.transform(inputs, parameters).pictures
            known |= {picture.name: picture.data for picture in made}
            pictures += made
        for _ in range(ROUNDS):
            start = time.process_time()
            for picture in pictures:
                sign_picture(photo, picture, "recipe", signer)
            times.append((time.process_time() - start) * 1000)
    print(f"{statistics.median(times):.1f} ms CPU for the {len(pictures)} signatures of a photo")
    print(f"{statistics.median(reading):.1f} ms CPU to read and validate the manifest of an upload")


if __name__ == "__main__":
    main()
