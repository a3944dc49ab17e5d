"""Jobs and downloads that may select too much need a confirmation."""

import asyncio
import builtins
import sys

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.photo_choice import PhotoChoice, choose_ids
from photo_pipeline.cli import jobs as commands
from photo_pipeline.cli.remote import jobs
from photo_pipeline.errors import InvalidRequestError, SettingsError
from support.fakes.keyed_api import (  # noqa: F401
    FIRST_CHUNK,
    ban,
    begin_tus,
    finished,
    keyed_app,
    operator,
    photo_of_ada,
)

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]

ID = "01a20000-0000-7000-8000-000000000000"


async def run_command(command, key, monkeypatch, **options) -> int:
    """Run a command up to the start of its job, which no role would finish."""
    monkeypatch.setenv("PHOTO_API_KEY", key.secret)
    monkeypatch.setattr(jobs, "_show_until_finished", lambda *_, **__: 0)
    return await asyncio.to_thread(command, url=key.url, **options)


async def job_states(key) -> list[str]:
    return [job["state"] for job in (await key.json("/jobs"))["items"]]


@pytest.mark.parametrize(
    ("action", "terms", "remedy"),
    [
        ("delete", {}, "owner"),
        ("hide", {}, "owner"),
        ("empty_trash", {}, "owner"),
        ("unhide", {}, "hidden_by_job"),
        ("unhide", {"owner": "ada"}, "hidden_by_job"),
        ("restore", {}, "deleted_by_job"),
        ("restore", {"owner": "ada"}, "deleted_by_job"),
    ],
)
async def test_broad_job_needs_a_confirmation(key, action, terms, remedy) -> None:
    body = {"action": action, "photos": terms}

    response = await key.json("/jobs", "POST", 400, json=body)

    assert remedy in response["detail"]
    assert '"state": "paused"' in response["detail"]
    assert (await key.json("/jobs"))["items"] == []
    await key.json("/jobs", "POST", 202, json=body | {"state": "paused"})


async def test_other_jobs_need_no_confirmation(key) -> None:
    for action, terms in [
        ("delete", {"owner": "ada"}),
        ("hide", {"public": False}),
        ("empty_trash", {"owner": "ada"}),
        ("unhide", {"Hidden-By-Job": 7}),
        ("unhide", {"ids": [ID]}),
        ("restore", {"deleted_by_job": "7", "owner": "ada"}),
        ("restore", {"id": ID}),
        ("reprocess", {}),
    ]:
        await key.json("/jobs", "POST", 202, json={"action": action, "photos": terms})


@pytest.mark.parametrize("job", [{"action": "reprocess", "to": "web"}, {"action": "read_metadata"}])
async def test_job_for_all_photos_needs_a_confirmation(key, photo, job) -> None:
    body = job | {"photos": {}}

    response = await key.json("/jobs", "POST", 400, json=body)

    assert '"state": "paused"' in response["detail"]
    assert (await key.json("/jobs"))["items"] == []
    assert (await key.json("/jobs", "POST", 202, json=body | {"state": "paused"}))["total"] == 1
    await key.json("/jobs", "POST", 202, json=job | {"photos": {"preset": "default"}})


async def test_job_with_another_preset_names_the_old_one_or_confirms(key, photo):
    job = {"action": "reprocess", "to": "avatar", "photos": {"owner": "ada"}}

    response = await key.json("/jobs", "POST", 400, json=job)

    assert "may publish signed photos" in response["detail"]
    assert await job_states(key) == []
    await key.json("/jobs", "POST", 202, json=job | {"state": "paused"})
    await key.json("/jobs", "POST", 202, json=job | {"to": None})
    for photos in ({"owner": "ada", "Preset": "default"}, {"id": photo.id}, {"ids": [photo.id]}):
        await key.json("/jobs", "POST", 202, json=job | {"photos": photos})


@pytest.mark.parametrize("empty", ["", " ", ",", [], None])
async def test_empty_preset_term_selects_no_photo(key, photo, empty):
    job = {"action": "reprocess", "to": "avatar", "photos": {"owner": "ada", "preset": empty}}

    async with key.request("POST", "/jobs", json=job) as response:
        assert response.status == 400 or (await response.json())["total"] == 0


async def test_selection_refuses_all_photos_unless_its_caller_confirms(app) -> None:
    with pytest.raises(InvalidRequestError, match="without terms"):
        await choose_ids(PhotoChoice.parse({}, app[SERVICES]), app[SERVICES])


@pytest.mark.parametrize(("path", "accepted"), [("/photos/download", 200), ("/downloads", 201)])
async def test_only_a_key_confirms_a_download_of_all(key, photo, path, accepted) -> None:
    everything = {"photos": {}}

    async with key.request("POST", path, json=everything) as response:
        assert response.status == 400
        assert '"all": true' in (await response.json())["detail"]

    assert await key.status(path, "POST", json=everything | {"all": True}) == accepted
    assert await key.status(path, "POST", json={"photos": {"owner": "ada"}}) == accepted
    for browser in (await key.token("ada"), await key.session()):
        assert await browser.status(path, "POST", json=everything) == accepted


async def test_script_needs_yes_for_another_preset(key, photo, monkeypatch) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    with pytest.raises(SettingsError, match="--yes is required"):
        await run_command(commands.reprocess, key, monkeypatch, to="web")
    assert await job_states(key) == []

    await run_command(commands.reprocess, key, monkeypatch, to="web", yes=True)
    await run_command(commands.reprocess, key, monkeypatch)
    await run_command(commands.read_metadata, key, monkeypatch)

    assert await job_states(key) == ["running"] * 3


@pytest.mark.parametrize(("reply", "state"), [("y", "running"), ("n", "stopped")])
async def test_command_asks_for_another_preset(key, photo, monkeypatch, capsys, reply, state):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr(builtins, "input", lambda: reply)

    await run_command(commands.reprocess, key, monkeypatch, to="web")

    assert "reprocess 1 photo? They all get the preset web." in capsys.readouterr().err
    assert await job_states(key) == [state]


async def reprocess(key, monkeypatch, *terms, **options):
    def command(**options):
        return commands.reprocess("--owner", "ada", *terms, to="avatar", **options)

    return await run_command(command, key, monkeypatch, **options)


async def test_script_needs_yes_or_the_old_preset(key, photo, monkeypatch):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    with pytest.raises(SettingsError, match=r"--yes is required.* may publish signed photos"):
        await reprocess(key, monkeypatch)

    await reprocess(key, monkeypatch, yes=True)
    await reprocess(key, monkeypatch, "--preset", "default")

    assert await job_states(key) == ["running"] * 2


async def test_question_warns_of_signed_photos(key, photo, monkeypatch, capsys):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr(builtins, "input", lambda: "n")

    await reprocess(key, monkeypatch)

    assert "may publish signed photos" in " ".join(capsys.readouterr().err.split())
    assert await job_states(key) == ["stopped"]
