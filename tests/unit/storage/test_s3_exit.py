"""A command that ends just after a request to S3 keeps its exit status."""

import subprocess
import sys

import pytest

COMMAND = """
import asyncio, time
from obstore.store import MemoryStore
import photo_pipeline.storage.s3.connection

async def main():
    loop = asyncio.get_running_loop()
    wake_up = loop._write_to_self

    def wake_up_on_busy_machine():
        wake_up()
        for _ in range(500):
            time.sleep(0.001)

    loop._write_to_self = wake_up_on_busy_machine
    await MemoryStore().put_async("key", b"value")

asyncio.run(main())
raise SystemExit(3)
"""


@pytest.mark.slow
def test_slow_client_thread_does_not_abort_the_process() -> None:
    process = subprocess.run([sys.executable, "-c", COMMAND], check=False)
    assert process.returncode == 3
