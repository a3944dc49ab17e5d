"""A public photo site with accounts. Browsers upload and load pictures directly at the service."""

from collections.abc import Awaitable, Callable
from os import environ
from typing import Annotated, Literal

import accounts
import pages
import reports
from common import HERE, User, photos, show_message, templates
from fastapi import Cookie, FastAPI, Form, HTTPException, Request, Response
from fastapi.concurrency import run_in_threadpool
from fastapi.responses import RedirectResponse
from fastapi.staticfiles import StaticFiles

from photo_pipeline.client import InvalidWebhookError, RefusedError, Token, verify_webhook

app = FastAPI(openapi_url=None)
app.mount("/static", StaticFiles(directory=HERE / "static"))
app.add_exception_handler(InvalidWebhookError, lambda *_: Response(status_code=401))
app.add_exception_handler(RefusedError, reports.show_refusal)
app.include_router(reports.router)
app.include_router(pages.router)

Text = Annotated[str, Form(max_length=200)]
Preset = Annotated[Literal["gallery", "avatar"], Form()]  # what users may choose


@app.middleware("http")
async def protect(request: Request, handle: Callable[[Request], Awaitable[Response]]) -> Response:
    """Refuse forms of other sites, and keep personal pages out of caches and all out of frames."""
    foreign = request.headers.get("Sec-Fetch-Site") in {"cross-site", "same-site"}
    if foreign and request.method == "POST":
        return Response(status_code=403)
    response = await handle(request)
    is_personal = request.url.path == "/account"
    response.headers["Cache-Control"] = "no-store" if is_personal else "no-cache"
    response.headers["Content-Security-Policy"] = "script-src 'self'; frame-ancestors 'none'"
    return response


@app.exception_handler(accounts.AccountError)
def show_error(request: Request, error: accounts.AccountError) -> Response:
    """Explain why a form was refused."""
    return show_message(request, 400, str(error))


@app.get("/account")
async def show_account(request: Request, user: User) -> Response:
    """Show the user's gallery."""
    if user is None:
        return templates.TemplateResponse(request, "welcome.html")
    page = {"user": user, "notices": await run_in_threadpool(accounts.notices, user)}
    return templates.TemplateResponse(request, "gallery.html", page)


@app.post("/token")
async def issue_token(user: User, preset: Preset = "gallery") -> Token:
    """Give access to this user's photos for an hour. Uploads get *preset* and the user's name."""
    if user is None:
        raise HTTPException(401)
    return await photos.create_token(user.id, preset=preset, creator=user.name)


@app.post("/sign-up")
async def sign_up(request: Request, name: Text, email: Text, password: Text) -> Response:
    """Create an account."""
    await run_in_threadpool(accounts.create, name, email, password)
    return await sign_in(request, email, password)


@app.post("/sign-in")
async def sign_in(request: Request, email: Text, password: Text) -> Response:
    """Start a session, and keep the name for the watermark and the quota up to date."""
    user = await run_in_threadpool(accounts.authenticate, email, password)
    await photos.set_owner(user.id, name=user.name, max_photos=1000, max_per_day=200)
    session = await run_in_threadpool(accounts.start_session, user)
    response = RedirectResponse("/account", status_code=303)
    response.set_cookie("session", session, httponly=True, secure=request.url.scheme == "https")
    return response


@app.post("/sign-out")
def sign_out(session: Annotated[str, Cookie()] = "") -> Response:
    """End the session."""
    accounts.end_session(session)
    return RedirectResponse("/", status_code=303)


@app.post("/delete-account")
async def delete_account(user: User, password: Text) -> Response:
    """Start the erasure first: if that fails, the user still has an account and can try again."""
    if user is not None:
        await run_in_threadpool(accounts.authenticate, user.email, password)
        await photos.erase_owner(user.id)
        await run_in_threadpool(accounts.delete, user)
    return RedirectResponse("/", status_code=303)


@app.post("/webhook", status_code=204)
async def receive_webhook(request: Request) -> None:
    """Note what has happened to a photo for its owner, who may have closed the page meanwhile."""
    event = verify_webhook(await request.body(), request.headers, environ["PHOTO_WEBHOOK_SECRET"])
    if text := reports.notice(event):
        await run_in_threadpool(accounts.add_notice, event.event_id, event.photo.owner, text)
