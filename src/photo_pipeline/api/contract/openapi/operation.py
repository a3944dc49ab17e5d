"""Describe an endpoint as an operation of the OpenAPI document."""

from collections import defaultdict
from collections.abc import Iterator
from http import HTTPStatus
from typing import Final

from pydantic import BaseModel

from photo_pipeline import errors
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import KEY_HEADER
from photo_pipeline.api.access.end_users.owner_slots import LIMITS
from photo_pipeline.api.access.end_users.upload_urls import TOKEN
from photo_pipeline.api.access.rules import Rule
from photo_pipeline.api.contract.endpoint import SWITCHING_PROTOCOLS, Endpoint, Response
from photo_pipeline.api.contract.openapi.json_schema import DEFAULT, QuerySchema
from photo_pipeline.api.contract.parts import EXAMPLES, ID, JSON, PHOTO_ID, TEXT, header, in_query
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.http.origins import SAFE_METHODS
from photo_pipeline.runtime.http.middleware import REQUEST_ID
from photo_pipeline.runtime.http.problems import PROBLEM_JSON, Problem
from photo_pipeline.runtime.http.validation import ANY_NAME

_REQUEST_ID: Final = {REQUEST_ID: header("The id of the request in the log.", "5f2c7a")}
_BYTES: Final = {"type": "string", "format": "binary"}
_RETRY_AFTER: Final = "Seconds after which to try again."
_CHALLENGE: Final = "Which credentials are needed (RFC 6750)."
_HEADERS_BY_STATUS: Final = {
    401: {"WWW-Authenticate": header(_CHALLENGE, errors.NotAuthenticatedError.challenge)},
    429: {"Retry-After": header(_RETRY_AFTER, 3600)},
    503: {"Retry-After": header(_RETRY_AFTER, errors.RetryableError.retry_after_s)},
    416: {"Content-Range": header("The size of the file in bytes.", "bytes */214310")},
}
_TUS_RESUME_HEADERS: Final = {
    "Upload-Offset": header("Where to continue, unless the upload has ended.", 0, required=False),
    "Photo-Id": header("The photo, if the upload is finished.", PHOTO_ID, required=False),
}
_HEADERS_BY_CODE: Final = {
    errors.UploadInProgressError.code: {
        "Retry-After": header(
            f"With `{errors.UploadInProgressError.code}`: seconds after which to try again.",
            errors.UploadInProgressError.retry_after_s,
            required=False,
        )
    },
    errors.WrongOffsetError.code: _TUS_RESUME_HEADERS,
    errors.StalledChunkError.code: _TUS_RESUME_HEADERS,
    errors.MissingScopeError.code: {
        "WWW-Authenticate": header(
            f"With `{errors.MissingScopeError.code}`: which credentials are needed (RFC 6750).",
            errors.MissingScopeError.challenge,
            required=False,
        )
    },
}


def _problem(status: int, code: str, meaning: str) -> Problem:
    return Problem(title=HTTPStatus(status).phrase, status=status, code=code, detail=meaning)


INTERNAL: Final = _problem(500, "internal", "An unexpected error; the log has the details.")
NOT_FOUND: Final = _problem(404, "not_found", "The path does not exist.")
METHOD_NOT_ALLOWED: Final = _problem(
    405, "method_not_allowed", "The path does not support the method; `Allow` lists those it does."
)
_NO_HANDSHAKE: Final = _problem(400, "bad_request", "The request is not a WebSocket handshake.")

# The names of the security schemes.
_KEY: Final = "key"
_UPLOAD: Final = "uploadAddress"

_FOR_UPLOADERS: Final = (
    "With the token of an upload URL, the response omits the moderator and the reason, the "
    "unsafe score, worker names and error details."
)

SECURITY_SCHEMES: Final[Json] = {
    _KEY: {
        "type": "http",
        "scheme": "bearer",
        "description": f"An API key, also accepted in `{KEY_HEADER}`. It grants some of these "
        f"scopes: {', '.join(f'`{scope}`' for scope in Scope)}. Where an operation says "
        "so, an owner's token from `POST /tokens` or a share's token from `POST /shares` is "
        "accepted too.",
    },
    _UPLOAD: {
        "type": "apiKey",
        "in": "query",
        "name": TOKEN,
        "description": "The token of an upload URL; valid for its photo only.",
    },
}


def operation(endpoint: Endpoint, *, with_keys: bool) -> Json:
    parameters = [*endpoint.parameters, *_query_parameters(endpoint.query)]
    responses: Json = {}
    for status, response in endpoint.responses.items():
        example = EXAMPLES.get(f"{endpoint.operation_id} {status}")
        responses[str(status)] = _response(response, example)
    responses |= _problems(endpoint, with_keys=with_keys)
    described: Json = {
        "tags": [endpoint.tag],
        "summary": endpoint.summary,
        "description": endpoint.text,
        "operationId": endpoint.operation_id,
        "responses": responses,
    }
    if parameters:
        described["parameters"] = parameters
    if endpoint.body is not None:
        described["requestBody"] = endpoint.body
    if with_keys and endpoint.access.scopes:
        _add_security(described, endpoint.access)
    return described


