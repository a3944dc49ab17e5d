"""The page that shows a user's public photos to anybody."""

from typing import Annotated
from uuid import UUID

from common import photos, public_photos, templates
from fastapi import APIRouter, Query, Request, Response

router = APIRouter()

Cursor = Annotated[str | None, Query(min_length=1, max_length=200)]


@router.get("/users/{user_id}")
async def show_portfolio(request: Request, user_id: UUID, cursor: Cursor = None) -> Response:
    """List what visitors may see, with a key that can read nothing else."""
    page = await public_photos.search_as_visitor(owner=user_id, cursor=cursor)
    # That list includes avatars, and only the site's key can tell them apart.
    avatars = await photos.search(owner=user_id, preset="avatar", public=True)
    context = {"page": page, "avatar_ids": [avatar.id for avatar in avatars.items]}
    return templates.TemplateResponse(request, "portfolio.html", context)
