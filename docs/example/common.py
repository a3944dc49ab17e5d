"""What all routes use: the clients, the templates, messages and the signed-in user."""

from os import environ
from pathlib import Path
from typing import Annotated

import accounts
from fastapi import Cookie, Depends, Request, Response
from fastapi.templating import Jinja2Templates

from photo_pipeline.client import Client

HERE = Path(__file__).parent
UNAVAILABLE = 404, "This photo is not available."

photos = Client(environ["PHOTO_URL"], environ["PHOTO_API_KEY"])
public_photos = Client(environ["PHOTO_URL"], environ["VISITOR_KEY"])  # it reads nothing private
templates = Jinja2Templates(HERE / "templates")  # escapes every value
templates.env.globals["service"] = environ["PHOTO_URL"]


def show_message(request: Request, status: int, text: str) -> Response:
    """Return a page with only *text*."""
    return templates.TemplateResponse(request, "message.html", {"text": text}, status_code=status)


def current_user(session: Annotated[str, Cookie()] = "") -> accounts.User | None:
    """Return who is signed in."""
    return accounts.user_of_session(session)


User = Annotated[accounts.User | None, Depends(current_user)]
