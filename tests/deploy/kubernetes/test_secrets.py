"""Secrets of the manifests: none is committed, and each referenced one is created somewhere."""

import re
import subprocess
from collections.abc import Iterator, Mapping
from typing import Any, Final
from urllib.parse import urlsplit

import pytest
import yaml

from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.runtime.settings import read_settings
from support.deployment.manifests import (
    DEPLOY,
    IN_S3,
    PRODUCTION,
    RENDERED,
    SIGNED,
    SINGLE_NODE,
    instructions,
    mount_of,
    named,
    of_kind,
    render,
    roles,
    strings,
    workloads,
)
from support.deployment.schemas import check_core
from support.manual import ALL

# Made by an operator, or by hand before: docs/operations/kubernetes.md says which.
SECRETS: Final[Mapping[str, Mapping[str, set[str]]]] = {
    "base": {"photo-pipeline": {"amqp-url", "mongo-url"}, "photo-api-keys": {"keys", "admin"}},
    SINGLE_NODE: {"photo-api-keys": {"keys", "admin"}},
    PRODUCTION: {
        "rabbitmq-default-user": {"connection_string"},
        "mongodb-photo-pipeline": {"connectionString.standard"},
        "mongodb-password": {"password"},
        "photo-api-keys": {"keys", "admin"},
        "photos-tls": {"tls.crt", "tls.key"},
    },
}
OPTIONAL_SECRETS: Final[Mapping[str, set[str]]] = {
    "photo-webhooks": {"urls", "secret"},
    "photo-signing": {"secrets"},
    "photo-purge": {"urls", "token"},
}


def _made_secret() -> dict[str, str]:
    """Return the content of the Secret with the passwords of the overlay single-node."""
    secret = yaml.safe_load(subprocess.check_output([DEPLOY / SINGLE_NODE / "make-secret"]))
    check_core(secret)
    assert secret["metadata"] == {"name": "photo-pipeline"}
    assert secret["immutable"]
    return secret["stringData"]


@pytest.mark.parametrize("folder", RENDERED)
def test_referenced_secrets_are_created(folder: str) -> None:
    made = dict(SECRETS[folder])
    if folder == SINGLE_NODE:
        made["photo-pipeline"] = set(_made_secret())
    wanted = list(_secret_keys([t for t in render(folder) if t["kind"] != "ConfigMap"]))
    assert {name for name, _ in wanted} == {*made, *OPTIONAL_SECRETS}
    for name, key in wanted:
        assert key in {**made, **OPTIONAL_SECRETS}[name], (name, key)


def test_s3_credentials_match_the_instructions() -> None:
    keys = {key for name, key in _secret_keys(list(render(IN_S3))) if name == "photo-storage"}
    command = re.findall(r"secret generic photo-storage.*", instructions("s3"))[0]
    assert keys == set(re.findall(r"--from-literal=([\w-]+)=", command))


def test_only_stages_get_the_certificate() -> None:
    command = re.findall(r"secret generic photo-credentials.*", instructions("credentials"))[0]
    made = set(re.findall(r"--from-file=([\w.]+)", command))
    for name, workload in roles(SIGNED).items():
        keys = {key for owner, key in _secret_keys(workload.pod) if owner == "photo-credentials"}
        files = {v["value"] for v in workload.main["env"] if "C2PA" in v["name"]}
        if name not in PIPELINE:
            assert keys == files == set()
            continue
        assert keys == made
        folder, trusted = mount_of(workload, "credentials"), mount_of(workload, "trust-list")
        assert files == {f"{trusted}/trust.pem", *(f"{folder}/{key}" for key in keys)}


def _secret_keys(thing: Any) -> Iterator[tuple[str, str]]:
    """Yield (name, key) of every Secret that a rendered object needs."""
    if isinstance(thing, dict):
        if isinstance(secret := thing.get("secret"), dict):
            yield from ((secret["name"], item["key"]) for item in secret["items"])
        if ref := thing.get("secretKeyRef"):
            yield ref["name"], ref["key"]
        if ref := thing.get("passwordSecretRef"):
            yield ref["name"], ref.get("key", "password")
        for target in thing.get("secretTargetRef", []):
            yield target["name"], target["key"]
        if "hosts" in thing and "secretName" in thing:
            yield thing["secretName"], "tls.crt"
        for value in thing.values():
            yield from _secret_keys(value)
    if isinstance(thing, list):
        for value in thing:
            yield from _secret_keys(value)


@pytest.mark.parametrize("folder", RENDERED)
def test_no_credential_is_in_the_repository(folder: str) -> None:
    assert not of_kind(folder, "Secret")
    for text in (s for thing in render(folder) for s in strings(thing)):
        for url in re.findall(r"\b[a-z+]+://\S+", text):
            assert urlsplit(url).password is None, url
        assert "guest" not in text
    for workload in workloads(folder):
        for variable in (v for c in workload.containers for v in c.get("env", [])):
            if re.search(r"(PASS|SECRET|TOKEN|KEY)(?!.*_FILE$)", variable["name"]):
                assert "value" not in variable, variable["name"]


def test_generated_passwords_are_unique_and_fit_the_urls() -> None:
    first, second = (_made_secret() for _ in range(2))
    same = {key for key in first if first[key] == second[key]}
    assert same == {"rabbitmq-user"}
    urls = {"PHOTO_AMQP_URL": first["amqp-url"], "PHOTO_MONGO_URL": first["mongo-url"]}
    read_settings(urls)
    amqp, mongo = urlsplit(first["amqp-url"]), urlsplit(first["mongo-url"])
    assert (amqp.username, amqp.password) == (first["rabbitmq-user"], first["rabbitmq-password"])
    assert mongo.password == first["mongodb-password"]
    services = {thing["metadata"]["name"] for thing in of_kind(SINGLE_NODE, "Service")}
    assert {amqp.hostname, mongo.hostname} <= services
    script = named(SINGLE_NODE, "ConfigMap", _scripts())["data"]
    assert f'user: "{mongo.username}"' in script["create-user.js"]
    assert f'db: "{mongo.path.strip("/")}"' in script["create-user.js"]
    assert mongo.query == "replicaSet=rs0"
    assert '_id: "rs0"' in script["replica-set.js"]


def test_manual_never_overwrites_generated_passwords() -> None:
    assert re.findall(r"make-secret \| kubectl .*(create|apply|replace)", ALL) == ["create"]


def _scripts() -> str:
    (volume,) = (
        v for w in workloads(SINGLE_NODE) for v in w.pod["volumes"] if v["name"] == "scripts"
    )
    return str(volume["configMap"]["name"])
