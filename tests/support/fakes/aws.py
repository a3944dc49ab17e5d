"""A mock of the services that issue AWS credentials, and of a bucket that checks them."""

import asyncio
import re
import time
from datetime import UTC, datetime

from aiohttp import web

ROLES = "/latest/meta-data/iam/security-credentials/"
TOKEN = "the token of the pod"  # noqa: S105


class FakeAws:
    """Issues keys that are named after their service: ``instance-1``, ``sts-2``, ``pod-3``."""

    def __init__(self) -> None:
        self.url = ""
        self.lifetime_s = 3600
        self.skipped_s = 0
        self.is_down = False
        self.may_respond = asyncio.Event()
        self.may_respond.set()
        self.requests = 0  # for credentials
        self.expiry_by_key: dict[str, int] = {}
        self.used_keys: list[str] = []

    def time(self) -> float:
        """Return the time of the bucket, which a test advances with ``skipped_s``."""
        return time.time() + self.skipped_s

    async def handle(self, request: web.BaseRequest) -> web.Response:
        if request.path.startswith("/photos"):
            return await self._bucket(request)
        if request.path in ("/latest/api/token", ROLES):
            return web.Response(text="name")
        self.requests += 1
        await self.may_respond.wait()
        if self.is_down:
            error = f"<Error><Code>AccessDenied</Code><Message>{TOKEN}</Message></Error>"
            return web.Response(status=403, text=f"<ErrorResponse>{error}</ErrorResponse>")
        if request.path.startswith(ROLES):
            return web.json_response(self._issue("instance"))
        if request.path == "/pod":
            assert request.headers["Authorization"] == TOKEN
            return web.json_response(self._issue("pod"))
        return await self._sts(request)

    async def _sts(self, request: web.BaseRequest) -> web.Response:
        form = await request.post()
        assert form["WebIdentityToken"] == TOKEN
        assert form["RoleSessionName"] == "photo-pipeline"
        fields = self._issue("sts")
        fields["SessionToken"] = fields.pop("Token")
        text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        for tag in ("Credentials", "AssumeRoleWithWebIdentityResult", "Response"):
            text = f"<{tag}>{text}</{tag}>"
        return web.Response(text=text)

    def _issue(self, service: str) -> dict[str, str]:
        key = f"{service}-{len(self.expiry_by_key) + 1}"
        expiry = int(time.time()) + self.lifetime_s  # botocore has the real time
        self.expiry_by_key[key] = expiry + self.skipped_s
        return {
            "AccessKeyId": key,
            "SecretAccessKey": "hush",
            "Token": f"token-{key}",
            "Expiration": f"{datetime.fromtimestamp(expiry, UTC):%Y-%m-%dT%H:%M:%SZ}",
        }

    async def _bucket(self, request: web.BaseRequest) -> web.Response:
        await request.read()
        scope = request.query.get("X-Amz-Credential") or request.headers["Authorization"]
        key = re.search(r"([\w-]+)/", scope)[1]
        self.used_keys.append(key)
        if key in self.expiry_by_key:
            fields = request.headers if "Authorization" in request.headers else request.query
            assert fields["X-Amz-Security-Token"] == f"token-{key}"
            if self.expiry_by_key[key] < self.time():
                return web.Response(status=400, text="<Error><Code>ExpiredToken</Code></Error>")
        return web.Response(headers={"ETag": "1"}, text="<ListBucketResult></ListBucketResult>")
