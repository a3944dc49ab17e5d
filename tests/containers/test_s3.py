"""compose.yml with its profile s3: the photos are in S3, and in no volume."""

from support.paths import SAMPLES
from support.servers.compose_stack import Stack, run
from support.servers.processes import Fleet
from support.waiting import until

PHOTO = SAMPLES / "rocket-adobe-rgb.jpg"
LARGE = SAMPLES / "dandelion-16mp.jpg"
SLOW_S = 300


async def test_photos_go_through_s3_and_survive_its_restart(
    stack_in_s3: Stack, client: Fleet
) -> None:
    stack = stack_in_s3
    assert stack.unhealthy() == {}
    ids = [await client.upload(stack, path) for path in (PHOTO, LARGE)]
    documents = await client.outcomes(stack, ids, within_s=SLOW_S)
    assert [d["status"] for d in documents] == ["done", "done"]
    (api,) = stack.containers("api")
    stored = run("docker", "exec", api["Id"], "find", "/var/lib/photo-pipeline", "-type", "f")
    assert not stored

    stack.kill("s3")
    stack.compose("up", "--detach", "--no-build")

    async def served() -> bool:
        for rendition in (r for d in documents for r in d["renditions"]):
            async with client.http.get(f"{stack.url}{rendition['url']}") as response:
                if response.status != 200:
                    return False
                assert len(await response.read()) == rendition["bytes"]
        return True

    await until(served, within_s=SLOW_S, interval_s=1)
