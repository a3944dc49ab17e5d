"""The process that downloads one model from Hugging Face and converts it.

Its arguments are the name of the model (or a classifier's repository), the interval within which it
must make progress, and the models folder (may be empty). If it fails, it prints the arguments of a
DownloadError as JSON.

The hub's usual variables apply: ``HF_ENDPOINT`` names a mirror, ``HF_HUB_OFFLINE=1`` forbids
downloads, and ``HF_HUB_DOWNLOAD_TIMEOUT`` extends the interval for a slow mirror.

A model may be only a byte range of a file, which ``hf_hub_download`` would fetch and keep whole.
From a mirror without ranges, the download is 1.5 GB for the image model, 1.9 GB for the text model.
Converting a model takes a few seconds and up to 520 MiB of memory.
"""

import fcntl
import functools
import json
import mmap
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from importlib import import_module
from pathlib import Path
from typing import Any, BinaryIO, Final

from photo_pipeline.detectors.inference.classifier_files import (
    CONFIG,
    NO_ONNX,
    ONNX_FILES,
    PREPROCESSOR,
    REPOSITORY,
    classifier_folder,
)
from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_folder import prepare_path
from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.detectors.inference.problems import ModelUnavailableError
from photo_pipeline.detectors.models import verification_problem
from photo_pipeline.pipeline.model_download.download import MAX_DOWNLOAD_S, MODELS, DownloadError
from photo_pipeline.runtime.http.retry_after import retry_after_s
from photo_pipeline.runtime.settings import WorkSettings

MIN_PROGRESS_BYTES: Final = 256 * 1024  # in 30 s, about 70 kbit/s
RECONNECT_DELAY_S: Final = 0.5
MAX_RETRIES: Final = 4  # of a request that gets no response or a server error; 7.5 s in all
RETRIED_STATUSES: Final = (408, 500, 502, 503, 504)  # the parent waits after a 429, and says so
DEFAULT_RESET_S: Final = 60.0  # for a 429 that does not say when the limit ends


def main(name: str, interval_s: float) -> int:
    os.environ.setdefault("HF_HUB_DISABLE_TELEMETRY", "1")  # read once, by the library's import
    os.environ.setdefault("HF_HUB_VERBOSITY", "error")  # its lines would bypass the parent's log
    os.environ.setdefault("HF_HUB_DISABLE_PROGRESS_BARS", "1")
    os.environ.setdefault("HF_HUB_DISABLE_XET", "1")  # it needs other hosts, and a cache of its own
    limit_etag_timeout()
    # Turn SIGTERM into SystemExit: temporary files are cleaned up, and the library does not retry.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        if repository := REPOSITORY.fullmatch(name):
            install_classifier(repository["name"], repository["revision"], classifier_folder(name))
        else:
            install(next(model for model in MODELS if model.name == name), interval_s)
    except (Exception, SystemExit) as error:  # noqa: BLE001  # the parent needs every reason
        reason = " ".join(str(error).split()) or type(error).__name__
        print(json.dumps([reason, getattr(error, "reset_s", 0)]))  # noqa: T201
        return 1
    return 0


def limit_etag_timeout() -> None:
    """Lower a huge ``HF_HUB_ETAG_TIMEOUT``, because epoll refuses more than 24 days.

    The hub's library reads the variable once, so call this before its import.
    """
    timeout = os.environ.get("HF_HUB_ETAG_TIMEOUT", "")
    if timeout.isdecimal() and int(timeout) > MAX_DOWNLOAD_S:
        os.environ["HF_HUB_ETAG_TIMEOUT"] = f"{MAX_DOWNLOAD_S:.0f}"


