"""Check that an encoded rendition looks like its photo.

The check finds faults of the whole picture: inversion, rotation, mirroring, wrong colours, grey
from some row on, or black instead of transparency. It shrinks both pictures and compares only a few
bands of rows, including the bottom edge, so it adds only a few percent to the rendering time. In a
JPEG with restart markers, only these bands are decoded. Other files are decoded completely.
"""

import io
from collections.abc import Sequence
from copy import replace
from dataclasses import dataclass
from typing import Final

from PIL import Image
from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.domain.values.receipt import UNLIKE, FidelityReceipt
from photo_pipeline.domain.values.stage import Box
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.checks.difference import Rows, differences
from photo_pipeline.imaging.checks.sample_bands import Bands, averaged, choose_bands
from photo_pipeline.imaging.decode.header import only_our_errors, open_header
from photo_pipeline.imaging.decode.jpeg.strips import Strips, decoding_scale, strips
from photo_pipeline.imaging.modes import on_background
from photo_pipeline.imaging.scale import shrink

WHOLE: Final[Box] = (0.0, 0.0, 1.0, 1.0)
SHAPE_TOLERANCE: Final = 0.02  # of the aspect ratio, in addition to rounding to whole pixels
MIN_BAND_HEIGHT: Final = 2.5
"""Minimum band height in pixels for an exact comparison: JPEG distorts the colours of thin ones."""
MAX_REDUCTION: Final = 8  # The smallest scale at which a JPEG can be decoded is 1/8.
KEY_COLOUR: Final = "#ff00ff"
"""Background for both pictures if the rendition is transparent: magenta reveals lost alpha."""
WHITE: Final = "#ffffff"
USUAL_QUALITY: Final = 5
"""Quality of the control JPEG, which is encoded only to measure what lossy encoding can cost."""
USUAL_STRUCTURE: Final = 0.1  # A rendition's SSIM may be this much below the control JPEG's.
USUAL_COLOUR: Final = 1.5  # Its colour difference may be this many times the control JPEG's.


