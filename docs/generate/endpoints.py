"""The endpoints, from the OpenAPI document that the service itself serves."""

from collections.abc import Iterator
from http import HTTPStatus

from docs.generate import status_document
from docs.generate.errors import problems
from docs.generate.markdown import anchor, code, prose, table
from docs.generate.schemas import field_table, objects_in, openapi, resolved, type_of

from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.runtime.http.middleware import REQUEST_ID

_SEARCH = "GET /photos"
_MIN_SHARED_TERMS = 10  # an endpoint with so many of its parameters refers to _SEARCH for them
_EVERYWHERE = ("not_authenticated", "missing_scope", "store_unavailable", "internal")

# The modules and packages of `api.endpoints` in each section; the first match counts. The OpenAPI
# tags are too coarse for a page, and generated clients name their classes after them.
_SECTIONS = {
    "Uploads": ("uploads", "presets"),
    "Status and lists": (
        "photos.status",
        "photos.listing",
        "photos.days",
        "photos.batches",
        "photos.labels",
        "photos.duplicates",
        "photos.similar",
    ),
    "Status streams": ("streams",),
    "Changes of a photo": ("photos",),
    "Pictures and downloads": ("pictures",),
    "Owners and access": ("owners", "tokens", "shares", "session"),
    "Moderation": ("moderation", "blocklist"),
    "Jobs": ("jobs",),
    "Dead letters": ("dead_letters",),
    "Monitoring": ("monitoring",),
}


def blocks() -> Iterator[str]:
    """Yield the page."""
    calls = {
        f"{method.upper()} {path}": operation
        for path, item in openapi()["paths"].items()
        for method, operation in item.items()
    }
    yield "# Endpoints"
    yield prose(
        "This page lists every endpoint of the API. A running service has the same reference at "
        "`/docs`, where you can try each request, and at `/openapi.json`. For the conventions, see "
        "docs/reference/http-api.md. Scopes apply only if the service has API keys. Besides the "
        f"[errors](errors.md) that it lists, an endpoint may return {code(*_EVERYWHERE)}."
    )
    sections = _calls_by_section()
    for title, section_calls in sections.items():
        rows = [(_link(call), calls[call]["summary"]) for call in section_calls]
        yield table((f"[{title}](#{anchor(title)})", "Purpose"), rows)
    responses = {}
    for title, section_calls in sections.items():
        yield f"## {title}"
        for call in section_calls:
            operation = calls[call]
            yield f"### {call}"
            yield prose(operation["description"])
            yield from _parameters(operation, {} if call == _SEARCH else calls[_SEARCH])
            yield from _body(operation)
            yield from _responses(operation)
            responses[call] = [_successes(operation), _body_fields(operation)]
    yield "## Objects"
    for name in sorted(set(objects_in(responses)) - set(status_document.links())):
        yield from status_document.object_section(name)


def _calls_by_section() -> dict[str, list[str]]:
    sections: dict[str, list[str]] = {title: [] for title in _SECTIONS}
    for endpoint in all_endpoints():
        if endpoint.tag:
            sections[_section_of(endpoint.handler.__module__)].append(endpoint.call)
    return sections


def _section_of(module: str) -> str:
    name = module.removeprefix("photo_pipeline.api.endpoints.")
    for title, prefixes in _SECTIONS.items():
        if name.startswith(prefixes):
            return title
    raise LookupError(f"add {name} to a section in docs/generate/endpoints.py")


def _link(call: str) -> str:
    return f"[{code(call)}](#{anchor(call)})"


def _type(schema: Json) -> str:
    return type_of(schema, status_document.links())


def _parameters(operation: Json, search: Json) -> Iterator[str]:
    parameters = operation.get("parameters", [])
    shared = [each for each in parameters if each in search.get("parameters", ())]
    if len(shared) < _MIN_SHARED_TERMS:
        shared = []
    yield table(
        ("Parameter", "In", "Type", "Description"),
        [_parameter(each) for each in parameters if each not in shared],
    )
    if shared:
        names = code(*(each["name"] for each in shared))
        yield prose(f"It takes these parameters of {_link(_SEARCH)}: {names}.")


def _parameter(parameter: Json) -> tuple[str, ...]:
    schema, text = parameter["schema"], parameter["description"]
    one, *others = schema.get("anyOf", [schema])
    if others and others[-1].get("type") == "array":
        schema, text = one, f"{text} Repeatable."
    if parameter.get("required") and parameter["in"] != "path":
        text = f"Required. {text}"
    return code(parameter["name"]), parameter["in"], _type(schema), text


def _body_schema(operation: Json) -> Json:
    content = operation.get("requestBody", {}).get("content", {})
    return next((resolved(each["schema"]) for each in content.values()), {})


def _body_fields(operation: Json) -> Json:
    return _body_schema(operation).get("properties", {})


def _body(operation: Json) -> Iterator[str]:
    if body := operation.get("requestBody"):
        schema = _body_schema(operation)
        kinds = " or ".join(map(code, body["content"]))
        yield prose(f"**Request body** ({kinds}). {body.get('description', '')}")
        yield prose(schema.get("description", ""))
        required = schema.get("required", ())
        yield field_table(_body_fields(operation), status_document.links(), required)


def _successes(operation: Json) -> Json:
    responses = operation["responses"].items()
    return {status: each for status, each in responses if int(status) < HTTPStatus.BAD_REQUEST}


def _responses(operation: Json) -> Iterator[str]:
    rows = []
    for status, response in _successes(operation).items():
        content = response.get("content", {})
        schema = content.get("application/json", {}).get("schema")
        headers = code(*(name for name in response["headers"] if name != REQUEST_ID))
        body = _type(schema) if schema else code(*content)
        rows.append((status, body, headers, response["description"]))
    yield table(("Response", "Body", "Headers", "Description"), rows)
    found = sorted({(each["status"], each["code"]) for each in problems(operation)})
    if own := [f"`{name}` ({status})" for status, name in found if name not in _EVERYWHERE]:
        yield prose(f"**Errors:** {', '.join(own)}.")
