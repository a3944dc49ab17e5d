"""Encode and decode what a child process returns."""

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from pydantic import TypeAdapter

from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import Output, Picture, Stage
from photo_pipeline.errors import UnexpectedError
from photo_pipeline.pipeline.worker.sandbox.protocol import SandboxPacket

_PICTURE: Final = TypeAdapter(Picture)

MAX_FLAGS: Final = 20
MAX_FLAG_LENGTH: Final = 64  # characters
_UNUSUAL_CHARACTER: Final = re.compile(r"[^\w /-]")
"""This includes the colon and the semicolon, which have a meaning in stored flags and reasons."""


def encode_output(output: Output) -> SandboxPacket:
    described = [
        _PICTURE.dump_python(picture, mode="json", exclude={"data"}, warnings=False)
        for picture in output.pictures
    ]
    header = {
        "pictures": described,
        "facts": output.facts,
        "flags": _plain_flags(output.flags),
        "timings_ms": output.timings_ms,
        "vector": output.vector.hex() if output.vector else None,
    }
    return SandboxPacket(header, [picture.data for picture in output.pictures])


def decode_output(packet: SandboxPacket) -> Output:
    header, blobs = packet
    pictures = tuple(
        _PICTURE.validate_python({**picture, "data": data})
        for picture, data in zip(header["pictures"], blobs, strict=True)
    )
    vector = header.get("vector")
    return Output(
        pictures=pictures,
        facts=header["facts"],
        timings_ms=header["timings_ms"],
        vector=bytes.fromhex(vector) if vector else None,
        flags=_plain_flags(header["flags"]),  # again, because the child process is not trusted
    )


def _plain_flags(flags: Iterable[object]) -> tuple[str, ...]:
    """Return *flags* as a few short names.

    A model may return any text. Refusing it would fail the photo, which no moderator then sees.
    """
    names = []
    for flag in flags:
        shortened = str(flag).strip()[:MAX_FLAG_LENGTH]
        name = _UNUSUAL_CHARACTER.sub("_", shortened)
        names.append(name or "unnamed")
    unique_names = tuple(dict.fromkeys(names))
    return unique_names[:MAX_FLAGS]


def encode_receipts(
    stage: Stage[Any], inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], parameters: Any
) -> SandboxPacket:
    if stage.check is None:
        raise UnexpectedError("this stage cannot check its renditions")
    receipts = stage.check(inputs, outputs, parameters)
    encoded = {name: receipt.model_dump(mode="json") for name, receipt in receipts.items()}
    return SandboxPacket({"receipts": encoded})


def decode_receipts(packet: SandboxPacket) -> dict[str, Receipt]:
    encoded = packet.header["receipts"]
    return {name: Receipt.model_validate(receipt) for name, receipt in encoded.items()}
