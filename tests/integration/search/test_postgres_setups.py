"""The index on a PostgreSQL that others have set up, and what the role and ``check`` say of it."""

import shutil
from contextlib import closing
from urllib.parse import quote

import pytest
import structlog

from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.search import pgvector_follower, pgvector_index
from photo_pipeline.site.check.search_index import check_search_index
from photo_pipeline.storage.postgres.reader import SETTINGS
from photo_pipeline.storage.postgres.writer import VectorWriter
from support.search_indexes import (
    index_in_postgres,
    problem_of,
    query,
    random_vectors,
    store_all,
    until_finds,
    until_reports,
)
from support.servers.postgres import (
    PASSWORD,
    USER,
    execute,
    fetch_value,
    pgbouncer,
    postgres_servers,
)
from support.servers.tls import make_certificates
from support.waiting import until

VECTORS = random_vectors(400)
HAS_GRAPH = "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('photo_vectors_graph')"
RUN_THIS = "as a superuser, run in this database: "
DOCKERS_SHARED_MEMORY_BYTES = 64 * 2**20


@pytest.fixture(scope="module")
async def postgres():
    """Run a server that also listens on a socket in its folder, and has the plain user "app"."""
    async with postgres_servers() as starter:
        server = await starter.start("unix_socket_directories=.")
        await execute(server.url(), f"CREATE USER app PASSWORD '{PASSWORD}'")
        yield server


@pytest.fixture(autouse=True)
def _use_the_graph_and_retry_soon(monkeypatch):
    monkeypatch.setattr(pgvector_index, "MAX_EXACT", 10)
    monkeypatch.setattr(pgvector_follower, "RETRY_INTERVAL_S", 0.2)


@pytest.fixture
async def url(postgres, database):
    await store_all(database, VECTORS)
    return await postgres.new_database()


@pytest.fixture
def check(settings):
    async def run(url):
        finding = await check_search_index(url, settings.store)
        assert PASSWORD not in finding.text + finding.remedy
        return finding

    return run


def as_app(url):
    return url.replace(f"//{USER}:", "//app:")


async def until_complete(index):
    async def is_complete():
        return await problem_of(index) == "ok"

    await until(is_complete)


async def two_pages(index):
    first = await index.rank(query(VECTORS["00000"], limit=150))
    second = await index.rank(query(VECTORS["00000"], limit=150, after=first.hits[-1]))
    assert not first.incomplete
    assert not second.incomplete
    return [*first.hits, *second.hits]


@pytest.mark.parametrize("ignored", [(), tuple(SETTINGS)], ids=["refusing", "dropping"])
async def test_pooler_gives_the_results_of_a_direct_connection(
    postgres, database, url, check, ignored
):
    async with pgbouncer(postgres, ignored_parameters=ignored) as port:
        pooled_url = url.replace(f":{postgres.port}/", f":{port}/")
        assert (await check(pooled_url)).verdict is Severity.OK
        async with index_in_postgres(database, pooled_url) as index:
            await until_complete(index)
            pooled_hits = await two_pages(index)
        with closing(VectorWriter(pooled_url)) as writer:

            async def idle_limit():  # it frees the lock of a frozen process
                async with writer.lock() as tables:
                    return tables and await tables.connection.fetchval("SHOW idle_session_timeout")

            assert await until(idle_limit) == "30s"
    async with index_in_postgres(database, url) as index:
        await until_complete(index)
        assert pooled_hits == await two_pages(index)
    assert len(pooled_hits) == 300


async def test_refusals_of_a_pooler_are_passed_on(postgres, url, check):
    async with pgbouncer(postgres) as port:
        pooled_url = url.replace(f":{postgres.port}/", f":{port}/")
        finding = await check(f"{pooled_url}?connect_timeout=5")
        assert finding.text.endswith("unsupported startup parameter: connect_timeout")
        assert finding.remedy == "remove that parameter from PHOTO_SEARCH_URL"
        finding = await check(pooled_url.replace(PASSWORD, "wrong"))
        assert "refuses the user or the password" in finding.text


async def test_advice_gives_a_plain_user_pgvector_in_another_schema(database, url, check):
    name = await fetch_value(url, "SELECT current_database()")
    await execute(url, f"GRANT ALL ON DATABASE {name} TO app")
    async with index_in_postgres(database, as_app(url)) as index:

        async def advice_for(reason):
            finding = await check(as_app(url))
            assert finding.verdict is Severity.WARNING
            assert finding.text.endswith(reason)
            await until_reports(index, f"{reason}; {finding.remedy}")
            return finding.remedy.partition(RUN_THIS)[2]

        create = await advice_for('permission denied to create extension "vector"')
        await execute(url, f'CREATE SCHEMA "My-Ext"; {create} SCHEMA "My-Ext"')
        await execute(url, await advice_for("permission denied for schema public"))
        await execute(url, await advice_for('type "halfvec" does not exist'))
        await until_complete(index)
        assert len(await two_pages(index)) == 300
    assert (await check(as_app(url))).text.endswith("; 400 vectors")


