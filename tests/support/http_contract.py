"""Check every response in a test against the OpenAPI document."""

import json
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatch
from functools import cache
from types import SimpleNamespace
from typing import Any, cast
from urllib.parse import urlsplit

import aiohttp
from openapi_core import Config, OpenAPI
from openapi_core.datatypes import RequestParameters
from openapi_core.exceptions import OpenAPIError
from openapi_core.protocols import Request
from openapi_core.templating.paths.exceptions import (
    OperationNotFound,
    PathNotFound,
    ServerNotFound,
)
from openapi_core.templating.paths.finders import APICallPathFinder
from openapi_core.validation.response.validators import V31ResponseValidator
from openapi_core.validation.schemas import oas31_schema_validators_factory

from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.contract.openapi.visitor_document import visitor_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.services.search.visitor_search import REFUSED_TERMS
from photo_pipeline.runtime.http.middleware import REQUEST_ID

PROBLEM_JSON = "application/problem+json"
OPEN_METRICS = "application/openmetrics-text"
HOST = "http://localhost"
SWITCHING = 101
ENDLESS = ("text/event-stream",)  # such a body never ends


@dataclass(frozen=True, slots=True)
class RecordedRequest:
    """A request in the form that openapi-core expects."""

    method: str
    path: str
    host_url: str = HOST
    content_type: str = ""
    body: bytes | None = None
    parameters: RequestParameters = field(default_factory=RequestParameters)

    @property
    def url(self) -> str:
        """Host and path."""
        return f"{self.host_url}{self.path}"


@dataclass(frozen=True, slots=True)
class RecordedResponse:
    """A response in the form that openapi-core expects."""

    status_code: int
    headers: Mapping[str, str]
    content_type: str
    data: bytes | None

    @property
    def mime(self) -> str:
        """The content type without its parameters."""
        return self.content_type.partition(";")[0].strip()


@dataclass(frozen=True, slots=True)
class HttpContract:
    """The document; ``seen`` collects operation ids with the statuses of their responses."""

    document: dict[str, Any]
    openapi: OpenAPI
    with_keys: bool
    seen: set[tuple[str, int]] = field(default_factory=set)
    _valid: set[int] = field(default_factory=set)
    """Hashes of the responses that were valid, because tests that poll get the same many times."""

    def check(self, method: str, path: str, response: RecordedResponse) -> None:
        """Fail if the document does not describe the response; ignore undocumented paths."""
        asked = self._request(method, path)
        try:
            found = APICallPathFinder(self.openapi.spec).find(asked.method, asked.url)
            self._check(found.operation.read_value(), asked, response, bodiless=method == "HEAD")
        except PathNotFound, ServerNotFound:
            return
        except OperationNotFound:
            assert response.status_code == 405, (method, path, response)
            assert json.loads(response.data or b"{}")["code"] == "method_not_allowed"
        except OpenAPIError as error:
            causes = "\n".join(_causes(error))
            raise AssertionError(f"{method} {path} → {response.status_code}:\n{causes}") from None

    def describes(self, method: str, path: str) -> bool:
        """Return whether the document has this operation."""
        asked = self._request(method, path)
        try:
            APICallPathFinder(self.openapi.spec).find(asked.method, asked.url)
        except OperationNotFound, PathNotFound, ServerNotFound:
            return False
        return True

    def _request(self, method: str, path: str) -> RecordedRequest:
        # The response to HEAD is that to GET without a body.
        is_get = method == "HEAD" and not path.startswith("/tus/")
        return RecordedRequest("get" if is_get else method.lower(), self._spelled(path))

    def _spelled(self, path: str) -> str:
        """Return *path* with or without trailing slash, as in the document; both are equivalent."""
        bare = path.rstrip("/")
        return f"{bare}/" if f"{bare}/" in self.document["paths"] else bare

    def _check(
        self,
        operation: dict[str, Any],
        asked: RecordedRequest,
        response: RecordedResponse,
        *,
        bodiless: bool,
    ) -> None:
        name = operation["operationId"]
        described = operation["responses"].get(str(response.status_code))
        assert described is not None, f"{name} does not describe {response.status_code}: {response}"
        headers = described.get("headers", {})
        missing = [
            h for h, each in headers.items() if each["required"] and h not in response.headers
        ]
        assert not missing, f"{name} requires the headers {missing} with {response.status_code}"
        if "content" not in described:
            assert not response.data, f"{name} describes no body for {response.status_code}"
        else:
            schema = _schema_for(described["content"], response.mime)
            assert schema is not None, f"{name} does not describe {response.mime}"
            if not bodiless and response.mime not in ENDLESS and schema.get("format") != "binary":
                values = [response.headers.get(h) for h in headers if h != REQUEST_ID]
                key = hash(
                    (name, response.status_code, response.content_type, response.data, *values)
                )
                if key not in self._valid:
                    self.openapi.validate_response(cast("Request", asked), response)
                    self._valid.add(key)
        self.seen.add((name, response.status_code))


