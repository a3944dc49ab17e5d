"""Call a running API with a key, a token or a session."""

import io
from dataclasses import dataclass, replace
from typing import Any, Self

import aiohttp

from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.browser_sessions import COOKIE
from photo_pipeline.api.access.caller import Scope
from support.http_contract import checking, http_contract
from support.waiting import DEADLINE_S, until

OPERATOR = "photo_operator"
KEYS = key_line("operator", set(Scope) - {Scope.EDIT}, OPERATOR)


def http_session(*visitor_keys: str) -> aiohttp.ClientSession:
    """Return a client that checks each response against the contract of an API with keys."""
    checks = [checking(http_contract(with_keys=True), visitor_keys)]
    return aiohttp.ClientSession(trace_configs=checks, cookie_jar=aiohttp.DummyCookieJar())


@dataclass(frozen=True, slots=True)
class Caller:
    """A client of the API at *url* that sends *secret*, or the session in *cookie*."""

    http: aiohttp.ClientSession
    url: str
    secret: str = ""
    cookie: str = ""

    @property
    def headers(self) -> dict[str, str]:
        if self.cookie:
            return {"Cookie": f"{COOKIE}={self.cookie}"}
        return {"Authorization": f"Bearer {self.secret}"} if self.secret else {}

    def request(self, method: str, path: str, **more: Any) -> Any:
        headers = self.headers | more.pop("headers", {})
        return self.http.request(method, self.url + path, headers=headers, **more)

    def stream(self, path: str) -> Any:
        return self.http.ws_connect(self.url + path, headers=self.headers)

    async def status(self, path: str, method: str = "GET", **more: Any) -> int:
        async with self.request(method, path, **more) as response:
            return int(response.status)

    async def json(self, path: str, method: str = "GET", status: int = 200, **more: Any) -> Any:
        """Return the body of a response that must have *status*."""
        async with self.request(method, path, **more) as response:
            assert response.status == status, await response.text()
            return await response.json()

    async def start_job(self, action: str, photos: dict[str, Any], **fields: Any) -> Any:
        """Create a job and confirm it, so that it may select any photos; return the job."""
        body = {"action": action, "photos": photos, **fields, "state": "paused"}
        job = await self.json("/jobs", "POST", 202, json=body)
        if job["finished_at"] or fields.get("state") == "paused":
            return job
        return job | await self.json(f"/jobs/{job['id']}", "POST", json={"state": "running"})

    async def token(self, owner: str, **fields: Any) -> Self:
        """Return a caller with a new token, by default with all scopes."""
        body = {"owner": owner, "scopes": ["upload", "read", "edit"], **fields}
        return replace(self, secret=(await self.json("/tokens", "POST", 201, json=body))["token"])

    async def share(self, owner: str, folder: str, **fields: Any) -> tuple[str, Self]:
        """Return the id of a new share, and a caller with its token."""
        body = {"owner": owner, "folder": folder, **fields}
        share = await self.json("/shares", "POST", 201, json=body)
        return share["id"], replace(self, secret=share["token"])

    async def session(self) -> Self:
        """Return a caller with a new session."""
        async with self.request("POST", "/session") as response:
            assert response.status == 200
            return replace(self, secret="", cookie=response.cookies[COOKIE].value)

    async def upload(
        self, data: Any, *, path: str = "/upload/", key: str = "", **fields: str
    ) -> tuple[int, Any]:
        """Upload bytes, or what an async iterator yields; return status and body."""
        form = aiohttp.FormData()
        filename = fields.pop("filename", "photo.jpg")
        form.add_field(
            "file", io.BytesIO(data) if isinstance(data, bytes) else data, filename=filename
        )
        for name, value in fields.items():
            form.add_field(name, value)
        headers = {"Idempotency-Key": key} if key else {}
        async with self.request("POST", path, data=form, headers=headers) as response:
            return response.status, await response.json()

    async def replace_file(self, photo_id: str, data: bytes, **fields: str) -> int:
        """Send a new original; return the status of the response."""
        form = aiohttp.FormData(fields)
        form.add_field("file", io.BytesIO(data), filename="new.jpg")
        return await self.status(f"/photos/{photo_id}/original", "PUT", data=form)

    async def decide(
        self, photo_id: str, verdict: str | None, status: int = 200, **fields: Any
    ) -> Any:
        """Send a moderator's verdict; return the body of a response that must have *status*."""
        body = {"verdict": verdict, **fields}
        return await self.json(f"/review/{photo_id}", "POST", status, json=body)

    async def finished_job(self, job_id: str, *, within_s: float = DEADLINE_S) -> Any:
        """Return the job once it is done or stopped. A role must run it."""

        async def finished() -> Any:
            job = await self.json(f"/jobs/{job_id}")
            return job["finished_at"] and job

        return await until(finished, within_s=within_s, interval_s=0.1)
