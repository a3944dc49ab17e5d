"""Start a service for each test, on embedded servers that the tests share.

Everything runs in the event loop of another thread, so tests may use any loop, or none.
"""

import asyncio
import os
import secrets
import shutil
import sys
import threading
from collections import defaultdict
from collections.abc import AsyncIterator, Coroutine, Iterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from aiohttp import web
from yarl import URL

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope, parse_scopes
from photo_pipeline.client import Client, RefusedError, UnreachableError
from photo_pipeline.embedded.launch import Launch
from photo_pipeline.embedded.ports import LOOPBACK, free_ports
from photo_pipeline.embedded.process import Server
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers, find_binaries
from photo_pipeline.errors import EmbeddedServerError, ServerNotInstalledError
from photo_pipeline.testing.options import Options
from photo_pipeline.testing.service import Service

MAX_SERVICES: Final = 50
"""The servers are replaced after this many tests, because old queues and databases slow them."""

DEFAULTS: Final = {
    "PHOTO_UNDERSTANDING": "off",  # its models are a download of hundreds of megabytes
    "PHOTO_STORAGE_RESERVE_BYTES": "0",
    "PHOTO_LOG_LEVEL": "warning",
    "PHOTO_LOG_FORMAT": "console",
    "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.0/8 ::1/128",
    "PHOTO_WEBHOOK_RETRY_DELAYS_S": "0.5,1,2,4",
}

_MAIN_KEY: Final = "pytest"
_SIGNATURE_HEADERS: Final = ("content-type", "webhook-id", "webhook-timestamp", "webhook-signature")


class Launcher:
    """Starts one service at a time, with its files below *folder*."""

    def __init__(self, folder: Path, loop: asyncio.AbstractEventLoop) -> None:
        self._folder = folder
        self._loop = loop
        self._stack = AsyncExitStack()
        self._servers: EmbeddedServers | None = None
        self._service_count = 0
        self._keys: defaultdict[str, str] = defaultdict(make_key)  # API keys by name
        self._settings = DEFAULTS | {
            "PHOTO_HTTP_PORT": str(free_ports(1)[0]),
            "PHOTO_WEBHOOK_SECRET": f"whsec_{secrets.token_hex(16)}",
            "PHOTO_SIGNING_SECRETS": secrets.token_hex(16),
        }

    @contextmanager
    def service(self, options: Options) -> Iterator[Service]:
        """Run a service with its own database, queues and storage, or raise EmbeddedServerError."""
        stack = AsyncExitStack()
        try:
            yield self._run(self._start(options, stack))
        finally:
            self._run(stack.aclose())

    def close(self) -> None:
        self._run(self._stack.aclose())

    def _run[T](self, work: Coroutine[Any, Any, T]) -> T:
        future = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return future.result()
        finally:
            future.cancel()  # needed after Ctrl+C or a pytest timeout

    async def _start(self, options: Options, stack: AsyncExitStack) -> Service:
        servers = await self._running_servers()
        self._service_count += 1
        name = f"test{self._service_count}"
        folder = self._folder / name
        folder.mkdir()
        settings = self._settings | {key: str(value) for key, value in options.settings.items()}
        service = Service(
            url=f"http://{LOOPBACK}:{settings['PHOTO_HTTP_PORT']}",
            key=self._keys[_MAIN_KEY],
            keys={each: self._keys[each] for each in options.keys},
            webhook_secret=settings["PHOTO_WEBHOOK_SECRET"],
            signing_secret=settings["PHOTO_SIGNING_SECRETS"],
            _loop=self._loop,
        )
        api_keys = self._api_keys_setting(options)
        recorder_url = await stack.enter_async_context(_recording(service))
        generated_settings = {
            "PHOTO_AMQP_URL": servers.amqp_url,
            "PHOTO_TOPOLOGY_PREFIX": f"{name}.",
            "PHOTO_MONGO_URL": str(URL(servers.mongo_url).with_path(name, keep_query=True)),
            "PHOTO_STORAGE_URL": (folder / "photos").as_uri(),
            "PHOTO_PUBLIC_URL": service.url,
            "PHOTO_API_KEYS": api_keys,
            "PHOTO_PRESETS_FILE": str(_presets_file(options.presets, folder)),
            "PHOTO_WEBHOOK_URLS": " ".join((recorder_url, *options.webhook_urls)),
        }
        process = Server(_launch(service, generated_settings | settings, folder))
        stack.push_async_callback(_stop, process)
        await process.start()
        return service

    def _api_keys_setting(self, options: Options) -> str:
        """Return PHOTO_API_KEYS with the main key, which has all scopes, and the test's keys."""
        other_scopes = {name: parse_scopes(text) for name, text in options.keys.items()}
        scopes = {_MAIN_KEY: tuple(Scope), **other_scopes}
        return ";".join(key_line(name, scopes[name], self._keys[name]) for name in scopes)

    async def _running_servers(self) -> EmbeddedServers:
        due_for_replacement = self._service_count % MAX_SERVICES == 0
        if self._servers and not due_for_replacement:
            return self._servers
        self._servers = None
        await self._stack.aclose()
        try:
            await find_binaries()
        except ServerNotInstalledError as error:  # its remedy, Compose, does not help in tests
            raise EmbeddedServerError(error.reason) from None
        folder = self._folder / "servers"
        self._stack.callback(shutil.rmtree, folder, ignore_errors=True)
        self._servers = await self._stack.enter_async_context(embedded_servers(folder))
        return self._servers