def install(model: HubModel, interval_s: float) -> None:
    """Install *model*, or wait for another process that installs it; resume a partial download.

    Raises disk and network errors, and SystemExit if too little arrives in *interval_s*.
    """
    path = prepare_path(model.partial_name)
    with path.open("a+b") as partial:
        fcntl.flock(partial, fcntl.LOCK_EX)
        for leftover in path.parent.glob(f".{model.stored_name}.*"):  # from a killed conversion
            leftover.unlink(missing_ok=True)
        needs_install = verification_problem(model) is not None
        if needs_install and not _install_from_hub_cache(model):
            is_resumed = partial.seek(0, os.SEEK_END) > 0
            remaining_bytes = model.size - partial.tell()
            room_for_converted = model.size // 2
            _require_space(path.parent, remaining_bytes + room_for_converted)
            try:
                _download_and_convert(model, partial, interval_s)
            except ModelUnavailableError:
                if not is_resumed:
                    raise
                # The resumed part may have been damaged. The file is empty now, so start over.
                _download_and_convert(model, partial, interval_s)
        # Delete only on success: after a failure, a process waiting for the lock resumes this file.
        path.unlink(missing_ok=True)


def install_classifier(repository: str, revision: str | None, folder: Path) -> None:
    """Download an image classifier. Its *folder* appears only when it is complete."""
    incomplete = prepare_path(f"{folder.name}.incomplete")
    fetch = functools.partial(_fetch_whole, repository, revision, incomplete)
    with prepare_path(f".{folder.name}.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if folder.is_dir():  # another process was faster
            return
        if not fetch(CONFIG):
            raise DownloadError(f"the hub has no such repository or revision, or it lacks {CONFIG}")
        model = next(filter(fetch, ONNX_FILES), None)  # the first file that exists
        if not model:
            raise DownloadError(NO_ONNX)
        if not fetch(PREPROCESSOR):
            raise DownloadError(f"it has no {PREPROCESSOR}")
        for external_data in (f"{model}_data", f"{model}.data"):  # from optimum, from PyTorch
            fetch(external_data)
        shutil.rmtree(incomplete / ".cache")  # the library's locks and interrupted downloads
        incomplete.rename(folder)


def _fetch_whole(repository: str, revision: str | None, folder: Path, file: str) -> bool:
    """Download a *file* of unknown size and hash into *folder*; return whether it exists."""
    from huggingface_hub import hf_hub_download, utils  # noqa: PLC0415  # optional

    try:
        hf_hub_download(repository, file, revision=revision, local_dir=folder)
    except OSError as error:
        cause = error.__cause__ or error  # the library reports many errors as a lost connection
        if (response := getattr(cause, "response", None)) is None:
            raise DownloadError(str(cause)) from error
        if response.status_code == HTTPStatus.NOT_FOUND:
            return False
        _raise_for_status(response, utils)
    return True


def _install_from_hub_cache(model: HubModel) -> bool:
    """Install *model* from huggingface_hub's own cache; return whether it was there and intact."""
    from huggingface_hub import try_to_load_from_cache  # noqa: PLC0415  # optional

    cached = try_to_load_from_cache(model.repository, model.file, revision=model.revision)
    if isinstance(cached, str):
        with suppress(ModelUnavailableError), Path(cached).open("rb") as file:
            model.install(_mapped(file)[model.start : model.start + model.size])
            return True
    return False


def _require_space(folder: Path, size: int) -> None:
    """Raise OSError instead of filling a disk that may also contain the photos."""
    if (free := shutil.disk_usage(folder).free) < size:
        raise OSError(f"{folder} has {free // 10**6} MB free, but {size // 10**6} MB are needed")


def _download_and_convert(model: HubModel, partial: BinaryIO, interval_s: float) -> None:
    """Download the rest of *partial* and install it. Truncate the file if its hash is wrong."""
    if partial.tell() < model.size:
        _download(model, partial, interval_s)
    try:
        model.install(_mapped(partial))
    except ModelUnavailableError:
        partial.seek(0)
        partial.truncate()
        raise


def _mapped(file: BinaryIO) -> memoryview:
    if os.fstat(file.fileno()).st_size == 0:  # mmap refuses empty files
        return memoryview(b"")
    return memoryview(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ))


