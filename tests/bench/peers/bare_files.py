"""Serve the files of a folder with aiohttp on uvloop, without checks, database or log."""

import sys
from pathlib import Path

import uvloop
from aiohttp import web


def main(port: str, folder: str) -> None:
    """Serve *folder* on *port* of localhost."""

    async def send(request: web.Request) -> web.FileResponse:
        return web.FileResponse(Path(folder, request.match_info["name"]))

    app = web.Application()
    app.router.add_get("/{name}", send)
    loop = uvloop.new_event_loop()
    web.run_app(app, host="127.0.0.1", port=int(port), access_log=None, print=None, loop=loop)


if __name__ == "__main__":
    main(*sys.argv[1:])
