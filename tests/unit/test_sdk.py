"""A stage gives its pictures receipts, and checks them again, with the names of the SDK alone."""

from collections.abc import Mapping
from dataclasses import replace

from PIL import Image, ImageOps

from photo_pipeline.pipeline.worker.sandbox.responses import decode_receipts, encode_receipts
from photo_pipeline.sdk import (
    ORIGINAL,
    Encoding,
    Output,
    Parameters,
    Receipt,
    Stage,
    encode,
    make_receipt,
    open_upright,
)
from support.paths import SAMPLES

INPUTS = {ORIGINAL: (SAMPLES / "coffee-gps.jpg").read_bytes()}
FIELDS = {"copyright": "Studio"}


def mirrored(original: bytes) -> Image.Image:
    return ImageOps.mirror(open_upright(original, 320))


def transform(inputs: Mapping[str, bytes], _: Parameters) -> Output:
    image = mirrored(inputs[ORIGINAL])
    picture = encode("mirrored", image, Encoding(), FIELDS)
    receipt = make_receipt(picture.data, image, inputs[ORIGINAL], fields=FIELDS)
    return Output(pictures=(replace(picture, receipt=receipt),))


def check(
    inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], _: Parameters
) -> Mapping[str, Receipt]:
    image = mirrored(inputs[ORIGINAL])
    return {"mirrored": make_receipt(outputs["mirrored"], image, inputs[ORIGINAL], fields=FIELDS)}


STAGE = Stage(
    version=1, parameters=Parameters, transform=transform, reads=lambda _: (ORIGINAL,), check=check
)


def check_stored(data: bytes) -> Receipt:
    """Return the receipt that ``verify`` gets from the sandbox."""
    packet = encode_receipts(STAGE, INPUTS, {"mirrored": data}, Parameters())
    return decode_receipts(packet)["mirrored"]


def test_picture_gets_a_receipt_that_the_check_confirms() -> None:
    (picture,) = STAGE.transform(INPUTS, Parameters()).pictures
    receipt = check_stored(picture.data)
    assert receipt == picture.receipt
    assert receipt.violations() == ()
    assert receipt.privacy.kept == FIELDS
    assert "gps" in receipt.privacy.removed


def test_check_reports_other_pixels_and_metadata() -> None:
    receipt = check_stored(INPUTS[ORIGINAL])
    assert "gps" in receipt.privacy.found
    assert receipt.deviations


def test_receipt_expects_the_background_behind_transparent_pixels() -> None:
    source = (SAMPLES / "fig-cutout-alpha.png").read_bytes()
    image = open_upright(source, 320)
    picture = encode("flat", image, Encoding(format="jpeg", background="#000000"))
    assert not make_receipt(picture.data, image, source, background="#000000").deviations
    assert make_receipt(picture.data, image, source).deviations