def _schema_for(content: dict[str, Any], mime: str) -> dict[str, Any] | None:
    schemas = (body["schema"] for kind, body in content.items() if fnmatch(mime, kind))
    return next(schemas, None)


def _causes(error: BaseException | None) -> Iterator[str]:
    while error is not None:
        yield str(error)[:500]
        yield from (f"  {each.message[:500]}" for each in getattr(error, "schema_errors", ()))
        error = error.__cause__


class _KeptValidators:
    """Build the validator of each schema once, because that takes longer than its use."""

    def __init__(self) -> None:
        self._kept: dict[Any, Any] = {}

    def create(self, spec: Any, schema: Any, **options: Any) -> Any:
        if schema not in self._kept:
            self._kept[schema] = oas31_schema_validators_factory.create(spec, schema, **options)
        return self._kept[schema]


def _text(body: bytes, **_parameters: str) -> str:
    return body.decode()


@cache
def http_contract(*, with_keys: bool = False, for_visitors: bool = False) -> HttpContract:
    """Return the contract, which all tests of this process share."""
    if for_visitors:
        document = json.loads(visitor_document(all_endpoints(), REFUSED_TERMS, with_keys=with_keys))
    else:
        document = json.loads(openapi_document(all_endpoints(), with_keys=with_keys))

    class Validator(V31ResponseValidator):
        schema_validators_factory = _KeptValidators()

    config = Config(
        spec_validator_cls=None,  # a unit test validates the document itself
        response_validator_cls=Validator,
        extra_media_type_deserializers={PROBLEM_JSON: json.loads, OPEN_METRICS: _text},
        # Forbid undocumented fields, because document and API have the same version.
        additional_properties_default_policy="forbid",
    )
    return HttpContract(document, OpenAPI.from_dict(document, config=config), with_keys)


def checking(contract: HttpContract, visitor_keys: Collection[str] = ()) -> aiohttp.TraceConfig:
    """Return a configuration with which a client session checks each response.

    With ``view=visitor``, or one of the *visitor_keys*, the document for that view applies.
    """

    def contract_for(method: str, path: str, response: aiohttp.ClientResponse) -> HttpContract:
        key = response.request_info.headers.get("Authorization", "").removeprefix("Bearer ")
        if key not in visitor_keys and response.url.query.get("view") != "visitor":
            return contract
        of_view = http_contract(with_keys=contract.with_keys, for_visitors=True)
        return of_view if of_view.describes(method, path) else contract

    async def on_request_end(
        _: aiohttp.ClientSession, __: SimpleNamespace, params: aiohttp.TraceRequestEndParams
    ) -> None:
        response = params.response
        upgraded = response.status == SWITCHING or response.content_type in ENDLESS
        body: Any = None if upgraded else await response.read()
        path = urlsplit(str(response.url)).path
        contract_for(params.method, path, response).check(
            params.method,
            path,
            RecordedResponse(
                response.status,
                response.headers,
                response.headers.get("Content-Type", "").lower(),
                body or None,
            ),
        )

    config = aiohttp.TraceConfig()
    config.on_request_end.append(on_request_end)
    return config
