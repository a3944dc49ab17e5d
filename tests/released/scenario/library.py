"""The named photos of a release that is being pinned, and the requests that all scenarios use."""

from typing import Any

from support.backups import Library

PERSON = {"by": "an editor"}


class Photos(Library):
    """The tests find each photo by its name, which says what state it is in."""

    def path(self, name: str) -> str:
        return f"/photos/{self.ids[name]}"

    async def add(self, name: str, content: bytes, **fields: str) -> None:
        """Upload a file without waiting for its run; by default with the preset ``small``."""
        fields = {"preset": "small", "filename": f"{name}.jpg", **fields}
        status, body = await self.api.upload(content, **fields)
        assert status == 202, body
        self.ids[name] = body["id"]

    async def finish(self, *names: str) -> None:
        """Wait for the runs of these photos."""
        for name in names:
            photo = await self.status(name)
            assert photo["status"] == "done", (name, photo)

    async def cover(self, name: str, region: list[float]) -> None:
        await self.api.json(f"{self.path(name)}/cover", "POST", json={"regions": [region]})
        await self.finish(name)

    async def run_job(self, action: str, *names: str, **fields: str) -> Any:
        return await self.run_job_on(action, {"ids": [self.ids[name] for name in names]}, **fields)

    async def run_job_on(self, action: str, terms: dict[str, Any], **fields: str) -> Any:
        """Run a job on the photos that *terms* select, and return the finished job."""
        started = await self.api.start_job(action, terms, **fields)
        job = await self.api.finished_job(started["id"])
        assert job["state"] == "done", job
        return job
