"""A real browser that records its errors and warnings."""

import asyncio
import inspect
import json
import logging
import os
import re
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from aiohttp import web
from playwright.async_api import Browser, Error, Page, Route, async_playwright, expect

from support.paths import ROOT
from support.waiting import DEADLINE_S, until

AXE = ROOT / "node_modules" / "axe-core" / "axe.min.js"
CHROMIUM = "/usr/lib/chromium/chromium-headless-shell"  # half the CPU time of a whole Chromium
ARGUMENTS = (
    "--no-sandbox",
    "--disable-gpu",
    "--in-process-gpu",  # one process fewer
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)
SHORT_LIVED_PAGES = "--js-flags=--no-opt --no-maglev"
"""A test closes its page before optimised code pays off."""
EXPECT_TIMEOUT_MS = 20_000
"""Long enough for a busy machine, but too short for the web UI's own refresh after 30 s."""
DEADLINE_MS = DEADLINE_S * 1000
"""The timeout of a step that waits for the pipeline, and not only for the web UI."""


def noon_zone() -> str:
    """Return a time zone in which it is about noon, so that "today" lasts for a whole test run."""
    return f"Etc/GMT{time.gmtime().tm_hour - 12:+d}"


@asynccontextmanager
async def chromium(*arguments: str) -> AsyncIterator[Browser]:
    """Run Chromium with these additional *arguments* while the block runs."""
    expect.set_options(timeout=EXPECT_TIMEOUT_MS)
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(
            executable_path=CHROMIUM,
            args=[*ARGUMENTS, *arguments],
            env=os.environ | {"TZ": noon_zone()},
        )
        yield browser
        await browser.close()


@asynccontextmanager
async def website(page: str) -> AsyncIterator[str]:
    """Serve the HTML *page* while the block runs, and yield its origin.

    Its host is localhost, so that requests to an API at 127.0.0.1 are cross-site.
    """

    async def show(_: web.Request) -> web.Response:
        return web.Response(text=page, content_type="text/html")

    app = web.Application()
    app.router.add_get("/", show)
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield f"http://localhost:{runner.addresses[0][1]}"
    await runner.cleanup()


@dataclass
class Seen:
    """The errors and warnings of a browser, and the hosts that it contacted."""

    complaints: list[str] = field(default_factory=list)
    hosts: set[str] = field(default_factory=set)


def watch(page: Page) -> Seen:
    """Record the errors and hosts of *page* from here on."""
    seen = Seen()

    def note(message: Any) -> None:
        # Chromium logs every 503. This one is how the web UI learns that no role `search` runs.
        if "status of 503" in message.text and "about=" in message.location["url"]:
            return
        if message.type in ("error", "warning"):
            seen.complaints.append(f"{message.text} {message.location}")

    def note_host(request: Any) -> None:
        if host := urlsplit(request.url).netloc:  # blob: and data: have none
            seen.hosts.add(host)

    page.on("console", note)
    page.on("pageerror", lambda error: seen.complaints.append(str(error)))
    page.on("request", note_host)
    return seen


async def violations(page: Page, *, within: str | None = None) -> list[str]:
    """Return the accessibility rules that *page* breaks."""
    if not await page.evaluate("'axe' in window"):
        await page.evaluate(AXE.read_text())  # the Content-Security-Policy forbids a script tag
    found: list[str] = await page.evaluate(
        """async within => {
          const options = {resultTypes: ["violations"]};
          const {violations} = await axe.run(within ?? document, options);
          return violations.map(({id, nodes}) => `${id}: ${nodes.map(node => node.target)}`);
        }""",
        within,
    )
    return found


async def sign_in(page: Page, url: str, secret: str) -> None:
    """Sign in at *url* with a key or a token, and wait until the cookie is set."""
    await page.goto(f"{url}/#/sign-in")
    await page.get_by_label("API key or token").fill(secret)
    await page.keyboard.press("Enter")
    await expect(page.get_by_label("API key or token")).to_be_hidden()


async def sign_out(page: Page) -> None:
    """Choose Sign out in the account menu."""
    await page.get_by_role("button", name="Account:").click()
    await page.get_by_role("button", name="Sign out").click()


@asynccontextmanager
async def expect_stream(page: Page) -> AsyncIterator[None]:
    """Wait until the web UI that the block loads has the first frame of its stream."""
    live = asyncio.Event()
    page.once("websocket", lambda socket: socket.once("framereceived", lambda _: live.set()))
    yield
    await until(live.is_set)


