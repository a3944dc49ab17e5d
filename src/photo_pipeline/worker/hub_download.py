"""The process that downloads one model from Hugging Face and converts it.

Its arguments are the name of the model, the progress interval, and the folder of models or nothing.
If it fails, it prints why.
The hub's usual variables apply: ``HF_ENDPOINT`` names a mirror, ``HF_HUB_OFFLINE=1`` forbids
downloads, and ``HF_HUB_DOWNLOAD_TIMEOUT`` extends the interval for a slow mirror.
"""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_folder import use_models_folder
from photo_pipeline.worker.model_download import MODELS, TIMEOUT_S

MIN_PROGRESS_BYTES: Final = 256 * 1024  # in 30 s, about 70 kbit/s
CHUNK_BYTES: Final = 64 * 1024  # the library's 10 MiB would hide the progress of a slow download


def main(name: str, interval_s: float) -> int:
    """Install the model *name*; return the exit status."""
    (model,) = (model for model in MODELS if model.name == name)
    # SystemExit passes the library's retries, and lets it delete its partial file.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        model.install(_download(model, interval_s).read_bytes())
    except (Exception, SystemExit) as error:  # noqa: BLE001  # its errors have no class in common
        print(str(error) or type(error).__name__)  # noqa: T201
        return 1
    return 0


def _download(model: HubModel, interval_s: float) -> Path:
    # Both are read once, by the import. Xet writes in bursts, which would look like stalls.
    os.environ.setdefault("HF_HUB_DISABLE_TELEMETRY", "1")
    os.environ["HF_HUB_DISABLE_XET"] = "1"
    from huggingface_hub import constants, file_download  # noqa: PLC0415  # optional

    constants.DOWNLOAD_CHUNK_SIZE = CHUNK_BYTES
    folder = file_download.repo_folder_name(repo_id=model.repository, repo_type="model")
    interval_s = max(interval_s, constants.HF_HUB_DOWNLOAD_TIMEOUT)
    with _requiring_progress(Path(constants.HF_HUB_CACHE, folder), interval_s):
        path = file_download.hf_hub_download(
            model.repository, model.file, revision=model.revision, etag_timeout=TIMEOUT_S
        )
    return Path(path)


@contextmanager
def _requiring_progress(folder: Path, interval_s: float) -> Iterator[None]:
    """Raise SystemExit in the block unless *folder* grows by MIN_PROGRESS_BYTES in each interval.

    The folder also shows the progress of another process, for whose lock this one may be waiting.
    """
    size = _size(folder)

    def check(*_: object) -> None:
        nonlocal size
        before, size = size, _size(folder)
        if size - before < MIN_PROGRESS_BYTES:
            sys.exit(f"less than {MIN_PROGRESS_BYTES // 1024} KiB arrived in {interval_s:g} s")

    signal.signal(signal.SIGALRM, check)
    signal.setitimer(signal.ITIMER_REAL, interval_s, interval_s)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


def _size(folder: Path) -> int:
    total = 0
    for path in folder.rglob("*"):
        with suppress(OSError):  # renamed meanwhile
            total += path.lstat().st_size
    return total


if __name__ == "__main__":
    use_models_folder(Path(sys.argv[3]) if sys.argv[3] else None)
    sys.exit(main(sys.argv[1], float(sys.argv[2])))
