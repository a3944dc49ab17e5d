"""Run the whole pipeline in one process, with embedded servers."""

import asyncio
import os
import shlex
import sys
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from copy import replace
from pathlib import Path
from typing import Final

import structlog

from photo_pipeline.cli.submit.command import submit
from photo_pipeline.cli.submit.sources.files import PhotoFiles
from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.nsfw_files import NSFW_WEIGHTS, open_nsfw_problem
from photo_pipeline.detectors.inference.problems import ModelProblem
from photo_pipeline.detectors.models import TEXT_MODELS, problems, text_model_problem
from photo_pipeline.embedded.process import Server
from photo_pipeline.embedded.servers import embedded_servers, find_binaries
from photo_pipeline.errors import SettingsError
from photo_pipeline.migrations.signing_secret import import_signing_secret
from photo_pipeline.pipeline.model_download.download import (
    DownloadError,
    detector_models,
    download_missing_models,
    nsfw_models,
)
from photo_pipeline.roles import expand_roles, run_roles
from photo_pipeline.roles.resources import installed_subscribers
from photo_pipeline.runtime.lifecycle import (
    cancel_all,
    run_in_background,
    run_until,
    stop_on_signals,
)
from photo_pipeline.runtime.settings import Settings

log = structlog.get_logger()

SAMPLES: Final = Path(__file__).parents[1] / "samples"
ENV_FILE: Final = "servers.env"
"""A file with the servers' URLs and the settings that must be the same, for other processes."""


async def run_embedded(roles: Sequence[str], settings: Settings, data: Path) -> None:
    with stop_on_signals() as stop:
        async with _with_embedded_servers(settings, data, stop) as embedded:

            def on_ready(url: str | None) -> None:
                _write_env_file(embedded, data, url)
                _print(f"ready: {url}" if url else "ready")

            await run_roles(roles, embedded, stop, on_ready=on_ready)


async def run_demo(
    paths: Sequence[Path], settings: Settings, data: Path, *, keep_serving: bool
) -> int:
    """Start everything, submit *paths* or else the samples, and return the exit status."""
    paths = paths or sorted(SAMPLES.glob("*.jpg"))
    missing_paths = [path for path in paths if not path.exists()]
    if missing_paths or next(iter(PhotoFiles(paths)), None) is None:
        raise SettingsError(f"no photos found at {', '.join(map(str, missing_paths or paths))}")
    if (folder := demo_folder(data)) != data:
        print(f"{data} has a site, so the demo uses {folder}", file=sys.stderr)  # noqa: T201
        data = folder
    # Later demos act like "submit --again", because the code of a stage may have changed. The first
    # demo uploads normally, so that "photo-pipeline submit" recognizes its photos.
    has_run_before = (data / "photos/originals").exists()
    roles = expand_roles("all", installed_subscribers(settings.broker))
    print("starting RabbitMQ, MongoDB and the pipeline", file=sys.stderr)  # noqa: T201
    with stop_on_signals() as stop:
        async with AsyncExitStack() as stack:
            # The models arrive while the servers are installed and start.
            download = asyncio.create_task(_download_first(settings))
            stack.push_async_callback(cancel_all, download)
            if await run_until(stop, find_binaries(data)) is None:
                raise _interrupted("installing the servers")
            embedded = await stack.enter_async_context(_with_embedded_servers(settings, data, stop))
            await run_until(stop, asyncio.wait([download]))
            if not download.done():
                raise _interrupted("downloading the models")
            download.result()  # raises its error, if any

            url = await stack.enter_async_context(_running_roles(roles, embedded, stop))
            if url is None:
                return 1
            headers = settings.access.key_headers
            status = await submit(paths, url=url, again=has_run_before, headers=headers)
            if keep_serving and not stop.is_set():
                _write_env_file(embedded, data, url)
                _print(f"serving on {url}, API documentation on {url}/docs; stop with Ctrl+C")
                _print(f"see the photos in a browser: {url}")
                await stop.wait()
    return status


def demo_folder(data: Path) -> Path:
    """Return the demo's data folder. A site's photos must never be served without its keys."""
    return data / "demo" if (data / "site").exists() else data


def _interrupted(step: str) -> InterruptedError:
    return InterruptedError(f"{step} was interrupted; the next run tries again")


@asynccontextmanager
async def _running_roles(
    roles: Sequence[str], settings: Settings, stop: asyncio.Event
) -> AsyncIterator[str | None]:
    """Run *roles* during the block; yield the API's URL, or None if they end before it is ready.

    Leaving the block stops the roles, and raises their error, if any.
    """
    ready_url: asyncio.Future[str | None] = asyncio.get_running_loop().create_future()
    task = asyncio.create_task(run_roles(roles, settings, stop, on_ready=ready_url.set_result))
    task.add_done_callback(lambda _: ready_url.cancel())  # ends the wait if the start fails
    try:
        await asyncio.wait([ready_url])
        if ready_url.cancelled():
            yield None
        else:
            yield ready_url.result() or ""
    finally:
        stop.set()
        await task


