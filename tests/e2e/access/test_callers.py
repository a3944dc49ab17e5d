"""The log, timelines and events name the caller, and what a key has issued ends with its name."""

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass, field, replace
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple
from uuid import uuid4

import pytest

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.embedded.servers import EmbeddedServers
from support.backups import PRESETS, ROLES, SIGNING_SECRET, Library
from support.outcome_watcher import Watcher, watching_outcomes
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.servers.processes import Fleet, new_space
from support.tus import CAT, TusClient
from support.waiting import until

OWNER = "wombat"


@dataclass
class Service:
    """A service whose key file a test can change."""

    fleet: Fleet
    operator: Caller
    watcher: Watcher
    key_file: Path
    log: Path
    lines: dict[str, str] = field(default_factory=lambda: {OPERATOR: KEYS})

    async def add_key(self, name: str) -> Caller:
        key = replace(self.operator, secret=make_key())
        self.lines[key.secret] = key_line(name, Scope, key.secret)
        await self._save_until(key, 200)
        return key

    async def remove_key(self, key: Caller) -> None:
        del self.lines[key.secret]
        await self._save_until(key, 401)

    async def _save_until(self, key: Caller, status: int) -> None:
        draft = self.key_file.with_suffix(".new")
        draft.write_text("\n".join(self.lines.values()))
        draft.replace(self.key_file)

        async def is_loaded() -> bool:
            return await key.status("/presets") == status

        await until(is_loaded, interval_s=0.2)

    async def logged(self, caller: Caller, path: str, method: str = "GET", **more: Any) -> Any:
        """Send a request, and return what its log line says about the caller."""
        request_id = uuid4().hex
        await caller.status(path, method, headers={"X-Request-Id": request_id}, **more)

        def find_line() -> str | None:
            lines = self.log.read_text().splitlines()
            return next((x for x in lines if request_id in x and '"http.request"' in x), None)

        event = json.loads(await until(find_line))
        return {name: event[name] for name in ("caller", "key_id", "by_owner") if name in event}


class Issued(NamedTuple):
    """The credentials and URLs that a key can issue, besides signed URLs."""

    key: Caller
    session: Caller
    token: Caller
    token_session: Caller
    token_link: str
    upload_url: str
    status_link: str
    resumable_upload: str
    tokens_resumable_upload: str
    download: str


@pytest.fixture(scope="module")
async def service(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Service]:
    folder = tmp_path_factory.mktemp("callers")
    (folder / "presets.toml").write_text(PRESETS)
    (folder / "api-keys").write_text(KEYS)
    settings = {
        "PHOTO_API_KEYS_FILE": str(folder / "api-keys"),
        "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
        "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
        "PHOTO_TRASH_S": "7d",
    }
    space = new_space(servers, folder)
    space = replace(space, environment={**space.environment, **settings})
    async with watching_outcomes(space) as watcher, Fleet(space) as fleet, http_session() as http:
        api = await fleet.start_api(ROLES)
        yield Service(fleet, Caller(http, api.url, OPERATOR), watcher, folder / "api-keys", api.log)


def id_of(key: Caller) -> str:
    return sha256(key.secret.encode()).hexdigest()[:8]


async def issue_everything(key: Caller) -> Issued:
    token = await key.token(OWNER)
    used, unused = [await key.json("/uploads", "POST", 201, json={"owner": OWNER}) for _ in "12"]
    status, accepted = await replace(key, secret="").upload(CAT, path=used["url"])
    assert status == 202
    download = await key.json("/downloads", "POST", 201, json={"photos": {"ids": [accepted["id"]]}})
    return Issued(
        key=key,
        session=await key.session(),
        token=token,
        token_session=await token.session(),
        token_link=f"/photos/{accepted['id']}/original?token={token.secret}",
        upload_url=unused["url"],
        status_link=used["links"]["self"],
        resumable_upload=await TusClient(key).create(len(CAT)),
        tokens_resumable_upload=await TusClient(token).create(len(CAT)),
        download=download["url"],
    )


async def use_everything(issued: Issued) -> dict[str, int]:
    """Return the HTTP status of one request with each credential and URL."""
    visitor = replace(issued.key, secret="")
    status_of_upload, _ = await visitor.upload(CAT, path=issued.upload_url)
    resumed = await TusClient(issued.key).patch(issued.resumable_upload, 0, CAT)
    resumed_by_token = await TusClient(issued.token).patch(issued.tokens_resumable_upload, 0, CAT)
    return {
        "session": await issued.session.status("/photos"),
        "token": await issued.token.status("/photos"),
        "token in a URL": await visitor.status(issued.token_link),
        "token's session": await issued.token_session.status("/photos"),
        "upload URL": status_of_upload,
        "status link": await visitor.status(issued.status_link),
        "resumable upload": resumed.status,
        "token's resumable upload": resumed_by_token.status,
        "download": await issued.key.status(issued.download),
    }


