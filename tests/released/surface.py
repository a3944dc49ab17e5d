"""Describe the public surface of the installed package, one promise per line.

Later versions may add lines and must keep these.
"""

import io
import json
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any
from unittest.mock import patch

from photo_pipeline.api.contract.asyncapi.document import asyncapi_document
from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.broker.topology import Names, build_topology
from photo_pipeline.cli import main
from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.metrics import Metrics
from photo_pipeline.settings import SECTIONS, read_settings
from photo_pipeline.stages import load

PROBLEM = "application/problem+json"


def promises() -> Iterator[str]:
    """Yield the lines of all kinds, each after the name of its kind."""
    settings = read_settings({})
    topology = build_topology(Names(), retry_delays_s=settings.broker.retry_delays_s)
    http = json.loads(openapi_document(all_endpoints()))
    with_keys = json.loads(openapi_document(all_endpoints(), with_keys=True))
    messages = json.loads(asyncapi_document(all_endpoints(), Names(), topology))
    metrics = [each for each in vars(Metrics()).values() if hasattr(each, "_labelnames")]
    kinds = {
        "http": [*openapi_lines(http), *openapi_lines(with_keys)],
        "messages": asyncapi_lines(messages),
        "models": model_lines(http, messages),
        "queues": queue_lines(topology),
        "settings": setting_lines(SECTIONS, settings),
        "commands": command_lines(),
        "metrics": metric_lines(metrics),
        "presets": preset_lines({name: load(name) for name in PIPELINE}),
        "needs": needs_lines(http),
        "access": access_lines(with_keys),
    }
    for kind, lines in kinds.items():
        yield from (f"{kind} {line}" for line in lines)


