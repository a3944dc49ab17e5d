"""Listen on several addresses at the same port."""

from aiohttp import web

from photo_pipeline.http.addresses import each_address


async def listen(runner: web.BaseRunner, host: str, port: int) -> int:
    """Serve *runner* at all addresses of *host*; return the port, where 0 picks a free one."""
    for address in each_address(host):
        await web.TCPSite(runner, address, port).start()
        port = port or runner.addresses[0][1]
    return port