@contextmanager
def open_launcher(folder: Path) -> Iterator[Launcher]:
    """Yield a launcher. Its thread runs until the end, because the servers die with that thread."""
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever, name="photo-pipeline", daemon=True)
    thread.start()
    launcher = Launcher(folder, loop)
    try:
        yield launcher
    finally:
        launcher.close()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


def _presets_file(presets: Path | str, folder: Path) -> Path:
    if isinstance(presets, Path):
        return presets.resolve()
    file = folder / "presets.toml"
    file.write_text(presets, encoding="utf-8")
    return file


def _launch(service: Service, settings: Mapping[str, str], folder: Path) -> Launch:
    # The developer's own settings may name the servers of a real installation.
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("PHOTO_") or name == "PHOTO_MODELS_DIR"
    }
    return Launch(
        name="photo-pipeline",
        url=service.url,
        command=[sys.executable, "-m", "photo_pipeline.cli.fixture_process"],
        environment={**inherited, **settings},
        folder=folder,
        database=folder / "photos",
        log=folder / "unused.log",  # the service logs to its output file instead
        needs="Python",
        ports=[int(settings["PHOTO_HTTP_PORT"])],
        probe=partial(_is_ready, service.client),
    )


async def _is_ready(client: Client) -> bool:
    with suppress(UnreachableError, RefusedError):
        await client.call("GET", "readyz")
        return True
    return False


async def _stop(process: Server) -> None:
    """Kill the service, and pass its log to pytest, which shows it if the test has failed."""
    await process.kill()
    with suppress(FileNotFoundError):
        sys.stderr.write(process.launch.output.read_text(errors="replace"))


@asynccontextmanager
async def _recording(service: Service) -> AsyncIterator[str]:
    """Yield a URL whose requests become the webhooks of *service*."""

    async def receive(request: web.Request) -> web.Response:
        headers = {name: request.headers[name] for name in _SIGNATURE_HEADERS}
        service.record(await request.read(), headers)
        return web.Response(status=204)

    app = web.Application()
    app.router.add_post("/", receive)
    runner = web.AppRunner(app, access_log=None, shutdown_timeout=0)
    await runner.setup()
    try:
        await web.TCPSite(runner, LOOPBACK, 0).start()
        _, port = runner.addresses[0]
        yield f"http://{LOOPBACK}:{port}/"
    finally:
        await runner.cleanup()
