"""Make the rendition ``delivery``: the photo at its full size, without private metadata."""

import io
from collections.abc import Mapping
from typing import Final, cast

from PIL import Image
from PIL.ExifTags import Base
from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.domain.presets.encoding import AUTO, MAX_QUALITY, Encoding
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.values.receipt import UNLIKE, FidelityReceipt, Receipt
from photo_pipeline.domain.values.stage import DELIVERY, Picture
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.checks.fidelity import Made, Reference
from photo_pipeline.imaging.checks.privacy import privacy
from photo_pipeline.imaging.checks.receipts import Expected, certified, receipts, with_receipts
from photo_pipeline.imaging.containers.jpeg_copy import allows_jfif, copy_picture
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.imaging.decode.opening import Opened, displayed_size, open_noted
from photo_pipeline.imaging.decode.orientation import UPRIGHT, orientation
from photo_pipeline.imaging.decode.resolution import print_resolution
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.imaging.encode import encode
from photo_pipeline.imaging.metadata.file_metadata import file_blocks, save_options
from photo_pipeline.imaging.metadata.upload import UploadMetadata, fitted, read_upload

COMPARED_SIDE: Final = 256  # in pixels; a small size lets a JPEG decode at 1/8 scale
_EQUAL: Final = FidelityReceipt(ssim=1.0, colour_difference=0.0)


def deliver(original: bytes, parameters: ResizeParameters) -> Picture:
    """Return the rendition with its receipt; raise the errors of ``resize``.

    A JPEG without an edit keeps its coded picture, its colour profile and its orientation. Any
    other photo is encoded once: as PNG if it is a PNG or transparent, else as JPEG. Wide colours
    then become Display P3. Either way, the rendition has the print resolution of *original*.
    """
    upload = read_upload(original)
    if copy := _copy(original, upload, parameters):
        return copy
    opened = _open(original, parameters)
    is_png = sniff(original[:HEAD_BYTES]) == "png"
    encoding = Encoding(format="png" if is_png else AUTO, quality=MAX_QUALITY, chroma="4:4:4")
    fields = _fields(upload, opened.image.size, parameters)
    picture = encode(DELIVERY, opened.image, encoding, fields, opened.gamut, dpi=_dpi(original))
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
    """Return a JPEG of one pixel with *fields*, and with what says how to display *original*."""
    # The header also has the profile that a camera only names in its EXIF.
    header = cast("JpegImageFile", reopened(original))
    options = {"icc_profile": header.info.get("icc_profile")}
    display_tags: dict[int, int] = {}
    if (turn := orientation(header)) != UPRIGHT:
        display_tags[Base.Orientation] = turn
    if dpi := _dpi(original):
        if allows_jfif(header):
            options["dpi"] = dpi, dpi
        else:  # EXIF's default unit is the inch
            display_tags |= {Base.XResolution: dpi, Base.YResolution: dpi}
    options |= save_options("jpeg", fields, display_tags)
    out = io.BytesIO()
    Image.new("L", (1, 1)).save(out, "JPEG", **options)
    return out.getvalue()


def _dpi(original: bytes) -> int | None:
    return print_resolution(reopened(original), file_blocks(original, every_byte=False))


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
    # ``parameters.wide_gamut`` is about the sizes for the web.
    return open_noted(
        original, edit=parameters.edit, first_frame=parameters.first_frame, wide_gamut=True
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
