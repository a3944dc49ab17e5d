"""Both Python clients, and the commands for the trash, against a real service."""

from collections.abc import AsyncIterator, Awaitable
from datetime import UTC, date, datetime, timedelta, timezone
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.client import RefusedError
from photo_pipeline.embedded.servers import EmbeddedServers
from support.paths import SAMPLES
from support.servers.commands import run_command
from support.servers.processes import Fleet, new_space
from support.waiting import until

KEY = make_key()
CAT = SAMPLES / "cat-small.jpg"


async def refusal(call: Awaitable[object]) -> str:
    """Return the error code of a call that must be refused."""
    with pytest.raises(RefusedError) as refused:
        await call
    return refused.value.problem_code


@pytest.fixture(scope="module")
async def url_with_search(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[str]:
    """Run one service with the large models for both clients."""
    environment = {"PHOTO_API_KEYS": key_line("site", Scope, KEY), "PHOTO_UNDERSTANDING": "tags"}
    async with Fleet(new_space(servers, tmp_path_factory.mktemp("service"))) as fleet:
        yield (await fleet.start_api("api,workers,search,reconcile", environment=environment)).url


async def test_life_of_an_owner(new_client, url_with_search: str, tmp_path: Path) -> None:
    client = new_client(url_with_search, KEY)
    album = {"album": "Iceland"}
    turned = (await client.upload(str(CAT), owner="ada", metadata=album)).id
    await client.wait(turned)
    await client.update(turned, edit={"rotate": 90})
    await client.wait(turned)
    assert [each.id async for each in client.photos(owner="ada", metadata=album)] == [turned]

    logo = (SAMPLES / "fig-cutout-alpha.png").read_bytes()
    await client.set_owner("ada", name="Ada", logo=logo, max_photos=1, max_per_day=50)
    ada = await client.set_owner("ada", max_photos=None)
    assert (ada.name, ada.logo, ada.max_photos, ada.photos) == ("Ada", True, None, 1)
    assert ada.max_per_day == 50
    assert [each async for each in client.owners()] == [await client.owner("ada")] == [ada]
    assert (await client.create_upload_url(owner="ada", max_bytes=5)).max_bytes == 5

    browser = new_client(url_with_search, (await client.create_token("ada", lifetime_s=600)).token)
    taken_at = datetime(2019, 7, 14, tzinfo=timezone(timedelta(hours=13)))
    photo = await browser.wait((await browser.upload(CAT, taken_at=taken_at)).id)
    assert (photo.owner, photo.taken_at) == ("ada", taken_at.isoformat())
    assert (await client.status(turned)).width == photo.height
    await browser.save(photo.renditions[0], tmp_path / "saved")
    assert (tmp_path / "saved").stat().st_size == photo.renditions[0].bytes
    similar = await until(lambda: client.similar(photo.id, limit=5))
    assert [each.id for each in similar] == [turned]
    assert await client.similar(photo.id, public=False) == []
    assert [each.id for each in await client.similar_as_visitor(photo.id, owner="ada")] == [turned]

    await client.delete(turned, erase=True)
    job = await client.wait_for_job((await client.erase_owner("ada")).id)
    assert (job.action, job.state, job.failed) == ("erase", "done", 0)
    with pytest.raises(RefusedError):
        await client.owner("ada")


async def test_client_and_commands_restore_from_the_trash(new_client, fleet: Fleet) -> None:
    api = await fleet.start_api("api,reconcile", environment={"PHOTO_TRASH_S": "7d"})
    client = new_client(api.url)
    ada = (await client.upload(CAT, owner="ada", caption="Asleep")).id
    grace = (await client.upload(CAT, owner="grace")).id

    async def trash() -> set[str]:
        return {photo.id async for photo in client.photos(restorable=True)}

    start = datetime.now(UTC)
    until_time = (await client.delete(ada)).restorable_until
    assert until_time is not None
    assert until_time > start + timedelta(days=6)
    assert (await client.restore(ada)).caption == "Asleep"

    await client.delete(ada)
    await client.delete(grace)
    assert (await client.wait_for_job((await client.hide_all(owner="ada")).id)).in_trash == 1
    job = await client.restore_all(owner="ada", deleted_from=start, confirm=True)
    assert (await client.wait_for_job(job.id)).done == 1
    assert await trash() == {grace}

    status, _, messages = await run_command("delete", "--yes", "--url", api.url)
    assert status == 0
    assert "1 photo, and 1 in the trash; deleted photos go to the trash\nrestorable " in messages
    assert await trash() == {ada, grace}
    suggested = messages.rpartition("photo-pipeline ")[2].split()
    status, result, _ = await run_command(*suggested, "--yes", "--url", api.url)
    kept = "1 photo stays deleted:\n  1 deleted with an API key\n"
    assert (status, result) == (0, f"1 done, 0 failed, 1 skipped, 0 left\n{kept}")
    assert await trash() == {grace}

    status, _, messages = await run_command("restore", "--label", "cat", "--yes", "--url", api.url)
    assert status == 2
    assert "--label: the trash has only the terms" in messages
    assert (await client.delete(grace, erase=True)).restorable_until is None
    assert await refusal(client.restore(grace)) == "photo_deleted"

    await client.delete(ada)
    assert (await client.wait_for_job((await client.empty_trash(owner="ada")).id)).done == 1
    assert await trash() == set()


async def test_moderation_from_report_to_evidence(new_client, fleet: Fleet, tmp_path: Path) -> None:
    (tmp_path / "presets.toml").write_text("[default]\ndetect = false\nwatermark = false")
    environment = {"PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}
    api = await fleet.start_api("api,resize,reconcile", environment=environment)
    client = new_client(api.url)
    photo = await client.wait((await client.upload(CAT, owner="ada")).id)
    copy = await client.wait((await client.upload(CAT, owner="bob")).id)

    async def queue(**terms: Any) -> list[tuple[str, str | None]]:
        return [(each.id, each.reports[0].reason) async for each in client.review_queue(**terms)]

    assert await refusal(client.report(photo.id, kind="appeal")) == "not_appealable"
    false = await client.report(photo.id, reference=6, preserve_until=date(2098, 1, 1))
    assert (false.preserve_until, false.ignored) == (datetime(2098, 1, 2, tzinfo=UTC), ())
    dismissed = await client.decide(photo.id, "dismiss", by="mia")
    assert (dismissed.report_count, dismissed.moderation) == (0, None)
    with pytest.warns(UserWarning, match="'hold' had no effect"):
        repeated = await client.report(photo.id, reference=6, hold=True)
    assert [each["field"] for each in repeated.ignored] == ["hold"]
    await client.report(photo.id, "My cat", reference=7, hold=True)
    held = await client.report(photo.id, "Again", reference="7")
    assert (held.report_count, held.moderation.verdict) == (1, "review")
    assert await queue() == await queue(cause="report") == [(photo.id, "My cat")]
    assert await refusal(client.picture(photo.id, "original")) == "held"
    rendition = photo.renditions[0]
    assert len(await client.reviewed_picture(photo.id, rendition.name)) == rendition.bytes

    outdated = client.decide(photo.id, "approve", by="mia", revision=photo.revision)
    assert await refusal(outdated) == "precondition_failed"
    rejected = await client.decide(
        photo.id, "reject", by="mia", revision=held.revision, statement="Rule 4", copies=True
    )
    assert (rejected.report_count, rejected.ignored) == (0, ())
    assert (await client.wait_for_job(rejected.job)).done == 1
    assert (await client.status(copy.id)).moderation.statement == "Rule 4"
    await client.report(copy.id, "A statue", kind="appeal", reference=uuid4())
    assert await queue(cause="appeal") == [(copy.id, "A statue")]
    assert await queue(cause="report") == []

    noon = datetime(2099, 1, 31, 12, tzinfo=timezone(timedelta(hours=2)))
    approved = await client.decide(copy.id, "approve", by="mia", preserve_until=noon)
    assert (approved.preserve_until, approved.job) == (noon, None)
    assert (await client.preserve(copy.id, None, by="mia")).preserve_until is None
    preserved = await client.preserve(photo.id, date(2099, 1, 31), by="mia")
    assert preserved.preserve_until == datetime(2099, 2, 1, tzinfo=UTC)
    assert await refusal(client.replace(photo.id, CAT)) == "preserved"
    erasure = await client.wait_for_job((await client.erase_owner("ada")).id)
    assert (erasure.skipped, erasure.preserved) == (1, 1)
    assert await client.reviewed_picture(photo.id) == CAT.read_bytes()
    late = await client.decide(photo.id, "reject", by="mia", preserve_until=noon)
    assert [each["field"] for each in late.ignored] == ["verdict"]
