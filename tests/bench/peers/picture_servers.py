"""Serve the same pictures with nginx and thumbor, each in one process."""

import shutil
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

import aiohttp

from bench.load import Load, View
from bench.processes import started, until_ready
from bench.rivals import AVIF_SPEED
from photo_pipeline.embedded.ports import free_ports

NGINX: Final = "/usr/sbin/nginx"
# thumbor needs other versions of Pillow and webcolors, so it has an environment of its own.
THUMBOR: Final = Path(sys.prefix, "thumbor", "bin", "thumbor")

_NGINX_CONF: Final = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
    access_log off;
    sendfile on;
    client_body_temp_path temp;
    proxy_temp_path temp;
    fastcgi_temp_path temp;
    uwsgi_temp_path temp;
    scgi_temp_path temp;
    server {{ listen 127.0.0.1:{port}; root {files}; }}
}}
"""
_THUMBOR_CONF: Final = """
LOADER = "thumbor.loaders.file_loader"
FILE_LOADER_ROOT_PATH = "{files}"
STORAGE = "thumbor.storages.no_storage"
RESULT_STORAGE = "thumbor.result_storages.file_storage"
RESULT_STORAGE_FILE_STORAGE_ROOT_PATH = "{files}-results"
RESULT_STORAGE_STORES_UNSAFE = True
QUALITY = 82
"""
_RESIZING_THUMBOR_CONF: Final = """
LOADER = "thumbor.loaders.file_loader"
FILE_LOADER_ROOT_PATH = "{files}"
STORAGE = "thumbor.storages.no_storage"
RESPECT_ORIENTATION = True
AVIF_SPEED = {speed}
"""


@asynccontextmanager
async def picture_server(
    name: str, pictures: Sequence[bytes], folder: Path, http: aiohttp.ClientSession
) -> AsyncIterator[Load]:
    """Run the server *name* with these JPEG *pictures*, and yield the requests for them."""
    (port,) = free_ports(1)
    files, log, conf = folder / name / "files", folder / name / "log", folder / name / "conf"
    files.mkdir(parents=True)
    for number, picture in enumerate(pictures):
        (files / f"{number}.jpg").write_bytes(picture)
    url = f"http://127.0.0.1:{port}"
    if name == "nginx":
        conf.write_text(_NGINX_CONF.format(port=port, files=files))
        program, command = NGINX, ("-p", conf.parent, "-c", conf, "-e", log)
    else:
        conf.write_text(_THUMBOR_CONF.format(files=files))
        program, command = str(THUMBOR), ("--ip", "127.0.0.1", "--port", port, "--conf", conf)
        url += "/unsafe/fit-in/1280x1280"
    async with started([str(each) for each in command], {}, log, program) as process:
        await until_ready(process, f"{url}/0.jpg", log, http)
        views = [View(f"{url}/{number}.jpg", picture) for number, picture in enumerate(pictures)]
        if name == "thumbor":
            views = [View(view.url, await download(view.url, http)) for view in views]
            shutil.rmtree(files)  # from now on, only its result storage has the pictures
        yield Load([process.pid], views)


@asynccontextmanager
async def resizing_thumbor(
    photos: Sequence[Path], folder: Path, http: aiohttp.ClientSession
) -> AsyncIterator[tuple[int, Callable[[Path, tuple[int, int], int], Awaitable[bytes]]]]:
    """Run thumbor without result storage; yield its process id, and a function to get an AVIF."""
    (port,) = free_ports(1)
    files, log, conf = (folder / "thumbor" / name for name in ("files", "log", "conf"))
    files.mkdir(parents=True)
    for number, photo in enumerate(photos):
        shutil.copy(photo, files / f"{number}.jpg")
    conf.write_text(_RESIZING_THUMBOR_CONF.format(files=files, speed=AVIF_SPEED))
    url = f"http://127.0.0.1:{port}"

    async def avif(photo: Path, dimensions: tuple[int, int], quality: int) -> bytes:
        width, height = dimensions
        options = f"{width}x{height}/filters:stretch():format(avif):quality({quality})"
        return await download(f"{url}/unsafe/{options}/{photos.index(photo)}.jpg", http)

    command = ("--ip", "127.0.0.1", "--port", str(port), "--conf", str(conf))
    async with started(command, {}, log, str(THUMBOR)) as process:
        await until_ready(process, f"{url}/healthcheck", log, http)
        yield process.pid, avif


async def download(url: str, http: aiohttp.ClientSession) -> bytes:
    """Return the body of *url*."""
    async with http.get(url, raise_for_status=True) as response:
        return await response.read()
