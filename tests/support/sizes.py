"""Fetch on-demand sizes."""

import aiohttp

from support.waiting import until

WITHIN_S = 300


async def fetch_size(http: aiohttp.ClientSession, url: str, accept: str = "*/*") -> bytes:
    """Return the size itself, not a stand-in: a busy machine may need longer than the API waits."""

    async def made() -> bytes | None:
        async with http.get(url, headers={"Accept": accept}) as response:
            assert response.status in {200, 503}, await response.text()
            is_made = "no-store" not in response.headers["Cache-Control"]
            return await response.read() if is_made else None

    data = await until(made, within_s=WITHIN_S)
    assert data
    return data