async def test_request_log_names_the_caller_but_no_secret_or_owner(service: Service) -> None:
    key = await service.add_key("logged")
    issued, visitor = await issue_everything(key), replace(key, secret="")
    of_key = {"caller": "logged", "key_id": id_of(key)}
    of_owner = {**of_key, "by_owner": True}
    assert await service.logged(key, "/photos") == of_key
    assert await service.logged(visitor, "/session", "POST", json={"key": key.secret}) == of_key
    assert await service.logged(issued.session, "/photos") == of_key
    assert await service.logged(issued.token, "/photos") == of_owner
    assert await service.logged(issued.token, "/jobs") == of_owner  # refused
    assert await service.logged(issued.token_session, "/photos") == of_owner
    assert await service.logged(visitor, issued.token_link) == of_owner
    assert await service.logged(visitor, issued.upload_url, "POST") == of_owner
    assert await service.logged(visitor, issued.status_link) == of_owner
    photo_id = (await visitor.json(issued.status_link))["id"]
    assert await service.logged(key, f"/photos/{photo_id}/original") == of_key
    wrong = replace(key, secret=make_key())
    assert await service.logged(wrong, "/photos") == await service.logged(visitor, "/photos") == {}

    secrets = [key.secret, wrong.secret, issued.token.secret]
    secrets += [issued.session.cookie, issued.token_session.cookie]
    secrets += [url.partition("token=")[2] for url in (issued.upload_url, issued.status_link)]
    log = service.log.read_text()
    assert [text for text in (*secrets, OWNER) if text in log] == []


async def test_rotation_keeps_tokens_and_upload_urls(service: Service) -> None:
    old = await service.add_key("rotated")
    issued = await issue_everything(old)
    new = await service.add_key("rotated")
    await service.remove_key(old)
    statuses = await use_everything(issued._replace(key=new))
    assert {name for name, status in statuses.items() if status >= 300} == {"session"}
    assert (await service.logged(new, "/photos"))["key_id"] == id_of(new)
    assert (await service.logged(issued.token, "/photos"))["key_id"] == id_of(old)


async def test_new_name_ends_all_that_a_leaked_key_has_issued(service: Service) -> None:
    leaked = await service.add_key("site")
    issued = await issue_everything(leaked)
    async with issued.token.stream("/ws") as stream:
        new = await service.add_key("site-2")
        await service.remove_key(leaked)

        async def is_closed() -> bool:
            await stream.receive(timeout=60)
            return bool(stream.closed)

        await until(is_closed)
    statuses = await use_everything(issued)
    assert statuses == dict.fromkeys(statuses, 401) | {"upload URL": 404}
    assert (await TusClient(new).patch(issued.resumable_upload, 0, CAT)).status == 404


async def test_new_secret_ends_signed_urls(service: Service) -> None:
    photos, visitor = Library(service.operator, {}), replace(service.operator, secret="")
    await photos.upload("photo", preset="private")
    url = (await photos.status("photo"))["renditions"][0]["url"]
    assert await visitor.status(url) == 200
    api = await service.fleet.start_api(environment={"PHOTO_SIGNING_SECRETS": make_key()})
    assert await replace(visitor, url=api.url).status(url) == 403


@pytest.mark.parametrize("actor", ["editor", "owner", "job"])
async def test_deletion_and_restore_name_their_actor(service: Service, actor: str) -> None:
    operator = service.operator
    photos = Library(await operator.token(OWNER) if actor == "owner" else operator, {})
    await photos.upload("photo")
    photo_id = photos.ids["photo"]

    async def act(action: str) -> str | None:
        """Delete or restore the photo, and return the id of the job that does it."""
        if actor == "job":
            body = {"action": action, "photos": {"ids": [photo_id]}}
            return (await operator.json("/jobs", "POST", 202, json=body))["id"]
        await (photos.remove("/photos/{photo}") if action == "delete" else photos.restore("photo"))
        return None

    for action, event_type in (("delete", "photo.deleted"), ("restore", "photo.restored")):
        job = await act(action)

        async def find_event(wanted: tuple[str, str] = (photo_id, event_type)) -> Any:
            events = await service.watcher.events()
            return next((each for each in events if (each.photo_id, each.type) == wanted), None)

        event = await until(find_event)
        expected = ("operator", id_of(operator), actor == "owner", job)
        assert (event.by, event.key_id, event.by_owner, event.job) == expected
        entry = (await operator.json(f"/status/{photo_id}"))["timeline"][event.revision - 1]
        assert (entry["by"], entry["key_id"], entry["by_owner"], entry.get("job")) == expected
