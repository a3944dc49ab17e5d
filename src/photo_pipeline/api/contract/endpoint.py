"""Describe endpoints: their routes, access rules and documentation follow from these values."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final, Self

from aiohttp import web
from aiohttp.typedefs import Handler
from pydantic import BaseModel

from photo_pipeline.api.access.rules import Rule
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.errors import PhotoPipelineError

SWITCHING_PROTOCOLS: Final = 101  # the response to a WebSocket handshake


@dataclass(frozen=True, slots=True, eq=False)
class Response:
    """A response; *content* is the model of its JSON body, or schemas by media type."""

    text: str
    content: type[BaseModel] | Mapping[str, Json | type[BaseModel]] | None = None
    headers: Mapping[str, Json] = field(default_factory=dict)


async def _not_implemented(_: web.Request) -> web.StreamResponse:
    raise web.HTTPNotImplemented


@dataclass(frozen=True, slots=True, eq=False)
class Endpoint:
    """A method and path such as ``GET /photos/{id}``, who may call it, and its responses.

    Use it as the decorator of its handler. In the documentation, the handler's name becomes the
    operation id, and the first line of its docstring the summary. Endpoints without a *tag* are not
    documented.

    The decorator leaves *text*, *parameters*, *query*, *body*, *responses* and *errors* empty.
    ``all_endpoints`` copies them from ``API_DOCS``. *errors* need not list the errors that the
    parameters, the body and the access rule imply.
    """

    call: str
    access: Rule
    tag: str | None = None
    text: str = ""
    parameters: tuple[Json, ...] = ()
    query: type[BaseModel] | None = None
    body: Json | None = None
    responses: Mapping[int, Response] = field(default_factory=dict)
    errors: tuple[type[PhotoPipelineError], ...] = ()
    allow_head: bool = True
    handler: Handler = _not_implemented

    def __call__(self, handler: Handler) -> Self:
        return replace(self, handler=handler)

    @property
    def method(self) -> str:
        method, _ = self.call.split()
        return method

    @property
    def path(self) -> str:
        _, path = self.call.split()
        return path

    @property
    def operation_id(self) -> str:
        """The handler's name in camel case: ``listPhotos`` for ``list_photos``."""
        first, *others = self.handler.__name__.split("_")
        return first + "".join(map(str.capitalize, others))

    @property
    def summary(self) -> str:
        first_line, _, _ = (self.handler.__doc__ or "").partition("\n")
        return first_line.rstrip(".")
