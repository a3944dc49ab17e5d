"""The public pages. Each makes one request for its photos, with a key that reads nothing else."""

from typing import Annotated
from uuid import UUID, uuid4

from common import UNAVAILABLE, public_photos, show_message, templates
from fastapi import APIRouter, Query, Request, Response
from fastapi.responses import RedirectResponse

PAGE_SIZE = 24
TOPICS = (
    *("landscape", "nature", "wildlife", "macro", "portrait", "street photography"),
    *("architecture", "cityscape", "interior", "abstract", "black and white"),
)
LICENCES = {
    "https://creativecommons.org/licenses/by/4.0/": "CC BY 4.0",
    "https://creativecommons.org/licenses/by-nc/4.0/": "CC BY-NC 4.0",
    "https://creativecommons.org/publicdomain/zero/1.0/": "CC0 1.0",
    "https://creativecommons.org/publicdomain/mark/1.0/": "Public domain",
}

router = APIRouter()
templates.env.globals.update(topics=TOPICS, licences=LICENCES)


async def show_list(request: Request, template: str, **terms: str) -> Response:
    """Show a page of the photos that match *terms*. The preset keeps avatars out."""
    cursor = request.query_params.get("cursor") or None
    page = await public_photos.search_as_visitor(
        preset="gallery", order="published", limit=PAGE_SIZE, cursor=cursor, **terms
    )
    context = {"photos": page.items, "cursor": page.next_cursor, **terms}
    return templates.TemplateResponse(request, template, context)


@router.get("/")
async def show_feed(request: Request) -> Response:
    """Show what was published last."""
    return await show_list(request, "feed.html")


@router.get("/topics/{topic}")
async def show_topic(request: Request, topic: str) -> Response:
    """Show the photos in which detection has found a genre, or any other tag."""
    return await show_list(request, "topic.html", label=topic)


@router.get("/search")
async def search(request: Request, q: Annotated[str, Query(max_length=200)] = "") -> Response:
    """Search the titles, photographers and tags."""
    if not q.strip():
        return RedirectResponse("/")
    return await show_list(request, "search.html", q=q)


@router.get("/users/{user_id}")
async def show_photographer(request: Request, user_id: str) -> Response:
    """Show one user's public photos."""
    return await show_list(request, "photographer.html", owner=user_id)


@router.get("/users/{user_id}/avatar")
async def redirect_to_avatar(user_id: str) -> Response:
    """Give each avatar a fixed URL, so that no page has to look it up."""
    page = await public_photos.search_as_visitor(owner=user_id, preset="avatar", limit=1)
    return RedirectResponse(page.items[0].renditions[0].url if page.items else "/static/avatar.svg")


@router.get("/photos/{photo_id}")
async def show_photo(request: Request, photo_id: UUID) -> Response:
    """Show a photo, with a form to report it."""
    page = await public_photos.search_as_visitor(id=photo_id)
    if not page.items:  # it is private, held, rejected or deleted
        return show_message(request, *UNAVAILABLE)
    context = {"photo": page.items[0], "form_id": uuid4()}
    return templates.TemplateResponse(request, "photo.html", context)


@router.get("/photos/{photo_id}/similar")
async def show_similar(request: Request, photo_id: UUID) -> Response:
    """Show similar photos. A photo's page loads them later, so it never waits for the search."""
    photos = await public_photos.similar_as_visitor(photo_id, preset="gallery", limit=8)
    return templates.TemplateResponse(request, "similar.html", {"photos": photos})
