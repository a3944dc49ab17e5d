"""Send all request cases to the processes of a release, and list those that it accepts.

``pin.py`` calls ``record_requests.py SOURCE FILE``. The package of the release is in SOURCE.
"""

import asyncio
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from aiohttp import ClientSession

from photo_pipeline.tools.embedded.servers import embedded_servers
from released.request_cases import Upload, file_cases, other_cases, send
from support.servers.processes import Fleet, new_space
from support.waiting import until


async def accepted_cases(source: Path, home: Path) -> list[str]:
    """Return the names of the cases that succeed; a file must also be resized."""
    accepted = []
    async with (
        embedded_servers(home / "servers") as servers,
        Fleet(new_space(servers, home)) as fleet,
    ):
        api = await fleet.start_api("api,resize", source=source)
        async with ClientSession(api.url) as client:
            _, photo = await send(client, Upload())
            for name, case in (*other_cases(), *file_cases()):
                status, body = await send(client, case, photo["id"])
                if status == 200 or (status == 202 and await _is_resized(client, body["id"])):
                    accepted.append(name)
    return accepted


async def _is_resized(client: ClientSession, photo_id: str) -> bool:
    async def outcome() -> str | None:
        async with client.get(f"/status/{photo_id}") as response:
            status: str = (await response.json())["stages"][0]["status"]
        return status if status in {"done", "failed"} else None

    return await until(outcome) == "done"


if __name__ == "__main__":
    source, file = map(Path, sys.argv[1:])
    with TemporaryDirectory() as folder:
        file.write_text("\n".join(asyncio.run(accepted_cases(source, Path(folder)))))
