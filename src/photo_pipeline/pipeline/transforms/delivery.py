"""Make the rendition ``delivery``: the photo at its full size, without private metadata."""

import io
from collections.abc import Mapping
from typing import Final

from PIL import Image

from photo_pipeline.domain.presets.encoding import AUTO, MAX_QUALITY, Encoding
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.values.receipt import UNLIKE, FidelityReceipt, Receipt
from photo_pipeline.domain.values.stage import DELIVERY, Picture
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts, with_receipts
from photo_pipeline.imaging.containers.jpeg_copy import copy_picture
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.opening import Opened, displayed_size, open_noted
from photo_pipeline.imaging.decode.orientation import UPRIGHT, orientation
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.imaging.encode import encode
from photo_pipeline.imaging.metadata.file_metadata import save_options
from photo_pipeline.imaging.metadata.upload import UploadMetadata, fitted, read_upload

COMPARED_SIDE: Final = 256  # in pixels; a small size lets a JPEG decode at 1/8 scale
_EQUAL: Final = FidelityReceipt(ssim=1.0, colour_difference=0.0)


def deliver(original: bytes, parameters: ResizeParameters) -> Picture:
    """Return the rendition with its receipt; raise the errors of ``resize``.

    A JPEG without an edit keeps its coded picture, its colour profile and its orientation. Any
    other photo is encoded once: as PNG if it is a PNG or transparent, else as JPEG.
    """
    upload = read_upload(original)
    if copy := _copy(original, upload, parameters):
        return copy
    opened = _open(original, parameters)
    is_png = sniff(original[:HEAD_BYTES]) == "png"
    encoding = Encoding(format="png" if is_png else AUTO, quality=MAX_QUALITY, chroma="4:4:4")
    fields = _fields(upload, opened.image.size, parameters)
    picture = encode(DELIVERY, opened.image, encoding, fields, opened.gamut)
    expected = _expected(picture.data, opened, upload, parameters)
    (picture,) = certified([picture], {DELIVERY: expected})
    return picture


def check(original: bytes, delivered: bytes, parameters: ResizeParameters) -> Receipt:
    """Compare the stored rendition *delivered* with its *original*."""
    upload = read_upload(original)
    if _copy(original, upload, parameters):
        return _receipt_of_copy(delivered, original, upload, parameters)
    expected = _expected(delivered, _open(original, parameters), upload, parameters)
    return receipts({DELIVERY: expected})[DELIVERY]


def _copy(original: bytes, upload: UploadMetadata, parameters: ResizeParameters) -> Picture | None:
    """Return the rendition with the coded picture of *original*, if that shows the photo."""
    if parameters.edit or sniff(original[:HEAD_BYTES]) != "jpeg":
        return None
    width, height = displayed_size(original)
    fields = _fields(upload, (width, height), parameters)
    data = copy_picture(original, metadata_from=_metadata_carrier(original, fields))
    if data is None:
        return None
    receipt = _receipt_of_copy(data, original, upload, parameters)
    if receipt.deviations:  # for example, only the dropped EXIF says that pixels are not square
        return None
    picture = Picture(name=DELIVERY, data=data, width=width, height=height, format="jpeg")
    (picture,) = with_receipts([picture], {DELIVERY: receipt})
    return picture


def _metadata_carrier(original: bytes, fields: Mapping[str, str]) -> bytes:
    """Return a JPEG of one pixel with *fields*, and the profile and orientation of *original*."""
    header = reopened(original)  # it also has the profile that a camera only names in its EXIF
    turn = orientation(header)
    options = save_options("jpeg", fields, None if turn == UPRIGHT else turn)
    out = io.BytesIO()
    Image.new("L", (1, 1)).save(out, "JPEG", icc_profile=header.info.get("icc_profile"), **options)
    return out.getvalue()


def _receipt_of_copy(
    copy: bytes, original: bytes, upload: UploadMetadata, parameters: ResizeParameters
) -> Receipt:
    fields = _fields(upload, displayed_size(original), parameters)
    return Receipt(
        privacy=privacy(copy, upload.metadata, fields, is_copy=True),
        fidelity=_EQUAL if _looks_equal(copy, original) else UNLIKE,
    )


def _looks_equal(copy: bytes, original: bytes) -> bool:
    original_image = open_noted(original, COMPARED_SIDE).image
    try:
        return open_noted(copy, COMPARED_SIDE).image == original_image
    except UnreadableImageError:
        return False


def _open(original: bytes, parameters: ResizeParameters) -> Opened:
    return open_noted(
        original,
        edit=parameters.edit,
        first_frame=parameters.first_frame,
        wide_gamut=parameters.wide_gamut,
    )


def _expected(
    data: bytes, opened: Opened, upload: UploadMetadata, parameters: ResizeParameters
) -> Expected:
    made = Made(data, Reference(opened.image))
    fields = _fields(upload, opened.image.size, parameters)
    return Expected(made, upload.metadata, fields, opened.gamut)


def _fields(
    upload: UploadMetadata, size: tuple[int, int], parameters: ResizeParameters
) -> dict[str, str]:
    is_whole = not (parameters.edit and parameters.edit.moves_pixels)
    return fitted(upload.fields_to_write(parameters.metadata), size, is_whole=is_whole)
