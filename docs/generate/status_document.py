"""The status document and lists, from their models and from recorded responses."""

from collections.abc import Iterator
from enum import StrEnum

from docs.generate.markdown import code, json_block, prose, table
from docs.generate.schemas import field_table, object_sections, objects_in, schema
from docs.generate.source import attribute_docs

from photo_pipeline.api.contract.parts import EXAMPLES
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus

FOR_VISITORS = ("VisitorPhoto", "VisitorRendition")


def parts() -> tuple[str, ...]:
    """Return the names of the objects inside a status document."""
    return objects_in(schema("StatusDocument"))


def links() -> dict[str, str]:
    """Return the page of each object that this page describes."""
    names = ("StatusDocument", "PhotoPage", "PhotoSummary", "RenditionDocument", *parts())
    names += FOR_VISITORS
    return dict.fromkeys(names, "status-document.md")


def object_section(name: str) -> Iterator[str]:
    """Describe an object on another page, without the fields that it inherits from the document."""
    fields, inherited = schema(name)["properties"], schema("StatusDocument")["properties"]
    if any(fields.get(field) != each for field, each in inherited.items()):
        yield from object_sections([name], links())
        return
    yield f"### {name}"
    yield prose(schema(name)["description"])
    yield "It has all fields of the [status document](status-document.md#fields), and these:"
    yield field_table({key: each for key, each in fields.items() if key not in inherited}, links())


def blocks() -> Iterator[str]:
    """Yield the page."""
    yield "# Status document"
    yield prose(
        "The status document has everything that the service knows about a photo. "
        "`GET /status/{id}` returns it, and webhooks contain it. Later releases may add fields, so "
        "ignore those that you do not know. They may also add values to any enumeration. Treat an "
        "unknown `verdict` as a photo that is not served."
    )
    yield "## Example"
    yield prose(
        "This is a recorded response for the `default` preset. Only two of its renditions are "
        "shown, and the placeholder is cut short. [The fields](#fields) are explained below."
    )
    yield json_block(EXAMPLES["getStatus 200"])
    yield "## Fields"
    yield from object_sections(("StatusDocument", *parts()), {})
    yield "## Statuses and verdicts"
    for field, values in (
        ("status", PhotoStatus),
        ("stages[].status", StageStatus),
        ("moderation.verdict", Verdict),
    ):
        yield _meanings(field, values)
    yield "For `timeline[].type`, see docs/reference/events.md."
    yield "For `error.code`, see docs/reference/errors.md."
    yield from _lists()


def _meanings(field: str, values: type[StrEnum]) -> str:
    docs = attribute_docs(values)
    rows = [(code(each), f"{docs[each.name].capitalize()}.") for each in values]
    return table((code(field), "Meaning"), rows)


def _lists() -> Iterator[str]:
    yield "## Lists"
    yield "`GET /photos?limit=1` returns a page like this one, which is shortened in the same way."
    yield json_block(EXAMPLES["listPhotos 200"])
    yield from object_sections(["PhotoPage"], {})
    yield from _reduced("PhotoSummary", "StatusDocument")
    yield from object_sections(FOR_VISITORS, {})
    yield from _reduced("RenditionDocument", "CertifiedDocument")


def _reduced(name: str, whole: str) -> Iterator[str]:
    """Describe an object that shares most of its fields with the object *whole*."""
    fields = schema(name)["properties"]
    shared = [field for field in fields if field in schema(whole)["properties"]]
    yield f"### {name}"
    yield prose(f"It has these fields of [{whole}](#{whole.lower()}): {code(*shared)}.")
    own = {field: each for field, each in fields.items() if field not in shared}
    if own:
        yield "It also has these fields:"
        yield field_table(own, {})