async def test_check_leaves_nothing_behind(url, check):
    assert "will create and fill the index" in (await check(url)).text
    assert not await fetch_value(url, "SELECT count(*) FROM pg_extension WHERE extname = 'vector'")
    assert not await fetch_value(url, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'")


async def test_check_tries_to_write_existing_tables(database, url, check):
    async with index_in_postgres(database, url) as index:
        await until_complete(index)
    await execute(url, "GRANT SELECT ON photo_vectors, photo_vectors_state TO app")
    finding = await check(as_app(url))
    assert finding.text.endswith("permission denied for table photo_vectors")
    await execute(url, "GRANT CREATE ON SCHEMA public TO app")
    await execute(url, finding.remedy.removeprefix(RUN_THIS))
    assert (await check(as_app(url))).verdict is Severity.OK


async def test_failed_build_of_the_graph_is_reported_until_it_is_mended(database, url, check):
    async with index_in_postgres(database, url) as index:
        await until_complete(index)
    await execute(url, "DROP INDEX photo_vectors_graph; GRANT ALL ON SCHEMA public TO app")
    await execute(url, "GRANT ALL ON photo_vectors, photo_vectors_state TO app")
    with structlog.testing.capture_logs() as lines:
        async with index_in_postgres(database, as_app(url)) as index:
            problem = await until_reports(index, "must be owner of table photo_vectors")
            assert problem.startswith("the graph is missing; the last attempt to build the graph")
            assert (await check(as_app(url))).text.endswith("; the graph is missing")
            await until_finds(index, VECTORS)
            await execute(url, problem.partition(RUN_THIS)[2])
            await until_complete(index)
    logged = next(line for line in lines if line["event"] == "search.maintenance_failed")
    assert logged["error"] in problem


async def test_graph_is_built_with_little_shared_memory(database):
    await store_all(database, VECTORS)
    parallel = ("maintenance_work_mem=256MB", "min_parallel_table_scan_size=0")
    async with postgres_servers() as starter:
        # Shared memory consists of files, so this limit acts like a small /dev/shm, without root.
        server = await starter.start(*parallel, max_file_bytes=DOCKERS_SHARED_MEMORY_BYTES)
        with structlog.testing.capture_logs() as lines:
            async with index_in_postgres(database, server.url()):
                await until(lambda: fetch_value(server.url(), HAS_GRAPH))
    [fallback] = [line for line in lines if line["event"] == "search.graph_building_serially"]
    assert "could not resize shared memory segment" in fallback["error"]


@pytest.mark.parametrize("form", ["@/{name}?host={folder}&port={port}", "@{encoded}:{port}/{name}"])
async def test_socket_url_works(postgres, database, url, check, form):
    def socket_url(folder):
        name = url.rpartition("/")[2]
        encoded = quote(str(folder), safe="")
        end = form.format(name=name, folder=folder, encoded=encoded, port=postgres.port)
        return f"postgresql://{USER}:{PASSWORD}{end}"

    async with index_in_postgres(database, socket_url(postgres.folder)) as index:
        await until_finds(index, VECTORS)
    assert f" at {postgres.folder}, " in (await check(socket_url(postgres.folder))).text
    finding = await check(socket_url(postgres.folder.parent))
    assert f"is unavailable: the socket in {postgres.folder.parent}: No such file" in finding.text


async def test_refusal_of_one_host_is_not_hidden_by_the_outage_of_another(
    postgres, database, url, check, closed_port
):
    hosts = f":{postgres.port},127.0.0.1:{closed_port}/"
    wrong_url = as_app(url).replace(f":{postgres.port}/", hosts).replace(PASSWORD, "wrong")
    assert (await check(wrong_url)).text.endswith('password authentication failed for user "app"')
    async with index_in_postgres(database, wrong_url) as index:
        await until_reports(index, 'for user "app"')
        with pytest.raises(SearchUnavailableError) as for_clients:
            await index.rank(query())
    assert for_clients.value.message.endswith("the password in PHOTO_SEARCH_URL")


async def test_missing_tls_is_named_and_system_authorities_are_trusted(
    postgres, database, url, check, tmp_path, monkeypatch
):
    async with index_in_postgres(database, f"{url}?sslmode=require") as index:
        finding = await check(f"{url}?sslmode=require")
        assert "does not offer TLS" in finding.text
        assert finding.text.endswith("rejected SSL upgrade")
        await until_reports(index, f"rejected SSL upgrade; {finding.remedy}")

        certificates = await make_certificates(tmp_path / "tls")
        owner = postgres.folder.stat()
        for extension in ("crt", "key"):
            file = postgres.folder / f"server.{extension}"
            shutil.copy(certificates.folder / f"tls.{extension}", file)
            shutil.chown(file, owner.st_uid, owner.st_gid)
        await execute(url, "ALTER SYSTEM SET ssl = on")
        await execute(url, "SELECT pg_reload_conf()")
        await until_complete(index)

    verifying_url = f"{url}?sslmode=verify-full&sslrootcert=system"
    assert "unknown authority" in (await check(verifying_url)).text
    monkeypatch.setenv("SSL_CERT_FILE", str(certificates.authority))
    assert (await check(verifying_url)).verdict is Severity.OK