def openapi_lines(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield what clients may send, and what they get for it."""
    for path, item in document["paths"].items():
        for method, operation in item.items():
            call = f"{method.upper()} {path}"
            yield call
            for given in operation.get("parameters", ()):
                for kind in _kinds(given["schema"]):
                    yield f"{call} {given['in']} {given['name']}: {kind}"
            for media, body in operation.get("requestBody", {}).get("content", {}).items():
                yield from (f"{call} takes {media}: {kind}" for kind in _kinds(body["schema"]))
                yield from _properties(f"{call} takes", body["schema"])
            for status, response in operation["responses"].items():
                headers = [name for name in response.get("headers", ()) if name != "X-Request-ID"]
                yield from (f"{call} -> {status} {name}" for name in headers)
                content = response.get("content", {})
                for media, body in content.items():
                    codes = body["examples"] if media == PROBLEM else _kinds(body.get("schema", {}))
                    yield from (f"{call} -> {status} {code}" for code in codes)
                if not content:
                    yield f"{call} -> {status}"


def needs_lines(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield what a client must send with each call: here a later version may only require less."""
    for path, item in document["paths"].items():
        for method, operation in item.items():
            needs = [
                each["name"] for each in operation.get("parameters", ()) if each.get("required")
            ]
            for body in operation.get("requestBody", {}).get("content", {}).values():
                schema = body["schema"]
                if "$ref" in schema:
                    schema = document["components"]["schemas"][_name(schema)]
                needs += schema.get("required", ())
            yield f"{method.upper()} {path}: {', '.join(needs) or 'nothing'}"


def access_lines(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield what allows a call: a key with one of the scopes, another secret, or nothing."""
    for path, item in document["paths"].items():
        for method, operation in item.items():
            for allowing in operation.get("security", ({"anybody": ()},)):
                for scheme, scopes in allowing.items():
                    yield " ".join([method.upper(), path, "allowed to", scheme, *scopes])


def asyncapi_lines(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield exchanges and queues with their settings, who uses them for what, and the messages."""
    for name, channel in document["channels"].items():
        yield f"{name} address {channel.get('address')}"
        yield from (f"{name} carries {message}" for message in channel["messages"])
        for kind, settings in channel.get("bindings", {}).get("amqp", {}).items():
            if isinstance(settings, Mapping):
                yield f"{name} {kind} {json.dumps(settings, sort_keys=True)}"
    yield from document["operations"]
    for name, message in document["components"]["messages"].items():
        yield from (f"{name} payload {kind}" for kind in _kinds(message.get("payload", {})))


def model_lines(*documents: Mapping[str, Any]) -> Iterator[str]:
    """Yield the properties and values of each model that the contracts name."""
    for document in documents:
        for name, schema in document["components"]["schemas"].items():
            yield from (f"{name} may be {value}" for value in schema.get("enum", ()))
            yield from _properties(name, schema)


def queue_lines(topology: Any) -> Iterator[str]:
    """Yield what is declared on RabbitMQ, which refuses a queue that differs from what is there."""
    for exchange in topology.exchanges:
        yield f"exchange {exchange.name} {exchange.kind}"
    for queue in topology.queues:
        yield f"queue {queue.name} {json.dumps(dict(queue.arguments), sort_keys=True)}"
        for binding in queue.bindings:
            yield f"queue {queue.name} bound to {binding.exchange} by {binding.key!r}"


def setting_lines(sections: Mapping[str, Any], settings: Any) -> Iterator[str]:
    """Yield each environment variable with its default."""
    for name, section in sections.items():
        for field in section.model_fields:
            value = str(getattr(getattr(settings, name), field))
            value = value.replace(Path.cwd().as_uri(), "file://.").replace(str(Path.cwd()), ".")
            yield f"PHOTO_{field.upper()} = {value}"


def command_lines(command: Sequence[str] = ()) -> Iterator[str]:
    """Yield *command*, its arguments, flags and subcommands, from the tables of ``--help``."""
    call = ["photo-pipeline", *command]
    shown = io.StringIO()
    with patch.object(sys, "argv", [*call, "--help"]), redirect_stdout(shown):
        assert main() == 0
    yield " ".join(call)
    for title, rows in re.findall(r"^╭─ (\w+) (.*?)^╰", shown.getvalue(), re.MULTILINE | re.DOTALL):
        for cell in re.findall(r"^│[* ]{1,6}(\S+(?: \S+)*)", rows, flags=re.MULTILINE):
            for word in re.findall(r"--[a-z][a-z0-9-]*|^[A-Z]+\b", cell):
                yield " ".join([*call, word])
            if title == "Commands" and not cell.startswith("-"):
                yield from command_lines([*command, cell.split()[0]])


def metric_lines(metrics: Iterable[Any]) -> Iterator[str]:
    """Yield each metric with its type and labels."""
    for metric in metrics:
        labels = ",".join(metric._labelnames)
        yield f"{metric._type} {metric._name}{{{labels}}}"


def preset_lines(stages: Mapping[str, Any]) -> Iterator[str]:
    """Yield each key that a preset may have, with its default."""
    for name, stage in stages.items():
        schema = stage.parameters.model_json_schema()
        yield from _properties(name, schema)
        for model, fields in schema.get("$defs", {}).items():
            yield from _properties(f"{name} {model}", fields)


def _properties(owner: str, schema: Mapping[str, Any]) -> Iterator[str]:
    for name, value in schema.get("properties", {}).items():
        defaults = (f" = {json.dumps(value[k])}" for k in ("x-default", "default") if k in value)
        default = next(defaults, "")
        yield from (f"{owner}.{name}: {kind}{default}" for kind in _kinds(value))


def _kinds(schema: Mapping[str, Any]) -> Iterator[str]:
    """Yield the alternatives of a type, so that a later release may add one."""
    if "$ref" in schema:
        yield _name(schema)
    elif alternatives := schema.get("anyOf") or schema.get("oneOf"):
        for alternative in alternatives:
            yield from _kinds(alternative)
    elif "enum" in schema:
        yield from map(repr, schema["enum"])
    elif schema.get("type") == "array":
        items = schema.get("items", {})
        items = {"anyOf": items} if isinstance(items, list) else items  # of a tuple
        yield from (f"[{kind}]" for kind in _kinds(items))
    else:
        yield str(schema.get("const", schema.get("type", "any")))


def _name(schema: Mapping[str, Any]) -> str:
    return str(schema["$ref"]).rpartition("/")[2]
