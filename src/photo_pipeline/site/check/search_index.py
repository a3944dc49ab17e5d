"""Check the search index in PostgreSQL."""

import re
from contextlib import closing, suppress
from typing import Final

from photo_pipeline.errors import SearchUnavailableError, StoreUnavailableError
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.runtime.finding import Finding, failed, ok, warning
from photo_pipeline.runtime.settings import StoreSettings, each_host
from photo_pipeline.runtime.settings.postgres_url import socket_folder
from photo_pipeline.site.check.settings_list import hosts_of
from photo_pipeline.storage.backends import needing_pgvector
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.server_time import synchronize_clock

MIN_POSTGRESQL: Final = (14,)  # for idle_session_timeout
MIN_PGVECTOR: Final = (0, 8)  # for iterative scans
_MANUAL: Final = "see docs/operations/pgvector.md"
_UNFINISHED: Final = (
    "keep the role search running; if its work fails, a line `running` below says why"
)


async def check_search_index(url: str, store: StoreSettings) -> Finding:
    """Report the versions and the state of the index.

    An outage is only a warning, because the role starts without PostgreSQL.
    """
    with needing_pgvector():
        from photo_pipeline.storage.postgres.errors import PostgresFailedError  # noqa: PLC0415
    try:
        return await _inspect(url, store)
    except PostgresFailedError as error:
        return warning(f"{_location(url)}: {error.cause}", error.remedy)
    except SearchUnavailableError as error:
        return warning(f"{_location(url)}: {error.message}", _MANUAL)


def _location(url: str) -> str:
    return ",".join(socket_folder(each) or hosts_of(each) for each in each_host(url))


async def _inspect(url: str, store: StoreSettings) -> Finding:
    from photo_pipeline.search.pgvector_follower import raise_if_foreign  # noqa: PLC0415
    from photo_pipeline.search.pgvector_index import describe_unfinished  # noqa: PLC0415
    from photo_pipeline.storage.postgres.reader import VectorReader  # noqa: PLC0415
    from photo_pipeline.storage.postgres.writer import VectorWriter  # noqa: PLC0415

    with closing(VectorReader(url)) as reader, closing(VectorWriter(url)) as writer:
        server = await reader.server()
        text = f"{server.version} at {_location(url)}, pgvector {server.pgvector or 'missing'}"
        if _numbers(server.version) < MIN_POSTGRESQL or _numbers(server.pgvector) < MIN_PGVECTOR:
            return failed(text, "use PostgreSQL 14 and pgvector 0.8, or newer ones", lasting=True)
        await writer.dry_run()
        state = await reader.state()
        if state is None:
            return ok(f"{text}; the role search will create and fill the index")
        with suppress(StoreUnavailableError):  # the check of MongoDB reports that
            async with open_database(store.mongo_url) as database:
                await synchronize_clock(database)
                stores = mongo_stores(database)
                raise_if_foreign(state, await stores.erasures.storage_id())
                if unfinished := await describe_unfinished(state, reader, stores.photos.vectors):
                    return warning(f"{text}; {unfinished}", _UNFINISHED)
        return ok(f"{text}; {state.size:,} vectors")


def _numbers(version: str | None) -> tuple[int, ...]:
    return tuple(int(number) for number in re.findall(r"\d+", version or ""))