def _add_security(described: Json, access: Rule) -> None:
    """Add the credentials that *access* accepts to the operation *described*."""
    scopes = [scope for scope in Scope if scope in access.scopes]
    scopes_text = " or ".join(f"`{scope}`" for scope in scopes)
    extra_scopes = []
    if access.second_scope:
        scopes_text += f", and also `{access.second_scope}`"
        extra_scopes.append(access.second_scope)
    described["description"] += f"\n\nScope: {scopes_text}."
    described["security"] = [{_KEY: [scope, *extra_scopes]} for scope in scopes]  # one is enough
    if access.for_owners:
        described["description"] += " An owner's token is accepted, for that owner's photos."
    if access.for_shares:
        described["description"] += " A share's token is accepted, for the share's photos."
    if access.by_signature:
        described["description"] += " A signed URL needs no scope."
        described["security"].append({})  # in OpenAPI, {} means "no credentials"
    if access.by_token:
        described["description"] += f" {_FOR_UPLOADERS}"
        described["security"].append({_UPLOAD: []})


def _response(response: Response, example: Json | None = None) -> Json:
    described: Json = {"description": response.text, "headers": {**response.headers, **_REQUEST_ID}}
    if response.content is None:
        return described
    schemas = {JSON: response.content} if isinstance(response.content, type) else response.content
    example_field = {} if example is None else {"example": example}
    content: Json = {}
    for media_type, schema in schemas.items():
        content[media_type] = {"schema": schema, **example_field}
    if _BYTES in schemas.values():  # generated clients return bytes only for octet-stream
        content["application/octet-stream"] = {"schema": _BYTES}
    return {**described, "content": content}


def _problems(endpoint: Endpoint, *, with_keys: bool) -> Json:
    """Describe the error responses that *endpoint* lists or implies."""
    implied = _implied_errors(endpoint, with_keys=with_keys)
    raised = dict.fromkeys([*implied, *endpoint.errors])  # in order, without duplicates
    problems = [_problem(error.http_status, error.code, error.meaning()) for error in raised]
    if SWITCHING_PROTOCOLS in endpoint.responses:
        problems.append(_NO_HANDSHAKE)
    problems.append(INTERNAL)
    by_status: defaultdict[int, list[Problem]] = defaultdict(list)
    for problem in problems:
        by_status[problem.status].append(problem)
    return {str(status): _problem_response(status, group) for status, group in by_status.items()}


def _implied_errors(
    endpoint: Endpoint, *, with_keys: bool
) -> list[type[errors.PhotoPipelineError]]:
    """Return the errors that follow from the parameters, body and access rule of *endpoint*."""
    needs_scope = bool(endpoint.access.scopes)
    is_websocket = SWITCHING_PROTOCOLS in endpoint.responses
    checks_key = needs_scope or errors.NotAuthenticatedError in endpoint.errors
    # The endpoint can return each of these errors if the value beside the error is truthy.
    conditions: dict[type[errors.PhotoPipelineError], object] = {
        errors.InvalidRequestError: endpoint.query or endpoint.body,
        errors.BodyTooLargeError: endpoint.body,
        errors.UnknownPhotoError: ID in endpoint.parameters,
        errors.StoreUnavailableError: needs_scope,  # browser sessions are in MongoDB
        # An API without keys checks owners' tokens too.
        errors.NotAuthenticatedError: needs_scope or endpoint.access.for_owners,
        errors.MissingScopeError: needs_scope,
        errors.OverloadedError: endpoint.call in LIMITS,
        errors.ForeignHostError: checks_key and not with_keys,
        # Pages of other origins may not change anything, nor open a WebSocket.
        errors.ForeignOriginError: endpoint.method not in SAFE_METHODS or is_websocket,
    }
    return [error for error, applies in conditions.items() if applies]


def _problem_response(status: int, problems: list[Problem]) -> Json:
    headers = dict(_HEADERS_BY_STATUS.get(status, {}))
    for each in problems:
        headers |= _HEADERS_BY_CODE.get(each.code, {})
    text = "\n".join(f"- `{each.code}`: {each.detail}" for each in problems)
    described = _response(Response(text, {PROBLEM_JSON: Problem}, headers))
    described["content"][PROBLEM_JSON]["examples"] = {
        each.code: {"summary": each.code, "value": each.model_dump(exclude_none=True)}
        for each in problems
    }
    return described


def _query_parameters(query: type[BaseModel] | None) -> Iterator[Json]:
    """Yield an OpenAPI parameter for each field of the model *query*."""
    if query is None:
        return
    model_schema = query.model_json_schema(schema_generator=QuerySchema)
    for name, field in model_schema["properties"].items():
        if name.endswith(ANY_NAME):  # the client chooses the rest of the name: metadata.order
            yield _pairs_parameter(name.removesuffix(f".{ANY_NAME}"), field["description"])
            continue
        schema = _parameter_schema(field, model_schema.get("$defs", {}))
        parameter = in_query(name, field["description"], schema)
        if name in model_schema.get("required", ()):
            parameter["required"] = True
        yield parameter


def _parameter_schema(field: Json, definitions: Json) -> Json:
    """Return the schema of a query *field*, merged with the definition that it refers to."""
    _, _, referenced_name = field.pop("$ref", "").rpartition("/")  # from "#/$defs/NAME"
    schema = {**definitions.get(referenced_name, {}), **field}
    for key in ("title", "description"):
        schema.pop(key, None)
    if schema.get("type") != "array":
        return schema
    # Accept a single value as well as a list.
    examples = {"examples": schema.pop("examples")} if "examples" in schema else {}
    schema.pop(DEFAULT, None)
    return {"anyOf": [schema["items"], schema], **examples}


def _pairs_parameter(name: str, description: str) -> Json:
    """Describe a filter with the form ``name=KEY=VALUE``, which all client generators can send."""
    pair = {**TEXT, "pattern": "^[^=]+="}
    schema = {"anyOf": [pair, {"type": "array", "items": pair}], "examples": ["order=7"]}
    return in_query(
        name,
        f"{description} In this parameter, write each filter as `NAME=VALUE`, such as `order=7`.",
        schema,
    )
