"""Compare uploads with a bare handler that only writes the file.

The same client uploads to both in turn, to the same disk. The service does all its work: limits,
checksum, reading the image header, status document, message.
"""

import argparse
import asyncio
import json
import statistics
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.lag import p99_ms, read_lag
from bench.photos import make_photos
from bench.processes import cpu_ms, family, running
from photo_pipeline.embedded.ports import free_ports
from photo_pipeline.embedded.servers import embedded_servers

ROUNDS: Final = 7
UPLOADS: Final = 60  # per round
CONNECTIONS: Final = 4
ALONE: Final = 40  # one by one, with a pause for the work after the response
PAUSE_S: Final = 0.05
LARGE_BYTES: Final = 90_000_000  # the limit is 100 MiB
BOUNDARY: Final = "a-boundary-as-long-as-those-of-browsers"
HEADERS: Final = {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"}


def as_form(photo: bytes) -> bytes:
    """Return the body of an upload. Build it in advance, because the client shares the cores."""
    head = f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="a.jpg"\r\n\r\n'
    return head.encode() + photo + f"\r\n--{BOUNDARY}--\r\n".encode()


async def post(url: str, form: bytes, http: aiohttp.ClientSession) -> None:
    """Upload a photo; raise RuntimeError unless it is accepted."""
    async with http.post(f"{url}/upload/", data=form, headers=HEADERS) as response:
        if response.status != 202:  # accepted
            raise RuntimeError(await response.text())
        await response.read()


async def together(url: str, forms: Sequence[bytes], http: aiohttp.ClientSession) -> float:
    """Return MB/s of UPLOADS over CONNECTIONS with keep-alive."""
    left = iter([forms[i % len(forms)] for i in range(UPLOADS)])

    async def send() -> int:
        sent = 0
        for form in left:
            await post(url, form, http)
            sent += len(form)
        return sent

    begin = time.monotonic()
    sent = await asyncio.gather(*(send() for _ in range(CONNECTIONS)))
    return sum(sent) / 1e6 / (time.monotonic() - begin)


async def alone(url: str, forms: Sequence[bytes], http: aiohttp.ClientSession) -> float:
    """Return the median response time of an idle service in milliseconds."""
    taken = []
    for i in range(ALONE):
        begin = time.monotonic()
        await post(url, forms[i % len(forms)], http)
        taken.append((time.monotonic() - begin) * 1000)
        await asyncio.sleep(PAUSE_S)
    return statistics.median(taken)


@asynccontextmanager
async def bare(folder: Path) -> AsyncIterator[tuple[str, int]]:
    """Run the bare upload service; yield its URL and process id."""
    (port,) = free_ports(1)
    folder.mkdir()
    script = Path(__file__).with_name("bare.py")
    process = await asyncio.create_subprocess_exec(sys.executable, script, str(port), folder)
    try:
        while True:
            with suppress(OSError):
                _, writer = await asyncio.open_connection("127.0.0.1", port)
                writer.close()
                break
            await asyncio.sleep(PAUSE_S)
        yield f"http://127.0.0.1:{port}", process.pid
    finally:
        process.terminate()
        await process.wait()


def peak_mb(pid: int) -> float:
    """Return the peak memory of the process in MB of 10^6."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) * 1024 / 1e6


async def measure(rounds: int, folder: Path) -> dict[str, Any]:
    """Run all measurements."""
    forms = [as_form(photo) for photo in make_photos("M", 4)]
    async with (
        embedded_servers(folder / "servers") as servers,
        aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=CONNECTIONS)) as http,
        bare(folder / "bare") as (bare_url, bare_pid),
    ):
        environment = {
            "PHOTO_AMQP_URL": servers.amqp_url,
            "PHOTO_MONGO_URL": servers.mongo_url,
            "PHOTO_STORAGE_URL": (folder / "photos").as_uri(),
        }
        async with running("api", environment, http) as api:
            pids = {"bare": [bare_pid], "api": api.pids}
            pids["servers"] = [*family(servers.rabbitmq.pid), *family(servers.mongod.pid)]
            for url in (bare_url, api.url):
                await together(url, forms, http)
            memory, lag = peak_mb(api.process.pid), await read_lag(api, http)
            used = {name: cpu_ms(each) for name, each in pids.items()}
            rates = [
                (await together(bare_url, forms, http), await together(api.url, forms, http))
                for _ in range(rounds)
            ]
            used = {name: cpu_ms(each) - used[name] for name, each in pids.items()}
            report = {
                "bare_mb_per_s": statistics.median(rate for rate, _ in rates),
                "mb_per_s": statistics.median(rate for _, rate in rates),
                "share_of_bare": statistics.median(ours / least for least, ours in rates),
                **{f"{name}_cpu_ms": cpu / rounds / UPLOADS for name, cpu in used.items()},
                "loop_late_p99_ms": p99_ms(lag, await read_lag(api, http)),
                "bare_alone_p50_ms": await alone(bare_url, forms, http),
                "alone_p50_ms": await alone(api.url, forms, http),
                "peak_mb_after_first_round": memory,
                "peak_mb": peak_mb(api.process.pid),
            }
            for _ in range(CONNECTIONS):
                await post(api.url, as_form(make_photos("S", 1)[0] + bytes(LARGE_BYTES)), http)
            return report | {"peak_mb_with_large": peak_mb(api.process.pid)}


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        report = asyncio.run(measure(arguments.rounds, Path(folder)))
    print(f"uploads of 3 MB over {CONNECTIONS} connections")
    for name, value in report.items():
        print(f"  {value:8.2f} {name}")
    if arguments.json:
        arguments.json.write_text(json.dumps(report, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
