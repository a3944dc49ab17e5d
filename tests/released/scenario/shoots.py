"""Store a photographer's shoot, with its shares and a download link."""

import time
from dataclasses import replace
from hashlib import sha256
from typing import Any

from aiohttp import ClientSession
from yarl import URL

from photo_pipeline.runtime.urls.signed_urls import signature
from released.pictures import lightroom_export
from released.scenario.credentials import CENTURY_S
from released.scenario.library import Photos
from support.owners import Caller

SHOOT = {"owner": "mary", "folder": "Smith wedding"}
RATINGS = {"pick": 5, "public_pick": 4, "outtake": 2, "taken_from_guests": 3}


async def share_a_shoot(photos: Photos, signing_secret: str) -> dict[str, Any]:
    """Share a shoot with a guest and with visitors, and return what they get."""
    for name, rating in RATINGS.items():
        private = "false" if name == "public_pick" else "true"
        await photos.add(name, lightroom_export(rating), preset="shoot", private=private, **SHOOT)
    await photos.finish(*RATINGS)

    share_id, guest = await photos.api.share(**SHOOT, view="guest")
    _, visitor = await photos.api.share(**SHOOT)
    await photos.change("taken_from_guests", private=True)
    picks = {"share": share_id, "photos": {"rating": [4, 5]}, "filename": "Smith wedding.zip"}
    link = await photos.api.json("/downloads", "POST", 201, json=picks)

    anybody = replace(photos.api, secret="")
    guest_url = _guest_url(f"{photos.path('pick')}/800-watermarked", share_id, signing_secret)
    assert await anybody.status(guest_url) == 200
    return {
        "share": share_id,
        "guest": await _token_and_list(guest),
        "visitor": await _token_and_list(visitor),
        "guest_url": guest_url,
        "download": await _download(anybody, link["url"]),
    }


async def _token_and_list(holder: Caller) -> dict[str, Any]:
    async with ClientSession() as http:  # the other client expects the fields of the full view
        return {"token": holder.secret, "list": await replace(holder, http=http).json("/photos")}


def _guest_url(path: str, share_id: str, signing_secret: str) -> str:
    """Sign *path* for a guest. The URLs in a guest's list would expire with the share."""
    expiry = str(int(time.time()) + CENTURY_S)
    digest = signature(signing_secret.encode(), path, expiry, share_id)
    return str(URL(path).with_query(share=share_id, exp=expiry, sig=digest))


async def _download(anybody: Caller, url: str) -> dict[str, str]:
    async with anybody.request("GET", url) as response:
        assert response.status == 200, await response.text()
        digest = sha256(await response.read()).hexdigest()
        return {"url": url, "etag": response.headers["ETag"], "sha256": digest}
