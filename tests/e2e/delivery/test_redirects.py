"""Pictures that a real browser fetches from the storage, first to show and then to read."""

from dataclasses import replace

from aiohttp import web
from aiohttp.test_utils import TestServer
from playwright.async_api import Page
from pytest_aiohttp import AiohttpServer

from photo_pipeline.api.services import SERVICES
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.s3.signature import S3Links
from support.api import api_over
from support.browser import website
from support.paths import SAMPLES
from support.pipeline import World, make_photo
from support.servers.s3 import CREDENTIALS

SHOW_AND_READ = """async url => {
  const image = new Image();
  image.src = url;
  await image.decode();
  return (await (await fetch(url)).blob()).size;
}"""


async def test_a_page_shows_a_picture_and_reads_it_later(
    aiohttp_server: AiohttpServer, page: Page
) -> None:
    """Amazon sends CORS headers only in response to a request that has an origin."""
    data, asked = (SAMPLES / "cat-small.jpg").read_bytes(), []

    async def storage(request: web.Request) -> web.Response:
        asked.append(request.headers.get("Origin"))
        headers = {"Cache-Control": "public, max-age=300"}
        if asked[-1] is not None:
            headers["Access-Control-Allow-Origin"] = "*"
        return web.Response(body=data, headers=headers, content_type="image/jpeg")

    app = web.Application()
    app.router.add_get("/{path:.*}", storage)
    bucket = f"s3://photos?endpoint=http://127.0.0.1:{(await aiohttp_server(app)).port}"
    world, photo = World(), make_photo()
    await world.accept(photo)
    await world.run()
    api = api_over(world)
    links = S3Links.find(S3Url.parse(bucket), CREDENTIALS)
    api[SERVICES] = replace(api[SERVICES], picture_links=links)
    async with TestServer(api) as server, website("") as origin:
        await page.goto(origin)
        url = str(server.make_url(f"/photos/{photo.id}/one"))
        assert await page.evaluate(SHOW_AND_READ, url) == len(data)
    assert len(asked) == 2
    assert asked[0] is None
