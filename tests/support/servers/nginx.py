"""Run a local nginx with a given location, and its defaults otherwise."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

from photo_pipeline.embedded.ports import is_free
from support.waiting import until

NGINX: Final = "/usr/sbin/nginx"
TEMPORARY: Final = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
CERTIFICATE: Final = (
    *("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2"),
    *("-subj", "/CN=localhost", "-keyout", "key.pem", "-out", "certificate.pem"),
)


def _configuration(folder: Path, port: int, location: str, zones: str) -> str:
    # Files where any user may write, and one process, which needs no other user.
    paths = "\n".join(f"{name}_temp_path {folder}/{name};" for name in TEMPORARY)
    return f"""
daemon off;
master_process off;
pid {folder}/nginx.pid;
events {{}}
http {{
    access_log off;
    {paths}
    {zones}
    server {{
        listen 127.0.0.1:{port} ssl;
        ssl_certificate {folder}/certificate.pem;
        ssl_certificate_key {folder}/key.pem;
        {location}
    }}
}}
"""


@asynccontextmanager
async def running_nginx(
    folder: Path, port: int, location: str, zones: str = ""
) -> AsyncIterator[None]:
    """Serve *location* on *port* of localhost, over TLS with a certificate of its own.

    *zones* are lines for the block ``http``.
    """
    folder.mkdir()
    openssl = await asyncio.create_subprocess_exec(
        *CERTIFICATE, cwd=folder, stderr=asyncio.subprocess.DEVNULL
    )
    assert await openssl.wait() == 0
    (folder / "nginx.conf").write_text(_configuration(folder, port, location, zones))
    log = folder / "error.log"
    process = await asyncio.create_subprocess_exec(
        *(NGINX, "-p", str(folder), "-c", "nginx.conf", "-e", str(log))
    )

    def listening() -> bool:
        assert process.returncode is None, log.read_text()
        return not is_free(port)

    try:
        await until(listening)
        yield
    finally:
        if process.returncode is None:
            process.terminate()
        await process.wait()
