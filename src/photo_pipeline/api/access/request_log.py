"""Name the caller in the log line of a request."""

from aiohttp import web

from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.runtime.http.middleware import LOG_FIELDS


def log_actor(request: web.Request, actor: Actor) -> None:
    fields = {"caller": actor.name, "key_id": actor.key_id, "by_owner": actor.by_owner}
    known: dict[str, object] = {name: value for name, value in fields.items() if value}
    request[LOG_FIELDS] = known
