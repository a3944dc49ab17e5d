"""DNG files: their pixels, size, metadata and views."""

import io
import struct
import sys
from unittest.mock import patch

import numpy as np
import pytest
import rawpy
from PIL import Image, ImageOps

from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.errors import TooManyPixelsError, UnreadableImageError, UnsupportedFormatError
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import profile_from_cicp
from photo_pipeline.imaging.decode.opening import open_noted, open_upright
from photo_pipeline.imaging.decode.probe import Probe, probe
from photo_pipeline.imaging.metadata.file_metadata import read_metadata
from photo_pipeline.imaging.views import Views, other_views
from support.dng import LONG, RATIONAL, SHORT, UNDEFINED, dng
from support.pictures import save

COLOURS = [(255, 255, 255), (200, 60, 40), (60, 160, 80), (50, 70, 190), (128,) * 3, (220, 190, 60)]
CHART = Image.fromarray(np.uint8(COLOURS).reshape(2, 3, 3)).resize((120, 80), 0)
OTHER = ImageOps.invert(CHART)
JPEG_XL = {259: (SHORT, [52546])}


def probed(data: bytes) -> Probe:
    return probe(io.BytesIO(data), 10**6)


def assert_shows(image: Image.Image, expected: Image.Image) -> None:
    """Compare the centres of the patches."""
    assert image.size == expected.size
    grid = (3, 2) if image.width > image.height else (2, 3)
    ours, theirs = (np.asarray(each.resize(grid, 0), int) for each in (image, expected))
    assert abs(ours - theirs).max() <= 4


def views_of(data: bytes) -> Views:
    image = open_upright(data)
    return other_views(data, save(image, "JPEG"), image)


@pytest.mark.parametrize("linear", [False, True])
@pytest.mark.parametrize("previews", [[], [OTHER.reduce(2)]])
def test_sensor_data_is_developed_to_srgb(linear: bool, previews: list[Image.Image]) -> None:
    data = dng(CHART, linear=linear, previews=previews)
    assert probed(data) == Probe(
        format="dng", content_type="image/x-adobe-dng", width=120, height=80, orientation=1
    )
    assert_shows(open_upright(data), CHART)


@pytest.mark.slow
@pytest.mark.parametrize("turn", range(1, 9))
def test_orientation_is_applied_once_to_every_picture(turn: int) -> None:
    exif = Image.Exif()
    exif[274] = turn
    jpeg = save(CHART, "JPEG", exif=exif, quality=95)
    expected = ImageOps.exif_transpose(Image.open(io.BytesIO(jpeg)))
    for previews in ([], [jpeg], [CHART, jpeg, jpeg]):
        data = dng(CHART, previews=previews, tags={274: (SHORT, [turn])})
        assert (probed(data).width, probed(data).height) == expected.size
        views = views_of(data).pictures
        assert len(views) == len(previews)
        for image in (open_upright(data), *views.values()):
            assert_shows(image, expected)


@pytest.mark.parametrize("margin", [8, 9])
def test_only_the_default_crop_is_shown(margin: int) -> None:
    area = [margin, margin, margin + 92, margin + 132]
    tags = {50829: (LONG, area), 50719: (RATIONAL, [6, 6]), 50720: (LONG, [120, 80])}
    data = dng(ImageOps.expand(CHART, margin + 6), linear=True, sensor_tags=tags)
    assert (probed(data).width, probed(data).height) == CHART.size
    assert abs(np.asarray(open_upright(data), int) - np.asarray(CHART)).max() <= 4


def test_pixels_become_square() -> None:
    data = dng(CHART.resize((60, 80), 0), sensor_tags={50718: (RATIONAL, [2, 1])})
    assert_shows(open_upright(data), CHART)


@pytest.mark.parametrize(
    ("box", "edit", "is_halved"),
    [(60, None, True), (61, None, False), (30, PhotoEdit(crop=(0, 0, 0.5, 1)), False)],
)
def test_sensor_data_is_developed_at_half_size_if_that_is_enough(
    box: int, edit: PhotoEdit | None, is_halved: bool
) -> None:
    halved = []

    class Recording(rawpy.RawPy):
        def postprocess(self, **options: object) -> np.ndarray:
            halved.append(options["half_size"])
            return super().postprocess(**options)

    with patch.object(rawpy, "RawPy", Recording):
        image = open_noted(dng(CHART), box, edit=edit).image
    assert (halved, max(image.size)) == ([is_halved], box)
    if edit is None:
        assert_shows(image, CHART.resize(image.size, 0))


