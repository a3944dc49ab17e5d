"""The page that shows a user's public photos to anybody."""

from typing import Annotated
from uuid import UUID

from common import photos, templates
from fastapi import APIRouter, Query, Request, Response

router = APIRouter()

Cursor = Annotated[str | None, Query(min_length=1, max_length=200)]


@router.get("/users/{user_id}")
async def show_portfolio(request: Request, user_id: UUID, cursor: Cursor = None) -> Response:
    """List what visitors may see. The key reads every photo, so ``public=True`` is essential."""
    page = await photos.search(owner=user_id, public=True, cursor=cursor)
    return templates.TemplateResponse(request, "portfolio.html", {"page": page})