async def _download_first(settings: Settings) -> None:
    """Download the models that the photos would wait for, and announce the text model."""
    model_problems = [*problems().values(), *(model.problem() for model in nsfw_models())]
    if ModelProblem.NOT_DOWNLOADED in model_problems:
        size_mb = _megabytes(model for model in detector_models() if model.problem())
        print(f"downloading detection models (first run only): {size_mb} MB", file=sys.stderr)  # noqa: T201
        if failures := await download_missing_models(show_bars=True, log_failures=False):
            print(_describe_failures(failures), file=sys.stderr)  # noqa: T201
    needs_text_model = settings.work.understanding == "search"
    if needs_text_model and text_model_problem() is ModelProblem.NOT_DOWNLOADED:
        size_mb = _megabytes(TEXT_MODELS)
        text = f"search by description needs another {size_mb} MB: downloading in the background"
        print(text, file=sys.stderr)  # noqa: T201


def _describe_failures(failures: Mapping[HubModel, DownloadError]) -> str:
    features = dict.fromkeys(model.needed_for for model in failures)
    reason = next(iter(failures.values()))
    has_fallback = NSFW_WEIGHTS.needed_for in features and not open_nsfw_problem()
    effect = "with Open-NSFW" if has_fallback else "without it"
    return f"cannot download the model for {', '.join(features)} ({reason}); continuing {effect}"


def _megabytes(models: Iterable[HubModel]) -> int:
    return max(1, round(sum(model.size for model in models) / 1e6))


@asynccontextmanager
async def _with_embedded_servers(
    settings: Settings, data: Path, stop: asyncio.Event
) -> AsyncIterator[Settings]:
    """Run embedded servers; yield *settings* with their URLs and a photo folder in *data*.

    If a server exits before *stop* is set, cancel the block and raise ChildProcessError.
    """
    async with (
        embedded_servers(data, settings.process.embedded_port) as servers,
        run_in_background(_raise_on_exit(servers.rabbitmq, stop)),
        run_in_background(_raise_on_exit(servers.mongod, stop)),
    ):
        await import_signing_secret(data, servers.mongo_url)
        photos = (data.resolve() / "photos").as_uri()  # noqa: ASYNC240  # once, at the start
        urls = {"mongo_url": servers.mongo_url, "storage_url": photos}
        try:
            yield replace(
                settings,
                broker=replace(settings.broker, amqp_url=servers.amqp_url),
                store=settings.store.model_copy(update=urls),
            )
        finally:
            (data / ENV_FILE).unlink(missing_ok=True)  # blocking is fine at shutdown


async def _raise_on_exit(server: Server, stop: asyncio.Event) -> None:
    status = await server.wait()
    if stop.is_set():  # systemd sends SIGTERM to the servers too
        return
    launch = server.launch
    # Log at once, because the roles may need their whole grace period to stop.
    log.error("embedded.exited", server=launch.name, exit_status=status, log=str(launch.log))
    ending = f"was killed by signal {-status}" if status < 0 else f"exited with status {status}"
    raise ChildProcessError(f"the embedded {launch.name} {ending}, see {launch.log}")


def _write_env_file(settings: Settings, data: Path, url: str | None) -> None:
    """Write the settings with which other processes join this service, and print the path."""
    # Not the path of a custom model, which may be relative and needs further settings.
    uses_open_nsfw = settings.work.unsafe_model == "open-nsfw"
    secrets = ",".join(each.get_secret_value() for each in settings.access.signing_secrets)
    values = {
        "PHOTO_AMQP_URL": settings.broker.amqp_url,
        "PHOTO_MONGO_URL": settings.store.mongo_url,
        "PHOTO_STORAGE_URL": settings.store.storage_url,
        "PHOTO_TOPOLOGY_PREFIX": settings.broker.topology_prefix,
        "PHOTO_URL": url,
        "PHOTO_UNDERSTANDING": settings.work.understanding,  # `make run` chooses it
        "PHOTO_UNSAFE_MODEL": settings.work.unsafe_model if uses_open_nsfw else None,
        # A process may not have this variable together with its ``_FILE`` form.
        "PHOTO_SIGNING_SECRETS": None if os.environ.get("PHOTO_SIGNING_SECRETS_FILE") else secrets,
        # With these, `./photo-pipeline up` restarts the service of `make run`.
        "SUPERVISOR_PID": os.environ.get("SUPERVISOR_PID"),
        "SERVICE_PID": str(os.getpid()),
    }
    file = data / ENV_FILE
    file.unlink(missing_ok=True)
    file.touch(mode=0o600)  # the URL of RabbitMQ contains its password
    file.write_text(
        "".join(f"export {name}={shlex.quote(value)}\n" for name, value in values.items() if value)
    )
    # In a subshell, because Compose would pass exported settings to its containers.
    command = f"(. {shlex.quote(str(file))} && {shlex.quote(sys.argv[0])} COMMAND)"
    print(f"to run a command in another shell: {command}", file=sys.stderr)  # noqa: T201


def _print(text: str) -> None:
    print(text, flush=True)  # noqa: T201  # a caller may wait for the line