class Reference:
    """The picture that renditions are compared with: upright, colour-managed, RGB or RGBA.

    A reference caches the bands that it has shrunk. Share it among all renditions of a photo, and
    do not change the picture. ``Strips`` is an undecoded JPEG: only its compared rows are decoded.
    """

    def __init__(self, picture: Image.Image | Strips) -> None:
        self._picture = picture
        self._cache: dict[tuple[Bands, Box, str], bytes] = {}

    @property
    def image(self) -> Image.Image:
        if isinstance(self._picture, Strips):
            self._picture = self._picture.decoded(range(len(self._picture.rows)), 1)
        return self._picture

    def size(self, region: Box) -> tuple[float, float]:
        width, height = self._picture.size
        _, _, width_share, height_share = region
        return width_share * width, height_share * height

    def drawn(self, data: bytes, reduction: int) -> Rows | None:
        """Return the watermark's middle row, from both the rendition *data* and the reference.

        Returns None unless the reference is a watermarked ``Strips``, and *data* has the same bytes
        outside the watermark's rows. The watermark's rows were encoded together, so comparing one
        of them is enough. This is quicker and stricter than comparing bands, which may miss the
        watermark.
        """
        original = self._picture
        if not isinstance(original, Strips):
            return None
        rendition = original.changed(data)
        if rendition is None:
            return None
        watermark_rows = original.drawn
        row = watermark_rows[len(watermark_rows) // 2]
        width = choose_bands(rendition.size, rendition.size).width
        rendition_row = rendition.averaged_row(row, width, reduction)
        reference_row = original.averaged_row(row, width, reduction)
        return Rows(width, rendition_row, reference_row)

    def rows(self, wanted: Bands, region: Box, background: str) -> bytes:
        """Return the bands *wanted* of *region* as RGB, with *background* behind transparency."""
        if isinstance(self._picture, Strips) and region == WHOLE:
            return _rows(self._picture, wanted, background, MAX_REDUCTION)
        key = wanted, region, background
        if key not in self._cache:
            area = self._area(region)
            left, top, right, bottom = area
            height = bottom - top
            boxes = [
                (left, top + first * height, right, top + last * height)
                for first, last in wanted.spans
            ]
            part = None if region == WHOLE else area
            self._cache[key] = averaged(self.image, boxes, wanted.width, background, part)
        return self._cache[key]

    def resampled(self, region: Box, size: tuple[int, int]) -> Reference:
        """Return *region*, resampled to *size*, as a reference."""
        return Reference(shrink(self.image, size, self._area(region)))

    def written(self, background: str) -> Made:
        """Encode the picture as the control JPEG, and return it with the picture as reference."""
        image = on_background(self.image, background)
        out = io.BytesIO()
        image.save(out, "JPEG", quality=USUAL_QUALITY)
        return Made(out.getvalue(), Reference(image), background=background)

    def _area(self, region: Box) -> Box:
        left_share, top_share, _, _ = region
        left = left_share * self.image.width
        top = top_share * self.image.height
        width, height = self.size(region)
        return left, top, left + width, top + height


@dataclass(frozen=True, slots=True)
class Made:
    """An encoded rendition, and the *region* of the *reference* that it should show.

    A region larger than the reference means that the picture is padded. *background* is the colour
    behind transparent pixels if the rendition has no transparency.
    """

    data: bytes
    reference: Reference
    region: Box = WHOLE
    background: str = WHITE


def fidelity(renditions: Sequence[Made]) -> list[FidelityReceipt]:
    """Compare each of *renditions* with what it should show.

    Only the first frame of an animation counts. A rendition that cannot be decoded or has another
    aspect ratio gets the failing receipt UNLIKE.
    """
    return compare(renditions, [sample(made) for made in renditions])


def compare(renditions: Sequence[Made], samples: Sequence[Rows | None]) -> list[FidelityReceipt]:
    """Return the receipts of *renditions*, given the result of ``sample`` for each.

    Call this once for all renditions of a photo, which costs little more than for one rendition. A
    rendition that seems wrong is compared again exactly. If it then differs no more than usual for
    lossy encoding, its receipt omits the structural similarity (SSIM), so that no limit applies.
    """
    # Compare all samples in one batch. A rendition without a sample has no result in the batch.
    batch = iter(differences([rows for rows in samples if rows]))
    quick_receipts = [_receipt(*next(batch)) if rows else UNLIKE for rows in samples]
    return [
        _compare_exactly(made, receipt) if receipt.deviations else receipt
        for made, receipt in zip(renditions, quick_receipts, strict=True)
    ]


def _compare_exactly(made: Made, quick_receipt: FidelityReceipt) -> FidelityReceipt:
    """Return the receipt of an exact comparison, or *quick_receipt* if none is possible."""
    rows = sample(made, exactly=True)
    if rows is None:
        return quick_receipt
    structure, colour = differences([rows])[0]
    receipt = _receipt(structure, colour)
    if receipt.deviations and _is_usual_loss(receipt, made):
        return replace(receipt, ssim=None)
    return receipt


def _is_usual_loss(receipt: FidelityReceipt, made: Made) -> bool:
    """Return whether the control JPEG differs from the photo about as much as the rendition.

    Lossy formats change the mean colour of fine patterns, of coloured lines for example.
    """
    control = made.reference.resampled(made.region, _stored_size(made)).written(made.background)
    if (rows := sample(control, exactly=True)) is None:
        return False
    structure, colour = differences([rows])[0]
    has_usual_structure = (
        receipt.ssim is None or structure is None or receipt.ssim >= structure - USUAL_STRUCTURE
    )
    return has_usual_structure and receipt.colour_difference <= USUAL_COLOUR * colour


def _stored_size(made: Made) -> tuple[int, int]:
    _, header = open_header(io.BytesIO(made.data), max_pixels=None)
    return header.size


def _receipt(structure: float | None, colour: float) -> FidelityReceipt:
    ssim = None if structure is None else round(structure, 4)
    return FidelityReceipt(ssim=ssim, colour_difference=round(colour, 3))


def sample(made: Made, *, exactly: bool = False) -> Rows | None:
    """Decode the bands to compare; return None if the rendition cannot be compared.

    In a downscaled picture, a horizontal edge (of a frame or a line of text) may shift by a
    fraction of a pixel. That changes the band's mean, although the rendition is correct. *exactly*
    avoids this: it uses every pixel, and resamples the photo to the rendition's size.
    """
    reference = made.reference
    region = made.region
    reduction = 1 if exactly else MAX_REDUCTION
    try:
        with only_our_errors():
            if watermark_row := reference.drawn(made.data, reduction):
                return watermark_row
            rendition: Strips | Image.Image | None = strips(made.data)
            if rendition is None or exactly:
                _, rendition = open_header(io.BytesIO(made.data), max_pixels=None)
            if not _same_shape(rendition.size, reference.size(region)):
                return None
            bands = choose_bands(rendition.size, reference.size(region))
            transparent = isinstance(rendition, Image.Image) and rendition.has_transparency_data
            background = KEY_COLOUR if transparent else made.background
            if exactly:
                reference = reference.resampled(region, rendition.size)
                region = WHOLE
                _, height = rendition.size
                bands = bands.at_least(MIN_BAND_HEIGHT / height)
            rendition_rows = _rows(rendition, bands, background, reduction)
    except PhotoPipelineError:
        return None
    return Rows(bands.width, rendition_rows, reference.rows(bands, region, background))


def _same_shape(size: tuple[int, int], original: tuple[float, float]) -> bool:
    """Compare aspect ratios by cross-multiplying; either side may be off by one pixel."""
    width, height = size
    original_width, original_height = original
    width_product = width * original_height
    height_product = height * original_width
    return (
        abs(width_product - height_product) <= SHAPE_TOLERANCE * max(width_product, height_product)
        or abs(height - width_product / original_width) <= 1
        or abs(width - height_product / original_height) <= 1
    )


def _rows(source: Strips | Image.Image, bands: Bands, background: str, max_reduction: int) -> bytes:
    """Return the bands of an encoded picture, decoding as little of it as its format allows.

    A JPEG is decoded at 1/*max_reduction* of its size or more.
    """
    width, height = source.size
    scale = decoding_scale(width, bands.width, max_reduction)
    spans = [(top * height, bottom * height) for top, bottom in bands.spans]
    if isinstance(source, Strips):
        source, spans = source.around(spans, scale)
    elif isinstance(source, JpegImageFile):
        source.draft("RGB", (max(1, width // scale), max(1, height // scale)))
    else:
        scale = 1
    source.load()
    right = width / scale
    boxes = [(0.0, top / scale, right, bottom / scale) for top, bottom in spans]
    return averaged(source, boxes, bands.width, background)