async def intercept(
    page: Page,
    url: str | re.Pattern[str] | Callable[[str], bool],
    handler: Callable[[Route], Awaitable[None] | None],
) -> None:
    """Let *handler* take the requests for *url*. Abort a request if Playwright fails in *handler*.

    A handler may still be at work when its page reloads or closes, or when its server stops.
    Playwright would raise the handler's error in its next call, which may be in the next test.
    """

    async def handle(route: Route) -> None:
        try:
            result = handler(route)
            if inspect.isawaitable(result):
                await result
        except Error as error:
            logging.getLogger(__name__).warning("Aborting %s: %s", route.request.url, error)
            with suppress(Error):
                await route.abort()

    await page.route(url, handle)
    # Chromium confirms a page's first route before the page uses it. A request in between goes past
    # the route, and Playwright reports neither it nor its response. So wait for the page itself.
    with suppress(Error):  # the page may be reloading
        await page.evaluate("0")


async def route_once(
    page: Page, url: str | re.Pattern[str], handler: Callable[[Route], Awaitable[None]]
) -> None:
    """Let *handler* take the first request for *url*, and pass all later requests on.

    The route stays, because a request can hang if it starts while Playwright removes a route.
    """
    is_used = False

    async def handle_first(route: Route) -> None:
        nonlocal is_used
        if is_used:
            await route.fallback()
            return
        is_used = True
        await handler(route)

    await intercept(page, url, handle_first)


async def show_only(page: Page, path: str) -> None:
    """Let the documentation page show only *path*: it draws everything again at every step."""

    async def shorten(route: Route) -> None:
        response = await route.fetch()
        document = await response.json()
        paths = {path: document["paths"][path]}
        components = _components_of(paths, document["components"])
        shortened = document | {"paths": paths, "webhooks": {}, "components": components}
        await route.fulfill(response=response, json=shortened)

    await intercept(page, "**/openapi.json", shorten)


def _components_of(paths: dict[str, Any], components: dict[str, Any]) -> dict[str, Any]:
    """Return the OpenAPI components that *paths* need."""
    needed, unread = {"securitySchemes": components.get("securitySchemes", {})}, [paths]
    while unread:
        for kind, name in re.findall(r'"#/components/(\w+)/([^"/]+)', json.dumps(unread.pop())):
            if name not in needed.setdefault(kind, {}):
                needed[kind][name] = components[kind][name]
                unread.append(components[kind][name])
    return needed


async def drop(page: Page, files: Sequence[Path]) -> None:
    """Drop *files* in the middle of the page, as from a file manager."""
    session = await page.context.new_cdp_session(page)
    data = {"items": [], "files": [str(file) for file in files], "dragOperationsMask": 1}
    for kind in ("dragEnter", "dragOver", "drop"):
        await session.send(
            "Input.dispatchDragEvent", {"type": kind, "x": 400, "y": 300, "data": data}
        )
    await session.detach()


async def swipe(
    page: Page, begin: tuple[float, float], end: tuple[float, float], fingers: int = 1
) -> None:
    """Move one or more fingers over the screen, and let them rest before they are lifted.

    Without the rest the page would scroll on, and the next tap would only stop it.
    """
    session = await page.context.new_cdp_session(page)
    for step in range(6):
        x, y = (a + (b - a) * step / 5 for a, b in zip(begin, end, strict=True))
        points = [{"x": x + 60 * n, "y": y, "id": n} for n in range(fingers)]
        kind = "touchMove" if step else "touchStart"
        await session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})
    lifted = {"type": "touchEnd", "touchPoints": [], "timestamp": time.time() + 0.2}
    await session.send("Input.dispatchTouchEvent", lifted)


async def pinch(page: Page, middle: tuple[float, float], begin: float, end: float) -> None:
    """Move two fingers around *middle*, from the distance *begin* to the distance *end*."""
    session = await page.context.new_cdp_session(page)
    x, y = middle
    for step in range(6):
        reach = (begin + (end - begin) * step / 5) / 2
        points = [{"x": x - reach, "y": y, "id": 0}, {"x": x + reach, "y": y, "id": 1}]
        kind = "touchMove" if step else "touchStart"
        await session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})
    await session.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})


class Cable:
    """A TCP proxy between a browser and a server, whose connections can be cut."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._open: set[asyncio.StreamWriter] = set()
        self._server: asyncio.Server | None = None
        self.url = ""

    async def plug(self, port: int = 0) -> None:
        """Listen, on the same port as before if there was one."""
        port = port or int(self.url.rpartition(":")[2] or 0)
        self._server = await asyncio.start_server(self._connect, "127.0.0.1", port)
        self.url = f"http://127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    async def cut(self) -> None:
        """Refuse new connections, and abort those that are open."""
        assert self._server is not None
        self._server.close()
        for writer in tuple(self._open):
            writer.transport.abort()
        await self._server.wait_closed()

    async def _connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            beyond = await asyncio.open_connection("127.0.0.1", self._port)
            self._open |= {writer, beyond[1]}
            await asyncio.gather(self._copy(reader, beyond[1]), self._copy(beyond[0], writer))

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                writer.write(data)
                await writer.drain()
        writer.close()
        self._open.discard(writer)
