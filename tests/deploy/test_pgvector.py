"""The Compose file and the component for pgvector agree with the code, and with each other."""

import re
from pathlib import Path
from typing import Any, Final

import pytest

from photo_pipeline.runtime.settings import read_settings
from support.deployment.containers import pgvector_services, read_compose, role_services
from support.deployment.manifests import (
    DEPLOY,
    ON_PGVECTOR,
    Workload,
    instructions,
    mount_of,
    named,
    workloads,
)
from support.manual import page
from support.paths import ROOT

SET_UP: Final = DEPLOY / "components/pgvector/set-up.sql"
DATA: Final = "/var/lib/postgresql"  # the volume of the image, since PostgreSQL 18


def _url(password: str) -> str:
    """Return the URL of the database that the server creates at its first start."""
    ((database, user),) = re.findall(r"CREATE DATABASE (\w+) OWNER (\w+);", SET_UP.read_text())
    return f"postgresql://{user}:{password}@pgvector:5432/{database}"


def _server() -> Workload:
    return Workload(named(ON_PGVECTOR, "StatefulSet", "pgvector"))


def _volume(workload: Workload, name: str) -> Any:
    (volume,) = (each for each in workload.pod["volumes"] if each["name"] == name)
    return volume


def test_in_compose_only_search_gets_the_url() -> None:
    services = pgvector_services()
    url = _url(services["pgvector"]["environment"]["POSTGRES_PASSWORD"])
    for name, role in role_services(services).items():
        search_url = read_settings(role["environment"]).search.search_url
        assert search_url == (url if name == "search" else None)


def test_compose_has_no_default_password() -> None:
    with pytest.raises(AssertionError, match="run deploy/compose/make-env"):
        read_compose(ROOT / "compose.yml", DEPLOY / "compose/pgvector.yml")


def test_in_compose_search_starts_without_a_healthy_server() -> None:
    dependencies = pgvector_services()["search"]["depends_on"]
    assert dependencies["pgvector"]["condition"] == "service_started"
    assert dependencies["rabbitmq"]["condition"] == "service_healthy"


def test_in_compose_the_server_is_private_and_keeps_its_data() -> None:
    server = pgvector_services()["pgvector"]
    assert list(server["networks"]) == ["inside"]
    assert "ports" not in server
    data, set_up = server["volumes"]
    assert (data["type"], data["target"]) == ("volume", DATA)
    assert (Path(set_up["source"]), set_up["read_only"]) == (SET_UP, True)


def test_shared_memory_grows_with_the_memory_for_index_builds() -> None:
    server = pgvector_services(PGVECTOR_MEMORY="32g", PGVECTOR_BUILD_MEMORY="20GB")["pgvector"]
    assert "maintenance_work_mem=20GB" in server["command"]
    assert int(server["shm_size"]) == int(server["mem_limit"]) == 32 * 2**30


def test_in_kubernetes_only_search_and_commands_get_the_url(tmp_path: Path) -> None:
    (url,) = re.findall(r'--from-literal=url="(.+)"', instructions("pgvector"))
    assert url == _url("$password")
    for workload in workloads(ON_PGVECTOR):
        variables = {each["name"]: each.get("value") for each in workload.main["env"]}
        if workload.name not in ("search", "commands"):
            assert "PHOTO_SEARCH_URL_FILE" not in variables
            continue
        assert variables["PHOTO_SEARCH_URL_FILE"] == f"{mount_of(workload, 'search')}/url"
        (source,) = _volume(workload, "search")["projected"]["sources"]
        assert source["secret"]["name"] == "photo-search"
        assert source["secret"]["items"] == [{"key": "url", "path": "url"}]
    (tmp_path / "url").write_text(_url("word"))
    settings = read_settings({"PHOTO_SEARCH_URL_FILE": str(tmp_path / "url")})
    assert settings.search.search_url == _url("word")


def test_in_kubernetes_the_server_has_its_password_script_and_data() -> None:
    server = _server()
    (password,) = server.main["env"]
    secret = password["valueFrom"]["secretKeyRef"]
    command = f"secret generic {secret['name']} --from-literal={secret['key']}="
    assert command in instructions("pgvector")
    scripts = named(ON_PGVECTOR, "ConfigMap", _volume(server, "set-up")["configMap"]["name"])
    assert scripts["data"] == {SET_UP.name: SET_UP.read_text()}
    assert mount_of(server, "data") == DATA
    service = named(ON_PGVECTOR, "Service", "pgvector")["spec"]
    assert service["selector"].items() <= server.labels.items()


def test_both_run_the_same_server_as_the_manual_says() -> None:
    service, container = pgvector_services()["pgvector"], _server().main
    assert service["image"] == f"docker.io/{container['image']}"
    assert service["command"] == container["args"]
    ((pgvector, postgresql),) = re.findall(r":([\d.]+)-pg(\d+)-", container["image"])
    assert f"| {postgresql}, with pgvector {pgvector} |" in page("start/install")