def _download(model: HubModel, partial: BinaryIO, interval_s: float) -> None:
    """Append the missing bytes to *partial*. Once the hub has responded, reconnect as needed."""
    from huggingface_hub import constants, hf_hub_url  # noqa: PLC0415  # optional

    utils: Any = import_module("huggingface_hub.utils")  # mypy does not see its lazy exports
    url = hf_hub_url(model.repository, model.file, revision=model.revision)
    headers = utils.build_hf_headers() | {"Accept-Encoding": "identity"}
    timeout_s = constants.HF_HUB_DOWNLOAD_TIMEOUT
    end = model.start + model.size
    request = {
        "timeout": timeout_s,
        "max_retries": MAX_RETRIES,
        "base_wait_time": RECONNECT_DELAY_S,
        "retry_on_exceptions": (utils.httpx.NetworkError, utils.httpx.RemoteProtocolError),
        "retry_on_status_codes": RETRIED_STATUSES,
    }
    responded = False
    with _requiring_progress(max(interval_s, timeout_s)) as count_bytes:
        while (first := model.start + partial.tell()) < end:
            headers["Range"] = f"bytes={first}-{end - 1}"
            try:
                with utils.http_stream_backoff("GET", url, headers=headers, **request) as response:
                    _raise_for_status(response, utils)
                    responded = True
                    is_range = response.status_code == HTTPStatus.PARTIAL_CONTENT
                    body_start = first if is_range else 0  # some mirrors send the whole file
                    wanted = range(first, end)
                    body_end = _append(
                        response.iter_bytes(), body_start, wanted, partial, count_bytes
                    )
                    # A 206 may have only a part of the range, so the loop asks for the rest. That
                    # cannot help after a whole file, or after a response without any bytes.
                    if not is_range or body_end == first:
                        return
            except utils.httpx.TransportError:
                if not responded:
                    raise
                time.sleep(RECONNECT_DELAY_S)


def _append(
    chunks: Iterator[bytes],
    offset: int,
    wanted: range,
    partial: BinaryIO,
    count_bytes: Callable[[int], None],
) -> int:
    """Append the *wanted* bytes of a remote file to *partial*; return the offset that was reached.

    The *chunks* begin at *offset* in the remote file.
    """
    for chunk in chunks:
        count_bytes(len(chunk))
        skip = max(wanted.start - offset, 0)
        partial.write(chunk[skip : wanted.stop - offset])
        partial.flush()
        offset += len(chunk)
        if offset >= wanted.stop:
            break
    return offset


def _raise_for_status(response: Any, utils: Any) -> None:
    """Raise DownloadError unless *response* is a success. The library's messages are too long."""
    reason = f"{response.url.host} responded with {response.status_code} {response.reason_phrase}"
    if response.status_code == HTTPStatus.TOO_MANY_REQUESTS:
        reset_s = retry_after_s(response.headers.get("Retry-After")) or DEFAULT_RESET_S
        limit = utils.parse_ratelimit_headers(response.headers)
        if limit and limit.remaining == 0:
            reset_s = limit.reset_in_seconds + 1  # the header has whole seconds
        raise DownloadError(f"{reason} for {reset_s:.0f} s; HF_TOKEN raises the limit", reset_s)
    if response.status_code == HTTPStatus.UNAUTHORIZED:  # also for a repository that does not exist
        raise DownloadError(f"{reason}; check the repository's name and HF_TOKEN")
    if not response.is_success:
        raise DownloadError(reason)


@contextmanager
def _requiring_progress(interval_s: float) -> Iterator[Callable[[int], None]]:
    """Yield a function that counts bytes; raise SystemExit if too few arrive in an interval."""
    received = 0

    def count(size: int) -> None:
        nonlocal received
        received += size

    def check(*_: object) -> None:
        nonlocal received
        if received < MIN_PROGRESS_BYTES:
            sys.exit(f"less than {MIN_PROGRESS_BYTES // 1024} KiB arrived in {interval_s:g} s")
        received = 0

    previous = signal.signal(signal.SIGALRM, check)
    signal.setitimer(signal.ITIMER_REAL, interval_s, interval_s)
    try:
        yield count
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


if __name__ == "__main__":
    model_name, interval, models_dir = sys.argv[1:4]
    use_model_settings(WorkSettings(models_dir=Path(models_dir) if models_dir else None))
    sys.exit(main(model_name, float(interval)))