@pytest.mark.parametrize("crop_origin", [0, 1])
def test_cover_hides_everything_at_half_size(crop_origin: int) -> None:
    tags = {50719: (RATIONAL, [crop_origin] * 2), 50720: (LONG, [119, 79])}
    edit = PhotoEdit(cover=[(41 / 119, 21 / 79, 30 / 119, 30 / 79)])
    results = []
    for secret in ("black", "red"):
        picture = CHART.copy()
        start = 41 + crop_origin, 21 + crop_origin
        picture.paste(Image.new("RGB", (30, 30), secret), start)
        results.append(open_noted(dng(picture, sensor_tags=tags), 50, edit=edit).image)
    assert results[0] == results[1]


def test_lens_shading_is_corrected() -> None:
    opcodes = struct.pack(">I", 4)
    for top, left in np.ndindex(2, 2):
        area = struct.pack(">10I", top, left, 80, 120, 0, 1, 2, 2, 2, 2)
        gains = area + struct.pack(">4dI4f", 1, 1, 0, 0, 1, 1, 3, 1, 3)
        opcodes += struct.pack(">4I", 9, 0x01030000, 0, len(gains)) + gains
    data = dng(CHART, falloff=3, sensor_tags={51009: (UNDEFINED, opcodes)})
    assert_shows(open_upright(data), CHART)


def test_full_size_preview_is_the_photo_with_its_profile() -> None:
    jpeg = save(OTHER, "JPEG", icc_profile=profile_from_cicp(12, 13))
    assert open_upright(dng(CHART, previews=[jpeg])).tobytes() == open_upright(jpeg).tobytes()


def test_detection_sees_every_picture_that_renditions_do_not_show() -> None:
    small = OTHER.reduce(2)
    views = views_of(dng(CHART, previews=[small, save(OTHER, "JPEG")]))
    assert (list(views.pictures), views.missing) == (["sensor", "preview_1"], [])
    assert_shows(views.pictures["sensor"], CHART)
    assert_shows(views.pictures["preview_1"], small)


def test_pictures_that_cannot_be_decoded_are_reported_as_unchecked() -> None:
    jpeg = save(OTHER, "JPEG")
    assert views_of(dng(CHART, previews=[jpeg], sensor_tags=JPEG_XL)).missing == ["sensor"]
    damaged = dng(CHART, previews=[OTHER], tags={259: (SHORT, [7])})
    assert views_of(dng(CHART, previews=[OTHER.reduce(2)], tags=JPEG_XL)).missing == ["preview_1"]
    with pytest.raises(UnreadableImageError):
        open_upright(damaged)
    more = dng(CHART, previews=[OTHER.reduce(2)], tags={262: (SHORT, [34892])})
    assert views_of(more).missing == ["pages"]


def test_jpeg_xl_compression_needs_a_full_size_preview() -> None:
    with pytest.raises(UnsupportedFormatError, match="JPEG XL and without a full-size"):
        probed(dng(CHART, sensor_tags=JPEG_XL))


def test_missing_pixels_are_noticed_in_the_header() -> None:
    with pytest.raises(UnreadableImageError, match="incomplete"):
        probed(dng(CHART, sensor_tags={273: (LONG, [10_000])}))


def test_pixel_limit_applies_to_the_sensor_behind_a_small_crop() -> None:
    tags = {256: (LONG, [60_000]), 257: (LONG, [60_000]), 50720: (LONG, [120, 80])}
    with pytest.raises(TooManyPixelsError):
        open_upright(dng(CHART, sensor_tags=tags))


def test_date_and_camera_are_read() -> None:
    metadata = read_metadata(dng(CHART, previews=[OTHER]))
    assert metadata.details["taken_at"] == "2024-05-06T07:08:09"
    assert (metadata.fields["make"], metadata.fields["model"]) == ("Acme", "Phone 9")
    assert "gps" in metadata.groups


def test_export_with_copied_dng_tags_stays_a_tiff() -> None:
    assert probed(save(CHART, "TIFF", tiffinfo={50706: b"\1\4\0\0"})).format == "tiff"


def test_refusal_names_the_missing_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "rawpy", None)
    with pytest.raises(UnsupportedFormatError, match=r"install '\.\[raw\]'") as refusal:
        probed(dng(CHART))
    assert "DNG" not in str(refusal.value).partition("Supported formats")[2]


def test_dng_and_tiff_are_switched_off_separately() -> None:
    files = {"dng": dng(CHART), "tiff": save(CHART, "TIFF")}
    for refused, other in (("dng", "tiff"), ("tiff", "dng")):
        assert probe(io.BytesIO(files[other]), 10**6, {refused}).format == other
        with pytest.raises(UnsupportedFormatError, match=f"not accept {refused.upper()}"):
            probe(io.BytesIO(files[refused]), 10**6, {refused})
